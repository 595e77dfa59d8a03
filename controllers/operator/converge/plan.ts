/**
 * Decides what to do next for one user, on every kind of server. The caller runs the steps, reads the user again, and
 * plans again, until no step is left. The phases, in order: create or adopt the user, set stale passwords aside, finish a
 * revocation, record the end date, update TLS, set the privileges, copy the settings, set the password. A revoked or
 * ineligible user skips the last five, except that an administrator still loses the privileges that its entry has dropped.
 */

import { isDeepStrictEqual } from 'node:util'
import { capitalize, parseTimestamp } from '../../../src/core/text.ts'
import { CHANGE_USERNAME } from '../../../src/k8s/crds/account-set.ts'
import { type DesiredPassword, isRevoked, passwordsOf } from '../../databases/desired-user.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { findUsernameProblem, SERVERS } from '../../databases/index.ts'
import { type OwnershipMarker, withoutPassword } from '../../databases/ownership-marker.ts'
import { withoutUsedCheckpoint } from './checkpoint.ts'
import { planDualPasswords, planDualRevoke } from './dual-password.ts'
import { planEndDate } from './end-date.ts'
import { planAroundOtherHosts } from './other-hosts.ts'
import type { Finish, Plan, PlanInput, UserStep } from './plan-types.ts'
import { findPrivilegeSpecProblem, planPrivileges } from './privileges.ts'
import { planRemovalRecord, withRevocations } from './revocations.ts'
import { listSettingIds, planSettings } from './settings.ts'
import { reportStalePasswords, withoutStalePasswords } from './stale-passwords.ts'
import { planTls } from './tls.ts'

type Live = Extract<DesiredPassword, { is: 'live' }>

const reject = (rejection: string): Plan => ({ steps: [], rejection })

/** Returns the next steps for one user. A plan without steps carries the outcome, such as a rejection or warnings. */
export function plan(input: PlanInput): Plan {
  const { owner, desired, found } = input
  const { identity } = desired
  const isLeaving = desired.isRemoved === true && !passwordsOf(desired).some(({ is }) => is === 'live')

  const rejection = findRejection(input)
  // A removed account whose user this AccountSet does not own is not `Failed`, because that would block its removal.
  if (rejection !== undefined && isLeaving && !isOwnMarker(input)) {
    const notOwned = 'This AccountSet does not own the user, so the operator left it as it is.'
    return { steps: [], leftAlone: withLockAdvice(input, notOwned) }
  }
  if (rejection !== undefined) return reject(withLockAdvice(input, rejection))

  if (found === undefined && isLeaving)
    return { steps: [], leftAlone: 'The server has no user of that name, so the operator locked nobody.' }
  // A session can outlast its user, and only a revocation terminates it.
  if (found === undefined && desired.mayStayDropped && isRevoked(desired) && !input.hasSessions)
    return { steps: [] }
  if (found === undefined) {
    const tlsRequirement = desired.tls?.requirement
    return {
      steps: [{ do: 'create', marker: firstMarker(input), ...(tlsRequirement && { tlsRequirement }) }],
    }
  }
  const { marker } = found
  if (marker?.owner !== owner) {
    const adopted = {
      ...marker,
      owner,
      formerOwner: marker?.owner,
      settings: listSettingIds(found.settings),
      copiesSettings: undefined,
      // The recorded revocations and clusters concern the former owner.
      revocations: undefined,
      clusters: undefined,
    }
    return { steps: [{ do: 'writeMarker', marker: adopted }] }
  }
  // Only a team member has an `identity`. Restore it if the marker has lost it (see `findIdentityRejection`).
  if (identity && !marker.identity) return { steps: [{ do: 'writeMarker', marker: { ...marker, identity } }] }

  const current = withoutStalePasswords(input)
  const next = planOwnUser({ ...input, desired: current }, found, marker)
  return current === desired ? next : reportStalePasswords(next, current, marker)
}

/**
 * Appends the SQL for a manual lock to the rejection, if a revoked user without an ownership marker can still log in. The
 * operator cannot tell whose user it is, so an administrator must finish the revocation.
 */
function withLockAdvice({ server, desired, found }: PlanInput, rejection: string): string {
  if (!isRevoked(desired) || found === undefined || found.marker !== undefined || found.isLocked)
    return rejection
  const { username, identity } = desired
  const isAdministrator =
    found.ineligibility === 'adminUser' || (found.ineligibility === 'superuser' && !identity)
  if (isAdministrator) return rejection
  const holder = identity ? 'this person' : 'this account'
  const sql = SERVERS[server.engine].lockSql(username, found.openHosts ?? [])
  return `${rejection} The user can still log in. If it belongs to ${holder} and its ownership marker was erased, lock it as an administrator: ${sql}`
}

const firstMarker = ({ server, owner, desired: { identity, tls } }: PlanInput): OwnershipMarker => ({
  owner,
  ...(identity && { identity }),
  ...(tls?.isInherited && { inheritsTls: true }),
  // Only a server whose users have their own settings (PostgreSQL) has `settingSql`.
  ...(SERVERS[server.engine].settingSql && { copiesSettings: true }),
})

/** Plans for a user that has this AccountSet's ownership marker. Returns the steps of the first phase that has any. */
function planOwnUser(input: PlanInput, found: FoundUser, marker: OwnershipMarker): Plan {
  const { server, desired } = input
  const aroundOtherHosts = planAroundOtherHosts(input, found, marker)
  if (aroundOtherHosts !== undefined) return aroundOtherHosts
  const revoke = planRevoke(input, found, marker)
  if (revoke.length > 0) return { steps: revoke }
  const removalRecord = planRemovalRecord(input, marker)
  if (removalRecord.length > 0) return { steps: removalRecord }
  if (found.ineligibility !== undefined) return planIneligibleUser(input, found, found.ineligibility, marker)
  // A revoked user's privileges are applied with its next password, so that they can never delay a revocation.
  if (isRevoked(desired)) return { steps: [] }
  const endDate = planEndDate(desired, found, marker)
  if (endDate.length > 0) return { steps: endDate }
  const tls = planTls(input, found, marker)
  if (tls.length > 0) return { steps: tls }

  const privilegesProblem = desired.isRemoved ? undefined : findPrivilegeSpecProblem(server, desired)
  // `access.ts` replaces `access` with roles or privileges before the sweep. If it is still set, the database is not
  // prepared for that access level yet, and the user keeps its current privileges.
  const hasUnknownPrivileges = desired.isRemoved || desired.access !== undefined
  const keepsPrivileges = hasUnknownPrivileges || privilegesProblem !== undefined
  const privileges = keepsPrivileges
    ? { steps: planDemotion(input, found, marker), warnings: [] }
    : planPrivileges(server, desired, found, marker)
  if (privileges.steps.length > 0 && !input.skipsPrivileges)
    return { steps: privileges.steps, isForPrivileges: true }
  // With `skipsPrivileges`, set no password while the user has a privilege that it should have lost.
  if (privileges.steps.some((step) => step.do === 'revokePrivileges'))
    return { steps: [], withholdsPassword: true }

  const hasItsPrivileges = !keepsPrivileges && !input.skipsPrivileges
  const settings = hasItsPrivileges ? planSettings(desired, found, marker) : { steps: [], marker }
  if (settings.steps.length > 0) return { steps: settings.steps }

  const password = planPasswords(input, found, settings.marker)
  return {
    ...password,
    ...(hasItsPrivileges && { hasPrivileges: true }),
    rejection: password.rejection ?? privilegesProblem,
    warnings: [...(password.warnings ?? []), ...privileges.warnings],
  }
}

/** A team member who acts as a role, as `owner` does on PostgreSQL, loses it without waiting for `read` or `write`. */
function planDemotion({ server, desired }: PlanInput, found: FoundUser, marker: OwnershipMarker) {
  const { identity, access } = desired
  const isDemoted = identity && marker.role !== undefined && (access === 'read' || access === 'write')
  return isDemoted ? planPrivileges(server, {}, found, marker).steps : []
}

/** Plans for an owned user that has become ineligible, such as a superuser. It can be revoked, but gets no password. */
function planIneligibleUser(
  input: PlanInput,
  found: FoundUser,
  ineligibility: Ineligibility,
  marker: OwnershipMarker,
): Plan {
  const { desired } = input
  if (ineligibility === 'otherHost' && isRevoked(desired))
    return { steps: [], warnings: [LOCKED_AT_OTHER_HOST] }
  const withdrawal = ineligibility === 'superuser' ? planWithdrawal(input, found, marker) : []
  if (withdrawal.length > 0) return { steps: withdrawal, isForPrivileges: true }
  return reject(describeIneligibility(desired, ineligibility, found.isLocked))
}

/**
 * Returns the steps that revoke the privileges that the entry has dropped, for a user that can administer the server. A
 * role that the operator has granted may be what makes it an administrator.
 */
function planWithdrawal(
  { server, desired, skipsPrivileges }: PlanInput,
  found: FoundUser,
  marker: OwnershipMarker,
): readonly UserStep[] {
  const hasKnownPrivileges =
    !desired.isRemoved &&
    desired.access === undefined &&
    findPrivilegeSpecProblem(server, desired) === undefined
  if (!hasKnownPrivileges || skipsPrivileges) return []
  return planPrivileges(server, desired, found, marker).steps.filter((step) => step.do === 'revokePrivileges')
}

type Ineligibility = NonNullable<FoundUser['ineligibility']>

const REPLACE_ENTRY = capitalize(CHANGE_USERNAME)

const NOT_ADOPTED: Readonly<Record<Ineligibility, string>> = {
  superuser: `can administer the server, and the operator never adopts such a user. ${REPLACE_ENTRY}.`,
  adminUser: `is the admin user. ${REPLACE_ENTRY}.`,
  levelRole: `is a role that the operator keeps for a database. ${REPLACE_ENTRY}.`,
  otherHost:
    "exists at another host than '%', where the operator sets no password. Drop or rename that user.",
}

const LOCKED_AT_OTHER_HOST =
  "The name exists at another host than '%'. The operator has locked it there too, and sets no password until you drop or rename that user."

function describeIneligibility(
  { username }: PlanInput['desired'],
  ineligibility: Ineligibility,
  isLocked: boolean,
): string {
  const user = `The user ${JSON.stringify(username)}${isLocked ? ' is locked, but it' : ''}`
  if (ineligibility !== 'superuser') return `${user} ${NOT_ADOPTED[ineligibility]}`
  return `${user} can administer the server, so the operator does not give it a password. Revoke that privilege or role from the user.`
}

const isOwnMarker = ({ owner, desired, found }: PlanInput): boolean =>
  found?.marker?.owner === owner && isDeepStrictEqual(found.marker.identity, desired.identity)

/**
 * Returns a rejection if the user was created for a different identity. Two team members never share a user, and neither
 * do a member and an account, even with `adopt`.
 */
function findIdentityRejection(input: PlanInput, { marker, isLocked }: FoundUser): string | undefined {
  const { owner, desired } = input
  if (isOwnMarker(input) || (!desired.identity && !marker?.identity)) return undefined
  const user = `The user ${JSON.stringify(desired.username)}`
  if (!desired.identity) return `${user} belongs to one of a team's people. ${REPLACE_ENTRY}.`
  // Version 0.3.0 locked such users, and left markers without an identity.
  const hasLostIdentity = marker?.owner === owner && !marker.identity && isLocked
  if (hasLostIdentity) return undefined
  return `${user} exists, and the operator did not create it for this person. An administrator must rename or drop that user.`
}

/** Returns why this AccountSet must not manage the user, or undefined if it may. */
function findRejection(input: PlanInput): string | undefined {
  const { server, owner, desired, found } = input
  const user = `The user ${JSON.stringify(desired.username)}`
  const nameProblem = findUsernameProblem(server.engine, desired.username)
  if (nameProblem !== undefined)
    return `The name ${JSON.stringify(desired.username)} ${nameProblem}. ${REPLACE_ENTRY}.`
  if (found === undefined) return undefined

  const identityRejection = findIdentityRejection(input, found)
  if (identityRejection !== undefined) return identityRejection

  const { marker, ineligibility } = found
  if (marker?.owner === owner && ineligibility !== 'adminUser') return undefined
  if (ineligibility !== undefined) return `${user} ${NOT_ADOPTED[ineligibility]}`
  if (found.managesUsers) return `${user} ${NOT_ADOPTED.superuser}`
  // Otherwise two AccountSets with `adopt` would take the user from each other indefinitely.
  if (marker?.formerOwner === owner) {
    return `${user} was adopted by the AccountSet ${marker.owner}. Remove the account here, or see docs/reference/database-users.md#user-ownership.`
  }
  if (desired.adopt && !desired.isRemoved) return undefined
  const ofLogin = desired.rotates ? ' and list its Credentials in the Login' : ''
  const rename = `Usernames are shared by the whole server, and cannot be edited. ${REPLACE_ENTRY}${ofLogin}`
  if (marker)
    return `${user} belongs to the AccountSet ${marker.owner}. If this server was restored from a backup of another one, as when staging is refreshed from production, set adopt: true. Do not do that if both AccountSets use this server, because anything that connects as that user now would be locked out. ${rename}.`
  return `${user} exists, and this AccountSet did not create it. ${rename}, or ${adviseOnAdoption(desired)}`
}

/**
 * Explains how to adopt the user. A rejected password or revocation is still in the Secret and would be applied on
 * adoption, so such a Secret must be deleted first.
 */
const adviseOnAdoption = (desired: PlanInput['desired']): string =>
  passwordsOf(desired).every(({ is }) => is === 'notIssued')
    ? 'set adopt: true to take the user over.'
    : "delete this account's Secret and then set adopt: true. The Secret records a minted or revoked password, which would immediately invalidate the user's current password."

/** The id of the revocation that must be finished: the current one, or the last one before a `live` (minted) password. */
function revokeIdOf(password: DesiredPassword, marker: OwnershipMarker): string | undefined {
  if (password.is === 'notIssued') return undefined
  return password.is === 'revoked' ? password.id : (password.lastRevokeId ?? marker.unfinishedRevokeId)
}

/**
 * Returns the steps of a revocation that is due or unfinished, if there is one. The marker records a revocation as
 * finished only after the last session is gone, so that an interrupted one starts again.
 */
function planRevoke(input: PlanInput, found: FoundUser, marker: OwnershipMarker): readonly UserStep[] {
  const { server, hasSessions } = input
  const { password, username } = input.desired
  const recorded = withRevocations(input, withoutUsedCheckpoint(found, marker))
  if (password.is === 'dual')
    return planDualRevoke({ server, hasSessions, accounts: password.accounts, found, marker }, recorded)
  const revokeId = revokeIdOf(password, marker)
  if (revokeId === undefined) return []
  // `marker.revokeId` is the last finished revocation. A password on the server implies that earlier ones have finished.
  const wasSeen = marker.revokeId === revokeId
  const isDone =
    password.is === 'live'
      ? (wasSeen && marker.unfinishedRevokeId === undefined) || marker.passwordId === password.id
      : wasSeen && found.isLocked && !hasSessions
  if (isDone) return []
  const begun = { ...withoutPassword(recorded), revokeId: undefined, unfinishedRevokeId: revokeId }
  const finished = { ...begun, revokeId, unfinishedRevokeId: undefined }
  // A role in `server.owners` is revoked permanently, and must continue to own the application's functions.
  const isOwnerRole = password.is === 'revoked' && server.owners?.includes(username)
  const removal = { do: 'removePassword', marker: begun } as const
  const finish: Finish = {
    do: 'finishRevoke',
    removal,
    finished,
    ...(isOwnerRole && { acceptsStoredCode: true }),
  }
  return found.isLocked ? [finish] : [{ do: 'lock' }, finish]
}

function planPasswords(input: PlanInput, found: FoundUser, marker: OwnershipMarker): Plan {
  const { server, desired, hasSessions } = input
  const { password } = desired
  if (password.is === 'dual')
    return planDualPasswords({ server, hasSessions, accounts: password.accounts, found, marker })
  return password.is === 'live' ? planPassword(input, password, found, marker) : keepPassword(found)
}

/** Leaves the password unchanged for an account that has never been minted, and warns if the user can log in. */
function keepPassword(found: FoundUser): Plan {
  if (found.isLocked) return { steps: [] }
  // Do not reword this warning. During an upgrade, two operator versions would keep overwriting each other's status.
  const warning =
    'The user can log in with a password that its Secret does not have. A mint or a revoke ends that password.'
  return { steps: [], warnings: [warning], hasOtherPassword: true }
}

const CHANGED_PASSWORD =
  "The user's password differs from the minted one, so something else has changed it. Mint or rotate to replace it. From then on, the operator undoes such a change."

function planPassword(
  { server, desired }: PlanInput,
  password: Live,
  found: FoundUser,
  marker: OwnershipMarker,
): Plan {
  const { verifier, format } = SERVERS[server.engine]
  // PostgreSQL would treat a malformed verifier as a plaintext password.
  if (!verifier.test(password.verifier)) {
    return reject(`The Secret does not hold a well-formed ${format} verifier. Mint a new password.`)
  }
  const validUntil =
    password.expiresAt === undefined
      ? Number.POSITIVE_INFINITY
      : parseTimestamp(password.expiresAt.replace(/\.\d+Z$/, 'Z'))
  if (validUntil === undefined)
    return reject("The password's expiry time is not a UTC timestamp. Mint a new password.")

  // `found.verifier` and `found.validUntil` are absent if the operator does not enforce them, and then count as matching.
  const hasVerifier =
    marker.passwordId === password.id && (found.verifier ?? password.verifier) === password.verifier
  const hasExpiryTime = (found.validUntil ?? validUntil) === validUntil
  if (hasVerifier && hasExpiryTime && !found.isLocked) {
    // PostgreSQL: a readable verifier that differs causes only a warning, unless the marker has `enforcesVerifier`.
    const isChanged = (found.observedVerifier ?? password.verifier) !== password.verifier
    return {
      // `hasLifetime` means that the server's default password lifetime would expire the password.
      steps: found.hasLifetime ? [{ do: 'removeLifetime' }] : [],
      ...(isChanged && { warnings: [CHANGED_PASSWORD] }),
    }
  }
  const step = {
    verifier: password.verifier,
    validUntil,
    marker: {
      ...marker,
      passwordId: password.id,
      expiresAt: password.expiresAt,
      passwordSetAt: desired.requestedAt,
      enforcesVerifier: found.observedVerifier === undefined ? undefined : (true as const),
      passwords: undefined,
    },
  }
  return { steps: [{ do: 'setPassword', ...step }] }
}
