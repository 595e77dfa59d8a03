/** The Logins of format 3 after an upgrade, on a real API server. */
import { setTimeout as sleep } from 'node:timers/promises'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { collectionOf, fixture, loaderOf } from '../../support/fixtures.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import { command } from '../../support/processes/command.ts'
import { startProgram } from '../../support/processes/program.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import type { RealCluster } from '../control-plane.ts'
import type { OnDemand } from '../on-demand.ts'

let cluster: RealCluster

const { madeAt, items: samples }: { madeAt: string; items: Anything[] } = fixture('logins', 3)

/** These have nothing to do until somebody changes them. Every other sample has work left. */
const AT_REST =
  /^(delivered|rotated|one-account|handed-over|invalid|revoked|secret-unusable|waiting-for-account)$/
/** These have no password that a rotation could replace. */
const UNDELIVERED = /^(secret-unusable|waiting-for-account)$/
const UNSEEN = 'no helper has seen this Login since it was loaded'

const loginIn = ({ objects }: Anything) => objects.find(({ kind }: Anything) => kind === 'Login')
const pathOf = (object: Anything) => `${collectionOf(object)}/${object.metadata.name}`
const readyOf = (login: Anything) => login.status?.conditions?.[0]
/**
 * Without its messages, and without the conditions that released versions did not write. A revoked Login gets Degraded
 * after a grace period, which may or may not have passed.
 */
function asReleased({ conditions, ...status }: Anything) {
  const added = conditions[0].reason === 'Revoked' ? ['Rotatable', 'Degraded'] : ['Rotatable']
  const released = conditions.filter(({ type }: Anything) => !added.includes(type))
  return { ...status, conditions: released.map(({ message: _message, ...condition }: Anything) => condition) }
}

async function loadSample(sample: Anything): Promise<void> {
  const { admin } = cluster
  for (const name of new Set<string>(sample.objects.map(({ metadata }: Anything) => metadata.namespace))) {
    await admin.create('/api/v1/namespaces', { metadata: { name } })
    await expect.poll(() => admin.find(`/api/v1/namespaces/${name}/serviceaccounts/default`)).toBeDefined()
  }
  const load = loaderOf(admin)
  for (const stored of sample.objects) {
    const object = structuredClone(stored)
    // Only a pod that has started can hold a password.
    if (object.kind !== 'Login' && object.kind !== 'Pod') delete object.status
    // A new message shows that the helper has finished a pass, even if it found nothing to do.
    for (const condition of object.status?.conditions ?? []) condition.message = UNSEEN
    await load(object)
    if (!stored.metadata.managedFields) continue
    // managedFields says when the password was written. The pods are new objects, and must stay the older ones.
    await admin.change(pathOf(object), ({ metadata }) => {
      const time = metadata.creationTimestamp
      metadata.managedFields = stored.metadata.managedFields.map((entry: object) => ({ ...entry, time }))
    })
  }
}

const reported = new Map<unknown, string>()

/** Plays CloudNativePG, which reports the version of each Secret that it has applied. */
async function applyPasswords(): Promise<void> {
  const { admin } = cluster
  for (const engine of samples.flatMap(({ objects }) => objects).filter(({ kind }) => kind === 'Cluster')) {
    const { items } = await admin.get(`/api/v1/namespaces/${engine.metadata.namespace}/secrets`)
    const passwordStatus = Object.fromEntries(
      items
        .filter(({ metadata, data }: Anything) => metadata.name.endsWith('.account') && data.password)
        .map(({ metadata: { resourceVersion }, data }: Anything) => [
          decode(data.username),
          { resourceVersion },
        ]),
    )
    const status = JSON.stringify({ managedRolesStatus: { passwordStatus } })
    if (reported.get(engine) === status) continue
    await admin.change(pathOf(engine), (each) => Object.assign(each, { status: JSON.parse(status) }))
    reported.set(engine, status)
  }
}

/** Keeps the engines working until the test ends. */
function runEngines(): void {
  let isOn = true
  const loop = (async () => {
    for (; isOn; await sleep(500)) await applyPasswords()
  })()
  onTestFinished(() => {
    isOn = false
    return loop
  })
}

/** The helper's command line, `days` after the samples were made. */
const helperAt = (version: Version, days: number, ...flags: string[]) =>
  cluster.helperAt(version, Date.parse(madeAt) + days * 86_400_000, flags)

/** A sample as it is now. */
async function inspect(sample: Anything) {
  const { admin } = cluster
  const login = await admin.get(pathOf(loginIn(sample)))
  const secrets = (namespace: string) => admin.get(`/api/v1/namespaces/${namespace}/secrets`)
  const { items } = await secrets(sample.name)
  const { namespace } = login.spec.credentials
  const all: Anything[] = [...items, ...(namespace ? (await secrets(namespace)).items : [])]
  const find = (name: string) => all.find(({ metadata }) => metadata.name === name)
  const secret = find(login.spec.secret?.name ?? 'orders')
  const works = ({ username, password }: Anything) =>
    accepts(decode(find(`${username}.account`)?.data.password), password)
  const workloads: Anything[] = await Promise.all(
    sample.objects
      .filter(({ spec }: Anything) => spec?.template)
      .map((each: Anything) => admin.get(pathOf(each))),
  )
  return {
    login,
    pair: { username: decode(secret?.data.username), password: decode(secret?.data.password) },
    data: Object.fromEntries(
      Object.entries<string>(secret?.data ?? {}).map(([key, value]) => [key, decode(value)]),
    ),
    works,
    restarts: workloads.map(
      ({ spec }) => spec.template.metadata.annotations?.['login.credentials.cozystack.io/orders'],
    ),
    versions: [
      ...all.map(({ metadata }) => metadata.resourceVersion),
      ...workloads.map(({ spec }) => spec.template),
    ],
  }
}
type Inspected = Awaited<ReturnType<typeof inspect>>

const inspectAll = async (): Promise<Record<string, Inspected>> =>
  Object.fromEntries(await Promise.all(samples.map(async (sample) => [sample.name, await inspect(sample)])))

/** Waits until the Ready condition of each of these samples is new, and has one of the reasons. */
async function waitFor(some: readonly Anything[], reasons: RegExp): Promise<void> {
  async function others() {
    const { items } = await cluster.admin.get('/apis/delivery.credentials.cozystack.io/v1alpha1/logins')
    return some.flatMap(({ name }) => {
      const { reason = '', message = UNSEEN } =
        readyOf(items.find(({ metadata }: Anything) => metadata.namespace === name)) ?? {}
      return reasons.test(reason) && message !== UNSEEN ? [] : `${name}: ${reason}: ${message}`
    })
  }
  await expect.poll(others, { timeout: 150_000, interval: 500 }).toEqual([])
}

async function deliverOnce(version: Version, days: number, some: readonly Anything[]): Promise<void> {
  const [node, ...args] = helperAt(version, days, '--once', ...some.map(({ name }) => `--namespace=${name}`))
  const { code, stdout } = await command(node, args)
  expect(code, stdout).toBe(0)
}

const statesOf = (name: string, ...moments: Record<string, Inspected>[]) =>
  moments.map((moment) => moment[name]) as [Inspected, Inspected]

async function expectAnotherRotation(settled: Record<string, Inspected>): Promise<void> {
  // Forty days later, the monthly schedule has fired and the overlap has ended. The others are asked to rotate.
  const delivered = samples.filter(({ name }) => !UNDELIVERED.test(name))
  for (const sample of delivered.filter(({ name }) => name !== 'delivered' && name !== 'overlapping'))
    await cluster.admin.change(pathOf(loginIn(sample)), ({ spec }) => {
      spec.rotation = { request: 'again' }
    })
  await deliverOnce('today', 40, delivered)
  const rotated = await inspectAll()
  for (const { name, oldLogin } of delivered) {
    const [before, now] = statesOf(name, settled, rotated)
    const old = name === 'overlapping' ? oldLogin : before.pair
    expect.soft([now.works(now.pair), now.works(old)], name).toEqual([true, false])
    if (name === 'overlapping') continue
    const { id, revision } = now.login.status.active
    expect.soft(revision, name).toBe(before.login.status.active.revision + 1)
    expect.soft(now.restarts, name).toEqual(before.restarts.map(() => id))
    const renewed = (text: string) =>
      text
        .replace(old.password, now.pair.password)
        .replace(new RegExp(`^${old.username}$|(?<=//)${old.username}(?=:)`), now.pair.username)
    expect
      .soft(now.data, name)
      .toEqual(Object.fromEntries(Object.entries(before.data).map(([key, text]) => [key, renewed(text)])))
  }

  // After a rollback, the released helper finds nothing to do.
  await deliverOnce(LAST_RELEASE, 41, delivered)
  for (const [name, { versions }] of Object.entries(await inspectAll()))
    expect.soft(versions, name).toEqual(rotated[name]?.versions)
}

async function expectAcceptedByCrd(): Promise<void> {
  await cluster.install('today')
  const { admin } = cluster
  const { metadata } = await admin.create('/api/v1/namespaces', { metadata: { generateName: 'schema-' } })
  for (const sample of samples) {
    const { apiVersion, kind, spec, status } = loginIn(sample)
    const login = { apiVersion, kind, spec, metadata: { namespace: metadata.name, name: sample.name } }
    const created = await admin.create(`${collectionOf(login)}?fieldValidation=Strict`, login)
    const stored = await admin.change(`${pathOf(login)}/status`, (each) =>
      Object.assign(each, created, { status }),
    )
    expect([stored.spec, stored.status], sample.name).toEqual([spec, status])
    await admin.remove(pathOf(login))
  }
}

async function expectTakenOver(): Promise<void> {
  await cluster.install('today')
  await Promise.all(samples.map(loadSample))
  await applyPasswords()
  runEngines()
  const loaded = await inspectAll()
  const helper = await startProgram(helperAt('today', 0), {})
  onTestFinished(async () => void (await helper.stop()))

  const { true: resting = [], false: moving = [] } = Object.groupBy(
    samples,
    ({ name }) => `${AT_REST.test(name)}`,
  )
  const podIn = ({ objects }: Anything) => objects.find(({ kind }: Anything) => kind === 'Pod')
  await waitFor(resting, /./)
  await waitFor(moving, /^(Delivered|WaitingForPods|Overlapping)$/)
  for (const sample of moving.filter((each) => podIn(each) || each.name === 'overlapping')) {
    const { login, works } = await inspect(sample)
    expect.soft(readyOf(login).reason, sample.name).toBe(podIn(sample) ? 'WaitingForPods' : 'Overlapping')
    expect
      .soft(works(sample.oldLogin), `the old pod of ${sample.name}`)
      .toBe(sample.name !== 'one-account-minted')
  }

  const rolling = moving.filter(({ name }) => name !== 'overlapping')
  for (const pod of rolling.flatMap((sample) => podIn(sample) ?? [])) await cluster.admin.remove(pathOf(pod))
  await waitFor(rolling, /^Delivered$/)
  expect(await helper.stop('SIGTERM')).toBe(0)
  const settled = await inspectAll()

  for (const { name } of resting) {
    const [before, now] = statesOf(name, loaded, settled)
    expect.soft(now.versions, name).toEqual(before.versions)
    expect.soft(asReleased(now.login.status), name).toEqual(asReleased(before.login.status))
    if (!UNDELIVERED.test(name)) expect.soft(now.works(now.pair), name).toBe(name !== 'revoked')
  }
  for (const { name, oldLogin } of rolling) {
    const [before, now] = statesOf(name, loaded, settled)
    const { id, revision } = now.login.status.active
    expect.soft([now.works(now.pair), revision], name).toEqual([true, oldLogin ? 2 : 1])
    if (oldLogin) expect.soft([now.works(oldLogin), now.restarts], name).toEqual([false, [id]])
    // A new password that had reached the Secret is kept.
    if (before.pair.password && before.pair.password !== oldLogin?.password)
      expect.soft(now.pair, name).toEqual(before.pair)
  }

  await expectAnotherRotation(settled)
}

/** It ends with a rollback to the last release. Call it once in a test file. */
export function checkFormat3(getCluster: OnDemand<RealCluster>): void {
  beforeAll(async () => {
    cluster = await getCluster()
  }, 900_000)
  test("today's CRD accepts each stored Login, and drops no field", expectAcceptedByCrd)
  test(
    'the current Login controller keeps settled Logins, finishes the others and rotates again, leaving no work for the last release',
    expectTakenOver,
    600_000,
  )
}
