/** The operator's admission policies, its install file and its part of the chart. test/plain-node runs its pod. */
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { SERVERS } from '../../controllers/databases/index.ts'
import { LOGIN_SEEN } from '../../controllers/operator/kubernetes/account-secret.ts'
import { createCluster } from '../../controllers/operator/kubernetes/cluster.ts'
import { writeManifests } from '../../dev/release/manifests.ts'
import { ACCOUNT_SET_LABEL } from '../../src/core/labels.ts'
import { TEAM_FORMAT } from '../../src/credentials/team/secrets.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { createHttpsClient, type HttpsClient } from '../../src/k8s/node-https.ts'
import { installOperator } from '../support/control-plane/account-set-place.ts'
import { build, objectsIn } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import type { Anything } from '../support/kube.ts'
import { readObjects } from '../support/pages/page.ts'
import { checkObjects } from '../support/processes/check.ts'
import { succeed } from '../support/processes/command.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'
import { program } from '../support/tools/programs.ts'
import { appliedSets } from './applied-sets.ts'
import { testPeoplePolicy } from './people-policy.ts'
import {
  account,
  binding,
  type Call,
  DRY,
  FOREIGN,
  PREFIX,
  rbac,
  refusal,
  SECRETS,
  SOON,
} from './policy-objects.ts'
import { testRiskyEdits } from './risky-edits.ts'

const SETS = `/apis/${ACCOUNT_SET_API_VERSION}/namespaces/db/accountsets`
const POLICIES = '/apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies'
const IMAGE = 'registry.example.org/mintonce:tried'

let plane: ControlPlane
let client: HttpsClient
let operator: Running
const sets = appliedSets(() => plane, 'db')
const tokens = { operator: '', mintService: '' }

async function call(send: ControlPlane['adminFetch'], as: object, ...[method, path, body]: Call) {
  const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json'
  const headers = { 'Content-Type': type, ...as }
  const response = await send(new Request(plane.url + path, { method, headers, body: JSON.stringify(body) }))
  return { ...Object(await response.json()), code: response.status }
}
const asAdmin = (...args: Call) => call(plane.adminFetch, {}, ...args)
const asUser = (user: string, ...args: Call) => call(plane.adminFetch, { 'Impersonate-User': user }, ...args)
const withToken = (token: string, ...args: Call) =>
  call(client.fetch, { Authorization: `Bearer ${token}` }, ...args)
const asOperator = (...args: Call) => withToken(tokens.operator, ...args)

/** The same after a mint. */
const minted = ({ annotations, stringData, ...more }: Anything = {}) =>
  account('orders.minted.account', {
    annotations: { [`${PREFIX}/origin`]: 'Minted', [`${PREFIX}/history`]: '[]', ...annotations },
    stringData: { password: 'a verifier', ...stringData },
    ...more,
  })

const accountSet = (name: string, server: object = {}) => ({
  apiVersion: ACCOUNT_SET_API_VERSION,
  kind: 'AccountSet',
  metadata: { name, namespace: 'db' },
  spec: { server: { engine: 'postgresql', adminSecret: 'admin', host: 'orders.db.svc', ...server } },
})

beforeAll(async () => {
  plane = await startControlPlane({
    isPlain: true,
    // It checks the types in a policy's expressions.
    controllerManagerFlags: ['--controllers=validatingadmissionpolicy-status-controller'],
  })
  await plane.apply(await build('deploy/base', plane))
  const kubeconfig = await installOperator(plane)
  await plane.apply([
    ...['db', 'other'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
    minted(),
    account('foreign.account', FOREIGN),
    account('labelled-by-mistake'),
    // Both users may write AccountSets. Only the owner may read the Secrets admin and ca.
    binding('ClusterRole', 'mintonce:operator:edit', ['owner', 'editor']),
    rbac('Role', 'reader', {
      rules: [{ apiGroups: [''], resources: ['secrets'], resourceNames: ['admin', 'ca'], verbs: ['get'] }],
    }),
    binding('Role', 'reader', ['owner']),
  ])
  tokens.operator = await plane.tokenOf('mintonce', 'mintonce-operator')
  tokens.mintService = await plane.tokenOf('mintonce', 'mintonce')
  client = createHttpsClient(plane.url, { ca: plane.ca })

  // It writes each status, but never connects to a database, because no admin Secret exists.
  const flags = [`--kubeconfig=${kubeconfig}`, '--port=0', '--namespace=db']
  operator = await startProgram([process.execPath, await builtFile('cli.js'), 'operator', ...flags], {
    ready: /"event":"started"/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
  })

  // A new definition and new policies take a moment.
  const answers = (expected: object, ask: () => Promise<object>) =>
    vi.waitFor(async () => expect(await ask()).toMatchObject(expected), SOON)
  await answers({ code: 201 }, () => sets.apply('billing', accountSet('billing')))
  await sets.waitForStatus('billing')
  await answers({ code: 422 }, () => asOperator('POST', SECRETS + DRY, account('probe', FOREIGN)))
  await answers({ code: 422 }, () => withToken(tokens.mintService, 'POST', SECRETS + DRY, account('probe')))
  await answers(refusal('you need permission', 403), () =>
    asUser('editor', 'POST', SETS + DRY, accountSet('a')),
  )
})

afterAll(async () => {
  vi.unstubAllEnvs()
  client?.close()
  await operator?.stop()
  await plane?.stop()
})

test.each(['operator-secrets', 'operator-authors', 'people', 'risky-edits', 'deletions'])(
  'the policy mintonce-%s has no type error',
  async (name) => {
    const status = async () => (await asAdmin('GET', `${POLICIES}/mintonce-${name}`)).status
    await expect.poll(status, SOON).toHaveProperty('observedGeneration')
    expect((await status()).typeChecking).toEqual({})
  },
)

test.each([
  'getting-started/orders',
  'wordpress/users',
  'account-sets/mysql',
  'account-sets/mariadb',
  'account-sets/cloudnative-pg-18',
])('the API server accepts the AccountSet in the example %s', async (name) => {
  const objects = await readObjects(`examples/${name}.yaml`)
  const example = objects.find(({ kind }) => kind === 'AccountSet')
  const renamed = { ...example, metadata: { name: 'example' } }
  expect(await asAdmin('POST', `${SETS}${DRY}&fieldValidation=Strict`, renamed)).toMatchObject({
    code: 201,
  })
})

describe("the operator's token", () => {
  const LABEL = 'only Secrets with the label'
  const KIND = 'only Secrets named *.account, of type'
  const DATA = 'only the key username'
  const FORMAT = 'only the formats'
  const ANNOTATION = 'may not set, change or remove the annotations'
  const annotated = (name: string, value?: string) => ({ annotations: { [`${PREFIX}/${name}`]: value } })
  const RESERVED = ['key', 'template', 'htpasswd-key', 'origin', 'history']

  test.each(Object.values(SERVERS))(
    'creates and deletes an account Secret for $format',
    async ({ format }) => {
      const created = account('orders.new.account', annotated('format', format))
      expect(await asOperator('POST', SECRETS, created)).toMatchObject({ code: 201 })
      expect(await asOperator('DELETE', `${SECRETS}/orders.new.account`)).toMatchObject({ code: 200 })
    },
  )

  test.each(['Opaque', 'kubernetes.io/basic-auth'])(
    'lets the mint service mint into its %s Secret',
    async (type) => {
      const name = `orders.${type.slice(-4)}.account`
      expect(await asOperator('POST', SECRETS, account(name, { type }))).toMatchObject({ code: 201 })
      const written = account(name, { type, stringData: { password: 'a' }, ...annotated('origin', 'Minted') })
      expect(await withToken(tokens.mintService, 'PUT', `${SECRETS}/${name}`, written)).toMatchObject({
        code: 200,
      })
    },
  )

  test('changes the settings of a minted account, and deletes it', async () => {
    const path = `${SECRETS}/orders.minted.account${DRY}`
    for (const name of ['address', 'deliver-to', 'max-ttl'])
      expect(await asOperator('PUT', path, minted(annotated(name, 'new')))).toMatchObject({ code: 200 })
    expect(await asOperator('DELETE', path)).toMatchObject({ code: 200 })
  })

  test('notes the Login on a minted account', async () => {
    const noted = minted({ annotations: { [LOGIN_SEEN]: 'shop/orders cluster password' } })
    expect(await asOperator('PUT', `${SECRETS}/orders.minted.account${DRY}`, noted)).toMatchObject({
      code: 200,
    })
  })

  test('gets a Login in any namespace, and tells a missing CRD from a missing Login', async () => {
    const logins = `/apis/${ACCOUNT_SET_API_VERSION}/namespaces/other/logins`
    const { getLoginAccounts } = createCluster((request) => {
      const headers = { Authorization: `Bearer ${tokens.operator}` }
      return client.fetch(new Request(plane.url + new URL(request.url).pathname, { headers }))
    })
    const read = (namespace: string) => getLoginAccounts({ namespace, name: 'web' })
    await expect(read('other')).rejects.toMatchObject({ status: 404 })

    await plane.apply(await readFile('deploy/logins/crd.yaml', 'utf8'))
    await vi.waitFor(async () => expect(await read('other')).toBeUndefined(), SOON)
    const spec = { credentials: { namespace: 'db', names: ['orders.web'] } }
    await asAdmin('POST', logins, {
      apiVersion: ACCOUNT_SET_API_VERSION,
      kind: 'Login',
      metadata: { name: 'web' },
      spec,
    })
    expect(await read('other')).toEqual([{ namespace: 'db', name: 'orders.web' }])
    expect(await read('deleted-namespace')).toBeUndefined()
    expect(await asOperator('GET', logins)).toMatchObject({ code: 403 })
    expect(await asOperator('DELETE', `${logins}/web`)).toMatchObject({ code: 403 })
  })

  const token = {
    type: 'kubernetes.io/service-account-token',
    annotations: { 'kubernetes.io/service-account.name': 'default' },
  }
  test.each<[string, Anything, string]>([
    ['without its label', FOREIGN, LABEL],
    ['with an empty label', { labels: { [ACCOUNT_SET_LABEL]: '' } }, LABEL],
    ["for a ServiceAccount's token", token, KIND],
    ['with a password', { stringData: { password: 'a' } }, DATA],
    ['with an empty password', { stringData: { password: '' } }, DATA],
    ['with another key', { stringData: { other: 'a' } }, DATA],
    ['with the format plaintext', annotated('format', 'plaintext'), FORMAT],
    ['without a format', annotated('format'), FORMAT],
    ...RESERVED.map((name): [string, Anything, string] => [`with ${name}`, annotated(name, 'a'), ANNOTATION]),
  ])('does not create a Secret %s', async (_, change, message) => {
    expect(await asOperator('POST', SECRETS, account('a.account', change))).toMatchObject(refusal(message))
  })

  test("creates a team's Secret, but only for a format that hides the password", async () => {
    const team = (format: string, more: object = {}) =>
      account('orders.analysts.account', {
        type: 'Opaque',
        annotations: { [`${PREFIX}/format`]: undefined, [TEAM_FORMAT]: format, ...more },
      })
    const create = (secret: object) => asOperator('POST', SECRETS + DRY, secret)
    expect(await create(team('scram-sha-256'))).toMatchObject({ code: 201 })
    expect(await create(team('plaintext'))).toMatchObject(refusal(FORMAT))
    for (const [forPeople, own] of [
      ['plaintext', 'scram-sha-256'],
      ['scram-sha-256', 'plaintext'],
    ] as const)
      expect(await create(team(forPeople, { [`${PREFIX}/format`]: own }))).toMatchObject(refusal(FORMAT))
  })

  test("deletes a member's Secret, but cannot create or update one", async () => {
    const NOT_WRITTEN = refusal('but may not write one')
    const name = 'orders.analysts.jane-5d1c09e7.account'
    const path = `${SECRETS}/${name}`
    const janes = account(name, annotated('person', 'jane'))
    expect(await asOperator('POST', SECRETS, janes)).toMatchObject(NOT_WRITTEN)
    expect(await asAdmin('POST', SECRETS, janes)).toMatchObject({ code: 201 })
    for (const changed of [janes, account(name), account(name, annotated('person', 'joe'))])
      expect(await asOperator('PUT', path, changed)).toMatchObject(NOT_WRITTEN)
    expect(await asOperator('DELETE', path)).toMatchObject({ code: 200 })
  })

  test('does not create a Secret that is not named like an account', async () => {
    expect(await asOperator('POST', SECRETS, account('admin'))).toMatchObject(refusal(KIND))
  })

  test.each([
    [
      'update a foreign Secret',
      account('foreign.account', { ...FOREIGN, ...annotated('max-ttl', '1h') }),
      LABEL,
    ],
    ['add its label to a foreign Secret', account('foreign.account'), LABEL],
    ['remove its label', minted(FOREIGN), LABEL],
    ['change its label', minted({ labels: { [ACCOUNT_SET_LABEL]: 'other' } }), LABEL],
    ['change the password', minted({ stringData: { password: 'another' } }), DATA],
    ['remove the password', minted({ stringData: { password: undefined } }), DATA],
    ['add a key', minted({ stringData: { other: 'a' } }), DATA],
    ['change the format to plaintext', minted(annotated('format', 'plaintext')), FORMAT],
    ['add a template', minted(annotated('template', '{value}')), ANNOTATION],
    ['change the origin', minted(annotated('origin', 'Revoked')), ANNOTATION],
    ['remove the history', minted(annotated('history')), ANNOTATION],
  ])('does not %s', async (_, object, message) => {
    const path = `${SECRETS}/${object.metadata.name}${DRY}`
    expect(await asOperator('PUT', path, object)).toMatchObject(refusal(message))
    expect(await asAdmin('PUT', path, object)).toMatchObject({ code: 200 })
  })

  test.each([
    ['foreign.account', LABEL],
    ['labelled-by-mistake', KIND],
  ])('does not delete the Secret %s', async (name, message) => {
    expect(await asOperator('DELETE', `${SECRETS}/${name}`)).toMatchObject(refusal(message))
  })

  // kube-apiserver asks RBAC before it looks for the APIService, and mintonce asks the same question again.
  test.each(['mint', 'revoke'])('does not %s', async (verb) => {
    for (const group of [PREFIX, 'core.cozystack.io']) {
      const path = `/apis/${group}/v1alpha1/namespaces/db/credentials/orders.minted/${verb}`
      expect(await asOperator('POST', path, {})).toMatchObject(refusal(`"credentials/${verb}"`, 403))
    }
  })

  test('writes the status of an AccountSet, but not its spec', async () => {
    const { code: _, ...stored } = await asOperator('GET', `${SETS}/billing`)
    const changed = { ...stored, status: { observedGeneration: 1 } }
    expect(await asOperator('PUT', `${SETS}/billing/status${DRY}`, changed)).toMatchObject({ code: 200 })
    expect(await asOperator('PUT', `${SETS}/billing`, changed)).toMatchObject(refusal('cannot update', 403))
  })
})

const OPT_INS = {
  adminAuth: 'token',
  poolerAuth: { user: 'pgbouncer' },
  tunnel: { service: 'orders-relay', port: 5432 },
}

describe('the API server and check agree', () => {
  const NEEDS_TLS = 'adminAuth token requires tls.mode verify-full or verify-ca'

  test.each([
    OPT_INS,
    { adminAuth: 'token', tls: { caSecret: 'ca' } },
    { adminAuth: 'token', tls: { mode: 'verify-ca' }, engine: 'mysql' },
    { adminAuth: 'password', tls: { mode: 'disable' } },
  ])('that %j is valid', async (server) => {
    const set = accountSet('new', server)
    expect(await asAdmin('POST', SETS + DRY, set)).toMatchObject({ code: 201 })
    expect(await checkObjects([set])).toMatchObject({ code: 0 })
  })

  test.each([
    [{ adminAuth: 'token', tls: { mode: 'require' } }, NEEDS_TLS],
    [{ adminAuth: 'token', tls: { mode: 'disable' } }, NEEDS_TLS],
    [{ adminAuth: 'iam' }, 'spec.server.adminAuth'],
    [{ poolerAuth: { user: 'pgbouncer' }, engine: 'mysql' }, 'poolerAuth is only for PostgreSQL'],
    [{ poolerAuth: {} }, 'spec.server.poolerAuth.user'],
    [{ tunnel: { service: 'relay' } }, 'spec.server.tunnel.port'],
    [{ tunnel: { service: 'relay', port: 65_536 } }, 'spec.server.tunnel.port'],
    [{ tunnel: { service: 'relay.other', port: 5432 } }, 'spec.server.tunnel.service'],
  ])('that %j is invalid', async (server, message) => {
    const set = accountSet('new', server)
    expect(await asAdmin('POST', SETS + DRY, set)).toMatchObject(refusal(message))
    const { code, stdout, stderr } = await checkObjects([set])
    expect([code, stdout + stderr]).toEqual([1, expect.stringContaining(message)])
  })
})

describe('the author of an AccountSet', () => {
  const needs = (secret: string) => refusal(`you need permission to get the Secret ${secret} that`, 403)
  const change = (user: string, patch: object) => sets.dryRun('billing', patch, user)

  test.each([
    ['owner', {}, { code: 201 }],
    ['owner', { tls: { caSecret: 'ca' } }, { code: 201 }],
    ['owner', { adminSecret: 'other' }, needs('other')],
    ['owner', { tls: { caSecret: 'other' } }, needs('other')],
    ['owner', { clientTLS: { mode: 'verify-full', caSecret: 'ca' } }, { code: 201 }],
    ['owner', { clientTLS: { mode: 'verify-full', caSecret: 'other' } }, needs('other')],
    ['owner', { engine: 'mysql', owners: ['app'] }, refusal('owners is only for PostgreSQL')],
    ['editor', {}, needs('admin')],
  ])('%s creates one with %j', async (user, server, expected) => {
    expect(await sets.dryRun('new', accountSet('new', server), user)).toMatchObject(expected)
  })

  test.each([
    { host: 'elsewhere.example.org' },
    { host: null },
    { port: 5433 },
    { replicas: ['elsewhere.example.org'] },
    { tls: { mode: 'disable' } },
    { adminSecretKeys: { host: 'password' } },
    { owners: ['app'] },
    { additionalDatabases: ['billing'] },
    ...Object.entries(OPT_INS).map(([field, value]) => ({ [field]: value })),
  ])('must be allowed to read the admin Secret to set %j', async (server) => {
    expect(await change('editor', { spec: { server } })).toMatchObject(needs('admin'))
    expect(await change('owner', { spec: { server } })).toMatchObject({ code: 200 })
  })

  test.each([
    { adminAuth: 'password' },
    { adminAuth: null },
    { poolerAuth: { user: 'other' } },
    { poolerAuth: null },
    { tunnel: { service: 'other' } },
    { tunnel: { port: 5433 } },
    { tunnel: null },
  ])('must be allowed to read the admin Secret to change an existing field to %j', async (server) => {
    await sets.commit('opted-in', accountSet('opted-in', OPT_INS))
    const patch = (user: string) => sets.dryRun('opted-in', { spec: { server } }, user)
    expect(await patch('editor')).toMatchObject(needs('admin'))
    expect(await patch('owner')).toMatchObject({ code: 200 })
  })

  test('must be allowed to read a new admin Secret', async () => {
    expect(await change('owner', { spec: { server: { adminSecret: 'other' } } })).toMatchObject(
      needs('other'),
    )
  })

  test.each([
    { metadata: { labels: { team: 'a' } } },
    { spec: { accounts: [{ name: 'jane' }] } },
    { spec: { server: { database: 'other', clientHost: 'pooler.db.svc' } } },
  ])('needs no Secret to set %j', async (patch) => {
    expect(await change('editor', patch)).toMatchObject({ code: 200 })
  })

  const READER = { name: 'jane', access: 'read' }
  const TEAM = { name: 'analysts', access: 'read', maxTTL: '8h' }

  test.each([{ accounts: [READER] }, { teams: [TEAM] }, { server: { createDatabase: true } }])(
    'must be allowed to read the admin Secret to begin with %j, and then to change the database',
    async (spec) => {
      expect(await change('editor', { spec })).toMatchObject(needs('admin'))
      const name = `opened-by-${Object.keys(spec)[0]}`
      await sets.commit(name, accountSet(name, { database: 'shop' }))
      await sets.commit(name, { spec }, 'owner')

      const patch = (user: string, spec: object) => sets.dryRun(name, { spec }, user)
      for (const database of ['other', null]) {
        expect(await patch('editor', { server: { database } })).toMatchObject(needs('admin'))
        expect(await patch('owner', { server: { database } })).toMatchObject({ code: 200 })
      }
      for (const accounts of [[], [READER, { name: 'web', access: 'owner' }]])
        expect(await patch('editor', { accounts })).toMatchObject({ code: 200 })
    },
  )

  test.each(['owners', 'additionalDatabases'])(
    'must be allowed to read the admin Secret to change %s in any way, or to make it take effect',
    async (field) => {
      const name = `with-${field.toLowerCase()}`
      await sets.commit(name, accountSet(name, { database: 'shop', [field]: ['a', 'b'] }))
      const patch = (user: string, spec: object) => sets.dryRun(name, { spec }, user)
      const changes = [['a', 'b', 'c'], ['b', 'a'], ['b'], [], null].map((list) => ({
        server: { [field]: list },
      }))
      const firstUses = [{ accounts: [READER] }, { teams: [TEAM] }, { server: { createDatabase: true } }]
      for (const spec of [...changes, ...firstUses]) {
        expect(await patch('editor', spec), JSON.stringify(spec)).toMatchObject(needs('admin'))
        expect(await patch('owner', spec), JSON.stringify(spec)).toMatchObject({ code: 200 })
      }

      await sets.commit(name, { spec: { accounts: [READER] } }, 'owner')
      expect(await patch('editor', { teams: [TEAM] })).toMatchObject({ code: 200 })
      for (const spec of changes)
        expect(await patch('editor', spec), JSON.stringify(spec)).toMatchObject(needs('admin'))
    },
  )

  test.each([
    [{ server: { database: 'MySQL' }, accounts: [READER] }, "not for a server's own databases"],
    [{ server: { database: 'template1', createDatabase: true } }, "not for a server's own databases"],
    [{ accounts: [{ ...READER, role: 'app' }] }, 'access does not combine'],
    [{ accounts: [{ ...READER, access: 'all' }] }, 'Unsupported value'],
    [{ server: { database: 'sys' }, teams: [TEAM] }, "not for a server's own databases"],
    [{ teams: [{ ...TEAM, role: 'app' }] }, 'access does not combine'],
    [{ teams: [{ name: 'analysts' }] }, 'maxTTL: Required value'],
    [{ teams: [{ ...TEAM, maxTTL: '1s' }] }, 'at least 10s'],
    [{ teams: [{ ...TEAM, name: 'a.b' }] }, 'should match'],
    [{ teams: [{ name: 'a', maxTTL: '8h', privileges: ['SELECT'] }] }, 'privileges is not for PostgreSQL'],
    [{ teams: [TEAM], accounts: [{ name: 'analysts' }] }, 'a team and an account have the same name'],
    [{ teams: [{ ...TEAM, name: 'web-b' }], accounts: [{ name: 'web', users: 2 }] }, 'no team may have them'],
    [{ server: { additionalDatabases: ['cache', 'Template1'] } }, "must not be one of a server's own"],
    [
      { server: { database: 'shop', additionalDatabases: ['cache', 'shop'] } },
      'repeats the name in database',
    ],
  ])('cannot set %j', async (spec, message) => {
    expect(await change('owner', { spec })).toMatchObject(refusal(message))
  })
})

test.each([
  ['small', 'a'],
  ['large', 'a'.repeat(100_000)],
])('after a status write, an apply can still remove %s metadata', async (name, note) => {
  const metadata = { labels: { team: 'a' }, annotations: { note }, finalizers: ['example.org/keep'] }
  await sets.commit(name, { ...accountSet(name), metadata })
  await sets.commit(name, { metadata: { labels: null, annotations: null, finalizers: null } })
  const left = Object.keys((await sets.get(name)).metadata)
  expect(left.filter((field) => field in metadata)).toEqual([])
})

describe('an edit of an AccountSet', () => testRiskyEdits(() => plane))

describe('the token of the mint service', () => {
  const asMintService = (...args: Call) => withToken(tokens.mintService, ...args)
  testPeoplePolicy(() => plane, asMintService, asAdmin)
})

describe('the chart', () => {
  const DEPLOYMENT = 'Deployment/mintonce-operator'

  beforeAll(async () => {
    const tools = [plane.binaries.kubectl, await program('helm')].map(dirname)
    vi.stubEnv('PATH', [...tools, process.env.PATH].join(':'))
    await writeManifests(plane.folder, IMAGE)
  })

  /** The operator's manifests by `Kind/name`, followed by the namespace for a RoleBinding. */
  const operatorIn = (yaml: string): Anything =>
    Object.fromEntries(
      objectsIn(yaml)
        .filter(({ metadata }: Anything) => metadata.labels['app.kubernetes.io/component'] === 'operator')
        .map((each) => {
          const { name, namespace } = each.metadata
          return [`${each.kind}/${name}${each.kind === 'RoleBinding' ? ` in ${namespace}` : ''}`, each]
        }),
    )

  async function render(values: object): Promise<Anything> {
    const args = 'template mintonce-chart.tgz -n mintonce --kubeconfig /dev/null -f -'.split(' ')
    const stdin = JSON.stringify({ rbac: { allNamespaces: true }, ...values })
    return operatorIn(await succeed('helm', args, { cwd: plane.folder, stdin }))
  }

  test('has no operator by default', async () => {
    expect(await render({})).toEqual({})
  })

  test.each(['standalone', 'knative'])('adds install-operator.yaml to the variant %s', async (variant) => {
    const text = await readFile(join(plane.folder, 'install-operator.yaml'), 'utf8')
    const objects = operatorIn(text)
    expect(Object.values(objects)).toEqual(objectsIn(text))
    expect(objects[DEPLOYMENT].spec.template.spec.containers).toMatchObject([{ image: IMAGE }])
    const { metadata } = objects['CustomResourceDefinition/accountsets.delivery.credentials.cozystack.io']
    metadata.annotations = { ...metadata.annotations, 'helm.sh/resource-policy': 'keep' }
    expect(await render({ variant, operator: { enabled: true } })).toEqual(objects)
  })

  test('gives the operator the shared values and its own, but not those of the mint service', async () => {
    const objects = await render({
      image: 'other:1',
      nodeSelector: { pool: 'system' },
      networkPolicy: false,
      replicas: 3,
      resources: { requests: { cpu: '2' } },
      env: { MINTONCE_LOG_LEVEL: 'debug', MINTONCE_MAX_WAITS: '5' },
      operator: { enabled: true, resources: { limits: { memory: '1Gi' } } },
    })
    const container = {
      image: 'other:1',
      env: [{ name: 'MINTONCE_LOG_LEVEL', value: 'debug' }],
      resources: { requests: { cpu: '20m' }, limits: { memory: '1Gi' } },
    }
    expect(objects[DEPLOYMENT].spec).toMatchObject({
      replicas: 1,
      template: { spec: { nodeSelector: { pool: 'system' }, containers: [container] } },
    })
    expect(Object.keys(objects).join()).not.toContain('NetworkPolicy')
  })

  test('binds the operator only in the chosen namespaces', async () => {
    const objects = await render({
      rbac: { allNamespaces: false },
      operator: { enabled: true, namespaces: ['db', 'other', 'db'] },
      monitoring: { namespaces: ['prometheus'] },
    })
    expect(Object.keys(objects).filter((name) => name.includes('RoleBinding'))).toEqual([
      'ClusterRoleBinding/mintonce:cluster-id',
      'ClusterRoleBinding/mintonce:operator:logins',
      'RoleBinding/mintonce:operator in db',
      'RoleBinding/mintonce:operator in other',
      'RoleBinding/mintonce:people in db',
      'RoleBinding/mintonce:people in other',
    ])
    const [{ args }] = objects[DEPLOYMENT].spec.template.spec.containers
    expect(args).toEqual(['--port=9090', '--namespace=db', '--namespace=other'])
    expect(objects['NetworkPolicy/mintonce-operator'].spec.ingress).toMatchObject([
      { from: [{ namespaceSelector: { matchExpressions: [{ values: ['prometheus'] }] } }] },
    ])
    const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: Object.values(objects) })
    const dryRun = 'apply --server-side --force-conflicts --dry-run=server --validate=strict -f -'.split(' ')
    expect(await plane.kubectl(dryRun, list)).toMatchObject({ code: 0, stderr: '' })
  })

  test.each([
    [{ allNamespaces: false }, 'rbac.allNamespaces=false needs operator.namespaces'],
    [{ allNamespaces: true, engines: false }, 'operator.enabled needs rbac.engines=true'],
  ])('rejects the operator with rbac: %j', (rbac, message) =>
    expect(render({ rbac, operator: { enabled: true } })).rejects.toThrow(message),
  )
})
