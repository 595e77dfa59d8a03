import { beforeAll, test } from 'vitest'
import { get, kubectl, retry } from '../../support/node/cluster.ts'
import { open } from '../../support/node/install.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { withReadmeCluster } from '../states.ts'

/** Resolves to false only if the engine itself refuses. Without a user, it sends no credentials. */
type LogsIn = (user?: string, password?: string) => Promise<boolean>

const clickhouse: LogsIn = async (user, password = '') => {
  const { podIP } = (await get('pod events')).status
  const headers = user ? { authorization: `Basic ${btoa(`${user}:${password}`)}` } : {}
  const answer = await (await fetch(`http://${podIP}:8123/?query=select+1`, { headers })).text()
  // UNKNOWN_USER, WRONG_PASSWORD, REQUIRED_PASSWORD, AUTHENTICATION_FAILED
  if (/^Code: (192|193|194|516)\b/.test(answer)) return false
  if (answer === '1\n') return true
  throw new Error(answer)
}

const valkey: LogsIn = async (user, password = '') => {
  const request = user ? ['AUTH', user, password] : ['PING']
  const { stdout, stderr } = await command('kubectl', ['exec', 'cache', '--', 'valkey-cli', ...request])
  if (/^(WRONGPASS|NOAUTH) /.test(stdout)) return false
  if (/^(OK|PONG)\n/.test(stdout)) return true
  throw new Error(stdout + stderr)
}

const RECIPES = [
  {
    name: 'ClickHouse',
    id: '#engines-clickhouse',
    file: 'clickhouse',
    pod: 'events',
    prints: 'hello',
    logsIn: clickhouse,
  },
  { name: 'Valkey', id: '#engines-valkey', file: 'valkey', pod: 'cache', prints: 'web', logsIn: valkey },
] as const

beforeAll(withReadmeCluster)

test.concurrent.for(RECIPES)('$name', { timeout: 900_000 }, async (recipe, { expect, onTestFinished }) => {
  const { name, id, file, pod, prints, logsIn } = recipe
  const example = `examples/any-cluster/${file}.yaml`
  const page = await open(
    'docs/mint-service/accounts-and-engines.md',
    (block) => `${block}\necho "$password"`,
  )
  onTestFinished(async () => {
    await kubectl(`delete --ignore-not-found --grace-period=1 -f ${example}`)
    await page.remove()
  })
  async function timed(change: string, hasArrived: () => Promise<boolean>): Promise<void> {
    const start = Date.now()
    await expect.poll(hasArrived, { timeout: 300_000, interval: 2000 }).toBe(true)
    console.log(`${change} took ${Math.round((Date.now() - start) / 1000)} s`)
  }
  async function isClosedToOthers(): Promise<void> {
    expect(await logsIn()).toBe(false)
    for (const user of ['web', 'default', 'reload']) expect(await logsIn(user), user).toBe(false)
  }

  await kubectl(`apply -f ${example}`)
  const { uid } = (await get(`pod ${pod}`)).metadata
  await retry(async () =>
    expect(await kubectl(`get events --field-selector=involvedObject.uid=${uid}`)).toContain(
      'non-existent secret key',
    ),
  )
  expect((await get(`pod ${pod}`)).status.phase).toBe('Pending')

  const [printed, first] = (await page.run(id)).trim().split('\n').slice(-2)
  expect(printed).toMatch(new RegExp(`\\b${prints}$`))
  expect(await logsIn('web', first)).toBe(true)
  expect(await logsIn('default', first)).toBe(false)
  await isClosedToOthers()

  const second = (await succeed('kubectl-mint', [`${pod}.web`, '-o', 'password'])).trim()
  await timed(`${name}: a mint, with an annotation of the pod,`, async () => {
    // A changed pod makes the kubelet update its volumes at once.
    await kubectl(`annotate --overwrite pod ${pod} synced=${Date.now()}`)
    return logsIn('web', second)
  })
  expect(await logsIn('web', first)).toBe(false)

  // The kubelet has just synced, so this is the longest wait.
  await succeed('kubectl-revoke', [`${pod}.web`])
  await timed(`${name}: a revoke`, async () => !(await logsIn('web', second)))
  expect(await logsIn('web', first)).toBe(false)
  await isClosedToOthers()
  expect((await get(`pod ${pod}`)).status.containerStatuses[0].restartCount).toBe(0)
})
