import { expect, test } from 'vitest'
import type { AnchorDeclaration } from '../../../../../src/platform/trust-anchor/declaration.ts'
import { reconcileAllAnchors } from '../../../../../src/platform/trust-anchor/reconcile-all.ts'
import { pick, type Random, seeded } from '../../../../support/fuzz/http.ts'
import { RELEASES, SECRETS } from '../../../../support/in-memory/sync-place.ts'
import type { Anything } from '../../../../support/kube.ts'
import {
  ALL_METHODS,
  CA,
  createTenant,
  ENTRY,
  LABELLED,
  NAMED,
  PRIVATE_KEY,
  PROJECTION,
  PROJECTIONS,
  SECOND,
  SOURCE,
  TARGET,
  type Tenant,
  WITH_LABELS,
} from '../../../../support/trust-anchor/tenant.ts'

const RUNS = 6
const STEPS = 40

const GOOD = [CA.first, CA.second, CA.second + CA.first] as const
const BAD = ['', ' \n', 'garbage', PRIVATE_KEY, CA.first + PRIVATE_KEY, `${CA.first}x`] as const

type Step = (acme: Tenant, random: Random) => Promise<unknown>
const times = (count: number, step: Step) => Array<Step>(count).fill(step)
const withKey = (value: string) => ({ 'ca.crt': value, 'ca.key': PRIVATE_KEY })

const BY_OPERATOR: readonly [Step, ...Step[]] = [
  (acme, random) => acme.secret({ data: withKey(pick(random, GOOD)) }),
  (acme, random) => acme.secret({ data: withKey(pick(random, GOOD)), ...WITH_LABELS }),
  ...times(2, (acme, random) => acme.fill(withKey(pick(random, GOOD)))),
  (acme, random) => acme.fill(withKey(pick(random, BAD))),
  (acme) => acme.fill({ 'tls.crt': CA.leaf, 'tls.key': PRIVATE_KEY }),
  (acme) => acme.admin.remove(`${SECRETS}/${SOURCE}`),
]

const ENTRIES = [[], [ENTRY], [ENTRY], [ENTRY, ENTRY], [{ ...ENTRY, sourceSecretName: TARGET }]] as const
const BY_CHART: readonly [Step, ...Step[]] = [
  (acme) => acme.projection({ name: 'second' }),
  ...times(2, (acme) => acme.projection()),
  ...times(3, (acme) => acme.admin.remove(`${PROJECTIONS}/second`)),
  (acme) => acme.admin.remove(`${PROJECTIONS}/${SOURCE}`),
  ...times(5, (acme, random) => acme.setEntries(pick<unknown>(random, ENTRIES))),
  (acme) => acme.order('orders', []),
  (acme) => acme.admin.remove(`${RELEASES}/postgres-orders`),
]

const BY_TENANT: readonly [Step, ...Step[]] = [
  (acme) => acme.secret({ name: TARGET, data: withKey('theirs') }),
  ...times(3, (acme) => acme.admin.remove(`${SECRETS}/${TARGET}`)),
  (acme) => acme.change(TARGET, ({ data }) => Object.assign(data, { 'tls.key': btoa(PRIVATE_KEY) })),
  (acme) => acme.change(TARGET, ({ metadata }) => Object.assign(metadata, { labels: {}, annotations: {} })),
  (acme) => acme.change(TARGET, ({ metadata }) => Object.assign(metadata, { ownerReferences: [] })),
]

const isOwned = (secret: Anything): boolean =>
  secret?.type === 'Opaque' &&
  (secret.metadata.ownerReferences ?? []).some(({ kind }: Anything) =>
    ['TenantProjection', 'HelmRelease'].includes(kind),
  )

/** A reconcile must leave a foreign Secret alone, and may replace a good CA only with another. */
async function reconcileAndCheck(acme: Tenant, declaration: AnchorDeclaration, at: string): Promise<void> {
  const before = await acme.target()
  const made = acme.writes().length
  const source = await acme.admin.find(`${SECRETS}/${SOURCE}`)
  await acme.reconcile(declaration)
  const writes = acme.writes().slice(made)
  for (const write of writes) {
    expect(write, at).toMatch(/ (secrets\/postgres-orders\.tenant-ca|tenantprojections\/[\w-]+\/status)$/)
  }
  const after = await acme.target()
  if (before !== undefined && !isOwned(before)) expect(after, at).toEqual(before)
  const touched = writes.some((write) => write.includes('secrets/'))
  if (!touched) return
  if (after === undefined) {
    // Only a TenantProjection withdraws a CA.
    expect(declaration.method, at).toBe('projection')
    return
  }
  expect(Object.keys(after.data), at).toEqual(['ca.crt'])
  expect(GOOD, at).toContain(atob(after.data['ca.crt']))
  expect(after.data['ca.crt'], at).toBe(source.data['ca.crt'])
  expect(Object.keys(after.metadata.labels), at).not.toContain('internal.cozystack.io/tenantresource')
}

/** Set `MINTONCE_FUZZ_SEED` to try other sequences. */
test('random changes never publish a private key, modify an unrelated Secret or lose a valid CA', {
  timeout: 120_000,
}, async () => {
  const seed = Number(process.env.MINTONCE_FUZZ_SEED ?? 1)
  const random = seeded(seed)
  let published = 0
  for (let run = 1; run <= RUNS; run += 1) {
    const acme = await createTenant(ALL_METHODS)
    await acme.secret()
    await acme.order('orders', [])
    await acme.projection()
    for (let step = 1; step <= STEPS; step += 1) {
      const at = `MINTONCE_FUZZ_SEED=${seed}, run ${run}, step ${step}`
      // A step fails if its object is missing or already exists.
      await pick(random, pick(random, [BY_OPERATOR, BY_CHART, BY_TENANT]))(acme, random).catch(
        () => undefined,
      )
      for (const declaration of [PROJECTION, SECOND, LABELLED, NAMED]) {
        if (random() < 0.5) await reconcileAndCheck(acme, declaration, at)
      }
    }
    // Left alone, it comes to rest.
    await reconcileAllAnchors(acme.services)
    const made = acme.writes().length
    await reconcileAllAnchors(acme.services)
    expect(acme.writes().slice(made), `MINTONCE_FUZZ_SEED=${seed}, run ${run}`).toEqual([])
    published += acme.writes().filter((write) => write.endsWith(`secrets/${TARGET}`)).length
    expect(JSON.stringify([acme.events, acme.logged])).not.toContain('c2VjcmV0')
  }
  // Otherwise too little happened.
  expect(published).toBeGreaterThan(RUNS)
})
