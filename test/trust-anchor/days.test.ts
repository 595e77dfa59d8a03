import { expect, test } from 'vitest'
import type { Declaration } from '../../src/trust-anchor/declaration.ts'
import { sweepAnchors } from '../../src/trust-anchor/sweep.ts'
import type { Anything } from '../contract/kube.ts'
import {
  ALL_LEGS,
  type AnchorPlace,
  AUTHORITIES,
  anchorPlace,
  ENTRY,
  LABELLED,
  NAMED,
  PRIVATE_KEY,
  PROJECTION,
  PROJECTIONS,
  PUBLISH_LABELS,
  SOURCE,
  TARGET,
} from '../helpers/anchor-place.ts'
import { pick, type Random, seeded } from '../helpers/fuzz-http.ts'
import { RELEASES, SECRETS } from '../helpers/sync-place.ts'

const RUNS = 6
const STEPS = 40

const GOOD: readonly [string, ...string[]] = [
  AUTHORITIES.first,
  AUTHORITIES.second,
  AUTHORITIES.second + AUTHORITIES.first,
]
const BAD: readonly [string, ...string[]] = [
  '',
  ' \n',
  'garbage',
  PRIVATE_KEY,
  AUTHORITIES.first + PRIVATE_KEY,
  `${AUTHORITIES.first}x`,
]

/** What happens to those who take part, each by somebody who may. */
type Step = (place: AnchorPlace, random: Random) => Promise<unknown>

const quietly = (doing: Promise<unknown>) => doing.catch(() => undefined)
const makeSource = (place: AnchorPlace, text: string, labels: object = {}) =>
  quietly(place.secret({ data: { 'ca.crt': text, 'ca.key': PRIVATE_KEY }, metadata: { labels } }))

const OPERATOR: readonly [Step, ...Step[]] = [
  (place, random) => makeSource(place, pick(random, GOOD)),
  (place, random) => makeSource(place, pick(random, GOOD), PUBLISH_LABELS),
  (place, random) => quietly(place.fill({ 'ca.crt': pick(random, GOOD), 'ca.key': PRIVATE_KEY })),
  (place, random) => quietly(place.fill({ 'ca.crt': pick(random, GOOD), 'ca.key': PRIVATE_KEY })),
  (place, random) => quietly(place.fill({ 'ca.crt': pick(random, BAD), 'ca.key': PRIVATE_KEY })),
  (place) => quietly(place.fill({ 'tls.crt': AUTHORITIES.leaf, 'tls.key': PRIVATE_KEY })),
  (place) => quietly(place.admin.remove(`${SECRETS}/${SOURCE}`)),
]

const ask = (projections: readonly object[]) => (place: AnchorPlace) =>
  quietly(
    place.admin.change(`${PROJECTIONS}/${SOURCE}`, ({ spec }) => {
      spec.projections = projections
    }),
  )

const CHART: readonly [Step, ...Step[]] = [
  (place) => quietly(place.projection()),
  (place) => quietly(place.projection()),
  (place) => quietly(place.projection({ name: 'second' })),
  (place) => quietly(place.admin.remove(`${PROJECTIONS}/second`)),
  (place) => quietly(place.admin.remove(`${PROJECTIONS}/second`)),
  (place) => quietly(place.admin.remove(`${PROJECTIONS}/second`)),
  (place) => quietly(place.admin.remove(`${PROJECTIONS}/${SOURCE}`)),
  ask([]),
  ask([ENTRY]),
  ask([ENTRY]),
  ask([ENTRY, ENTRY]),
  ask([{ ...ENTRY, sourceSecretName: TARGET }]),
  (place) => quietly(place.order('orders', [])),
  (place) => quietly(place.admin.remove(`${RELEASES}/postgres-orders`)),
]

const TENANT: readonly [Step, ...Step[]] = [
  (place) => quietly(place.admin.remove(`${SECRETS}/${TARGET}`)),
  (place) => quietly(place.admin.remove(`${SECRETS}/${TARGET}`)),
  (place) => quietly(place.admin.remove(`${SECRETS}/${TARGET}`)),
  (place) => quietly(place.secret({ name: TARGET, data: { 'ca.crt': 'theirs', 'tls.key': PRIVATE_KEY } })),
  (place) =>
    quietly(
      place.change(TARGET, (secret) => {
        secret.data = { ...secret.data, 'tls.key': btoa(PRIVATE_KEY) }
      }),
    ),
  (place) =>
    quietly(
      place.change(TARGET, ({ metadata }) => {
        metadata.labels = {}
        metadata.annotations = {}
      }),
    ),
  (place) =>
    quietly(
      place.change(TARGET, ({ metadata }) => {
        metadata.ownerReferences = []
      }),
    ),
]

const DECLARATIONS: readonly [Declaration, ...Declaration[]] = [
  PROJECTION,
  { ...PROJECTION, name: 'second' } as Declaration,
  LABELLED,
  NAMED,
]

/** Who owns it, as somebody would see it who does not ask this function. */
const isOwned = (secret: Anything): boolean =>
  secret?.type === 'Opaque' &&
  (secret.metadata.ownerReferences ?? []).some(({ kind }: Anything) =>
    ['TenantProjection', 'HelmRelease'].includes(kind),
  )

/** One look, and what it may have done: nothing to what is foreign, and nothing to a good CA but for another. */
async function look(place: AnchorPlace, declaration: Declaration, at: string): Promise<void> {
  const before = await place.target()
  const made = place.writes().length
  const source = await place.admin.find(`${SECRETS}/${SOURCE}`)
  await place.reconcile(declaration)
  const writes = place.writes().slice(made)
  for (const write of writes) {
    expect(write, at).toMatch(/ (secrets\/postgres-orders\.tenant-ca|tenantprojections\/[\w-]+\/status)$/)
  }
  const after = await place.target()
  if (before !== undefined && !isOwned(before)) expect(after, at).toEqual(before)
  const touched = writes.some((write) => write.includes('secrets/'))
  if (!touched) return
  if (after === undefined) {
    // Withdrawn, and by nobody but whoever had declared it.
    expect(declaration.leg, at).toBe('projection')
    return
  }
  expect(Object.keys(after.data), at).toEqual(['ca.crt'])
  expect(GOOD, at).toContain(atob(after.data['ca.crt']))
  expect(after.data['ca.crt'], at).toBe(source.data['ca.crt'])
  expect(Object.keys(after.metadata.labels), at).not.toContain('internal.cozystack.io/tenantresource')
}

/** Set `MINTONCE_FUZZ_SEED` to try other sequences. */
test('whatever operators, charts and tenants do, no key is published, nothing foreign touched, no good CA lost', {
  timeout: 120_000,
}, async () => {
  const seed = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
  const random = seeded(seed)
  let published = 0
  for (let run = 1; run <= RUNS; run += 1) {
    const place = await anchorPlace(ALL_LEGS)
    await makeSource(place, AUTHORITIES.first)
    await place.order('orders', [])
    await place.projection()
    for (let step = 1; step <= STEPS; step += 1) {
      const at = `MINTONCE_FUZZ_SEED=${seed}, run ${run}, step ${step}`
      await pick(random, pick(random, [OPERATOR, CHART, TENANT]))(place, random)
      for (const declaration of DECLARATIONS) {
        if (random() < 0.5) await look(place, declaration, at)
      }
    }
    // Left alone, it comes to rest.
    await sweepAnchors(place.services)
    const made = place.writes().length
    await sweepAnchors(place.services)
    expect(place.writes().slice(made), `MINTONCE_FUZZ_SEED=${seed}, run ${run}`).toEqual([])
    published += place.writes().filter((write) => write.endsWith(`secrets/${TARGET}`)).length
    expect(JSON.stringify([place.events, place.logged])).not.toContain('c2VjcmV0')
  }
  // Else little happened.
  expect(published).toBeGreaterThan(RUNS)
})
