/** Decides which Credentials `--person`, `--everyone` and `--account-set` select. */

import type { Credential } from '../../../src/client/client.ts'
import { cutBytes } from '../../../src/core/text.ts'
import { editDistance } from '../../shared/edit-distance.ts'
import type { Subject } from '../selection.ts'

/**
 * The state of an account's password in relation to the selected person, team or AccountSet.
 *
 * - `live`: their password may still work.
 * - `revoked`: their password was the last one, and its revocation is stored.
 * - `overwritten`: they minted last, but somebody has since written into the Secret manually.
 * - `delivered`: a Login holds the password, and the name is that of the Login controller.
 * - `unrelated`: none of these.
 */
export type PasswordState = 'live' | 'revoked' | 'overwritten' | 'delivered' | 'unrelated'

/** The length to which the history truncates a username. */
const MAX_RECORDED_BYTES = 256

export function passwordStateOf(credential: Credential, subject: Subject): PasswordState {
  const { spec, status } = credential
  const isRevoked = status.password.origin === 'Revoked'
  if (isOwnAccount(credential, subject)) return isRevoked ? 'revoked' : 'live'
  if (!('person' in subject) || !mintedLast(credential, subject.person)) return 'unrelated'
  if (isRevoked) return 'revoked'
  if (status.password.origin === 'Migrated') return 'overwritten'
  // A person who minted the account of a Login with --force knows its password, as with any other account.
  if (spec.deliverTo && subject.person.startsWith('system:serviceaccount:')) return 'delivered'
  // Also NotIssued: if somebody has only removed the value from the Secret, a database still has it.
  return 'live'
}

/**
 * Whether a run that waits revokes this account again. `Applied` may predate a manual unlock, and only a new revocation makes
 * the operator check. A Login's account is exempt: it can share its user with the application, whose sessions would be
 * terminated. `--account-set` is meant to do that.
 */
export const needsRepeat = (credential: Credential, subject: Subject): boolean =>
  passwordStateOf(credential, subject) === 'revoked' &&
  (credential.spec.deliverTo === undefined || 'accountSet' in subject)

/**
 * Orders Credentials for the comparison with another cluster, which needs an account that both have. Accounts that
 * manifests declare come before those that a member's first password creates, and the subject's come before the others.
 */
export function orderForComparison(listed: readonly Credential[], subject: Subject): Credential[] {
  const chosen = listed.filter((each) => passwordStateOf(each, subject) !== 'unrelated')
  const related = new Set(
    chosen.map(({ metadata, spec }) => `${metadata.namespace}/${spec.team ?? metadata.name}`),
  )
  const rank = ({ metadata, spec }: Credential) => {
    if (spec.person !== undefined) return 2
    return related.has(`${metadata.namespace}/${metadata.name}`) ? 0 : 1
  }
  return listed.toSorted((one, other) => rank(one) - rank(other))
}

function isOwnAccount({ spec }: Credential, subject: Subject): boolean {
  if ('person' in subject) return spec.person === subject.person
  if ('team' in subject) return spec.team === subject.team && spec.person !== undefined
  // A team's own Credential has no user.
  return spec.accountSet === subject.accountSet && (spec.team === undefined || spec.person !== undefined)
}

function mintedLast(credential: Credential, person: string): boolean {
  const newest = credential.status.history.find(({ operation }) => operation !== 'Revoke')
  return newest !== undefined && isMintBy(person, newest, credential)
}

/** Whether the person minted the password in this history entry. Minting with `--as` counts, because the impersonator sees the password too. */
export function isMintBy(
  person: string,
  entry: Credential['status']['history'][number],
  { spec }: Credential,
): boolean {
  if (entry.operation !== 'Mint') return false
  const recorded = cutBytes(person, MAX_RECORDED_BYTES)
  // `entry.by` may be truncated. The account of a team member has the full name in `spec.person`, which `isOwnAccount`
  // compares.
  const isCaller = spec.person === undefined && entry.by === recorded
  return isCaller || entry.impersonator === recorded
}

/** Everybody who has an account, or appears in a history. */
export function namesIn(credentials: readonly Credential[]): string[] {
  const names = credentials.flatMap(({ spec, status }) => [
    spec.person,
    ...status.history.flatMap(({ by, impersonator }) => [by, impersonator]),
  ])
  return [...new Set(names)].filter((name) => name !== undefined)
}

export const isKnown = (person: string, names: readonly string[]): boolean =>
  names.includes(person) || names.includes(cutBytes(person, MAX_RECORDED_BYTES))

/** Whether two different names probably refer to the same person, as `oidc:Jane@example.org` and `jane` do. */
export const isOtherSpelling = (one: string, other: string): boolean =>
  one !== other && identityOf(one) === identityOf(other)

/**
 * The name of a ServiceAccount, or the subject of a GitHub or GitLab job, after any prefix. Every part of it matters:
 * many repositories have the same owner or branch, and many namespaces have a ServiceAccount of the same name.
 */
const WORKLOAD = /(?:^|[:#])((?:system:serviceaccount|repo|repository\w*|job_workflow_ref|project_path):.+)/

const findWorkload = (name: string): string | undefined => WORKLOAD.exec(name.trim().toLowerCase())?.[1]

const identityOf = (name: string): string => findWorkload(name) ?? bareName(name)

/** The end of an Entra guest's name, `jane_example.org#EXT#@tenant`, which holds the domain of their own email address. */
const GUEST_SUFFIX = /(?:_[^_]*)?#ext#$/

/** A name without its issuer's prefix and its email domain. */
function bareName(name: string): string {
  const whole = name.trim().toLowerCase()
  const [withoutDomain = ''] = whole.split('@')
  return (
    withoutDomain
      .replace(GUEST_SUFFIX, '')
      .split(/[:#/|\\]/)
      .at(-1) || whole
  )
}

const MAX_TYPING_ERRORS = 2

/** The names that the caller may have meant, the nearest first. */
export function findNearNames(given: string, names: readonly string[]): string[] {
  const shorten = findWorkload(given) ? identityOf : bareName
  const wanted = shorten(given)
  // Any two short names differ in only a few letters.
  const maxErrors = Math.min(MAX_TYPING_ERRORS, wanted.length / 2)
  return names
    .map((name) => ({ name, errors: editDistance(wanted, shorten(name)) }))
    .filter(({ errors }) => errors <= maxErrors)
    .toSorted((one, other) => one.errors - other.errors)
    .map(({ name }) => name)
}
