/** The part of a Login that is cached between reconciliations. Each reconciliation reads the whole Login again. */

import { summarizeMetadata } from '../../k8s/client/status.ts'
import { type Login, type LoginStatus, secretName } from '../../k8s/crds/login.ts'

/** A status that the Login controller writes is smaller, even with the longest messages. */
const MAX_STATUS_LENGTH = 8192
const MAX_CONDITIONS = 8
/** Longer than any reason, type or time that the Login controller writes. */
const MAX_WORD_LENGTH = 64

/** Has at most 14 KiB. The schema limits the fields of the spec that it keeps. */
export function summarize(login: Login): Login {
  const metadata = summarizeMetadata(login.metadata)
  const spec = { ...login.spec, secret: { name: secretName(login) } }
  const { status } = login
  if (!status || JSON.stringify(status).length <= MAX_STATUS_LENGTH) return { ...login, metadata, spec }
  // A reconciliation that cannot read the Login reports its failure on this copy. That write would lose the rest of the
  // status, so the resourceVersion is cleared to make the API server reject it.
  return { ...login, metadata: { ...metadata, resourceVersion: '' }, spec, status: forMetrics(status) }
}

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
