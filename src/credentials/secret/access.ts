/** The annotation with which the operator records what an entry or a team grants. It informs, and grants nothing itself. */
import { textAt } from '../../core/json.ts'
import { cutBytes } from '../../core/text.ts'
import type { Secret } from '../../k8s/objects.ts'

/** Members get no copy, for the same reason as with `NOT_AFTER`. A removed entry keeps its last value. */
export const ACCESS = 'delivery.credentials.cozystack.io/access'

const MAX_BYTES = 1024

export function readAccess(secret: Secret | undefined): string | undefined {
  const text = textAt(secret?.metadata.annotations, ACCESS)
  return text ? cutBytes(text, MAX_BYTES) : undefined
}
