/**
 * Decides what to do next for one user, on every kind of server. The caller runs the steps, reads the user again, and
 * asks again, until no step is left. The phases, in order: own the user, finish a revoke, set rights, copy settings, set the password.
 */
import { isDeepStrictEqual } from 'node:util'
import { parseTimestamp } from '../../core/text.ts'
import {
  type AccountResult,
  isRevoked,
  passwordsOf,
  type WantedPassword,
  type WantedUser,
} from '../database.ts'
import type { Change, FoundUser, Note } from '../servers/connection.ts'
import { findUsernameProblem, SERVERS } from '../servers/index.ts'
import { withoutPassword } from '../servers/ownership-marker.ts'
import { planDualPasswords, planDualRevoke } from './dual-password.ts'
import { planAroundOtherHosts } from './other-hosts.ts'
import { findRightsProblem, planRights, type Target } from './privileges.ts'
import { listSettingIds, planSettings } from './settings.ts'

/** All of a revoke that follows the lock. Until the last session has ended, the note says that it has only begun. */
export interface Finish {
  readonly do: 'finishRevoke'
  /** Removes the revoked password, and stores that note. */
  readonly removal: Change
  readonly finished: Note
  /** Stored code does not fail this revoke. It still keeps every later mint from unlocking the user. */
  readonly acceptsStoredCode?: true
}

export type Step = Change | Finish

export interface Situation {
  readonly server: Target
  readonly owner: string
  readonly wanted: Omit<WantedUser, 'reread' | 'secretVersion' | 'countsSessions'>
  readonly found: FoundUser | undefined
  readonly hasSessions: boolean
  /** The server has refused the rights. The password must not wait for a missing one: the old password may have leaked. */
  readonly skipsRights?: boolean
}

export interface Plan {
  readonly steps: readonly Step[]
  /** The steps change only rights. */
  readonly isForRights?: true
  /** The user still has a right that it should have lost. */
  readonly withholdsPassword?: true
  /** The user's privileges were compared, and are as desired. */
  readonly hasRights?: true
  /** Sessions with the user's name may belong to another account. */
  readonly sparesSessions?: true
  /** Why the user is `Failed` when no step is left. */
  readonly refusal?: string | undefined
  readonly warnings?: readonly string[]
  readonly hasOtherPassword?: true
  /** Why the user of a removed account was not locked. */
  readonly leftAlone?: string
  /** With `dualPassword`, by Credential. */
  readonly accounts?: ReadonlyMap<string, AccountResult>
}

type Live = Extract<WantedPassword, { is: 'live' }>

const refuse = (refusal: string): Plan => ({ steps: [], refusal })

export function plan(situation: Situation): Plan {
  const { owner, wanted, found } = situation
  const { identity } = wanted
  const isLeaving = wanted.isRemoved === true && !passwordsOf(wanted).some(({ is }) => is === 'live')

  const refusal = findRefusal(situation)
  // An account that was refused must be able to leave the list.
  if (refusal !== undefined && isLeaving && !isOwnNote(situation)) {
    const notOwned = 'This AccountSet does not own the user, so the operator left it as it is.'
    return { steps: [], leftAlone: withLockAdvice(situation, notOwned) }
  }
  if (refusal !== undefined) return refuse(withLockAdvice(situation, refusal))

  if (found === undefined && isLeaving)
    return { steps: [], leftAlone: 'The server has no user of that name, so the operator locked nobody.' }
  if (found === undefined) return { steps: [{ do: 'create', note: firstNote(situation) }] }
  const { note } = found
  if (note?.owner !== owner) {
    const adopted = {
      ...note,
      owner,
      formerOwner: note?.owner,
      settings: listSettingIds(found.settings),
      copiesSettings: undefined,
    }
    return { steps: [{ do: 'note', note: adopted }] }
  }
  if (identity && !note.identity) return { steps: [{ do: 'note', note: { ...note, identity } }] }
  return planOwnUser(situation, found, note)
}

/** Without an ownership marker, the operator cannot tell whose user it is, so an administrator must finish the revoke. */
function withLockAdvice({ server, wanted, found }: Situation, refusal: string): string {
  if (!isRevoked(wanted) || found === undefined || found.note !== undefined || found.isLocked) return refusal
  const { username, identity } = wanted
  const isAdministrator = found.unfit === 'ownLogin' || (found.unfit === 'superuser' && !identity)
  if (isAdministrator) return refusal
  const holder = identity ? 'this person' : 'this account'
  const sql = SERVERS[server.engine].lockSql(username, found.openHosts ?? [])
  return `${refusal} The user can still log in. If it belongs to ${holder} and its ownership marker was erased, lock it as an administrator: ${sql}`
}

const firstNote = ({ server, owner, wanted: { identity } }: Situation): Note => ({
  owner,
  ...(identity && { identity }),
  ...(SERVERS[server.engine].settingSql && { copiesSettings: true }),
})

function planOwnUser(situation: Situation, found: FoundUser, note: Note): Plan {
  const { server, wanted } = situation
  const aroundOtherHosts = planAroundOtherHosts(situation, found, note)
  if (aroundOtherHosts !== undefined) return aroundOtherHosts
  const revoke = planRevoke(situation, found, note)
  if (revoke.length > 0) return { steps: revoke }
  if (found.unfit !== undefined) return planUnfitUser(situation, found, found.unfit, note)
  // The rights of a revoked user wait for the next mint, so they can never hold up a revoke.
  if (isRevoked(wanted)) return { steps: [] }

  const rightsProblem = wanted.isRemoved ? undefined : findRightsProblem(server, wanted)
  // `access` becomes roles or privileges before the sweep, as soon as the database is prepared for that level.
  const hasUnknownRights = wanted.isRemoved || wanted.access !== undefined
  const keepsRights = hasUnknownRights || rightsProblem !== undefined
  const rights = keepsRights ? { steps: [], warnings: [] } : planRights(server, wanted, found, note)
  if (rights.steps.length > 0 && !situation.skipsRights) return { steps: rights.steps, isForRights: true }
  // A new password would have the right that was to end.
  if (rights.steps.some((step) => step.do === 'takeAway')) return { steps: [], withholdsPassword: true }

  const hasItsRights = !keepsRights && !situation.skipsRights
  const settings = hasItsRights ? planSettings(wanted, found, note) : { steps: [], note }
  if (settings.steps.length > 0) return { steps: settings.steps }

  const password = planPasswords(situation, found, settings.note)
  return {
    ...password,
    ...(hasItsRights && { hasRights: true }),
    refusal: password.refusal ?? rightsProblem,
    warnings: [...(password.warnings ?? []), ...rights.warnings],
  }
}

/** Somebody has changed a user of this AccountSet. It still gets its revoke, but never a password. */
function planUnfitUser(situation: Situation, found: FoundUser, unfit: Unfit, note: Note): Plan {
  const { wanted } = situation
  if (unfit === 'otherHost' && isRevoked(wanted)) return { steps: [], warnings: [LOCKED_AT_OTHER_HOST] }
  const withdrawal = unfit === 'superuser' ? planWithdrawal(situation, found, note) : []
  if (withdrawal.length > 0) return { steps: withdrawal, isForRights: true }
  return refuse(describeUnfit(wanted, unfit, found.isLocked))
}

/** A role that the operator has granted may be what makes the user an administrator. It goes when the entry drops it. */
function planWithdrawal(
  { server, wanted, skipsRights }: Situation,
  found: FoundUser,
  note: Note,
): readonly Step[] {
  const hasKnownRights =
    !wanted.isRemoved && wanted.access === undefined && findRightsProblem(server, wanted) === undefined
  if (!hasKnownRights || skipsRights) return []
  return planRights(server, wanted, found, note).steps.filter((step) => step.do === 'takeAway')
}

type Unfit = NonNullable<FoundUser['unfit']>

const NOT_ADOPTED: Readonly<Record<Unfit, string>> = {
  superuser:
    'can administer the server, and the operator never adopts such a user. Give this account another name.',
  ownLogin: "is the operator's own login. Give this account another name.",
  levelRole: 'is a role that the operator keeps for a database. Give this account another name.',
  otherHost:
    "exists at another host than '%', where the operator sets no password. Drop or rename that user.",
}

const LOCKED_AT_OTHER_HOST =
  "The name exists at another host than '%'. The operator has locked it there too, and sets no password until you drop or rename that user."

function describeUnfit({ username }: Situation['wanted'], unfit: Unfit, isLocked: boolean): string {
  const user = `The user ${JSON.stringify(username)}${isLocked ? ' is locked, but it' : ''}`
  if (unfit !== 'superuser') return `${user} ${NOT_ADOPTED[unfit]}`
  return `${user} can administer the server, so the operator gives it no password. Take that right or role away from it.`
}

const isOwnNote = ({ owner, wanted, found }: Situation): boolean =>
  found?.note?.owner === owner && isDeepStrictEqual(found.note.identity, wanted.identity)

/** Two people never share a user, and neither do a person and an account. Not even `adopt` changes that. */
function findIdentityRefusal(situation: Situation, { note, isLocked }: FoundUser): string | undefined {
  const { owner, wanted } = situation
  if (isOwnNote(situation) || (!wanted.identity && !note?.identity)) return undefined
  const user = `The user ${JSON.stringify(wanted.username)}`
  if (!wanted.identity) return `${user} belongs to one of a team's people. Give this account another name.`
  // After a rollback, version 0.3.0 has locked the user, and has written its note without the person.
  const hasLostIdentity = note?.owner === owner && !note.identity && isLocked
  if (hasLostIdentity) return undefined
  return `${user} exists, and the operator did not create it for this person. An administrator must rename or drop that user.`
}

function findRefusal(situation: Situation): string | undefined {
  const { server, owner, wanted, found } = situation
  const user = `The user ${JSON.stringify(wanted.username)}`
  const nameProblem = findUsernameProblem(server.engine, wanted.username)
  if (nameProblem !== undefined)
    return `The name ${JSON.stringify(wanted.username)} ${nameProblem}. Set username.`
  if (found === undefined) return undefined

  const identityRefusal = findIdentityRefusal(situation, found)
  if (identityRefusal !== undefined) return identityRefusal

  const { note, unfit } = found
  if (note?.owner === owner && unfit !== 'ownLogin') return undefined
  if (unfit !== undefined) return `${user} ${NOT_ADOPTED[unfit]}`
  if (found.managesUsers) return `${user} ${NOT_ADOPTED.superuser}`
  // Otherwise two AccountSets with `adopt` would take the user from each other for ever.
  if (note?.formerOwner === owner) {
    return `${user} was adopted by the AccountSet ${note.owner}. Remove the account here, or see "Who owns a user" in docs/account-sets-login.md.`
  }
  if (wanted.adopt && !wanted.isRemoved) return undefined
  const rename = 'User names are shared by the whole server, so give this account another name'
  if (note)
    return `${user} belongs to the AccountSet ${note.owner}. ${rename}. With adopt: true, whatever uses that user now would lose its login.`
  return `${user} exists, and this AccountSet did not create it. ${rename}, or ${adviseOnAdoption(wanted)}`
}

/** A mint or revoke that was refused is still in the Secret, and an adoption would apply it. */
const adviseOnAdoption = (wanted: Situation['wanted']): string =>
  passwordsOf(wanted).every(({ is }) => is === 'notIssued')
    ? 'set adopt: true to take the user over.'
    : "delete this account's Secret and then set adopt: true. The Secret holds a mint or revoke, which would end the user's present password at once."

function revokeIdOf(password: WantedPassword, note: Note): string | undefined {
  if (password.is === 'notIssued') return undefined
  return password.is === 'revoked' ? password.id : (password.lastRevokeId ?? note.unfinishedRevokeId)
}

/** The note names the revoke only after the last session has ended, so an interrupted revoke starts again. */
function planRevoke(
  { server, wanted: { password, username }, hasSessions }: Situation,
  found: FoundUser,
  note: Note,
): readonly Step[] {
  if (password.is === 'dual')
    return planDualRevoke({ server, hasSessions, accounts: password.accounts, found, note })
  const revokeId = revokeIdOf(password, note)
  if (revokeId === undefined) return []
  const wasSeen = note.revokeId === revokeId
  const isDone =
    password.is === 'live'
      ? (wasSeen && note.unfinishedRevokeId === undefined) || note.passwordId === password.id
      : wasSeen && found.isLocked && !hasSessions
  if (isDone) return []
  const begun = { ...withoutPassword(note), revokeId: undefined, unfinishedRevokeId: revokeId }
  const finished = { ...begun, revokeId, unfinishedRevokeId: undefined }
  // Such a role is revoked for good, and must go on owning the application's functions.
  const isOwnerRole = password.is === 'revoked' && server.owners?.includes(username)
  const removal = { do: 'removePassword', note: begun } as const
  const finish: Finish = {
    do: 'finishRevoke',
    removal,
    finished,
    ...(isOwnerRole && { acceptsStoredCode: true }),
  }
  return found.isLocked ? [finish] : [{ do: 'lock' }, finish]
}

function planPasswords(situation: Situation, found: FoundUser, note: Note): Plan {
  const { server, wanted, hasSessions } = situation
  const { password } = wanted
  if (password.is === 'dual')
    return planDualPasswords({ server, hasSessions, accounts: password.accounts, found, note })
  return password.is === 'live' ? planPassword(situation, password, found, note) : keepPassword(found)
}

function keepPassword(found: FoundUser): Plan {
  if (found.isLocked) return { steps: [] }
  const warning =
    'The user can log in with a password that its Secret does not have. A mint or a revoke ends that password.'
  return { steps: [], warnings: [warning], hasOtherPassword: true }
}

const CHANGED_PASSWORD =
  "The user's password differs from the minted one, so something else has changed it. Mint or rotate to replace it. From then on, the operator undoes such a change."

function planPassword({ server, wanted }: Situation, password: Live, found: FoundUser, note: Note): Plan {
  const { verifier, format } = SERVERS[server.engine]
  // PostgreSQL would take anything else as the password itself.
  if (!verifier.test(password.verifier)) {
    return refuse(`The Secret does not hold a well-formed ${format} verifier. Mint a new password.`)
  }
  const validUntil =
    password.expiresAt === undefined
      ? Number.POSITIVE_INFINITY
      : parseTimestamp(password.expiresAt.replace(/\.\d+Z$/, 'Z'))
  if (validUntil === undefined)
    return refuse("The password's deadline is not a time in UTC. Mint a new password.")

  const hasVerifier =
    note.passwordId === password.id && (found.verifier ?? password.verifier) === password.verifier
  const hasDeadline = (found.validUntil ?? validUntil) === validUntil
  if (hasVerifier && hasDeadline && !found.isLocked) {
    const isChanged = (found.observedVerifier ?? password.verifier) !== password.verifier
    return {
      steps: found.hasLifetime ? [{ do: 'removeLifetime' }] : [],
      ...(isChanged && { warnings: [CHANGED_PASSWORD] }),
    }
  }
  const step = {
    verifier: password.verifier,
    validUntil,
    note: {
      ...note,
      passwordId: password.id,
      expiresAt: password.expiresAt,
      passwordSetAt: wanted.requestedAt,
      enforcesVerifier: found.observedVerifier === undefined ? undefined : (true as const),
      passwords: undefined,
    },
  }
  return { steps: [{ do: 'setPassword', ...step }] }
}
