/** The part of a Login that is cached between reconciliations. Each reconciliation reads the whole Login again. */

import { type Login, type LoginStatus, secretName } from '../../src/k8s/crds/login.ts'
import { summarizeMetadata } from '../k8s/status.ts'

/** The longest status that is cached in full. The controller's own is shorter, even with the longest messages. */
const MAX_STATUS_LENGTH = 8192
const MAX_CONDITIONS = 8
/** Longer than any reason, type or time that the Login controller writes. */
const MAX_WORD_LENGTH = 64

/** Reduces a Login to at most 14 KiB for the cache. The CRD's schema limits the size of the spec fields that are kept. */
export function summarize(login: Login): Login {
  const metadata = summarizeMetadata(login.metadata)
  const spec = { ...login.spec, secret: { name: secretName(login) } }
  const { status } = login
  if (!status || JSON.stringify(status).length <= MAX_STATUS_LENGTH) return { ...login, metadata, spec }
  // A reconciliation that cannot read the Login reports its failure on this copy. That write would lose the rest of the
  // status, so the resourceVersion is cleared to make the API server reject it.
  return { ...login, metadata: { ...metadata, resourceVersion: '' }, spec, status: forMetrics(status) }
}

/** Reduces an oversized status to the fields that the metrics need. */
function forMetrics({ observedGeneration, lastRotationTime, conditions = [] }: LoginStatus): LoginStatus {
  const isShort = (...words: readonly string[]) => words.every(({ length }) => length <= MAX_WORD_LENGTH)
  return {
    observedGeneration,
    lastRotationTime: isShort(lastRotationTime ?? '') ? lastRotationTime : undefined,
    conditions: conditions
      .filter(({ type, reason, lastTransitionTime }) => isShort(type, reason, lastTransitionTime))
      .slice(0, MAX_CONDITIONS)
      .map((condition) => ({ ...condition, message: '' })),
  }
}
