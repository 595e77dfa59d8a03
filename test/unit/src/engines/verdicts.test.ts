/** What the operators' files make of their objects. test/plain-node/2-accounts/role-settings.test.ts asks the real CloudNativePG. */
import { hash } from 'node:crypto'
import { expect, test } from 'vitest'
import { judge } from '../../../../src/engines/index.ts'
import type { Anything } from '../../../support/kube.ts'
import { malformed } from '../../malformed.ts'

const VALUE = 'the+value+of+at+least+32+characters'
const DIGEST = hash('sha256', VALUE)
const SECRET = { name: 'db.web.account' }
const KEY = { ...SECRET, key: 'password' }
const ROLE = { name: 'web', login: true, passwordSecret: SECRET }
const REVOKED = { isRevoked: true }
const HIBERNATED = { 'cnpg.io/hibernation': 'on' }
const OWNER = { owner: 'web', secret: SECRET }
const CURRENT = { applied: true, secretResourceVersion: '7', observedGeneration: 2 }
const OLD_KEY = 'percona.com/db-web-hash'
const NEW_KEY = 'percona.com/7rimuvokddea4fddwvmnhf3e36442nwbnqykulva354pmb7jsjpq'

const cluster = ({ name = 'db', version = '7', error, role, annotations, ...spec }: Anything = {}) => ({
  kind: 'Cluster',
  metadata: { name, annotations },
  spec: { managed: { roles: [{ ...ROLE, ...role }] }, ...spec },
  status: {
    currentPrimary: 'db-1',
    managedRolesStatus: {
      passwordStatus: { web: { resourceVersion: version } },
      cannotReconcile: { web: [error] },
    },
  },
})
const bare = (more: object) => cluster({ managed: {}, ...more })
const hba = (...rules: string[]) => cluster({ postgresql: { pg_hba: rules } })
const fenced = (pod: string) => cluster({ annotations: { 'cnpg.io/fencedInstances': `["${pod}"]` } })
const role = (status: object, spec = {}) => ({
  kind: 'DatabaseRole',
  metadata: { name: 'web', generation: 2 },
  spec: { ...ROLE, cluster: { name: 'db' }, ...spec },
  status,
})
const withMode = (mode: string) =>
  role(CURRENT, { passwordSecret: undefined, password: { mode, secret: SECRET.name } })
const user = (message: string, spec: object = { passwordHashSecretKeyRef: KEY }) => ({
  kind: 'User',
  metadata: { name: 'web' },
  spec,
  status: {
    conditions: [
      {
        type: 'Ready',
        status: message ? 'False' : 'True',
        message,
        lastTransitionTime: '2020-01-01T00:00:00Z',
      },
    ],
  },
})
const clickhouse = (live: string) => ({
  'status-normalizedCompleted': JSON.stringify({
    spec: { configuration: { users: { 'web/password_sha256_hex': live } } },
  }),
})

async function ask(objects: readonly Anything[], stored: object = {}) {
  const at = '2026-01-02T00:00:00Z'
  const { reason, isFinal, message } = await judge(
    {
      namespace: 'a',
      secretName: SECRET.name,
      resourceVersion: '7',
      username: 'web',
      value: VALUE,
      at,
      annotations: {},
      ...stored,
    },
    {
      list: async ({ kind }) => objects.filter((object) => object.kind === kind),
      configMap: async () => objects[0],
      now: () => Date.parse(at),
      failures: [],
    },
  )
  return `${isFinal ? 'Final' : reason}: ${message}`
}

const ROWS: [string, RegExp, object[], object?][] = [
  ['a failed membership', /^Applied/, [cluster({ error: 'no' })]],
  [
    'a complaint from before the mint',
    /^Pending/,
    [cluster({ version: '', error: "password key doesn't exist" })],
  ],
  ['a rejected role', /^Failed: Cluster db reports: no$/, [cluster({ version: '6', error: 'no' })]],
  ['another Secret', /^NotReported: no operator/, [cluster()], { secretName: 'other' }],
  ['another format', /^Final.*use the format scram/, [cluster()], { hashedAs: 'sha256', ...REVOKED }],
  ['another username', /^Final.*for the user "web"/, [cluster()], { username: 'api' }],
  ['no login', /^Final.*login: true/, [cluster({ role: { login: undefined } })]],
  ['no login, revoked', /^Applied/, [cluster({ role: { login: false } })], REVOKED],
  ['expired', /^Final.*validUntil/, [cluster({ role: { validUntil: '2026-01-02T01:00:00+02:00' } })]],
  ['not expired', /^Applied/, [cluster({ role: { validUntil: '2026-01-02T01:00:00Z' } })]],
  ['no connections', /^Final.*connectionLimit/, [role(CURRENT, { connectionLimit: 0 })]],
  ['a superuser has no limit', /^Applied/, [role(CURRENT, { connectionLimit: 0, superuser: true })]],
  ['dropped', /^Final.*ensure: absent/, [cluster({ role: { ensure: 'absent' } })]],
  ['dropped, revoked', /^NotReported/, [cluster({ role: { ensure: 'absent' } })], REVOKED],
  ['moved', /^Applied/, [cluster(), cluster({ name: 'old', role: { ensure: 'absent' } })]],
  ['rejected', /^Final.*pg_hba/, [hba('# all', 'host all api all md5', 'host all api,web all reject')]],
  [
    'allowed from somewhere',
    /^Applied/,
    [hba('hostssl app +team 10.0.0.0/8 md5', 'host all all all reject')],
  ],
  ['TLS is required', /^Applied/, [hba('hostnossl all all all reject')]],
  ['LDAP', /^Final.*ldap/, [cluster({ postgresql: { ldap: { server: 'ldap' } } })]],
  ['a replica too', /^Applied/, [cluster(), cluster({ name: 'b', version: '', replica: { enabled: true } })]],
  ['only a replica', /^NotReported.*replica/, [cluster({ replica: { primary: 'b' } })]],
  ['a promoted replica', /^Applied/, [cluster({ replica: { primary: 'b', self: 'b' } })]],
  ['hibernated', /^Pending.*hibernated/, [cluster({ annotations: HIBERNATED })]],
  ['revoked, then hibernated', /^Applied/, [cluster({ annotations: HIBERNATED })], REVOKED],
  ['fenced', /^Pending.*fenced/, [fenced('*')]],
  ['a fenced standby', /^Applied/, [fenced('db-2')]],
  ['the owner', /^NotReported.*recovery.secret/, [bare({ bootstrap: { recovery: OWNER } })]],
  ['the owner as a role', /^Applied/, [cluster({ bootstrap: { initdb: OWNER } })]],
  [
    'no superuser access',
    /^Final.*enableSuper/,
    [bare({ superuserSecret: SECRET })],
    { username: 'postgres' },
  ],
  ['a DatabaseRole', /^Applied/, [role(CURRENT)]],
  ['its older Secret', /^Pending/, [role({ ...CURRENT, secretResourceVersion: '6' })]],
  ['its older spec', /^Pending/, [role({ ...CURRENT, observedGeneration: 1 })]],
  ['its failure', /^Failed/, [role({ ...CURRENT, applied: false, message: 'no' })]],
  ['its replica Cluster', /^NotReported.*replica/, [role({}), bare({ replica: { enabled: true } })]],
  ['password.mode: secret', /^Applied/, [withMode('secret')]],
  ['password.mode: generate', /^Final.*mode: secret/, [withMode('generate')]],
  ['the worst of two', /^Pending/, [cluster(), role({})]],
  ['a ready User', /^NotReported: mariadb/, [user('')]],
  ['a User that failed before the mint too', /^Failed/, [user('no')]],
  [
    'a User before its first mint',
    /^Pending/,
    [user('error reading user password hash secret: Secret key "password" not found')],
  ],
  [
    'a hash as plaintext',
    /^Final.*passwordHash/,
    [user('', { passwordSecretKeyRef: KEY })],
    { hashedAs: 'mysql-native' },
  ],
  ['another key', /^Final.*key password/, [user('', { passwordSecretKeyRef: { ...KEY, key: 'username' } })]],
  ['Percona', /^Applied/, [], { annotations: { [OLD_KEY]: DIGEST } }],
  ['Percona with a hash', /^Final/, [], { annotations: { [OLD_KEY]: DIGEST }, hashedAs: 'sha256' }],
  ['Percona 1.23', /^Applied/, [], { annotations: { [OLD_KEY]: 'old', [NEW_KEY]: DIGEST } }],
  ['Percona 1.23, behind', /^Pending/, [], { annotations: { [OLD_KEY]: DIGEST, [NEW_KEY]: 'old' } }],
  [
    'a second Percona',
    /^Pending/,
    [],
    { annotations: { 'percona.com/b-web-hash': 'old', [NEW_KEY]: DIGEST } },
  ],
  ['ClickHouse by valueFrom', /^NotReported.*restart/, [clickhouse('')], { value: DIGEST }],
  [
    'ClickHouse by k8s_secret',
    /^Pending.*taskID/,
    [clickhouse('old')],
    { value: DIGEST, isSelfDeclared: true },
  ],
]

test.each(ROWS)('%s: %s', async (...[, expected, objects, stored]) => {
  expect(await ask(objects, stored)).toMatch(expected)
})

test('a malformed object still gets a verdict', async () => {
  for (const [, , objects, stored] of ROWS)
    for (const object of objects.flatMap(malformed))
      expect(await ask([object], stored)).not.toMatch(/undefined|\[object/)
})

test("redacts stored values from an operator's message, and leaves mintonce's own text intact", async () => {
  const name = 'a'.repeat(40)
  const error = `'${VALUE}'\n${btoa(VALUE)} 'SCRAM-SHA-256$4096:a$b:c' ${'A1'.repeat(20)}`
  expect(await ask([cluster({ name, version: '6', error })])).toBe(
    `Failed: Cluster ${name} reports: '***' *** '***' ***`,
  )
})

test.each(['db', 'web', 'hunter2'])(
  'the message does not depend on the chosen password %s',
  async (value) => {
    expect(await ask([cluster({ version: '6', error: `role "web" with '${value}'` })], { value })).toBe(
      'Failed: Cluster db reports: an error; see its status',
    )
  },
)
