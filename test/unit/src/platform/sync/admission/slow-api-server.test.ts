/** Each attempt to create a release has a new UID, and only the time of one review. */
import { beforeEach, expect, test } from 'vitest'
import { fail } from '../../../../../../src/core/result.ts'
import type { AdmissionServices } from '../../../../../../src/platform/sync/admission/reads.ts'
import { validate } from '../../../../../../src/platform/sync/admission/validate.ts'
import { CONCURRENCY } from '../../../../../../src/platform/sync/concurrency.ts'
import { DEADLINE_MS } from '../../../../../../src/platform/sync/routes/admission.ts'
import { GRACE_MS } from '../../../../../support/in-memory/sync-cluster.ts'
import {
  ABANDONED,
  beforeNext,
  cluster,
  manyUsers,
  resetCluster,
  runSyncAll,
} from '../../../../../support/in-memory/sync-fixture.ts'
import type { Anything } from '../../../../../support/kube.ts'
import { createOf, newRelease, rejectionIn } from '../../../../../support/samples/admission.ts'

beforeEach(resetCluster)

const COUNT = 48
const USERS = manyUsers(COUNT)
const LATENCY_MS = 2500

/** Calls that concern Secrets advance a simulated clock, and time out after the deadline of the review. */
function slowServices(): AdmissionServices {
  const { kube, deps } = cluster.services
  let elapsedMs = 0
  const slow =
    (call: Anything) =>
    async (...args: unknown[]) => {
      elapsedMs += LATENCY_MS / CONCURRENCY
      return elapsedMs > DEADLINE_MS ? fail({ reason: 'kube_timeout', call: 'Secrets' }) : call(...args)
    }
  return {
    ...cluster.services,
    deps: { ...deps, now: () => deps.now() + elapsedMs },
    kube: {
      ...kube,
      getSecret: slow(kube.getSecret),
      listSecrets: slow(kube.listSecrets),
      createSecret: slow(kube.createSecret),
      updateSecret: slow(kube.updateSecret),
    },
  }
}

function attemptCreate(number: number) {
  const release = newRelease('Postgres', 'orders', USERS)
  const metadata = { ...release.metadata, uid: `attempt-${number}` }
  return validate(slowServices(), createOf({ ...release, metadata }), {})
}

test('each retry creates more seeds, and a sync adopts them all once the release is stored', async () => {
  const verdicts: string[] = []
  const counts: number[] = []
  for (const number of [1, 2, 3]) {
    verdicts.push((await attemptCreate(number)).is)
    counts.push((await cluster.secrets()).length)
  }
  expect(verdicts).toEqual(['rejected', 'rejected', 'allowed'])
  expect(counts).toEqual([23, 46, COUNT])

  const seeds = await cluster.secrets()
  const { uid } = (await cluster.orders(USERS)).metadata
  await runSyncAll()
  expect(await cluster.secrets()).toMatchObject(
    seeds.map(({ data }) => ({ data, metadata: { ownerReferences: [{ uid }] } })),
  )
})

test.each([
  ['a minted password of an earlier release', { origin: 'Minted' }, 'may know its password'],
  ['a Secret that the list does not find', { origin: '' }, 'not written by mintonce'],
])('%s is never reused', async (_name, change, advice) => {
  await cluster.put('u0', { ...ABANDONED, ...change })
  if (change.origin === '') await cluster.changeSecret('u0', ({ metadata }) => delete metadata.labels)
  const before = await cluster.secret('u0')
  const verdict = await validate(cluster.services, createOf(newRelease('Postgres', 'orders', USERS)), {})
  expect(rejectionIn(verdict)?.join()).toContain(advice)
  expect(await cluster.secret('u0')).toEqual(before)
})

test('a full sync keeps an old seed whose release was stored after the full sync listed the releases', async () => {
  await cluster.put('u0', ABANDONED)
  cluster.pass(GRACE_MS)
  beforeNext('getHelmRelease', () => cluster.orders(USERS))
  await runSyncAll()
  expect(await cluster.secrets()).toHaveLength(1)
})
