/**
 * Finds a release's legacy Secrets for `check` and `doctor`. These are the Secrets in which a chart that does not
 * support account Secrets stores plaintext passwords.
 */
import { legacyNameOf, matchUserPart, type ReleaseWithRules } from '../../src/platform/accounts/legacy.ts'
import type { Entry } from './entry.ts'
import type { Input } from './input.ts'

/** The Secrets in the input whose names match the `legacy.secretName` of a release. */
export function findLegacyCandidates(
  input: Input,
  served: ReleaseWithRules,
  namespace: Entry['namespace'],
): readonly Entry[] {
  if (!served.rules.legacy.isPerUser) return input.secrets(legacyNameOf(served), namespace, 1)
  return input.ofKind('Secret', namespace).filter(({ name }) => matchUserPart(served, name) !== undefined)
}
