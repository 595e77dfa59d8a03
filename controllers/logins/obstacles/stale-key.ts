/** Finds the consumers that read a copy of the password from another key of the Secret. */
import { kubectlName } from '../consumers/consumers.ts'
import { ALL_KEYS, allKeys } from '../consumers/uses.ts'
import type { Rule } from './rule.ts'

/**
 * Finds a consumer that reads one of `staleKeys`: copies of the password that others have added to the Secret, and that a
 * rotation does not update. It blocks only if it names the key, rather than taking every key.
 */
export const findStaleKey: Rule = (consumer, { staleKeys = [] }) => {
  const keys = allKeys(consumer.uses)
  const named = staleKeys.find((key) => keys.includes(key))
  const key = named ?? (keys.includes(ALL_KEYS) ? staleKeys[0] : undefined)
  if (key === undefined) return undefined
  return {
    reason: 'StaleKey',
    blocks: named !== undefined,
    message: `${kubectlName(consumer)} reads the key ${key}, which holds a copy of the password that a rotation does not change`,
    remedy: 'add that key to spec.secret.data',
  }
}
