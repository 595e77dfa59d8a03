/** Finds the accounts of a Login in the input. */
import { textAt } from '../../src/core/json.ts'
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { ADDRESS } from '../../src/credentials/secret/address.ts'
import { declaredLocation } from '../../src/credentials/secret/origin.ts'
import { FORMAT } from '../../src/credentials/secret/ownership.ts'
import { readTls, TLS_CA } from '../../src/credentials/secret/tls.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import type { DeclaredUser } from './account-set-manifest.ts'
import { type AccountTls, readDeclaredTls, readSecretTls } from './account-tls.ts'
import type { Located } from './entry.ts'
import type { Input } from './input.ts'
import type { LoginManifest } from './login-manifest.ts'
import { toSecret } from './secret-manifest.ts'

export interface DeclaredAccount {
  /**
   * The account's username. If the input does not show it, the Credential's name stands in: two accounts seldom share a
   * user.
   */
  readonly username: string
  /** The input has neither its Secret, nor its AccountSet, nor its role. */
  readonly isUnknown: boolean
  readonly format: string | undefined
  readonly address?: string | undefined
  /** Whether the account has or may have a CA. Its Login then writes the key ca.crt. */
  readonly hasCa: boolean
  readonly tls: AccountTls | undefined
  /** An AccountSet keeps this user, and decides its role. */
  readonly isOfAccountSet: boolean
  /** The fields that give its password to a role in PostgreSQL. */
  readonly roles: readonly Located[]
}

export const findAccounts = (
  { accounts, accountNamespace }: LoginManifest,
  input: Input,
): readonly DeclaredAccount[] =>
  accounts.map((name) => {
    const secret = input.secrets(name + SECRET_SUFFIX, accountNamespace, 1)[0]?.object
    const [declared] = input.declaredUsers(name, accountNamespace, 1)
    if (declared && !secret) return fromAccountSet(declared, readDeclaredTls(declared, input))
    const references = input.references(name + SECRET_SUFFIX, accountNamespace)
    const roles = references.filter(({ postgres }) => postgres)
    const annotation = (key: string) => textAt(secret, 'metadata', 'annotations', key)
    const isPending = (key: string) => !input.isLive && hasPlaceholder(annotation(key))
    return {
      username: (secret && declaredLocation(toSecret(secret)).username) || roles[0]?.username || name,
      isUnknown: !secret && roles.length === 0,
      format: annotation(FORMAT),
      address: isPending(ADDRESS) ? anyAddress('postgresql') : annotation(ADDRESS),
      hasCa: isPending(TLS_CA) || (secret !== undefined && readTls(toSecret(secret)).tls?.ca !== undefined),
      tls: secret && readSecretTls(secret),
      isOfAccountSet: textAt(secret, 'metadata', 'labels', ACCOUNT_SET_LABEL) !== undefined,
      roles,
    }
  })

/** Returns a stand-in address, which is enough to show which keys the Login adds. */
const anyAddress = (scheme: string): string => `${scheme}://host/database`

/** Describes an account from its AccountSet. The address is a stand-in, because the real one may be in the admin Secret. */
const fromAccountSet = (
  { username, server, mayHaveCa }: DeclaredUser,
  tls: AccountTls | undefined,
): DeclaredAccount => ({
  username,
  isUnknown: false,
  format: server?.format,
  address: server && anyAddress(server.scheme),
  hasCa: mayHaveCa,
  tls,
  isOfAccountSet: true,
  roles: [],
})
