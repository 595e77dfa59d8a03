/**
 * Gets a password in each way that the manual's threat table allows on a control plane, and compares that with the access
 * review and the log. It needs PostgreSQL and both controllers, which access.test.ts does without.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { Permission, Report } from '../../cli/access/report.ts'
import { toTimestamp } from '../../src/core/text.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { API_VERSION } from '../support/control-plane/logins-place.ts'
import type { Login } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, decode } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { command } from '../support/processes/command.ts'
import { binding, minting, role } from '../support/samples/access.ts'
import { logsIn, SOON } from './leak-holder.ts'
import { type Company, type Person, type Site, startCompany } from './quarter-company.ts'

const DELIVERY = `delivery.${GROUP}`
const RBAC = 'rbac.authorization.k8s.io'
const REVIEWS = '/apis/authorization.k8s.io/v1/subjectaccessreviews'

const stops: (() => unknown)[] = []
let company: Company
let site: Site
let auditor: Person
/** A member of `staff`, which may mint every account in `db`. */
let maria: Person

async function run(person: Person, line: string): Promise<string> {
  const { code, stdout, stderr } = await person(`${line} --kubeconfig="$KUBECONFIG"`)
  expect(code, stdout + stderr).toBe(0)
  return stdout
}

const review = async (scope = '-n db'): Promise<Report> =>
  JSON.parse(await run(auditor, `mintonce access ${scope} -o json`))

const mint = async (person: Person, args: string): Promise<Login> =>
  JSON.parse(await run(person, `kubectl mint -n db ${args} --wait=90s -o json`)).status

const read = async (person: Person, secret: string): Promise<Anything> =>
  JSON.parse(await run(person, `kubectl get secret ${secret} -o json`)).data

async function readLogin(person: Person, secret: string): Promise<Login> {
  const { username, password } = await read(person, secret)
  return { username: decode(username), password: decode(password) }
}

const expectLogin = (login: Login) => expect.poll(() => logsIn(site.server, login), SOON).toBe(true)

const rule = (apiGroup: string, resource: string, verbs: string, ...resourceNames: readonly string[]) => ({
  apiGroups: [apiGroup],
  resources: [resource],
  verbs: verbs.split(' '),
  resourceNames,
})

/** Waits until the authorizer's cache allows the group what this rule does. */
function awaitRule(
  group: string,
  namespace: string | undefined,
  { apiGroups, resources, verbs, resourceNames }: Anything,
) {
  const [resource, subresource] = resources[0].split('/')
  const resourceAttributes = {
    namespace,
    group: apiGroups[0],
    resource,
    subresource,
    verb: verbs[0],
    name: resourceNames[0],
  }
  const spec = { groups: [group], resourceAttributes }
  return eventually(
    'the role is bound',
    async () => (await company.place.admin.create(REVIEWS, { spec })).status.allowed,
  )
}

/** Returns a person who has only these rules, through the group `name`. */
async function hire(
  name: string,
  namespace: string | undefined,
  ...rules: readonly object[]
): Promise<Person> {
  const own = role(namespace, name, rules)
  await company.place.plane.apply([own, binding(namespace, name, own, { kind: 'Group', name })])
  await awaitRule(name, namespace, rules[0])
  return company.hire(name, name)
}

/** Creates the Login of an entry in `shop`, as a person who may read only one Secret there. Returns what it delivers. */
async function deliverAs(group: string, entry: string, beforehand?: () => Promise<void>): Promise<Login> {
  const person = await hire(
    group,
    'shop',
    rule(DELIVERY, 'logins', 'create'),
    rule('', 'secrets', 'get', group),
  )
  await beforehand?.()
  const credentials = { namespace: 'db', names: [`orders.${entry}-a`, `orders.${entry}-b`] }
  const spec = { credentials, secret: { name: group } }
  const login = { apiVersion: API_VERSION, kind: 'Login', metadata: { name: entry }, spec }
  await run(person, `echo '${JSON.stringify(login)}' | kubectl -n shop create --validate=false -f -`)
  await company.kubectl(`-n shop wait --for=condition=Ready --timeout=90s login/${entry}`)
  return readLogin(person, `-n shop ${group}`)
}

beforeAll(async () => {
  company = await startCompany((stop) => stops.push(stop))
  site = await company.openSite(company.servers[0] ?? expect.unreachable('no server'), 'db')
  await company.kubectl('create namespace shop')
  await company.kubectl('create clusterrolebinding auditors --clusterrole=mintonce:review --group=auditors')
  auditor = await company.hire('ada', 'auditors')
  maria = await company.hire('maria', 'staff')
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

test('only the application has a password at first', async () => {
  await site.createSet({
    accounts: [
      { name: 'web', deliverTo: 'db/web' },
      { name: 'cart', deliverTo: 'shop/cart' },
      ...['report', 'manual', 'kept', 'early', 'revoked', 'expiring', 'replaced'].map((name) => ({ name })),
    ],
    teams: [{ name: 'analysts', maxTTL: '8h' }],
  })
  await site.deploy('web')
  expect((await review()).passwords).toMatchObject([{ login: 'db/web' }])
})

test("the manual's query lists every password that worked during a period, with its access level", async () => {
  const { entry, plane } = company.place
  const revoke = (name: string) => run(maria, `kubectl revoke -n db ${name} --wait=90s`)
  const now = () => new Date().toISOString()
  for (const name of ['kept', 'early', 'revoked', 'replaced'])
    await mint(maria, `orders.${name} --reason ${name}`)
  await mint(await company.hire('li', 'staff'), 'orders.analysts --reason member')
  await mint(await company.hire('joe', 'staff'), 'orders.analysts --reason leaver')
  const leaver = (await review()).passwords.find(({ reason }) => reason === 'leaver')
  await revoke(leaver?.credential ?? '')
  await revoke('orders.early')
  await site.setEndDate(['expiring'], toTimestamp(Date.now() + 20_000))
  await mint(maria, 'orders.expiring --reason expiring')

  const from = now()
  await revoke('orders.revoked')
  await mint(maria, 'orders.early --reason within')
  await eventually('the password has expired', async () => entry.output().includes('"event":"expired"'))
  const to = now()
  await mint(maria, 'orders.replaced --reason late')
  await eventually('the log has arrived', async () => entry.output().includes('"reason":"late"'))

  // The logs of several pods are in no order.
  await writeFile(join(plane.folder, 'mintonce.log'), entry.output().split('\n').toReversed().join('\n'))
  /** Returns the end of each password by its reason, which the Login's lacks. */
  async function between(start: string, end: string): Promise<object> {
    const script = codeOf('#teams-review-log').replace(
      /from \S+ --arg to \S+/,
      `from ${start} --arg to ${end}`,
    )
    const { stdout, stderr } = await command('sh', ['-ec', script], { cwd: plane.folder })
    expect(stderr).toBe('')
    const rows = stdout
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line))
    expect(new Set(rows.map(({ access }) => access))).toEqual(new Set(['role app']))
    return Object.fromEntries(rows.flatMap(({ reason, until }) => (reason ? [[reason, until]] : [])))
  }
  const within = expect.toSatisfy((time: string) => from < time && time <= to)
  const after = expect.toSatisfy((time: string) => time > to)
  const lasting = { kept: null, within: null, member: after, replaced: after }
  expect(await between(from, to)).toEqual({ ...lasting, revoked: within, expiring: within })
  expect(await between(to, '3000')).toEqual({ ...lasting, late: null })
  expect(await between('2999', '3000')).toEqual({ kept: null, within: null, late: null })
})

describe('the report lists whoever can', () => {
  async function expectListed(name: string, permission: Permission, access?: string): Promise<void> {
    const { grants } = await review()
    const databases = access ? [{ name: 'orders/my_app', access }] : []
    expect(grants.filter(({ subject }) => subject.name === name)).toMatchObject([{ permission, databases }])
  }

  test.each(['report', 'analysts'])('mint orders.%s', async (name) => {
    const account = `orders.${name}`
    const person = await hire(name, 'db', ...minting(account), rule(GROUP, 'credentials', 'get', account))
    await expectListed(name, 'Mint', 'role app')
    await expectLogin(await mint(person, account))
  })

  test("read a Login's Secret", async () => {
    const person = await hire('login-readers', 'db', rule('', 'secrets', 'get', 'web'))
    await expectListed('login-readers', 'ReadLoginSecret', 'role app')
    await expectLogin(await readLogin(person, '-n db web'))
  })

  test('read the admin Secret', async () => {
    const person = await hire('admin-readers', 'db', rule('', 'secrets', 'get', 'admin'))
    await expectListed('admin-readers', 'ReadAdminSecret', 'admin')
    await expectLogin(new URL(decode((await read(person, '-n db admin')).uri)))
  })

  test('read the Secret of a plaintext account', async () => {
    const metadata = {
      name: 'cache.account',
      labels: { [`${GROUP}/account`]: 'true' },
      annotations: { [`${GROUP}/format`]: 'plaintext' },
    }
    await company.place.admin.create('/api/v1/namespaces/db/secrets', {
      metadata,
      stringData: { username: 'cache' },
    })
    const { password } = JSON.parse(await run(maria, 'kubectl mint -n db cache --wait=0 -o json')).status
    const person = await hire('plain-readers', 'db', rule('', 'secrets', 'get', 'cache.account'))
    await expectListed('plain-readers', 'ReadPlaintextSecret')
    expect(await readLogin(person, '-n db cache.account')).toEqual({ username: 'cache', password })
  })

  test('write an account Secret', async () => {
    const person = await hire('writers', 'db', rule('', 'secrets', 'get patch', 'orders.manual.account'))
    await expectListed('writers', 'WriteAccountSecret', 'role app')
    // A SCRAM verifier does not depend on the username.
    const { password } = await mint(maria, 'orders.report')
    const { data } = await company.place.admin.get('/api/v1/namespaces/db/secrets/orders.report.account')
    await run(
      person,
      `kubectl -n db patch secret orders.manual.account -p '{"data":{"password":"${data.password}"}}'`,
    )
    await expectLogin({ username: 'manual', password })
  })

  test('create the Login that deliverTo names', async () => {
    await expectLogin(
      await deliverAs('authors', 'cart', () => expectListed('authors', 'WriteLogin', 'role app')),
    )
  })

  test('edit the AccountSet', async () => {
    const editor = await hire('editors', 'db', rule(DELIVERY, 'accountsets', 'get patch', 'orders'))
    await expectListed('editors', 'EditAccountSet', 'admin')
    const value = { name: 'added', role: 'app', deliverTo: 'shop/added' }
    const patch = JSON.stringify([{ op: 'add', path: '/spec/accounts/-', value }])
    await run(editor, `kubectl -n db patch accountset orders --type=json -p '${patch}'`)
    await expectLogin(await deliverAs('editors', 'added'))
  })
})

describe('the closing note names', () => {
  async function expectNamed(name: string, way: string): Promise<void> {
    const { grants, notes } = await review()
    expect(grants.filter(({ subject }) => subject.name === name)).toEqual([])
    expect(notes.at(-1)).toContain(way)
  }

  test('a token of a ServiceAccount that may mint', async () => {
    await company.kubectl('-n db create serviceaccount ci')
    await company.kubectl('-n db create rolebinding ci --role=staff --serviceaccount=db:ci')
    const person = await hire('tokens', 'db', rule('', 'serviceaccounts/token', 'create', 'ci'))
    await expectNamed('tokens', 'token')
    const token = await run(person, 'kubectl -n db create token ci')
    await run(person, `kubectl config set-credentials ci --token=${token.trim()}`)
    await run(person, 'kubectl config set-context --current --user=ci')
    await expectLogin(await mint(person, 'orders.report'))
  })

  test('impersonation', async () => {
    const person = await hire(
      'actors',
      undefined,
      rule('', 'users', 'impersonate'),
      rule('', 'groups', 'impersonate', 'staff'),
    )
    await expectNamed('actors', 'impersonate')
    await expectLogin(await mint(person, 'orders.report --as=somebody --as-group=staff'))
  })

  test('a change of the bindings', async () => {
    const person = await hire(
      'binders',
      'db',
      rule(RBAC, 'rolebindings', 'create'),
      rule(RBAC, 'roles', 'bind', 'staff'),
    )
    await expectNamed('binders', 'bindings')
    await run(person, 'kubectl -n db create rolebinding own --role=staff --group=binders')
    await awaitRule('binders', 'db', minting()[0])
    await expectLogin(await mint(person, 'orders.report'))
  })

  test('the ways that need something other than RBAC', async () => {
    const note = (await review()).notes.at(-1)
    for (const way of ['backup', 'verifier', 'front proxy', 'OIDC', 'mintonce-ca', 'mintonce ui', 'web UI'])
      expect(note).toContain(way)
  })
})

test("an application's namespace shows its Login, with the access level of a removed entry", async () => {
  await site.removeEntries('cart')
  const listCart = async () =>
    (await review('-n shop')).passwords.filter(({ login }) => login === 'shop/cart')
  await expect.poll(listCart, SOON).toMatchObject([{ namespace: 'db', state: 'Works', access: 'role app' }])
})

test('a session may remain on an unlisted MariaDB replica', async ({ onTestFinished }) => {
  const server = company.servers[1] ?? expect.unreachable('no MariaDB')
  const replica = await server.startReplica()
  onTestFinished(replica.stop)
  const other = await company.openSite(server, 'copied')
  await other.createSet({ accounts: [], teams: [{ name: 'analysts', maxTTL: '8h' }] })
  const { username, password } = await other.mint('member', maria, 'orders.analysts')
  const session = await vi.waitFor(() => server.connect(username, password, { port: replica.port }), SOON)
  onTestFinished(session.close)

  const { code, stderr } = await maria('kubectl revoke -n copied orders.analysts --wait=90s')
  expect([code, stderr]).toEqual([0, expect.stringContaining('Sessions may survive on a replica')])
  await session.query('SELECT 1')
  expect(await review('-n copied --person maria@example.org')).toMatchObject({
    passwords: [],
    sessions: [{ username, cause: 'UnlistedReplicas' }],
  })
})

// This test is the last, because it stops the operator.
test('the review and the revocation agree on a password whose replacement is not applied', async () => {
  const eve = await company.hire('eve', 'staff')
  const [replaced, working] = [await mint(eve, 'orders.early'), await mint(eve, 'orders.kept')]
  await mint(maria, 'orders.early')
  const admin = await hire(
    'offboarders',
    'db',
    rule(GROUP, 'credentials', 'list get'),
    rule(GROUP, 'credentials/revoke', 'create'),
  )
  await company.operator.stop()
  await run(maria, 'kubectl revoke -n db orders.kept --wait=0')
  await run(maria, 'kubectl mint -n db orders.kept --wait=0 -o password')

  expect([await logsIn(site.server, replaced), await logsIn(site.server, working)]).toEqual([false, true])
  expect(await review('-n db --person eve@example.org')).toMatchObject({
    passwords: [{ credential: 'orders.kept', state: 'MayWork', mintedBy: 'eve@example.org' }],
    sessions: [{ credential: 'orders.early', mintedBy: 'eve@example.org' }],
  })
  expect(await admin('kubectl revoke -n db --person eve@example.org --wait=2s')).toMatchObject({
    code: 8,
    stderr: expect.stringContaining('for db/orders.kept may still work'),
  })
})
