import { beforeEach, describe, expect, test } from 'vitest'
import { reconcile } from '../../../../../src/platform/trust-anchor/reconcile.ts'
import { LOOP_STEP, sampled } from '../../../../sizes.ts'
import { statusBody } from '../../../../support/in-memory/faults.ts'
import {
  ALL_METHODS,
  CA,
  createTenant,
  ENTRY,
  LABELLED,
  NAMED,
  PROJECTION,
  PROJECTIONS,
  SOURCE,
  STATUS_WRITE,
  TARGET,
  type Tenant,
  WITH_LABELS,
} from '../../../../support/trust-anchor/tenant.ts'
import { type Actor, interleave, ordersOfTwo } from './interleave.ts'

/** One more than a reconcile makes. */
const CALLS = 8

let acme: Tenant
beforeEach(async () => {
  acme = await createTenant(ALL_METHODS)
})

type Step = () => Promise<unknown>

function replica(declaration = PROJECTION): Actor {
  return async (fetch) =>
    expect(await reconcile(acme.replica(fetch), declaration)).toMatchObject({ ok: true })
}

/** Makes a change take a turn, like a call. */
function inTurn(change: Step, then?: Actor): Actor {
  return async (fetch) => {
    await fetch(new Request('https://kubernetes.default.svc/livez'))
    await change()
    await then?.(fetch)
  }
}

/** Whether an order would repeat an earlier run: it differs only in turns of an actor that had finished. */
const repeats = (order: readonly number[], called: readonly number[]): boolean =>
  called.every((actor, at) => actor === order[at] || !called.includes(1 - actor, at))

const OTHER = [{ ...ENTRY, sourceSecretName: 'other' }]
const declared = () => acme.declare()
const published = () => acme.publish()
const drifted = () => published().then(() => acme.change(TARGET, ({ data }) => delete data['ca.crt']))
const emptied = () => published().then(() => acme.setEntries([]))
const labelled = () => acme.order('orders', []).then(() => acme.secret(WITH_LABELS))
const renew = () => acme.fill({ 'ca.crt': CA.second })
const spoil = () => acme.fill({ 'ca.crt': 'garbage' })

test.each<[string, Step, Step | undefined, string]>([
  ['both create the target', declared, undefined, CA.first],
  ['both heal the target', drifted, undefined, CA.first],
  ['the CA is renewed before the target exists', declared, renew, CA.second],
  ['the CA is renewed', published, renew, CA.second],
  ['the source turns into garbage', published, spoil, CA.first],
  ['another source is declared', published, () => acme.setEntries(OTHER), CA.second],
  ['a withdrawn CA is declared again', emptied, () => acme.setEntries([ENTRY]), CA.first],
  [
    'a TenantProjection overrides a label',
    labelled,
    () => acme.projection({ projections: OTHER }),
    CA.second,
  ],
])('two replicas converge in every order when %s', async (_, prepare, change, pem) => {
  const seen: (readonly number[])[] = []
  const actors = [
    replica(prepare === labelled ? LABELLED : PROJECTION),
    change ? inTurn(change, replica()) : replica(),
  ]
  const settled = { reason: change === spoil ? 'SourceRejected' : 'Projected', wrote: false }
  for (const order of sampled(ordersOfTwo(CALLS))) {
    if (seen.some((called) => repeats(order, called))) continue
    acme = await createTenant(ALL_METHODS)
    await acme.secret({ name: 'other', data: { 'ca.crt': CA.second } })
    await prepare()
    seen.push(await interleave(acme.way.fetch, actors, order))
    expect(await acme.published(), order.join('')).toEqual({ 'ca.crt': pem })
    expect(await acme.reconcile(), order.join('')).toMatchObject(settled)
  }
  // Otherwise they never overlapped.
  expect(seen.length).toBeGreaterThan(CALLS / LOOP_STEP)
})

test('a CA that is declared again just before its withdrawal is not deleted', async () => {
  await emptied()
  const { uid } = (await acme.target()).metadata
  // The replica has read the declaration and the target.
  await interleave(acme.way.fetch, [replica(), inTurn(() => acme.setEntries([ENTRY]))], [0, 0, 1])
  expect((await acme.target()).metadata.uid).toBe(uid)
})

test('a Secret that loses its labels during a reconcile is not published', async () => {
  await labelled()
  const unlabel = inTurn(() => acme.change(SOURCE, ({ metadata }) => delete metadata.labels))
  await interleave(acme.way.fetch, [replica(LABELLED), unlabel], [0, 0, 1])
  expect(acme.writes()).toEqual([])
})

test('a declaration that is deleted just before its status is written causes no failure', async () => {
  await declared()
  const remove = inTurn(() => acme.admin.remove(`${PROJECTIONS}/${SOURCE}`))
  await interleave(acme.way.fetch, [replica(), remove], [0, 0, 0, 0, 0, 0, 1])
  expect(acme.writes()).toEqual([`POST secrets/${TARGET}`, STATUS_WRITE])
})

const CONFLICT = { answer: 409, body: statusBody(409, 'Conflict', 'the object has been modified') }

test('a conflicting write is tried five times', async () => {
  await drifted()
  acme.inject('PUT', '/secrets', CONFLICT, 9)
  await expect(acme.reconcile()).rejects.toThrow('kube_conflict')
  expect(acme.writes().slice(2)).toHaveLength(5)
  expect(await acme.reconcile()).toMatchObject({ reason: 'Projected', wrote: true })
})

test('a conflict on the status neither repeats nor forgets the write of the Secret', async () => {
  await declared()
  acme.inject('PUT', '/status', CONFLICT, 1)
  expect(await acme.reconcile()).toMatchObject({ reason: 'Projected', wrote: true })
  expect(acme.writes()).toEqual([`POST secrets/${TARGET}`, STATUS_WRITE, STATUS_WRITE])
})

test.each([
  ['POST', 'secrets', declared],
  ['PUT', 'secrets', drifted],
  ['PUT', 'status', declared],
  ['DELETE', 'secrets', emptied],
])('%s %s is not repeated when its response is lost', async (method, part, prepare) => {
  await prepare()
  acme.inject(method, part, { breaks: 'after' }, 1)
  await expect(acme.reconcile()).rejects.toThrow('kube_unreachable')
  await acme.expectUntouched('Projected')
  expect(acme.writes().filter((write) => write.startsWith(method) && write.includes(part))).toHaveLength(1)
})

test('nothing is written for a caller that has disconnected', async () => {
  await declared()
  const done = await reconcile(acme.services, PROJECTION, { signal: AbortSignal.abort() })
  expect([done, acme.writes()]).toMatchObject([{ failure: { reason: 'kube_timeout' } }, []])
})

const READS = ['projections', 'projections?', 'helmreleases', 'definitions', TARGET, `secrets/${SOURCE}`]

describe.each([PROJECTION, LABELLED, NAMED])('a $method declaration', (declaration) => {
  test.each(READS)('writes nothing while %s cannot be read', async (part) => {
    await acme.order('orders', [])
    await acme.secret(declaration === LABELLED ? WITH_LABELS : {})
    if (declaration === PROJECTION) await acme.projection()
    acme.inject('GET', part)
    await expect(acme.reconcile(declaration)).rejects.toThrow('kube_error')
    expect(acme.writes()).toEqual([])
  })
})
