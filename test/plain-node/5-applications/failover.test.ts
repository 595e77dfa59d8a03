/** CloudNativePG loses its primary while the Login of a running application rotates. */
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { get, kubectl, patch, retry, rolledOut } from '../../support/node/cluster.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { request, urlOf } from '../load.ts'
import { type Login, openPsql, query, uriOf } from '../session.ts'
import { standbyIsReady, withCloudNativePg, withOperator } from '../states.ts'

const LOGIN = '-n shop login/billing'
const CLUSTER = '-n db cluster/billing'
const INSTANCES = ['billing-1', 'billing-2']

const waitUntilReady = (object: string) => kubectl(`wait --for=condition=Ready --timeout=5m ${object}`)
const readPrimary = async (): Promise<string> => (await get(CLUSTER)).status.currentPrimary
const uriOn = async (pod: string, login: Login) => uriOf((await get(`-n db pod ${pod}`)).status.podIP, login)

async function readDelivered(): Promise<Login> {
  const { data } = await get('-n shop secret billing')
  return { username: atob(data.username), password: atob(data.password) }
}

const waitForReason = (reason: string) =>
  retry(async () => expect((await get(LOGIN)).status.conditions[0]).toMatchObject({ type: 'Ready', reason }))

/** The grace period is too short for a clean shutdown, which waits for the open sessions. */
const kill = (pod: string) => kubectl(`-n db delete pod ${pod} --grace-period=1`)

async function expectRotatedAfterFailover(lostPrimary: string, old: Login): Promise<void> {
  await waitUntilReady(LOGIN)
  const [primary, current] = [await readPrimary(), await readDelivered()]
  expect(primary).not.toBe(lostPrimary)
  expect(current.username).not.toBe(old.username)
  expect(await query(await uriOn(primary, old))).toContain('password authentication failed')
  expect(await request(await urlOf('-n shop service billing'))).toEqual({
    status: 200,
    body: current.username,
  })

  // The former primary returns as a standby, and has to replay the changes first.
  await waitUntilReady(CLUSTER)
  for (const pod of INSTANCES) {
    await retry(async () => {
      expect(await query(await uriOn(pod, current))).toBe(current.username)
      expect(await query(await uriOn(pod, old))).toContain('password authentication failed')
    })
  }
  await waitUntilReady('-n db accountset/billing')
}

beforeAll(async () => {
  await removeExamples()
  await Promise.all([withOperator(), withCloudNativePg()])
  for (const namespace of ['db', 'shop']) await kubectl(`create namespace ${namespace}`)
  await kubectl('apply -f examples/account-sets/cloudnative-pg-18.yaml')
  await standbyIsReady('billing')
  await waitUntilReady(LOGIN)
  await kubectl('apply -f', join(import.meta.dirname, '../django.yaml'))
  await rolledOut('shop')
})
afterAll(removeExamples)

test('finishes a rotation that loses the primary between the delivery and the revocation', async () => {
  const [primary, old] = [await readPrimary(), await readDelivered()]
  // This session delays the revocation for as long as the primary runs.
  await openPsql(await uriOn(primary, old))
  await patch(LOGIN, { spec: { rotation: { request: 1 } } })
  await waitForReason('WaitingForSessions')
  expect(await query(await uriOn(primary, old))).toBe(old.username)

  await kill(primary)
  await expectRotatedAfterFailover(primary, old)
})

test('finishes a rotation that loses the primary before the new password is applied', async () => {
  const [primary, old] = [await readPrimary(), await readDelivered()]
  // This lock blocks every password change for as long as the primary runs, but it does not block logins.
  const inPrimary = (sql: string) => kubectl(`-n db exec ${primary} -c postgres -- psql -qAtc`, sql)
  const lock = inPrimary('begin; lock pg_authid in share mode; select pg_sleep(600)').catch(String)
  const waitForBackend = (event: string) =>
    retry(async () => expect(await inPrimary('select wait_event from pg_stat_activity')).toContain(event))
  await waitForBackend('PgSleep')
  await patch(LOGIN, { spec: { rotation: { request: 2 } } })
  await waitForBackend('relation')
  expect((await readDelivered()).username).toBe(old.username)

  await kill(primary)
  await lock
  await expectRotatedAfterFailover(primary, old)
})
