/** `npm run bench:wait`: how soon a waiting mint hears from the real CloudNativePG, and what 450 waiting mints cost. */
import { createInterface } from 'node:readline'
import { json } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Issued } from '../src/client/api.ts'
import { get, kubectl, patch, retry } from '../test/pods/cluster.ts'
import { installCloudNativePg } from '../test/pods/platform.ts'
import { median, percentile, show } from './figures.ts'
import { CREDENTIALS, startOnePod } from './one-pod.ts'

const isQuick = process.argv[2] === '--quick'
const [MINTS, BURST_MS, WAIT_SECONDS, ROUNDS] = isQuick ? [20, 1000, 4, 2] : [450, 14_000, 30, 40]
const CLUSTERS = '/apis/postgresql.cnpg.io/v1/namespaces/default/clusters'

await installCloudNativePg()
await retry(() => kubectl('apply -f examples/any-cluster/postgres.yaml'))
const { names, send } = await startOnePod(MINTS)
await kubectl('wait --for=condition=Ready --timeout=5m cluster/orders')

async function post(path: string, spec: object = {}) {
  const sentAt = performance.now()
  const answer = await send('POST', `${CREDENTIALS}/${path}`, { spec })
  const heardAt = performance.now()
  const { status } = (await json(answer)) as Issued
  return { code: answer.statusCode, status, sentAt, heardAt, tookMs: heardAt - sentAt }
}

/** The baseline: when a direct watch of the Cluster first saw each version of the Secret reported. */
const reportedAt = new Map<string, number>()
createInterface({ input: await send('GET', `${CLUSTERS}?watch=1`) }).on('line', (line) => {
  const version = JSON.parse(line).object.status?.managedRolesStatus?.passwordStatus?.web?.resourceVersion
  if (!reportedAt.has(version)) reportedAt.set(version, performance.now())
})

async function measureDelay(): Promise<void> {
  const [heard, direct, delays]: [number[], number[], number[]] = [[], [], []]
  while (heard.length < ROUNDS) {
    const { status, sentAt, heardAt, tookMs } = await post('orders.web/mint', { waitSeconds: 30 })
    const at = reportedAt.get((await get('secret orders.web.account')).metadata.resourceVersion)
    if (!status.applied || at === undefined) throw new Error('the operator did not apply a password')
    heard.push(tookMs)
    direct.push(at - sentAt)
    delays.push(heardAt - at)
  }
  show("to the operator's report, by a direct watch", direct)
  show('to the answer of the waiting mint', heard, direct)
  show('the difference', delays)
}

const { status: pod, spec } = (await get('-n mintonce pods')).items[0]
const { containerPort } = spec.containers[0].ports.find(({ name }: { name: string }) => name === 'metrics')
async function kubeCalls(): Promise<number> {
  const metrics = await (await fetch(`http://${pod.podIP}:${containerPort}/metrics`)).text()
  return [...metrics.matchAll(/^mintonce_kube_call_duration_seconds_count.* (\d+)$/gm)].reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  )
}

async function revokes(): Promise<readonly Awaited<ReturnType<typeof post>>[]> {
  const answers = []
  for (const until = performance.now() + BURST_MS; performance.now() < until; await sleep(500))
    answers.push(await post('orders.web/revoke'))
  return answers
}

async function measureCrowd(): Promise<void> {
  const alone = (await revokes()).map(({ tookMs }) => tookMs)
  const minting = names.map((name, index) =>
    sleep((index * BURST_MS) / MINTS).then(() => post(`${name}/mint`, { waitSeconds: WAIT_SECONDS })),
  )
  const beside = await revokes()
  // From the last write until the first wait is about to end.
  const windowMs = WAIT_SECONDS * 1000 - BURST_MS - 2000
  const before = await sleep(1000).then(kubeCalls)
  const calls = (await sleep(windowMs).then(kubeCalls)) - before

  const minted = (await Promise.all(minting)).filter(({ status }) => status.password)
  const waited = minted.filter(({ status }) => status.conditions?.[0]?.reason === 'Pending')
  const refused = beside.filter(({ code }) => code !== 201)
  const times = beside.map(({ tookMs }) => tookMs)
  console.log(`${minted.length} of ${MINTS} mints got their password; ${waited.length} waited, and the others answered at once
Kubernetes calls a second while they wait: ${((calls * 1000) / windowMs).toFixed(1)}
${refused.length} of ${beside.length} revokes refused; slowest ${percentile(times, 1).toFixed(0)} ms; alone, p50 ${median(alone).toFixed(0)} ms`)
  show('a revoke beside them', times, alone)
  if (minted.length < MINTS || refused.length > 0) process.exitCode = 1
}

async function underBothRoles(measure: () => Promise<void>): Promise<void> {
  for (const verbs of [['list', 'watch'], ['list']]) {
    const { rules } = await get('clusterrole mintonce:engines')
    for (const rule of rules) if (rule.verbs.includes('list')) rule.verbs = verbs
    await patch('clusterrole mintonce:engines', { rules })
    console.log(`\nWith the right to ${verbs.join(' and ')} Clusters:`)
    await measure()
  }
}

await post('orders.web/mint')
await kubectl('wait --for=condition=Applied --timeout=5m credential/orders.web')
await underBothRoles(measureDelay)

await kubectl('annotate cluster orders cnpg.io/hibernation=on')
await kubectl('wait --for=delete --timeout=5m pod/orders-1')
const roles = names.map((name) => ({ name, login: true, passwordSecret: { name: `${name}.account` } }))
await patch('cluster orders', { spec: { managed: { roles } } })
await underBothRoles(measureCrowd)
process.exit()
