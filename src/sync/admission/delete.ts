import { isSuspended } from '../../credentials/application.ts'
import type { CallOptions } from '../../k8s/kube.ts'
import { type AdmissionServices, servedBy } from './served.ts'
import { ALLOWED, type Review, refused, type Verdict } from './verdict.ts'

/**
 * Refuses to delete a suspended release. helm-controller would skip the uninstall, and leave the engine
 * running with passwords that can no longer be changed. A failed read allows the delete.
 */
export async function admitDelete(
  services: AdmissionServices,
  { namespace, name, oldObject }: Review,
  options: CallOptions,
): Promise<Verdict> {
  if (oldObject === undefined || !isSuspended(oldObject)) return ALLOWED
  const [served, within] = await Promise.all([
    servedBy(services, oldObject, options),
    services.kube.getNamespace(namespace, options),
  ])
  if (!served.ok || served.value === undefined || !within.ok) return ALLOWED
  if (within.value === undefined || within.value.metadata.deletionTimestamp !== undefined) return ALLOWED
  const message = `HelmRelease ${JSON.stringify(name)} is suspended: resume it first: Flux skips the uninstall of a suspended release, and what it installed would stay`
  return refused({ is: 'forbidden', messages: [message] })
}
