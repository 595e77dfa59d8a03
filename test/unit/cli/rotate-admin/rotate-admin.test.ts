/** What the command does to each kind of admin Secret. test/engines/rotate-admin covers real servers and interruptions. */
import { randomBytes } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import type { OpenSession } from '../../../../cli/rotate-admin/servers/session.ts'
import { readEndpoint } from '../../../../controllers/databases/admin-secret/endpoint.ts'
import { ROTATED_AT, ROTATION_STARTED_AT } from '../../../../controllers/databases/admin-secret/rotation.ts'
import { Rejection, WrongPassword } from '../../../../controllers/databases/errors.ts'
import { mysqlNative } from '../../../../src/formats/mysql-native.ts'
import type { AccountSet } from '../../../../src/k8s/crds/account-set.ts'
import { createWorld, secretWith } from '../../../support/in-memory/operator-world.ts'
import { type RunOptions, readAdminSecret, startRotation } from '../../../support/in-memory/rotate-admin.ts'

const OLD = 'the-old-password'
const PLAIN = { username: 'admin', password: OLD }
const SERVER = { engine: 'mariadb', host: 'maria', adminSecret: 'admin' }

const verifierOf = (password = '') => mysqlNative.derive({ username: '', password }, { randomBytes })

/** The server starts with the password `OLD`. */
async function createPlace(
  values: Readonly<Record<string, string>>,
  spec: object = {},
  metadata: object = {},
) {
  const world = createWorld([])
  const secret = secretWith('admin', values)
  world.store({ ...secret, metadata: { ...secret.metadata, ...metadata } })
  world.edit({ server: { ...SERVER, ...spec } })
  const server = { verifier: await verifierOf(OLD), rejection: undefined as Error | undefined }
  const openSession: OpenSession = async ({ password }) => {
    if ((await verifierOf(password)) !== server.verifier)
      throw new WrongPassword('LoginRefused', 'Access denied.')
    return {
      inspect: async () => ({ isSuperuser: false, warnings: [] }),
      tryLock: async () => undefined,
      findMarkers: async () => [],
      async setVerifier(verifier) {
        if (server.rejection) throw server.rejection
        server.verifier = verifier
      },
      close: () => undefined,
    }
  }
  const rotate = (options?: RunOptions) => startRotation(world, openSession, options).finished
  return {
    world,
    server,
    rotate,
    values: () => readAdminSecret(world),
    annotations: () => world.secrets.get('admin').metadata.annotations,
    async canOperatorLogIn(): Promise<boolean> {
      const { password, otherPasswords = [] } = readEndpoint(world.set(), world.secrets.get('admin'))
      return (await Promise.all([password, ...otherPasswords].map(verifierOf))).includes(server.verifier)
    },
    async expectRejection(words: string, options?: RunOptions): Promise<void> {
      const before = world.secrets.get('admin')
      const { code, output } = await rotate(options)
      expect([code, output]).toEqual([1, expect.stringContaining(words)])
      expect(output).not.toContain(OLD)
      expect([world.secrets.get('admin'), server.verifier]).toEqual([before, await verifierOf(OLD)])
    },
  }
}

test.each([
  ['the usual keys', PLAIN, {}, ['password']],
  [
    'a named key',
    { ...PLAIN, password: 'other', own: OLD },
    { adminSecretKeys: { password: 'own' } },
    ['own'],
  ],
  [
    "a chart's superuser, beside a user with the same password",
    { 'mariadb-root-password': OLD, password: OLD },
    {},
    ['mariadb-root-password'],
  ],
  [
    "a superuser whose chart's key is outdated",
    { 'mariadb-root-password': 'outdated', password: OLD },
    {},
    ['password'],
  ],
  [
    'two keys that must agree',
    { user: 'admin', MYSQL_PASSWORD: OLD, 'attribute.password': OLD },
    {},
    ['MYSQL_PASSWORD', 'attribute.password'],
  ],
  ['a byte order mark', { ...PLAIN, password: `\ufeff${OLD}` }, {}, ['password']],
  ['a URI without the password', { password: OLD, uri: 'mysql://admin@maria/app' }, {}, ['password']],
])(
  'replaces only the keys that hold the admin password, and the operator can log in at every step: %s',
  async (_, values, spec, keys) => {
    const place = await createPlace(values, spec)
    const before = place.values()
    const { code } = await place.rotate({
      onStep: async () => expect(await place.canOperatorLogIn()).toBe(true),
    })
    const changed = Object.keys(values).filter((key) => place.values()[key] !== before[key])
    expect([code, changed]).toEqual([0, keys])
    expect(place.server.verifier).toBe(await verifierOf(place.values()[keys[0] ?? '']))
  },
)

test('keeps the five most recent passwords, and moves a restored one to the front', async () => {
  const place = await createPlace(PLAIN)
  const passwords = [OLD]
  for (let run = 0; run < 6; run++) {
    await place.rotate()
    passwords.unshift(place.values().password ?? '')
  }
  const history = () =>
    Object.entries(place.values()).flatMap(([key, value]) => (key.startsWith('previous-') ? value : []))
  expect(history()).toEqual(passwords.slice(1, 6))

  place.server.verifier = await verifierOf(passwords[5])
  expect(await place.canOperatorLogIn()).toBe(false)
  expect((await place.rotate()).code).toBe(0)
  expect(history()).toEqual([passwords[5], ...passwords.slice(0, 4)])
})

test('marks the Secret while a rotation is unfinished, and records the time when it finishes', async () => {
  const place = await createPlace(PLAIN)
  place.server.rejection = new Rejection('Failed', 'The server said: no.')
  expect(await place.rotate()).toEqual({
    code: 1,
    output: expect.stringMatching(/said: no\. .*run the command again/),
  })
  expect(Object.keys(place.annotations())).toEqual([ROTATION_STARTED_AT])
  place.server.rejection = undefined
  expect(await place.rotate()).toEqual({
    code: 0,
    output: expect.stringContaining('Resuming an unfinished rotation'),
  })
  expect(Object.keys(place.annotations())).toEqual([ROTATED_AT])
})

test('does not overwrite a change that was made to the Secret during the rotation', async () => {
  const place = await createPlace(PLAIN)
  const { output } = await place.rotate({
    onStep: (step) => step === 'after setVerifier' && place.world.store(place.world.secrets.get('admin')),
  })
  expect(output).toContain('was changed during the rotation')
  expect(await place.canOperatorLogIn()).toBe(true)
})

const setBy = (manager: string, operation: string, key = 'password') => ({
  managedFields: [{ manager, operation, fieldsV1: { 'f:data': { [`f:${key}`]: {} } } }],
})
const ownedBy = (apiVersion: string, kind: string) => ({ ownerReferences: [{ apiVersion, kind, name: 'x' }] })

test.each([
  ['the OnePasswordItem "x"', ownedBy('onepassword.com/v1', 'OnePasswordItem')],
  ['the field manager "secret-sync"', setBy('secret-sync', 'Update')],
])('warns about %s before the first write, and rotates', async (writer, metadata) => {
  const { code, output } = await (await createPlace(PLAIN, {}, metadata)).rotate()
  expect(output.split('\n')[0]).toContain(`warning: Secret "admin" may be managed by ${writer}.`)
  expect(code).toBe(0)
})

test.each([
  ['kubectl create', setBy('kubectl-create', 'Update')],
  ['an earlier rotation', setBy('mintonce-rotate-admin', 'Update')],
  ['a restored backup', setBy('restore', 'Apply')],
  ['the manager of another key', setBy('ca-injector', 'Apply', 'ca.crt')],
  ['a CSI driver that only reads the Secret', { labels: { 'secrets-store.csi.k8s.io/used': 'true' } }],
])('does not warn about %s', async (_, metadata) => {
  const result = await (await createPlace(PLAIN, {}, metadata)).rotate()
  expect(result).toEqual({ code: 0, output: expect.not.stringContaining('managed by') })
})

describe('changes nothing', () => {
  test.each([
    ['a token', PLAIN, { adminAuth: 'token' }, 'adminAuth: token'],
    ['a URI', { uri: `mysql://admin:${OLD}@maria/app` }, {}, 'inside a URI'],
    [
      'a URI beside the password',
      { ...PLAIN, jdbc: `jdbc:mysql://maria/app?password=${OLD}` },
      {},
      '(key jdbc)',
    ],
    ['JSON', { value: JSON.stringify(PLAIN) }, {}, '(key value)'],
    ['a client certificate', { username: 'admin', 'tls.crt': 'c', 'tls.key': 'k' }, {}, 'no password'],
    ['a foreign key named next', { ...PLAIN, next: "it's mine" }, {}, 'did not generate'],
    ['a password that the server rejects', { ...PLAIN, password: 'wrong' }, {}, 'Access denied'],
    ['a missing CA Secret', PLAIN, { tls: { caSecret: 'ca' } }, 'Secret "ca" does not exist'],
  ])('for %s', async (_, values, spec, words) => {
    await (await createPlace(values, spec)).expectRejection(words)
  })

  test.each([
    ['the Login "db"', { labels: { 'delivery.credentials.cozystack.io/login': 'db' } }],
    ['the SealedSecret "x"', { ownerReferences: [{ kind: 'SealedSecret', name: 'x', controller: true }] }],
    ['Helm', { annotations: { 'meta.helm.sh/release-name': 'orders' } }],
    ['External Secrets', { annotations: { 'reconcile.external-secrets.io/data-hash': '1' } }],
    [
      'kubectl apply',
      {
        annotations: {
          'kubectl.kubernetes.io/last-applied-configuration': JSON.stringify({ stringData: PLAIN }),
        },
      },
    ],
    ['the field manager "kubectl"', setBy('kubectl', 'Apply')],
    ['the field manager "HashiCorp"', setBy('HashiCorp', 'Update')],
    ['Vault Secrets Operator', ownedBy('secrets.hashicorp.com/v1beta1', 'VaultStaticSecret')],
    ['Vault Secrets Operator', { labels: { 'secrets.hashicorp.com/vso-ownerRefUID': '1' } }],
    ['Vault Secrets Operator', setBy('vault-secrets-operator', 'Update', '_raw')],
    [
      'the Secrets Store CSI driver',
      { ...ownedBy('apps/v1', 'ReplicaSet'), labels: { 'secrets-store.csi.k8s.io/managed': 'true' } },
    ],
    [
      'the Secrets Store CSI driver',
      ownedBy('secrets-store.csi.x-k8s.io/v1', 'SecretProviderClassPodStatus'),
    ],
  ])('in a Secret that is managed by %s', async (writer, metadata) => {
    await (await createPlace(PLAIN, {}, metadata)).expectRejection(`is managed by ${writer},`)
  })
})

describe('with another AccountSet', () => {
  const withNeighbor = (server: object): RunOptions => ({
    neighbors: [
      {
        metadata: { namespace: 'db', name: 'billing' },
        spec: { server: { ...SERVER, ...server } },
      } as AccountSet,
    ],
  })

  test('names both if they use the same server and user', async () => {
    const { output } = await (await createPlace(PLAIN)).rotate(
      withNeighbor({ host: 'maria.db.svc', database: 'billing' }),
    )
    expect(output).toContain('used by AccountSet orders, billing')
  })

  test.each([
    ['warns', {}, true],
    ['does not warn for another server', { host: 'other' }, false],
    ['does not warn for another admin user', { adminUser: 'billing' }, false],
  ])('that may have a copy in its own Secret: %s', async (_, server, warns) => {
    const { output } = await (await createPlace(PLAIN)).rotate(
      withNeighbor({ adminSecret: 'copy', ...server }),
    )
    expect(output.includes('AccountSet billing uses the same server with another Secret')).toBe(warns)
  })

  test('leaves the key of another user alone', async () => {
    const place = await createPlace({ ...PLAIN, billing: 'theirs' })
    const { output } = await place.rotate(
      withNeighbor({ adminUser: 'billing', adminSecretKeys: { password: 'billing' } }),
    )
    expect([output, place.values().billing]).toEqual([
      expect.stringContaining('used by AccountSet orders.'),
      'theirs',
    ])
  })

  test.each([
    ['another server', { host: 'other' }, 'would be locked out'],
    ['another user', { adminUser: 'billing' }, 'would be locked out'],
    ['a copy in another key', { adminSecretKeys: { password: 'copy' } }, 'would not find the new password'],
  ])('changes nothing if that one uses the password for %s', async (_, server, words) => {
    await (await createPlace({ ...PLAIN, copy: OLD })).expectRejection(words, withNeighbor(server))
  })
})
