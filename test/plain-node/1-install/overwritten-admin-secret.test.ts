/** How docs/operations/backup-and-restore.md recovers an admin password that a Login has overwritten, and detaches that Login. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { listDownWorkloads } from '../../../src/k8s/crds/login.ts'
import { apply, get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { open } from '../../support/node/install.ts'
import { codeOf } from '../../support/pages/code.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { readObjects } from '../../support/pages/page.ts'
import { succeed } from '../../support/processes/command.ts'
import { adminLogin } from '../../support/samples/admin-login.ts'
import { startDoctor } from '../examine.ts'
import { withOperator, withoutOperator } from '../states.ts'

const SECRET = '-n db secret orders-admin'
const LOGIN = '-n db login/orders-admin'
const EDITED = 'edited-manually'

const readPassword = async () => atob((await get(SECRET)).data.password)
const readPodUid = async () => (await get('-n db pod orders-0')).metadata.uid

const loginIsReady = () => kubectl(`wait --for=condition=Ready --timeout=3m ${LOGIN}`)

async function isAccepted(password: string): Promise<boolean> {
  await kubectl('-n db rollout status statefulset/orders --timeout=3m')
  const uri = `postgresql://postgres:${password}@127.0.0.1/app`
  const output = await kubectl(`-n db exec orders-0 -- psql ${uri} -qAtc`, "select 'accepted'").catch(String)
  expect(output).toMatch(/^accepted|password authentication failed/)
  return output.startsWith('accepted')
}

/** Edits the Secret, and returns the password that the Login delivers in response. */
async function overwrite(): Promise<string> {
  const [before, podBefore] = [await readPassword(), await readPodUid()]
  await patch(SECRET, { stringData: { password: EDITED } })
  await retry(async () => expect([before, EDITED]).not.toContain(await readPassword()))
  await retry(async () => expect(await readPodUid()).not.toBe(podBefore))
  await loginIsReady()
  const delivered = await readPassword()
  expect(await isAccepted(delivered)).toBe(false)
  return delivered
}

/** The AccountSet of the quick start, on a server whose admin user is the superuser. */
async function applyManifests(): Promise<void> {
  const [set] = await readObjects('examples/getting-started/orders.yaml')
  Object.assign(set.spec.server, { tls: { mode: 'require' }, clientTLS: { mode: 'require' } })
  await apply([...(await readObjects('test/plain-node/superuser-server.yaml')), set])
}

let page: Followed
beforeAll(async () => {
  page = await open('docs/operations/backup-and-restore.md')
  await withoutOperator()
  await withOperator()
  await applyManifests()
  await apply(adminLogin())
  await kubectl('-n db wait --for=condition=Ready --timeout=5m accountset/orders')
  await loginIsReady()
})
afterAll(async () => {
  await withoutOperator()
  await page?.remove()
})

test('a restore brings the original password back, and the Login keeps it', async () => {
  const original = await readPassword()
  await page.run('#operations-back-up')
  await overwrite()

  await page.run('#restore-delete-login', '#operations-restore', '#operations-restore-resources')
  await loginIsReady()
  expect([(await readPassword()) === original, await isAccepted(original)]).toEqual([true, true])
})

test('the server can be given the new password', async () => {
  const delivered = await overwrite()
  await page.run('#restore-admin-password')
  expect(await isAccepted(delivered)).toBe(true)
  expect(page.left('restore')).toEqual([])
})

test("doctor's remedy detaches the Login, and applying it again then changes nothing", async () => {
  const readFindings = async () =>
    (await startDoctor().complaints('db')).filter(({ object }) => object.includes('orders-admin'))
  const [password, pod] = [await readPassword(), await readPodUid()]
  // The Login controller polls the pods, so its status can still show the server's last restart.
  await retry(async () => expect(listDownWorkloads((await get(LOGIN)).status.restarts)).toEqual([]))
  const findings = await readFindings()
  const commands = codeOf('#detach-admin-login').trim().replaceAll('\n', ' && ')
  expect(findings).toMatchObject([
    { level: 'warning', remedy: expect.stringContaining(commands) },
    { level: 'warning', reason: 'DowntimeOnRestart' },
  ])
  await succeed('bash', ['-c', findings[0]?.remedy ?? ''])
  expect(await readFindings()).toEqual([])

  await apply(adminLogin())
  await retry(async () => expect((await get(LOGIN)).status.conditions[0].reason).toBe('SecretUnusable'))
  await page.run('#detach-admin-login')
  await applyManifests()
  expect([(await readPassword()) === password, await isAccepted(password)]).toEqual([true, true])
  expect(await readPodUid()).toBe(pod)
  expect(await kubectl('mint -n db orders.analysts -- psql -Atc', 'select user')).toContain('_analysts_')
})
