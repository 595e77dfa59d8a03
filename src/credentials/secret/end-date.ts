/** The end date of an entry or a team in an AccountSet (`notAfter`), after which none of its passwords works. */
import { textAt } from '../../core/json.ts'
import { normalizeTimestamp, parseTimestamp } from '../../core/text.ts'
import type { Secret } from '../../k8s/objects.ts'

/**
 * The annotation with which the operator publishes the date on the Secret of an account or a team. Members get no copy,
 * because only the mint service writes their Secrets, so a copy would be outdated once the date moves.
 */
export const NOT_AFTER = 'delivery.credentials.cozystack.io/not-after'

/** The end date of an entry or a team, in UTC. */
export const endDateOf = (entry: { readonly notAfter?: string } | undefined): string | undefined =>
  entry?.notAfter ? normalizeTimestamp(entry.notAfter) : undefined

/** Reads the annotation. An invalid one is ignored, because the operator repairs it and enforces the date itself. */
export function readEndDate(secret: Secret | undefined): string | undefined {
  const text = textAt(secret?.metadata.annotations, NOT_AFTER)
  return parseTimestamp(text ?? '') === undefined ? undefined : text
}
