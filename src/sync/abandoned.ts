import { textAt } from '../core/json.ts'
import {
  type Holder,
  hasOwner,
  releaseUidIn,
  storedValueIn,
  usernameIn,
} from '../credentials/account-secret.ts'
import { type Application, KIND_LABEL } from '../credentials/application.ts'
import type { CredentialRules } from '../definitions/rules.ts'

interface Of {
  readonly username: string
  readonly application: Application
  readonly rules: Pick<CredentialRules, 'format'>
}

/**
 * Whether this is the seed of a create that failed after admission: same kind and user, no owner, and never
 * minted. Nobody knows its password, so the next release of that name can safely take it.
 */
export const isAbandonedSeed = (
  { secret, record }: Extract<Holder, { readonly is: 'leftover' }>,
  { username, application, rules }: Of,
): boolean =>
  !hasOwner(secret) &&
  releaseUidIn(secret) !== undefined &&
  usernameIn(secret) === username &&
  textAt(secret.metadata, 'labels', KIND_LABEL) === application.kind &&
  record.origin === 'NotIssued' &&
  record.history.length > 0 &&
  record.history.every(({ operation }) => operation === 'Create') &&
  rules.format.canonical.test(storedValueIn(secret) ?? '')
