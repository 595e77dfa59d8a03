/**
 * Builds the Event that warns that a user was removed from a HelmRelease while its password may still work.
 * `../routes/admission.ts` calls it after the validating webhook has responded.
 */
import { ok, type Result } from '../../../core/result.ts'
import { sleep } from '../../../core/time-limit.ts'
import type { CredentialName } from '../../../credentials/naming.ts'
import type { KubeCallOptions } from '../../../k8s/kube.ts'
import type { KubeEvent } from '../../../k8s/objects.ts'
import { removalEvent } from '../removed-users.ts'
import { type AdmissionServices, readServed, resolveAccounts } from './reads.ts'
import type { AdmissionRequest } from './verdict.ts'

/**
 * The pauses before each read of the release, which the API server stores after the webhook responds. If that takes
 * longer, a sync sends the Event.
 */
export const WAITS_MS = [50, 250, 700, 2000]

/**
 * The Event for removed users, once the stored release has dropped them. The review is no proof of that: it may be
 * forged, or another webhook may reject the write.
 */
export async function confirmRemovals(
  services: AdmissionServices,
  { namespace, name }: Pick<AdmissionRequest, 'namespace' | 'name'>,
  removed: readonly CredentialName[],
  options: KubeCallOptions,
): Promise<Result<KubeEvent | undefined>> {
  for (const wait of WAITS_MS) {
    await sleep(wait)
    const stored = await services.kube.getHelmRelease(namespace, name, options)
    if (!stored.ok) return stored
    const served = await readServed(services, stored.value, { ...options, isFresh: false })
    if (!served.ok) return served
    if (served.value === undefined) break
    const declared = await resolveAccounts(served.value.rules, served.value.release)
    const gone = removed.filter(({ account }) => !declared.some((each) => each.name.account === account))
    if (gone.length > 0) return ok(removalEvent(served.value, gone))
  }
  return ok(undefined)
}
