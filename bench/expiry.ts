/** `npm run bench:expiry`: what a look for overdue passwords costs among 10,000 accounts, on a real API server. */
import { inTurns } from '../src/core/concurrency.ts'
import { type Fetch, noMetrics } from '../src/core/deps.ts'
import { EXPIRES_LABEL } from '../src/credentials/deadline.ts'
import { createExpiry } from '../src/credentials/expiry.ts'
import { readAccount } from '../src/credentials/find-account.ts'
import { issue } from '../src/credentials/issue.ts'
import { ACCOUNT_SELECTOR } from '../src/credentials/view.ts'
import { listAll } from '../src/k8s/list-all.ts'
import { startRealApiServer } from '../test/contract/backends/real-api-server.ts'
import { type Anything, adminOf } from '../test/contract/kube.ts'
import { declare } from '../test/contract/suite/self-declared.ts'
import { syncServicesOver } from '../test/helpers/sync-cluster.ts'
import { median } from './figures.ts'

const [ACCOUNTS, WITH_DEADLINE, OVERDUE, ROUNDS] =
  process.argv[2] === '--quick' ? [20, 4, 2, 1] : [10_000, 1000, 100, 9]

const api = await startRealApiServer()
let returned = 0
const counting: Fetch = async (request) => {
  const answer = await api.asFunction(request)
  if (request.url.includes('labelSelector'))
    returned += ((await answer.clone().json()) as Anything).items.length
  return answer
}
let skippedMs = 0
const { services } = syncServicesOver(counting, {
  now: () => Date.now() + skippedMs,
  randomBytes: (length) => crypto.getRandomValues(new Uint8Array(length)),
  graceMs: 0,
})
const deps = { ...services.deps, metrics: noMetrics }
const { look } = createExpiry({ ...services, deps, mode: 'tick', deadlineMs: 50_000 })

console.log(`Creating ${ACCOUNTS} accounts, ${WITH_DEADLINE} of them with a deadline`)
await inTurns([...Array(ACCOUNTS).keys()], 16, async (index) => {
  const target = { namespace: 'default', name: `user-${index}` }
  await declare({ admin: adminOf(api.admin), ...target } as Anything, target.name)
  if (index >= WITH_DEADLINE) return
  const account = await (await readAccount(services, target, {}))()
  const { signal } = new AbortController()
  const order = { operation: 'Mint', preconditions: {}, dryRun: false, by: 'bench', signal } as const
  const lifetimeSeconds = index < OVERDUE ? 3600 : 86_400
  const minted = account.ok
    ? await issue(services, target, account.value, { ...order, deadline: signal, lifetimeSeconds })
    : account
  if (!minted.ok) throw new Error(minted.failure.reason)
})

async function measure(what: string, work: () => Promise<unknown>, rounds: number) {
  const times: number[] = []
  returned = 0
  while (times.length < rounds) {
    const start = performance.now()
    await work()
    times.push(performance.now() - start)
  }
  console.log(`${what}: ${median(times).toFixed(1)} ms, ${returned / rounds} Secrets returned`)
  return { ms: median(times), returned }
}

const listing = (labelSelector: string) => () =>
  listAll(
    (page) => services.kube.listSecrets(undefined, page),
    { labelSelector },
    () => undefined,
  )
const all = await measure('listing every account', listing(ACCOUNT_SELECTOR), ROUNDS)
const idle = await measure('a look with nothing overdue', look, ROUNDS)
console.log(`look / list: ${(idle.ms / all.ms).toFixed(3)}`)
skippedMs = 3600_000
const busy = await measure(`a look that revokes ${OVERDUE}`, look, 1)
const left = await measure('listing the accounts that still have a deadline', listing(EXPIRES_LABEL), 1)
await api.stop()
process.exit(
  idle.returned === 0 && busy.returned === OVERDUE && left.returned === WITH_DEADLINE - OVERDUE ? 0 : 1,
)
