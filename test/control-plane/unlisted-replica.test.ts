/** A PostgreSQL standby that the AccountSet does not list. The commands, both controllers and the replication are real. */
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { setsIn } from '../support/control-plane/account-set-place.ts'
import {
  API_VERSION,
  openShop,
  type Place,
  type Shop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, runOnce } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { startProgram } from '../support/processes/program.ts'
import { installPrograms } from '../support/tools/debian.ts'

let place: Place
let plugins: Plugins
let server: DatabaseServer
let standby: Awaited<ReturnType<DatabaseServer['startReplica']>>
let env: Record<string, string>

beforeAll(async () => {
  ;[place, plugins, server] = await Promise.all([startPlace(), buildPlugins(), startPostgresql('debian')])
  standby = await server.startReplica()
  await installPrograms('psql')
  const { plane } = place
  await plane.apply(await build('deploy/operator', plane))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
  await plane.kubectl('create clusterrolebinding maria --clusterrole=cluster-admin --user=maria'.split(' '))
  env = {
    KUBECONFIG: await plane.kubeconfigFor('maria', []),
    KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
    KUBERC: 'off',
    PATH: [plugins.bin, dirname(plane.binaries.kubectl), process.env.PATH].join(delimiter),
  }
})
afterAll(() => Promise.all([plugins?.remove(), place?.stop(), standby?.stop(), server?.stop()]))

const asMaria = (line: string, stdin = '') => command('sh', ['-c', line], { env, stdin })

async function startController(account: string, args: readonly string[]) {
  const flags = [`--kubeconfig=${await place.kubeconfigOf('mintonce', account)}`, '--port=0']
  return startProgram([join(plugins.bin, 'mintonce'), ...args, ...flags], {
    ready: /"event":"started"/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
  })
}

/**
 * Applies the AccountSet on the server side, as GitOps tools do. That stores an empty list, except in the request that
 * removes the last item: Kubernetes then drops the field until the next one.
 */
async function applyAccountSet(shop: Shop, replicas?: readonly string[]): Promise<void> {
  const { engine, host, port, database } = server.endpoint
  const manifest = {
    apiVersion: API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'orders', namespace: shop.db },
    spec: {
      server: { engine, adminSecret: 'admin', host, port, database, tls: { caSecret: 'admin' }, replicas },
      accounts: [{ name: 'web', deliverTo: `${shop.namespace}/orders`, role: 'app' }],
      teams: [{ name: 'analysts', maxTTL: '1h', role: 'app' }],
    },
  }
  const applied = await asMaria('kubectl apply --server-side -f -', JSON.stringify(manifest))
  expect(applied.code, applied.stderr).toBe(0)
}

const succeeds = (work: Promise<unknown>): Promise<boolean> =>
  work.then(
    () => true,
    () => false,
  )

const admits = ({ username, password }: Login, port = server.endpoint.port) =>
  succeeds(server.connect(username, password, { port }).then(runOnce))

test('only a revocation is qualified, until the AccountSet accounts for the standby', {
  timeout: 600_000,
}, async ({ onTestFinished }) => {
  const shop = await openShop(place, {
    accounts: ['orders.web-a', 'orders.web-b'],
    roles: [],
    hasAccounts: false,
  })
  const { username, password, tls } = server.endpoint
  const stringData = { username, password, 'ca.crt': tls.ca }
  await place.admin.create(shop.paths.accounts, { metadata: { name: 'admin' }, stringData })
  await applyAccountSet(shop)
  const operator = await startController('mintonce-operator', ['operator', `--namespace=${shop.db}`])
  onTestFinished(async () => void (await operator.stop()))
  const controller = await startController('mintonce-logins', ['deliver'])
  onTestFinished(async () => void (await controller.stop()))

  const readStatus = async () => (await place.admin.get(`${setsIn(shop.db)}/orders`)).status
  const rotate = (flag: string) => asMaria(`mintonce rotate orders -n ${shop.namespace} ${flag}`)
  async function call(verb: string, spec: object) {
    const path = `/apis/credentials.cozystack.io/v1alpha1/namespaces/${shop.db}/credentials/orders.analysts/${verb}`
    const body = JSON.stringify({ spec: { waitSeconds: 30, ...spec } })
    const { code, stdout, stderr } = await asMaria(`kubectl create --raw ${path} -f -`, body)
    expect(code, stderr).toBe(0)
    return JSON.parse(stdout).status
  }
  await expect.poll(shop.delivered).toBeDefined()
  expect((await readStatus()).replicas).toEqual({ unlisted: 1 })

  for (const parallel of [false, true]) {
    const minted = await call('mint', parallel ? { parallel } : {})
    expect(minted).toMatchObject({ applied: true, conditions: [{ reason: 'Applied' }] })
    expect(await call('revoke', { preconditions: { id: minted.id } })).toMatchObject({
      applied: true,
      conditions: [{ status: 'True', reason: 'UnlistedReplicas' }],
      notices: [{ reason: 'UnlistedReplicas' }],
    })
    expect(await admits(minted)).toBe(false)
  }
  const psql = await asMaria(`kubectl mint -n ${shop.db} orders.analysts -- psql -XAtc 'SELECT 42'`)
  expect([psql.code, psql.stdout.trim()], psql.stderr).toEqual([0, '42'])
  expect(await rotate('--wait')).toMatchObject({ code: 0, stderr: '' })

  const leaked = (await shop.delivered()) as Login
  await eventually('the standby has the password', () => admits(leaked, standby.port))
  const session = await server.connect(leaked.username, leaked.password, { port: standby.port })
  onTestFinished(session.close)
  const isAlive = () => succeeds(session.query('SELECT 1'))
  expect(await rotate('--leaked')).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('Sessions may survive on a replica'),
  })
  const restored = (await shop.delivered()) as Login
  expect([await admits(restored), await admits(leaked), await isAlive()]).toEqual([true, false, true])

  await applyAccountSet(shop, [`${server.endpoint.host}:${standby.port}`])
  await expect.poll(readStatus).not.toHaveProperty('replicas')
  expect(await isAlive()).toBe(false)

  await applyAccountSet(shop)
  await expect.poll(readStatus).toHaveProperty('replicas')
  await applyAccountSet(shop, [])
  await expect.poll(readStatus).toMatchObject({ observedGeneration: 4 })
  expect(JSON.stringify(await readStatus())).not.toMatch(/replica/)
  expect(await rotate('--leaked')).toMatchObject({ code: 0 })
})
