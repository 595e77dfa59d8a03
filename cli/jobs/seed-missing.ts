/**
 * The work of `mintonce seed`. By default, a sync does not seed a release that was deployed before the grace period,
 * because a seed could replace a working password. This command does, except for users that have a legacy password.
 */
import { ok, type Result } from '../../src/core/result.ts'
import { APPLICATION_GROUP, GROUP_LABEL } from '../../src/credentials/secret/application.ts'
import type { KubeListOptions } from '../../src/k8s/kube.ts'
import { listAll } from '../../src/k8s/list-all.ts'
import { type AuthoredOptions, seed } from '../../src/platform/sync/carry-out.ts'
import { type ReleaseName, readPlan, type SyncServices } from '../../src/platform/sync/sync.ts'
import type { ReleaseFilter } from './adopt-secrets.ts'

/** What happened to a missing Secret. `secret` is empty when the row is about the whole release. */
export interface SeedRow extends ReleaseName {
  readonly secret: string
  readonly result: 'seeded' | 'skipped' | 'failed'
  /** Why it was not seeded. */
  readonly failure?: string
}

/** Creates missing account Secrets, also for deployed releases, and writes nothing else. Returns the rows of each served release. */
export async function seedMissing(
  services: SyncServices,
  { namespace, release }: ReleaseFilter,
  options: AuthoredOptions,
): Promise<Result<readonly (readonly SeedRow[])[]>> {
  const list = (page: KubeListOptions) => services.kube.listHelmReleases(namespace, page)
  const labelSelector = `${GROUP_LABEL}=${APPLICATION_GROUP}`
  const targets = await listAll(list, { labelSelector }, ({ metadata: { namespace = '', name } }) =>
    release === undefined || name === release ? { namespace, release: name } : undefined,
  )
  if (!targets.ok) return targets
  const all = []
  for (const target of targets.value) all.push(await seedRelease(services, target, options))
  return ok(all.filter((rows) => rows !== undefined))
}

async function seedRelease(
  services: SyncServices,
  target: ReleaseName,
  options: AuthoredOptions,
): Promise<readonly SeedRow[] | undefined> {
  const row = (secret: string, result: SeedRow['result'], failure?: string): SeedRow => ({
    ...target,
    secret,
    result,
    ...(failure && { failure }),
  })
  const plan = await readPlan(services, target, { seedsDeployed: true })
  if (!plan.ok) return [row('', 'failed', plan.failure.reason)]
  if ('is' in plan.value) return undefined
  const { steps } = plan.value
  const rows: SeedRow[] = []
  for (const { account } of steps.filter((step) => step.do === 'seed')) {
    const made = await seed(services, plan.value, account, options)
    rows.push(
      made.ok ? row(account.secretName, 'seeded') : row(account.secretName, 'failed', made.failure.reason),
    )
  }
  for (const { about } of steps.filter((step) => step.do === 'warn')) {
    if (about.is === 'rejected') rows.push(row('', 'failed', about.message))
    if (about.is === 'missing') rows.push(row(about.account.secretName, 'skipped', HAS_PASSWORD))
  }
  return rows
}

const HAS_PASSWORD = 'the user has a legacy password; convert it'
