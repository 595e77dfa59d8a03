/** Reads the annotation with which an account Secret requires a reason for minting. */
import { textAt } from '../../core/json.ts'
import type { Secret } from '../../k8s/objects.ts'

export const REQUIRE_REASON = 'credentials.cozystack.io/require-reason'

/** Whether minting requires a reason. Any value but `false` enables the rule, so that a typo cannot disable it. */
export const requiresReason = ({ metadata }: Secret): boolean =>
  (textAt(metadata.annotations, REQUIRE_REASON) ?? 'false') !== 'false'
