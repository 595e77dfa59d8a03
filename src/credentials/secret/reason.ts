/** An account Secret can require a reason for every mint request. */
import { textAt } from '../../core/json.ts'
import type { Secret } from '../../k8s/objects.ts'

export const REQUIRE_REASON = 'credentials.cozystack.io/require-reason'

/** A misspelled value must not disable the rule, so only `false` does. */
export const requiresReason = ({ metadata }: Secret): boolean =>
  (textAt(metadata.annotations, REQUIRE_REASON) ?? 'false') !== 'false'
