import { textAt } from '../core/json.ts'
import type { Secret } from '../k8s/objects.ts'
import { readRecord } from './record.ts'

const WORDS = { Mint: 'password issued', Revoke: 'password revoked', Migrate: 'password migrated' }

/**
 * Explains a failed precondition by naming who changed the credential. `before` is the Secret as read earlier
 * in the request; if its value is unchanged, only metadata changed.
 */
export function describeChange(
  name: string,
  now: Secret | undefined,
  before?: Secret,
  key = 'password',
): string {
  if (now === undefined) return `credential ${name} no longer exists`
  const newest = readRecord(now.metadata.annotations)?.history[0]
  const holdsTheSame = before !== undefined && textAt(now.data, key) === textAt(before.data, key)
  if (newest === undefined || holdsTheSame) return `credential ${name} changed: read it again`
  const { operation, by, at } = newest
  if (operation === 'Create') return `credential ${name} created at ${at}`
  return `credential ${name} changed: ${textAt(WORDS, operation) ?? operation} by ${by} at ${at}`
}
