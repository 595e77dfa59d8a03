/** A real Prometheus scrapes two replicas, the helper, the operator and kube-apiserver, and answers the chart's queries. */

import { X509Certificate } from 'node:crypto'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { connect } from 'node:tls'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { ROTATED_AT } from '../../controllers/databases/admin-secret/rotation.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { definitionsAreServed } from '../support/control-plane/established.ts'
import {
  accountSecret,
  type Place,
  runningShop,
  type Shop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import type { Anything } from '../support/kube.ts'
import { readText } from '../support/pages/page.ts'
import { type RunningEntry, startEntry } from '../support/processes/entry.ts'
import { freePorts } from '../support/processes/ports.ts'
import { startProgram } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'
import {
  alertsIn,
  buildChart,
  EVERYTHING,
  installPrometheus,
  jobsIn,
  ofKind,
  type Prometheus,
  startPrometheus,
} from './prometheus.ts'

const SOON = { timeout: 60_000, interval: 250 }
const SETTINGS = { MINTONCE_METRICS_PORT: '0', MINTONCE_EXPIRY: 'timer' }

const running = new AsyncDisposableStack()
let place: Place
let shop: Shop
let objects: readonly Anything[]
let prometheus: Prometheus

const inFolder = (name: string) => join(place.plane.folder, name)
const metricsPort = ({ output }: RunningEntry) => /"metrics_listening".*?"port":(\d+)/.exec(output())?.[1]

const values = (expr: string) => prometheus.values(expr)

/** A replica that signs its own certificates, each for a minute. */
async function startSelfSigned(tokenFile: string): Promise<RunningEntry> {
  const { url, caFile } = place.plane
  await place.admin.create('/api/v1/namespaces/default/secrets', { metadata: { name: 'ca' } })
  return startEntry(
    { forProcess: async () => ({ url, caFile, tokenFile }) },
    {
      ...SETTINGS,
      MINTONCE_TLS_CERT_FILE: inFolder('own.crt'),
      MINTONCE_TLS_KEY_FILE: inFolder('own.key'),
      MINTONCE_TLS_CA_SECRET: 'default/ca',
      MINTONCE_TLS_DNS_NAMES: 'localhost',
      MINTONCE_TLS_LIFETIME_SECONDS: '60',
    },
  )
}

/** Starts the helper or the operator, and returns the port of its metrics. */
async function startController(command: string, kubeconfig: string) {
  const program = await startProgram(
    [process.execPath, await builtFile('cli.js'), command, `--kubeconfig=${kubeconfig}`, '--port=0'],
    { ready: /"event":"started".*"port":(\d+)/, env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' } },
  )
  running.adopt(program, async () => void (await program.stop()))
  return program.found[1]
}

const startedAlerts = async () =>
  (await prometheus.alerts()).map(({ annotations }: Anything) => annotations.summary)

function startScraping(ports: Anything, tokenFile: string) {
  const jobs = jobsIn(objects).map(({ job, deployment, honorLabels }) => ({
    job_name: job,
    honor_labels: honorLabels,
    static_configs: ports[deployment].map((port: string, pod: number) => ({
      targets: [`127.0.0.1:${port}`],
      labels: { namespace: 'mintonce', pod: String(pod) },
    })),
  }))
  const kubeApiServer = {
    job_name: 'apiserver',
    scrape_interval: '10s',
    scheme: 'https',
    tls_config: { ca_file: place.plane.caFile },
    bearer_token_file: tokenFile,
    static_configs: [{ targets: [new URL(place.plane.url).host] }],
  }
  const rules = ofKind(objects, 'PrometheusRule')[0].spec
  return startPrometheus({ folder: place.plane.folder, rules, jobs: [...jobs, kubeApiServer] }, running)
}

beforeAll(async () => {
  await installPrometheus()
  place = await startPlace(SETTINGS)
  running.defer(place.stop)
  const { plane } = place
  objects = await (await buildChart(plane.folder))(EVERYTHING)
  shop = (await runningShop(place, { roles: ['a', 'b', 'c'] })).shop

  await succeed(plane, ['create', 'serviceaccount', 'admin'])
  const tokenFile = inFolder('admin.token')
  await writeFile(tokenFile, await plane.tokenOf('default', 'admin'))
  await succeed(
    plane,
    'create clusterrolebinding test --clusterrole=cluster-admin --serviceaccount=default:admin'.split(' '),
  )
  const second = await startSelfSigned(tokenFile)
  running.defer(second.stop)
  await plane.apply(await readText('deploy/operator/crd.yaml'))
  await definitionsAreServed(plane)
  const ports = {
    'mintonce-apiserver': [place.entry, second].map(metricsPort),
    'mintonce-logins': [await startController('deliver', place.kubeconfig)],
    'mintonce-operator': [await startController('operator', plane.kubeconfig)],
  }
  prometheus = await startScraping(ports, tokenFile)
  await vi.waitFor(async () => expect(await values('sum(up)')).toEqual([5]), SOON)
})
afterAll(() => running.disposeAsync())

test('a wait is counted while it is open', async () => {
  await place.admin.create(shop.paths.accounts, accountSecret('c'))
  const minted = place.mintonce.mint({ namespace: shop.db, name: 'c' }, { waitSeconds: 15 })
  await expect.poll(() => values('sum(mintonce_open_waits)'), SOON).toEqual([1])
  await shop.tick()
  expect(await minted).toMatchObject({ ok: true })
  await expect.poll(() => values('sum(mintonce_open_waits)'), SOON).toEqual([0])
})

test('a watch is counted while it is open', async () => {
  const watches = () => values('sum(mintonce_open_watches)')
  // The helper has one.
  await expect.poll(watches, SOON).toEqual([1])
  const url = `${KUBE_ORIGIN}/apis/${GROUP}/v1alpha1/namespaces/${shop.db}/credentials?watch=true`
  const stop = new AbortController()
  const watch = await place.asHelper(new Request(url, { signal: stop.signal }))
  watch.text().catch(() => undefined)
  await expect.poll(watches, SOON).toEqual([2])
  stop.abort()
  await expect.poll(watches, SOON).toEqual([1])
})

test('the certificate metrics report the actual expiry times and validity periods', async () => {
  const measured = (certificate: string, pod: number) =>
    Promise.all(
      ['end_timestamp', 'lifetime'].map((name) =>
        values(`mintonce_certificate_${name}_seconds{certificate="${certificate}",pod="${pod}"}`),
      ),
    ).then((both) => both.flat())
  const seconds = (date: string) => Date.parse(date) / 1000

  const socket = connect({ host: 'localhost', port: place.entry.port, ca: place.plane.ca })
  await once(socket, 'secureConnect')
  const { valid_from: from, valid_to: to } = socket.getPeerCertificate()
  socket.destroy()
  expect(await measured('serving', 0)).toEqual([seconds(to), seconds(to) - seconds(from)])
  expect(await measured('ca', 0)).toEqual([])

  const { data } = await place.admin.get('/api/v1/namespaces/default/secrets/ca')
  const ca = new X509Certificate(atob(data['ca.crt']))
  expect(await measured('ca', 1)).toEqual([seconds(ca.validTo), 3650 * 86_400])
  await expect
    .poll(async () => {
      const [end = 0, lifetime] = await measured('serving', 1)
      return [end - seconds(new X509Certificate(await readFile(inFolder('own.crt'))).validTo), lifetime]
    }, SOON)
    .toEqual([0, 60])
})

test('only the alert for a revoked Login fires, and it names the namespace of the Login', async () => {
  await place.mintonce.revoke({ namespace: shop.db, name: 'a' })
  await expect.poll(startedAlerts, SOON).toEqual([`Login ${shop.namespace}/orders is stuck.`])
})

test('the alert for an AccountSet without its admin Secret fires, and names its namespace', async () => {
  const metadata = { name: 'orders', namespace: shop.db }
  const spec = {
    server: { engine: 'postgresql', adminSecret: 'missing' },
    teams: [{ name: 'analysts', maxTTL: '8h' }],
  }
  await place.plane.apply([{ apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', metadata, spec }])
  await expect.poll(startedAlerts, SOON).toContain(`AccountSet ${shop.db}/orders is not ready.`)
})

test('a Login gets a series for its overdue time only once it has a schedule', async () => {
  const overdue = () => values(`mintonce_login_rotation_overdue_seconds{namespace="${shop.namespace}"}`)
  expect(await overdue()).toEqual([])
  await shop.edit({ rotation: { schedule: '@yearly' } })
  await expect.poll(overdue, SOON).toHaveLength(1)
})

test('the alert for an old admin password fires, and names its AccountSet', async () => {
  const [closedPort] = await freePorts(1)
  await place.admin.create(shop.paths.accounts, {
    metadata: { name: 'admin', annotations: { [ROTATED_AT]: '2020-01-01T00:00:00Z' } },
    stringData: { username: 'mintonce', password: 'unused' },
  })
  const metadata = { name: 'billing', namespace: shop.db }
  const server = {
    engine: 'postgresql',
    adminSecret: 'admin',
    host: '127.0.0.1',
    port: closedPort,
    database: 'app',
  }
  const spec = { server, accounts: [{ name: 'jane', role: 'app' }] }
  await place.plane.apply([{ apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', metadata, spec }])
  const summary = `The admin password of AccountSet ${shop.db}/billing was last rotated`
  await expect.poll(startedAlerts, SOON).toContainEqual(expect.stringContaining(summary))
})

test('every metric of the alerts exists, and every query of the dashboard returns numbers', async () => {
  const selectors = alertsIn(objects).flatMap(({ expr }) =>
    expr.match(/\b(mintonce_|aggregator_|up\b)\w*(\{.*?\})?/g),
  )
  const [{ data }] = ofKind(objects, 'ConfigMap').filter(({ metadata }) => metadata.labels.grafana_dashboard)
  const queries = JSON.parse(data['mintonce.json'])
    .panels.flatMap(({ targets }: Anything) => targets)
    .map(({ expr }: Anything) => expr.replaceAll('$__rate_interval', '10m'))
  for (const expr of [...selectors, ...queries])
    await expect
      .poll(async () => (await values(expr)).some(Number.isFinite), { ...SOON, message: expr })
      .toBe(true)
})
