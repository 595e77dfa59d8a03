/**
 * Follows docs/installation/upgrading.md from the pods of the last release, which serve its quick start, and back.
 * Meanwhile, accounts get one password after another, a team member logs in with each of theirs, and the application keeps connecting.
 */
import { spawn } from 'node:child_process'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { openCluster } from '../../../cli/shared/cluster/connect.ts'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { newPassword } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry, rolledOut } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { accepts } from '../../support/passwords/verify.ts'
import { succeed } from '../../support/processes/command.ts'
import { sized, timeFor } from '../../support/soak.ts'
import { buildRelease, LAST_RELEASE } from '../../support/tools/releases.ts'
import { hostOf, query, uriOf } from '../session.ts'
import { type Installation, untilRunning } from './last-release.ts'
import { expectApplicationAs, listApplicationPods, readDelivered } from './quick-start.ts'

const CREDENTIALS = `${KUBE_ORIGIN}/apis/credentials.cozystack.io/v1alpha1/namespaces/db/credentials`
const TEAM = 'orders.analysts'
const BUSY = ['one', 'two', 'three']
/** Nothing writes to this account while the pods are replaced. */
const IDLE = 'idle'
/** Between two mints for one account. */
const PAUSE_MS = sized({ usual: 400, soak: 100 })

/**
 * A stopping pod of 0.12.0 closes the connection of a watch without notice, when kube-apiserver may just have reused it.
 * The changelog describes this error. The rollback stops the pods of this build, and allows none.
 */
const DROPPED_BY_RELEASE =
  /\/mint: 503 error trying to reach service: .*(EOF|reset by peer|broken pipe|closed idle connection)/

let installation: Installation
let cluster: Awaited<ReturnType<typeof openCluster>>

const accountSecret = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: `${name}.account`,
    namespace: 'db',
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: { 'credentials.cozystack.io/format': 'scram-sha-256' },
  },
  data: { username: btoa(name) },
})

/** kubectl repeats some requests, which would hide a failure. */
async function call(path: string, init: RequestInit = {}): Promise<Anything> {
  const response = await cluster.fetch(new Request(`${CREDENTIALS}/${path}`, init))
  if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`)
  return response.json()
}

const post = (path: string) =>
  call(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' })

/** Empty before the first mint. */
const readVerifier = async (name: string) =>
  atob((await get(`-n db secret ${name}.account`)).data.password ?? '')

/** Collects the verifier of every version of the account's Secret. The first is the one that it already has. */
async function watchVerifiers(name: string): Promise<readonly string[]> {
  const current = await readVerifier(name)
  const args = ['-n', 'db', 'get', 'secret', `${name}.account`, '--watch']
  const child = spawn('kubectl', [...args, '-o', 'jsonpath={.data.password}{"\\n"}'])
  onTestFinished(() => void child.kill())
  const verifiers: string[] = []
  createInterface(child.stdout).on('line', (line) => verifiers.push(atob(line)))
  await retry(async () => expect(verifiers).toEqual([current]))
  return verifiers
}

const readAuthority = async () => [
  (await get('apiservice v1alpha1.credentials.cozystack.io')).spec.caBundle,
  (await get('-n mintonce secret mintonce-ca')).data,
]

/** Mints a password for a team member, and logs in once as soon as it is reported as applied. */
async function mintAndLogIn(host: string): Promise<void> {
  const { status } = await post(`${TEAM}/mint`)
  while ((await call(TEAM)).status.conditions[0].status !== 'True') await sleep(PAUSE_MS)
  expect(await query(uriOf(host, status))).toBe(status.username)
}

/** Repeats each action from before `work` until after it. Returns their errors. */
async function listFailuresDuring(
  actions: readonly (() => Promise<unknown>)[],
  work: () => Promise<void>,
): Promise<readonly string[]> {
  const failures: string[] = []
  let isDone = false
  const streams = actions.map((action) => ({ action, count: 0 }))
  const running = streams.map(async (stream) => {
    for (; !isDone; stream.count += 1) {
      await stream.action().catch((error) => failures.push(String(error)))
      await sleep(PAUSE_MS)
    }
  })
  const fiveMore = () =>
    Promise.all(
      streams.map((stream) => {
        const wanted = stream.count + 5
        return retry(async () => expect(stream.count).toBeGreaterThan(wanted))
      }),
    )
  try {
    await fiveMore()
    await work()
    await fiveMore()
  } finally {
    isDone = true
  }
  await Promise.all(running)
  console.log(`mints of each stream: ${streams.map(({ count }) => count).join(', ')}`)
  return failures
}

const listRejectedLogins = async () => (await kubectl('-n db logs orders-0')).match(/.*FATAL: .*/g) ?? []

interface Switch {
  readonly from: string
  readonly to: string
  /** The user of the application. */
  readonly user: string
  /** The number of entries in the history of the idle account when the pods are replaced. */
  readonly idleEntries: number
}

/** Expects that `action` changes the pods' image and nothing else. */
async function expectSwitch(
  action: () => Promise<unknown>,
  { from, to, user, idleEntries }: Switch,
): Promise<void> {
  const readKept = () => Promise.all([readAuthority(), readDelivered(), listApplicationPods()])
  for (const verb of ['mint', 'revoke', 'mint']) await post(`${IDLE}/${verb}`)
  const before = {
    digest: await untilRunning(from),
    idle: await call(IDLE),
    kept: await readKept(),
    rejected: await listRejectedLogins(),
  }
  const host = await hostOf('-n db pods -l app=orders')
  const accounts = await Promise.all(
    BUSY.map(async (name) => ({ name, verifiers: await watchVerifiers(name), passwords: [] as string[] })),
  )
  const mints = accounts.map(({ name, passwords }) => async () => {
    passwords.push((await post(`${name}/mint`)).status.password)
  })

  const failures = await listFailuresDuring([...mints, () => mintAndLogIn(host)], async () => {
    await action()
    // Both builds may have the same version number.
    expect(await untilRunning(to)).not.toBe(before.digest)
  })

  const isKnown = (failure: string) => from === IMAGES.released && DROPPED_BY_RELEASE.test(failure)
  expect(failures.filter((failure) => !isKnown(failure))).toEqual([])
  expect(await listRejectedLogins()).toEqual(before.rejected)
  expect(await readKept()).toEqual(before.kept)
  await expectApplicationAs(user)
  for (const { name, verifiers, passwords } of accounts) {
    const last = await readVerifier(name)
    await retry(async () => expect(verifiers.at(-1)).toBe(last))
    // Each write has its response, and each response has its write.
    const matches = verifiers.slice(1).map((verifier, index) => accepts(verifier, passwords[index] ?? ''))
    expect(matches).toEqual(passwords.map(() => true))
  }

  const { spec, status } = before.idle
  expect(status.history).toHaveLength(idleEntries)
  expect(await call(IDLE)).toMatchObject({ spec, status: { ...status, conditions: expect.anything() } })
  await post(`${IDLE}/mint`)
  expect((await call(IDLE)).status.history.slice(1)).toEqual(status.history)
}

/** Expects that a rotation moves the application to `user` without a failed login, and ends the old password. */
async function expectRotation(request: string, user: string): Promise<void> {
  const [old, rejected] = [await readDelivered(), await listRejectedLogins()]
  await patch('-n shop login/orders', { spec: { rotation: { request } } })
  await kubectl('-n shop wait --for=condition=Ready --timeout=5m login/orders')
  await expectApplicationAs(user)
  expect(await listRejectedLogins()).toEqual(rejected)

  const uri = uriOf(await hostOf('-n db pods -l app=orders'), old)
  await retry(async () => expect(await query(uri)).toContain('FATAL'))
  await retry(async () => expect(await listRejectedLogins()).not.toEqual(rejected))
}

/** The tests build on each other. */
export function testUpgradeAndRollback(install: () => Promise<Installation>): void {
  beforeAll(async () => {
    installation = await install()
    const example = join(await buildRelease(LAST_RELEASE), 'examples/getting-started')
    await kubectl('apply -f', example)
    await succeed('sh', [join(example, 'create-certificate.sh')])
    const stringData = { username: 'mintonce', password: newPassword() }
    const metadata = { name: 'orders-admin', namespace: 'db' }
    await apply([{ apiVersion: 'v1', kind: 'Secret', metadata, stringData }])
    await apply([...BUSY, IDLE].map(accountSecret))
    await rolledOut('shop')
    await kubectl('-n shop wait --for=condition=Ready --timeout=3m login/orders')
    cluster = await openCluster({ path: process.env.KUBECONFIG, context: undefined })
  }, timeFor(900_000))

  afterAll(() => installation?.remove())

  const options = { timeout: timeFor(900_000) }

  test(
    'the upgrade replaces every pod under a stream of mints, without a lost password or a failed login',
    options,
    () =>
      expectSwitch(installation.upgrade, {
        from: IMAGES.released,
        to: IMAGES.mintonce,
        user: 'web-a',
        idleEntries: 3,
      }),
  )

  test('the new pods rotate the password that the release delivered, without a failed login', () =>
    expectRotation('after-the-upgrade', 'web-b'))

  test.skipIf(IS_USUAL_RUN)('the rollback does the same, and no request fails', options, () =>
    expectSwitch(installation.rollBack, {
      from: IMAGES.mintonce,
      to: IMAGES.released,
      user: 'web-b',
      idleEntries: 7,
    }),
  )

  test.skipIf(IS_USUAL_RUN)('the release rotates the password that the new pods delivered', () =>
    expectRotation('after-the-rollback', 'web-a'),
  )
}
