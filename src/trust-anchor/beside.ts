import { ok, type Result } from '../core/result.ts'
import type { CallOptions, ListOptions } from '../k8s/kube.ts'
import { listAll } from '../k8s/list-all.ts'
import type { TenantProjection } from '../k8s/objects.ts'
import { claimOf, claimsCa, type Declaration, isLive, releaseOfProjection } from './declaration.ts'
import { type AnchorServices, hasOtherLegs, isNotServed } from './services.ts'
import { readyReason } from './status.ts'
import { declarationsIn } from './sweep.ts'

interface About {
  readonly namespace: string
  /** A TenantProjection was deleted, so its release is no longer known. */
  readonly isGone: boolean
}

type Found = Result<readonly Declaration[]>

/**
 * Finds the other declarations to reconcile after a TenantProjection changed: projections whose
 * `ReleaseContested` status is out of date and, after a deletion, the label and name declarations that may
 * take over.
 */
export async function declarationsBeside(
  services: AnchorServices,
  { namespace, isGone }: About,
  options: CallOptions = {},
): Promise<Found> {
  const rivals = await rivalsIn(services, namespace, options)
  if (!rivals.ok || !isGone || !hasOtherLegs(services.legs)) return rivals
  const all = await declarationsIn(services, namespace, options)
  if (!all.ok) return all
  return ok([...rivals.value, ...all.value.filter(({ leg }) => leg !== 'projection')])
}

async function rivalsIn({ kube }: AnchorServices, namespace: string, options: CallOptions): Promise<Found> {
  const list = (page: ListOptions) => kube.listTenantProjections(namespace, page)
  const listed = await listAll(list, options, (each) => (isLive(each) ? each : undefined))
  if (!listed.ok) return isNotServed(listed.failure) ? ok([]) : listed
  const speakers = Map.groupBy(listed.value.filter(claimsCa), releaseOfProjection)
  const isContested = (each: TenantProjection): boolean => {
    const release = releaseOfProjection(each)
    const isOneOfMany = release !== undefined && (speakers.get(release) ?? []).length > 1
    return isOneOfMany && claimOf(each).is === 'one'
  }
  return ok(
    listed.value
      .filter((each) => isContested(each) !== (readyReason(each) === 'ReleaseContested'))
      .map(({ metadata }) => ({ leg: 'projection', namespace, name: metadata.name })),
  )
}
