import { own, textAt } from '../core/json.ts'
import type { HelmRelease } from '../k8s/objects.ts'
import { cutJson } from './record.ts'

/** Chart versions can be of any length, but record entries cannot. */
const MAX_BYTES = 128

/** The chart version of the newest Helm release, or else of the last attempt. Empty if Flux has made none. */
export function chartVersionOf({ status }: Pick<HelmRelease, 'status'>): string {
  const history = own(status, 'history')
  const [newest] = Array.isArray(history) ? history : []
  const version = textAt(newest, 'chartVersion') || textAt(status, 'lastAttemptedRevision') || ''
  return cutJson(version, MAX_BYTES)
}
