/** An account's Secret can demand that each mint says why. */
import { textAt } from '../../core/json.ts'
import type { Secret } from '../../k8s/objects.ts'

export const REQUIRE_REASON = 'credentials.cozystack.io/require-reason'

/** A misspelled value must not switch the rule off, so only `false` does. */
export const requiresReason = ({ metadata }: Secret): boolean =>
  (textAt(metadata.annotations, REQUIRE_REASON) ?? 'false') !== 'false'
