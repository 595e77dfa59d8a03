import { ok, type Result } from '../core/result.ts'
import type { CallOptions, ListOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import type { StoredSecret, TenantProjection } from '../k8s/objects.ts'
import { claimsCa, isLive, labelledClaim } from './declaration.ts'
import { few } from './events.ts'
import { labelIs, PUBLISH_LABEL, PUBLISH_RELEASE_LABEL, RELEASE_LABEL } from './labels.ts'
import { type AnchorServices, isNotServed } from './services.ts'

export const PUBLISH_SELECTOR = `${PUBLISH_LABEL}=true`

interface Place {
  readonly namespace: string
  readonly release: string
}

/** The TenantProjections that ask for this release's CA. */
export async function projectionsOf(
  { kube }: AnchorServices,
  { namespace, release }: Place,
  options: CallOptions,
): Promise<Result<readonly TenantProjection[]>> {
  const labelSelector = labelIs(RELEASE_LABEL, release)
  if (labelSelector === undefined) return ok([])
  const list = (page: ListOptions) => kube.listTenantProjections(namespace, page)
  return listAll(list, { ...options, labelSelector }, (each) => (claimsCa(each) ? each : undefined))
}

/** Like `projectionsOf`, but a missing CRD counts as an empty list. */
export async function projectionsIfServed(
  services: AnchorServices,
  place: Place,
  options: CallOptions,
): Promise<Result<readonly TenantProjection[]>> {
  const found = await projectionsOf(services, place, options)
  return !found.ok && isNotServed(found.failure) ? ok([]) : found
}

/** The Secrets that are labelled as this release's CA. Empty when labels are disabled. */
export async function labelledOf(
  { kube, legs }: AnchorServices,
  { namespace, release }: Place,
  options: CallOptions,
): Promise<Result<readonly StoredSecret[]>> {
  const ofRelease = labelIs(PUBLISH_RELEASE_LABEL, release)
  if (!legs.labels || ofRelease === undefined) return ok([])
  const list = (page: ListOptions) => kube.listSecrets(namespace, page)
  const labelSelector = `${PUBLISH_SELECTOR},${ofRelease}`
  return listAll(list, { ...options, labelSelector }, (each) =>
    isLive(each) && labelledClaim(each) !== undefined ? each : undefined,
  )
}

/** Sorted, so that every replica writes the same message. */
export const namesOf = (objects: readonly (StoredSecret | TenantProjection)[]): string =>
  few(objects.map(({ metadata }) => metadata.name).toSorted())
