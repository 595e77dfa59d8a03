/** Percona's operators for MongoDB and XtraDB Cluster. */

import { sha256, sha256Hex } from '#digests'
import { remark } from '../core/finding.ts'
import { read, SECRET_KEY } from '../core/shape.ts'
import { utf8 } from '../core/text.ts'
import { applied, cannotWork, type Engine, pending } from './engine.ts'

const WHO = "Percona's operator"
const PREFIX = 'percona.com/'
const SPEC = {
  users: [{ name: String, db: String, roles: [Object], passwordSecretRef: SECRET_KEY }],
  secrets: { users: String },
  secretsName: String,
}
const SYSTEM_USERS = remark(
  'is for the system users, and has other keys',
  'name the account Secret in users.passwordSecretRef',
)
/** The default names of MongoDB's system users, which can be renamed. */
const RESERVED_BY_MONGODB = ['backup', 'clusterAdmin', 'clusterMonitor', 'databaseAdmin', 'userAdmin']
const RESERVED_BY_XTRADB = ['monitor', 'operator', 'proxyadmin', 'replication', 'root', 'xtrabackup']

export const percona: Engine = {
  name: 'percona-mongodb',
  groups: /^(psmdb|pxc)\.percona\.com$/,
  kinds: ['PerconaServerMongoDB', 'PerconaXtraDBCluster'],

  references({ kind, spec }) {
    const { users, secrets, secretsName } = read(SPEC, spec)
    const isMongo = kind === 'PerconaServerMongoDB'
    return [
      ...users.map(({ name, db, roles, passwordSecretRef }) => ({
        field: 'users.passwordSecretRef',
        name: passwordSecretRef.name,
        key: passwordSecretRef.key || 'password',
        username: name,
        takes: ['plaintext'],
        problem:
          (db === '$external' && remark('is ignored with db: $external')) ||
          (isMongo && roles.length === 0 && remark('is ignored for a user without roles', 'add one')),
        warning:
          (isMongo ? RESERVED_BY_MONGODB : RESERVED_BY_XTRADB).includes(name) &&
          remark(`is ignored for the system user "${name}"`, 'choose another name'),
      })),
      { field: 'secrets.users', name: secrets.users, problem: SYSTEM_USERS },
      { field: 'secretsName', name: secretsName, problem: SYSTEM_USERS },
    ]
  },

  // The operator annotates the Secret with a digest of the value that it applied. The key is `<cluster>-<username>-hash`.
  // For MongoDB, 1.23 takes a digest of the two names instead, and leaves the old annotation behind.
  judge: async ({ annotations, username, value, hashedAs }) =>
    Object.entries(annotations)
      .filter(([key]) => {
        if (!key.startsWith(PREFIX)) return false
        const name = key.slice(PREFIX.length)
        if (!name.endsWith(`-${username}-hash`)) return /^[a-z2-7]{52}$/.test(name)
        return !Object.hasOwn(annotations, PREFIX + toBase32(sha256(utf8(name.replace(/-hash$/, '')))))
      })
      .map(([, digest]) => {
        if (hashedAs)
          return cannotWork(
            `${WHO} takes the stored hash for the password itself: use the format plaintext, and mint again`,
          )
        return digest === sha256Hex(value) ? applied(WHO) : pending(WHO)
      }),
}

/** Encodes bytes as base32 (RFC 4648), in lowercase and without padding. */
const toBase32 = (bytes: Uint8Array): string =>
  Array.from(bytes, (byte) => byte.toString(2).padStart(8, '0'))
    .join('')
    .replace(/.{1,5}/g, (bits) =>
      'abcdefghijklmnopqrstuvwxyz234567'.charAt(Number.parseInt(bits.padEnd(5, '0'), 2)),
    )
