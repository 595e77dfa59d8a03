/** mintonce in real pods, with CloudNativePG. These rows run on the test node. */

import { spawn } from 'node:child_process'
import { readFile } from 'node:fs/promises'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { KubeConfig } from '@kubernetes/client-node'
import type { Anything } from '../../test/support/kube.ts'
import { get, kubectl, logsIn, patch, retry, rolledOut, TENANT } from '../../test/support/node/cluster.ts'
import { installOnKnative } from '../../test/support/node/install.ts'
import {
  installCloudNativePg,
  installKnativeServing,
  installPlatform,
} from '../../test/support/node/platform.ts'
import { createBareClient } from '../bare-client.ts'
import { mintBare } from '../bare-mint.ts'
import type { Figure, Pairs } from '../figures.ts'
import { field, inPairs, type Row, shared, timed, until } from '../measure.ts'
import { addressOf, compareWithVault, type Login, type Sample } from './vault.ts'

const EXAMPLE = 'examples/any-cluster/postgres.yaml'
export const GROUP = '/apis/credentials.cozystack.io/v1alpha1'

/** The way to kube-apiserver, with the token that this kubectl command prints. */
export async function accessAs(createToken: string) {
  const config = new KubeConfig()
  config.loadFromDefault()
  const { server: url = '', caFile = '', caData } = config.getCurrentCluster() ?? {}
  const ca = caData ? atob(caData) : await readFile(caFile, 'utf8')
  return { url, ca, token: (await kubectl(createToken)).trim() }
}

export const clientAs = async (createToken: string) => createBareClient(await accessAs(createToken))

/** Installs the mint service and a database. Returns a mint through kube-apiserver, by a ServiceAccount with `mintonce:mint`. */
export const standaloneInstallation = shared(async ({ doing }) => {
  doing('installing CloudNativePG, a database and mintonce')
  await installCloudNativePg()
  await kubectl('apply -k deploy/standalone')
  await retry(() => kubectl(`apply -f ${EXAMPLE}`))
  await kubectl('create serviceaccount bench')
  await kubectl('create rolebinding bench --clusterrole=mintonce:mint --serviceaccount=default:bench')
  await Promise.all([
    rolledOut('mintonce'),
    kubectl('wait --for=condition=Ready --timeout=5m cluster/orders'),
  ])

  const send = await clientAs('create token bench')
  const path = `${GROUP}/namespaces/default/credentials/orders.web/mint`
  const mint = async (spec = {}) => (await send('POST', path, { spec })).status
  await retry(mint)
  await kubectl('wait --for=condition=Applied --timeout=5m credential/orders.web')
  return { mint, send }
})

export const standalone: Row = async (bench) => {
  const { mint, send } = await standaloneInstallation(bench)
  const { compare: besideVault } = await compareWithVault(
    bench,
    { namespace: 'default', cluster: 'orders' },
    'https',
  )
  const pairs = await besideVault(mint)
  const inside = await loggedDurations('-l app.kubernetes.io/component=apiserver', pairs.ours.length)
  const hop = () => send('GET', GROUP)
  const floor = await besideVault(await bareMint(hop, { namespace: 'default', credential: 'orders.web' }))
  return [
    {
      what: 'the standalone installation, to the password',
      against: 'Vault',
      goal: 1,
      ...field(pairs, 'answer'),
    },
    { what: 'to the first login', against: 'Vault', ...field(pairs, 'login') },
    ...breakdown('discovery through kube-apiserver', inside, floor),
  ]
}

/** The least that a mint can take: `hop` carries a request, and a bare client with mintonce's rights does the work. */
export async function bareMint(hop: () => Promise<unknown>, order: Parameters<typeof mintBare>[1]) {
  const [, username = ''] = order.credential.split('.')
  const send = await clientAs('-n mintonce create token mintonce')
  return async () => ({ hop: await timed(hop), username, password: await mintBare(send, order) })
}

/** How long the last mints took inside mintonce, by its log. */
async function loggedDurations(selector: string, count: number): Promise<number[]> {
  const lines = (await kubectl(`-n mintonce logs --tail=-1 -c mintonce ${selector}`)).split('\n')
  const mints = lines.filter((line) => line.includes('"operation":"Mint"')).map((line) => JSON.parse(line))
  if (mints.length < count) throw new Error(`the log has ${mints.length} of ${count} mints`)
  return mints
    .sort((a, b) => a.time.localeCompare(b.time))
    .slice(-count)
    .map(({ durationMs }) => durationMs)
}

function breakdown(hop: string, inside: readonly number[], floor: Pairs<Sample>): Figure[] {
  const [answer, login] = [field(floor, 'answer'), field(floor, 'login')]
  const calls = floor.ours.map((each) => each.answer - each.hop)
  const operator = floor.ours.map((each) => each.login - each.answer)
  return [
    { what: 'part: inside mintonce', against: 'the bare calls and hash', ours: inside, baseline: calls },
    { what: `part: ${hop}`, against: 'Vault', ...answer, ours: field(floor, 'hop').ours },
    { what: 'floor: that request, the bare calls and hash', against: 'Vault', ...answer },
    {
      what: 'floor: from a written Secret to the login',
      against: "Vault's first login",
      ...login,
      ours: operator,
    },
  ]
}

/** Both samples come from one mint: when it answers, and when a direct watch sees the operator's report. */
export const wait: Row = async (bench) => {
  const { mint } = await standaloneInstallation(bench)
  // Without a version, the watch waits for a fresh cache, and can fail with an old etcd.
  const clusters = '/apis/postgresql.cnpg.io/v1/namespaces/default/clusters?watch=1&resourceVersion=0'
  const watcher = spawn('kubectl', ['get', '--raw', clusters], { stdio: ['ignore', 'pipe', 'inherit'] })
  bench.atEnd(() => watcher.kill())
  const reportedAt = new Map<string, number>()
  createInterface({ input: watcher.stdout }).on('line', (line) => {
    const version = JSON.parse(line).object.status?.managedRolesStatus?.passwordStatus?.web?.resourceVersion
    if (version && !reportedAt.has(version)) reportedAt.set(version, performance.now())
  })
  await until('the watch has started', () => reportedAt.size > 0)
  const [ours, baseline, rounds] = [[] as number[], [] as number[], bench.isQuick ? 1 : 30]
  for (let round = 1; round <= rounds; round += 1) {
    bench.doing(`round ${round} of ${rounds}`)
    const sentAt = performance.now()
    if (!(await mint({ waitSeconds: 30 })).applied) throw new Error('the operator did not apply a password')
    ours.push(performance.now() - sentAt)
    const { resourceVersion } = (await get('secret orders.web.account')).metadata
    await until('the watch shows the report', () => reportedAt.has(resourceVersion))
    baseline.push(Number(reportedAt.get(resourceVersion)) - sentAt)
  }
  return [{ what: 'a mint that waits for CloudNativePG', against: 'watching the Cluster', ours, baseline }]
}

/** The namespace of a Knative Service that is started but not timed. */
const PRIMER = 'primer'
const PAUSE_MS = 2000

export const pods: Row = async (bench) => {
  bench.doing('installing Knative and a platform')
  // This refuses a cluster that is in use, so it comes before anything is deleted.
  await installCloudNativePg()
  await Promise.all([
    kubectl(`delete --ignore-not-found -f ${EXAMPLE}`),
    kubectl('delete --ignore-not-found -k deploy/standalone'),
    installPlatform(),
    installKnativeServing(),
  ])
  bench.doing('installing mintonce on Knative')
  await installOnKnative()
  // A Job that starts every minute would disturb some samples.
  await patch('-n mintonce cronjob mintonce-expiry', { spec: { suspend: true } })
  await kubectl(`create namespace ${PRIMER}`)
  for (const namespace of ['default', PRIMER]) {
    await kubectl(`-n ${namespace} apply -f test/support/node/smallest.yaml`)
    await kubectl(`-n ${namespace} wait --for=condition=Ready --timeout=3m ksvc/smallest`)
  }

  const token = (await kubectl(`-n ${TENANT} create token pipeline --audience mintonce`)).trim()
  const path = `/apis/core.cozystack.io/v1alpha1/namespaces/${TENANT}/credentials/postgres-orders.web/mint`
  /** A new client, which calls through Knative's activator and queue-proxy, without a gateway in front. */
  async function connect(namespace: string, revision: string): Promise<() => Promise<Login>> {
    const url = `http://${await addressOf(namespace, revision)}`
    const send = createBareClient({ url, token, host: `${revision}.${namespace}.svc.cluster.local` })
    return async () => (await send('POST', path, {})).status
  }
  const mintonce = () => connect('mintonce', 'mintonce-00001')
  const smallest = () => connect('default', 'smallest-00001')
  await logsIn('web', (await (await mintonce())()).password)

  // After scaling to zero, the first Service to start often takes half a second longer, whichever it is.
  async function beforeRound(): Promise<void> {
    await retry(requireNoPods)
    await (await connect(PRIMER, 'smallest-00001'))()
    await sleep(PAUSE_MS)
  }
  const cold = await inPairs(
    bench,
    { rounds: 12, warmUp: 0, pauseMs: PAUSE_MS, beforeRound },
    {
      ours: async () => timed(await mintonce()),
      baseline: async () => timed(await smallest()),
    },
  )
  await kubectl(`delete namespace ${PRIMER}`)
  const { compare: besideVault } = await compareWithVault(
    bench,
    { namespace: TENANT, cluster: 'postgres-orders' },
    'http',
  )
  const warm = await besideVault(await mintonce())
  const inside = await loggedDurations('-l serving.knative.dev/service=mintonce', warm.ours.length)
  const order = { namespace: TENANT, credential: 'postgres-orders.web', token }
  const floor = await besideVault(await bareMint(await smallest(), order))
  return [
    { what: 'Knative, from no pod to the password', against: 'the smallest Go pod', goal: 1.05, ...cold },
    { what: 'a mint on Knative', against: 'Vault', goal: 1.5, ...field(warm, 'answer') },
    { what: 'to the first login', against: 'Vault', goal: 2, ...field(warm, 'login') },
    ...breakdown('the warm Go pod through Knative', inside, floor),
  ]
}

/** Throws until Knative has scaled to zero. It cuts short the 30 seconds for which a stopped queue-proxy drains. */
async function requireNoPods(): Promise<void> {
  const { items } = await get('pods --all-namespaces -l serving.knative.dev/revision')
  for (const { metadata } of items as Anything[]) {
    if (metadata.deletionGracePeriodSeconds > 1)
      await kubectl(`-n ${metadata.namespace} delete pod ${metadata.name} --grace-period=1 --wait=false`)
  }
  if (items.length > 0) throw new Error('Knative has not scaled to zero')
}
