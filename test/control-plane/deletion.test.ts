/**
 * Deletes AccountSets and drops users on real servers, and checks each outcome by logging in. The operators run in this
 * process, with the shipped permissions and admission policies. Each test has its own namespace.
 */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { openCluster } from '../../cli/shared/cluster/connect.ts'
import { findUsernameProblem } from '../../controllers/databases/index.ts'
import { openDatabase } from '../../controllers/operator/connections/open-database.ts'
import { createCluster } from '../../controllers/operator/kubernetes/cluster.ts'
import { startOperator } from '../../controllers/operator/operator.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { TAKE_OVER } from '../../src/k8s/crds/account-set.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { ENDED, probeAfterVerdict, readVerdict } from '../support/control-plane/verdicts.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { openPartition } from '../support/databases/partition.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import type { Anything } from '../support/kube.ts'
import { runCommand } from '../support/processes/cli.ts'
import { logsIn, runSql } from './leak-holder.ts'

const RESYNC_MS = 2000
const SOON = { timeout: 90_000, interval: 300 }

const ENGINES = [
  { engine: 'postgresql', start: () => startPostgresql('debian'), privileges: { role: 'app' } },
  { engine: 'mariadb', start: () => startMariadb(), privileges: { privileges: ['SELECT'] } },
] as const

let place: AccountSetPlace
let asOperator: Fetch
beforeAll(async () => {
  place = await startAccountSetPlace()
  const access = await openCluster({ path: place.kubeconfig, context: undefined })
  asOperator = (request) => access.fetch(request)
})
afterAll(() => place?.stop())

/** With `clusterId`, the operator believes that it runs in another cluster. */
function runOperator(namespace: string, clusterId?: string, fetch = asOperator) {
  const stopping = new AbortController()
  const outcomes: unknown[] = []
  let isLocking = false
  const operator = startOperator({
    now: Date.now,
    log: (_level, event, { outcome }) => void (event === 'account_set_deleted' && outcomes.push(outcome)),
    fetch,
    cluster: { ...createCluster(fetch), ...(clusterId && { getId: async () => clusterId }) },
    openDatabase(endpoint) {
      // Only the work after a deletion sets this, once the last reconciliation has ended.
      isLocking ||= endpoint.createDatabase === false
      return openDatabase(endpoint)
    },
    findUsernameProblem,
    instance: 'test',
    resyncMs: RESYNC_MS,
    namespaces: [namespace],
    signal: stopping.signal,
  })
  function stop(): Promise<void> {
    stopping.abort()
    return operator.finish()
  }
  onTestFinished(stop)
  const reports = (...expected: readonly string[]) => expect.poll(() => outcomes, SOON).toEqual(expected)
  return { stop, reports, sets: operator.sets, isLocking: () => isLocking }
}

/** Binds a new user as a restricted installation binds the operator. */
async function bindIn(namespace: string) {
  async function kubectl(line: string): Promise<void> {
    const { code, stderr } = await place.plane.kubectl(line.split(' '))
    expect(code, stderr).toBe(0)
  }
  await kubectl(
    `create clusterrolebinding ${namespace} --clusterrole=mintonce:cluster-id --user=${namespace}`,
  )
  await kubectl(
    `-n ${namespace} create rolebinding operator --clusterrole=mintonce:operator --user=${namespace}`,
  )
  let namespaceReads = 0
  async function fetch(request: Request): Promise<Response> {
    request.headers.set('Impersonate-User', namespace)
    // A watch outlives its permission until it times out.
    const url = request.url.replace(/timeoutSeconds=\d+/, 'timeoutSeconds=1')
    const response = await place.plane.adminFetch(new Request(url, request))
    if (url.endsWith(`/namespaces/${namespace}`)) namespaceReads += 1
    return response
  }
  return {
    fetch,
    unbind: () => kubectl(`-n ${namespace} delete rolebinding operator`),
    countNamespaceReads: () => namespaceReads,
  }
}

type Holder = Awaited<ReturnType<Site['hold']>>
type Site = Awaited<ReturnType<typeof openSite>>

/** An AccountSet with a running operator. It has an application, an account whose passwords expire, and a team. */
async function openSite(
  server: DatabaseServer,
  name: string,
  privileges: object,
  more: readonly object[] = [],
) {
  const { engine, port } = server.endpoint
  const namespace = `${name}-${engine}`
  const network = await openPartition(port)
  onTestFinished(network.stop)
  await place.createNamespace(namespace, { ...server.endpoint, port: network.port })
  const entries: Anything[] = [{ name: 'web' }, { name: 'jane', maxTTL: '1h' }, ...more]
  const spec = {
    server: { engine, adminSecret: 'admin', tls: { caSecret: 'ca' } },
    accounts: entries.map((entry) => ({ ...entry, username: `${name}_${entry.name}`, ...privileges })),
    teams: [{ name: 'analysts', maxTTL: '1h', ...privileges }],
  }
  const path = `${setsIn(namespace)}/orders`
  const apiVersion = 'delivery.credentials.cozystack.io/v1alpha1'
  const create = () =>
    place.admin.create(setsIn(namespace), {
      apiVersion,
      kind: 'AccountSet',
      metadata: { name: 'orders' },
      spec,
    })
  const status = async () => (await place.admin.get(path)).status
  const reaches = (reason: string) =>
    expect.poll(async () => (await status())?.conditions[0].reason, SOON).toBe(reason)
  const credential = async (name: string) => Object(await place.mintonce.get({ namespace, name })).value

  /** Mints a password, and opens a session with it. */
  async function hold(account: string) {
    const minted = await place.mintonce.mint({ namespace, name: `orders.${account}` }, { waitSeconds: 30 })
    expect(minted.ok ? minted.value.status.applied : minted.failure).toBe(true)
    const { status: login } = Object(minted).value
    const session = await server.connect(login.username, login.password)
    onTestFinished(session.close)
    const address = { namespace, name: `orders.${account}`, username: String(login.username) }
    const probe = async () => ({
      password: await logsIn(server, login),
      session: await session.query('SELECT 1').then(Boolean, () => false),
    })
    return {
      username: address.username,
      access: () => probeAfterVerdict(place.mintonce, address, probe),
      verdict: () => readVerdict(place.mintonce, address),
    }
  }

  await create()
  const operator = runOperator(namespace)
  await reaches('Applied')
  const [web, jane, member] = [await hold('web'), await hold('jane'), await hold('analysts')]
  const members = `/api/v1/namespaces/${namespace}/secrets?labelSelector=credentials.cozystack.io/team`
  const { items } = await place.admin.get(members)
  const memberName: string = items
    .find(({ data }: Anything) => data.password)
    .metadata.name.replace(/\.account$/, '')
  const remove = () => place.admin.remove(path)
  async function revoke(account: string, options = {}): Promise<void> {
    const revoked = await place.mintonce.revoke({ namespace, name: `orders.${account}` }, options)
    expect(revoked.ok || revoked.failure).toBe(true)
  }
  return {
    namespace,
    path,
    network,
    operator,
    web,
    jane,
    member,
    memberName,
    create,
    remove,
    revoke,
    status,
    reaches,
    credential,
    hold,
  }
}

const IN = { password: true, session: true }
const OUT = { password: false, session: false }
const accessOf = (...holders: readonly Holder[]) => Promise.all(holders.map(({ access }) => access()))
const verdictsOf = (...holders: readonly Holder[]) => Promise.all(holders.map(({ verdict }) => verdict()))

async function findDeletedSets(namespace: string): Promise<readonly Anything[]> {
  const { stdout } = await runCommand([
    'doctor',
    '-n',
    namespace,
    '-o',
    'json',
    '--kubeconfig',
    place.plane.kubeconfig,
  ])
  return JSON.parse(stdout).findings.filter(({ object }: Anything) => object.startsWith('accountset/'))
}

describe.each(ENGINES)('on $engine', { timeout: 300_000 }, ({ engine, start, privileges }) => {
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())

  test('two operators lock the people of a deleted AccountSet, but not if it returns at once', async () => {
    const site = await openSite(server, 'deleted', privileges)
    const { operator, web, jane, member, credential } = site
    const second = runOperator(site.namespace)
    await expect.poll(second.sets, SOON).toHaveLength(1)
    await site.remove()
    await site.create()
    await Promise.all([operator.reports('Returned'), second.reports('Returned')])
    await site.reaches('Applied')
    expect(await accessOf(web, jane, member)).toEqual([IN, IN, IN])

    await site.remove()
    await Promise.all([operator.reports('Returned', 'Locked'), second.reports('Returned', 'Locked')])
    expect(await accessOf(web, jane, member)).toEqual([IN, OUT, OUT])
    async function listLocked(): Promise<readonly string[]> {
      const { items } = Object(await place.mintonce.list(site.namespace)).value
      return items.flatMap(({ metadata, status }: Anything) => (status.lockedAt ? metadata.name : [])).sort()
    }
    expect(await listLocked()).toEqual(['orders.analysts', 'orders.jane'])
    expect(await verdictsOf(web, jane, member)).toEqual(['MayWork', ENDED, ENDED])

    await site.create()
    await site.reaches('Applied')
    for (const name of ['orders.jane', site.memberName])
      await expect
        .poll(async () => (await credential(name)).status.conditions[0], SOON)
        .toMatchObject({
          reason: 'Stale',
          message: expect.stringContaining('when the AccountSet was deleted'),
        })
    expect((await site.status()).conditions).toMatchObject([{ type: 'Ready', status: 'True' }])
    expect(await listLocked()).toEqual([])
    expect(await verdictsOf(web, jane, member)).toEqual(['Works', ENDED, ENDED])
    expect(await accessOf(web, jane, member)).toEqual([IN, OUT, OUT])
    expect(await accessOf(await site.hold('jane'), await site.hold('analysts'))).toEqual([IN, IN])
    expect(await site.status()).not.toHaveProperty('repairs')
  })

  test('a deleted namespace is locked once its server is back, although the admin Secret went first', async () => {
    const site = await openSite(server, 'namespace', privileges, [{ name: 'leaked' }])
    const { namespace, network, operator, web, jane, member, reaches } = site
    const leaked = await site.hold('leaked')
    await place.admin.remove(`/api/v1/namespaces/${namespace}/secrets/admin`)
    await reaches('AdminSecretUnusable')
    network.set('resets')
    await site.revoke('leaked')
    await place.admin.remove(`/api/v1/namespaces/${namespace}`)
    await expect.poll(() => place.admin.find(`/api/v1/namespaces/${namespace}`), SOON).toBeUndefined()
    expect(await accessOf(web, jane, member)).toEqual([IN, IN, IN])

    network.set('forwards')
    await operator.reports('Locked')
    expect(await accessOf(web, jane, member, leaked)).toEqual([IN, OUT, OUT, OUT])
  })

  test('an operator that is stopped after a deletion locks the people, although the AccountSet returns', async () => {
    const { namespace, operator, web, jane, member, remove, create, credential } = await openSite(
      server,
      'stopped',
      privileges,
    )
    await remove()
    await expect.poll(operator.sets, { ...SOON, interval: 20 }).toEqual([])
    await operator.stop()
    await create()
    runOperator(namespace)
    await expect
      .poll(async () => (await credential('orders.jane')).status.conditions[0].reason, SOON)
      .toBe('Stale')
    expect(await accessOf(web, jane, member)).toEqual([IN, OUT, OUT])
  })

  test('a namespace that is deleted after its RoleBinding is locked, but not for losing the RoleBinding', async () => {
    const site = await openSite(server, 'unbound', privileges)
    const { namespace, jane, member } = site
    await site.operator.stop()
    const user = await bindIn(namespace)
    const operator = runOperator(namespace, undefined, user.fetch)
    // Once it has applied a password, the operator has the admin credentials.
    const web = await site.hold('web')
    await user.unbind()
    await expect.poll(user.countNamespaceReads, SOON).toBeGreaterThan(1)
    expect([operator.sets().length, await accessOf(jane, member)]).toEqual([1, [IN, IN]])

    await place.admin.remove(`/api/v1/namespaces/${namespace}`)
    await operator.reports('Locked')
    expect(await accessOf(web, jane, member)).toEqual([IN, OUT, OUT])
  })

  test('a revocation during an outage survives the deletion, and a restored one ends no newer password', async () => {
    const site = await openSite(server, 'outage', privileges, [
      { name: 'leaked' },
      { name: 'lost' },
      { name: 'restored' },
    ])
    const secrets = `/api/v1/namespaces/${site.namespace}/secrets`
    const restored = `${secrets}/orders.restored.account`
    await site.hold('restored')
    await site.revoke('restored', { waitSeconds: 30 })
    const backup = await place.admin.get(restored)
    const holders = [await site.hold('leaked'), await site.hold('lost'), await site.hold('restored')]

    site.network.set('resets')
    await site.reaches('Unreachable')
    await place.admin.change(restored, (secret) => {
      secret.data = backup.data
      secret.metadata.annotations = backup.metadata.annotations
    })
    await site.revoke('leaked')
    await site.revoke('lost')
    await expect
      .poll(async () => (await site.status()).users, SOON)
      .toContainEqual(expect.objectContaining({ credential: 'orders.lost', state: 'Pending' }))
    await site.remove()
    await expect.poll(site.operator.sets, SOON).toEqual([])
    await place.admin.remove(`${secrets}/orders.lost.account`)
    site.network.set('forwards')
    await site.operator.reports('Locked')
    expect(await accessOf(site.web, ...holders)).toEqual([IN, OUT, OUT, IN])
    expect((await site.credential('orders.leaked')).status.lockedAt).toBeDefined()
  })

  test('the next AccountSet and doctor report the user of a retired application, and the remedy works', async () => {
    const { namespace, operator, web, remove } = await openSite(server, 'retired', privileges)
    await remove()
    await operator.reports('Locked')
    await place.createSet(namespace, 'billing', [{ name: 'bill', ...privileges }], { engine })
    const listStrays = async () => (await place.admin.get(`${setsIn(namespace)}/billing`)).status?.strayUsers
    // The earlier tests have left such users too, in namespaces that this operator does not serve.
    await expect
      .poll(listStrays, SOON)
      .toMatchObject([{ username: web.username, accountSet: `${namespace}/orders` }])
    const findings = await findDeletedSets(namespace)
    const { problem, remedy } = findings.find(({ reason }) => reason === 'StrayUser')
    expect([problem, await web.access()]).toEqual([expect.stringContaining(`${namespace}/orders`), IN])

    await server.asAdmin(remedy.split('as an administrator: ')[1])
    await expect.poll(listStrays, SOON).toBeUndefined()
    expect((await web.access()).password).toBe(false)
  })

  test('doctor reports what a stopped operator has left, a copy changes nothing, and the remedy works', async () => {
    const site = await openSite(server, 'left', privileges)
    const { namespace, web, jane, member } = site
    await site.operator.stop()
    await site.remove()
    expect(await findDeletedSets(namespace)).toMatchObject([
      { reason: 'PasswordsLeft', problem: expect.stringContaining(`${site.memberName}, orders.jane.`) },
    ])

    // The copy has every Secret, and a take-over that its operator has not acted on.
    const green = runOperator(namespace, 'green')
    await site.create()
    await site.reaches('OtherCluster')
    site.network.set('resets')
    await place.admin.change(site.path, ({ metadata, status }) => {
      metadata.annotations = { [TAKE_OVER]: status.cluster.takeOver }
    })
    await site.reaches('Unreachable')
    await site.remove()
    await expect.poll(green.sets, SOON).toEqual([])
    await new Promise((resolve) => setTimeout(resolve, RESYNC_MS))
    site.network.set('forwards')
    await green.reports('OtherCluster')
    await green.stop()
    expect(await accessOf(web, jane, member)).toEqual([IN, IN, IN])

    const operator = runOperator(namespace)
    await site.create()
    await site.reaches('Applied')
    await site.remove()
    await operator.reports('Locked')
    expect(await accessOf(web, jane, member)).toEqual([IN, OUT, OUT])
    expect(await findDeletedSets(namespace)).toMatchObject([{ reason: 'AccountSetMissing' }])
  })

  test("a revoked member's user stays dropped until the next mint", async () => {
    const site = await openSite(server, 'dropped', privileges)
    const { namespace, member, memberName } = site
    async function revoke(): Promise<void> {
      const revoked = await place.mintonce.revoke({ namespace, name: memberName }, { waitSeconds: 30 })
      expect(revoked).toMatchObject({ value: { status: { applied: true } } })
    }
    const drop = () =>
      runSql(server, engine === 'postgresql' ? '#drop-user-postgresql' : '#drop-user-mysql', (sql) =>
        sql.replaceAll('jane', member.username),
      )
    const users = engine === 'postgresql' ? 'pg_roles WHERE rolname' : 'mysql.user WHERE User'
    await revoke()
    await drop()
    await revoke()
    expect(await server.asAdmin(`SELECT 1 FROM ${users} = '${member.username}'`)).toEqual([])

    const again = await site.hold('analysts')
    expect(await accessOf(again)).toEqual([IN])
    expect(await site.status()).not.toHaveProperty('repairs')

    // PostgreSQL does not show whose session it is once the role is gone.
    if (engine === 'postgresql') return
    await site.operator.stop()
    await drop()
    await place.mintonce.revoke({ namespace, name: memberName })
    expect(await accessOf(again)).toEqual([{ password: false, session: true }])
    runOperator(namespace)
    await expect.poll(again.access, SOON).toEqual(OUT)
  })

  test.runIf(engine === 'mariadb')(
    'a dual password that is revoked during an outage is locked, unless its other password is in use',
    async () => {
      const entries = ['rotated', 'ended'].map((name) => ({ name, dualPassword: true }))
      const site = await openSite(server, 'pair', privileges, entries)
      const holders = []
      for (const account of ['rotated-a', 'rotated-b', 'ended-a', 'ended-b'])
        holders.push(await site.hold(account))
      site.network.set('resets')
      await site.reaches('Unreachable')
      for (const account of ['rotated-a', 'ended-a', 'ended-b']) await site.revoke(account)
      expect(site.operator.isLocking()).toBe(false)
      await site.remove()
      // A reconciliation that is still running would apply the revocation, which terminates every session of its user.
      await expect.poll(site.operator.isLocking, SOON).toBe(true)
      site.network.set('forwards')
      await site.operator.reports('Locked')
      expect(await accessOf(...holders.slice(1))).toEqual([IN, OUT, OUT])
    },
  )

  test.runIf(engine === 'mariadb')(
    'a dual password is locked only if both of its passwords expire',
    async () => {
      const site = await openSite(server, 'dual', privileges, [
        { name: 'short', dualPassword: true, maxTTL: '1h' },
        { name: 'long', dualPassword: true },
      ])
      const holders = [await site.hold('short-a'), await site.hold('short-b'), await site.hold('long-a')]
      await site.remove()
      await site.operator.reports('Locked')
      expect(await accessOf(...holders)).toEqual([OUT, OUT, IN])
      expect(await verdictsOf(...holders)).toEqual([ENDED, ENDED, 'MayWork'])

      await site.create()
      await site.reaches('Applied')
      expect((await site.credential('orders.short-b')).status.conditions[0].reason).toBe('Stale')
      expect(await accessOf(await site.hold('short-a'), ...holders)).toEqual([IN, OUT, OUT, IN])
      expect(await verdictsOf(...holders)).toEqual(['Works', ENDED, 'Works'])
    },
  )
})
