/** The annotation with which the operator records that a deleted AccountSet has left a user, or a whole team, locked. */
import { textAt } from '../../core/json.ts'
import { parseTimestamp } from '../../core/text.ts'
import type { Secret } from '../../k8s/objects.ts'

/** The operator may not write a member's Secret, so it annotates the team's. It removes this if the AccountSet returns. */
export const LOCKED_AT = 'delivery.credentials.cozystack.io/locked-at'

export function readLockedAt({ metadata }: Secret): string | undefined {
  const text = textAt(metadata.annotations, LOCKED_AT)
  return parseTimestamp(text ?? '') === undefined ? undefined : text
}
