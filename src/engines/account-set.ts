/** The AccountSet operator. It reports on each user in the AccountSet status. */
import type { Failure } from '../core/failure.ts'
import { textAt } from '../core/json.ts'
import { withKeptAccess } from '../core/kept-access.ts'
import { LEFT_SESSIONS_OPEN } from '../core/kept-sessions.ts'
import { ONLY_LACKS_DATABASE } from '../core/missing-database.ts'
import { adviseOnPooler } from '../core/pooler.ts'
import { NAMED, oncePerList, oncePerObject, read, type Shaped } from '../core/shape.ts'
import { ENDED_BY_DELETION, STALE_PASSWORD } from '../core/stale-password.ts'
import { describeUnchecked, UNLISTED_REPLICAS } from '../core/unchecked-replicas.ts'
import {
  ACCOUNT_SET_API_VERSION,
  ACCOUNT_SETS,
  listCredentials,
  MAX_UNAPPLIED,
} from '../k8s/crds/account-set.ts'
import {
  ACCOUNT_SET_CONDITION,
  REPLICAS_STATUS,
  SERVER_SPEC,
  TEAM_STATUS,
  USER_STATUS,
} from '../k8s/crds/generated/account-set-shapes.ts'
import { withEndDate } from './account-set-end-dates.ts'
import {
  applied,
  cannotWork,
  type DatabaseReport,
  type Engine,
  type EngineVerdict,
  pending,
  type Sentence,
  type Stored,
  unknown,
} from './engine.ts'

const KIND = { apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', plural: ACCOUNT_SETS.plural }

/**
 * The fields to read from an AccountSet. It omits the lists that no verdict depends on, because requests wait for the
 * read. For the same reason, a row of `users` is read only when a verdict needs it.
 */
const ACCOUNT_SET = {
  metadata: NAMED,
  spec: {
    server: { engine: SERVER_SPEC.engine, clientHost: SERVER_SPEC.clientHost },
    accounts: [{ name: String, users: Number, deliverTo: String, dualPassword: Boolean }],
    teams: [NAMED],
  },
  status: {
    users: [Object],
    teams: [TEAM_STATUS],
    replicas: REPLICAS_STATUS,
    conditions: [ACCOUNT_SET_CONDITION],
  },
}

type User = Shaped<typeof USER_STATUS>

/**
 * The reasons for not being Ready that do not count as an outage. Any other means a problem with the server, or with
 * the whole AccountSet.
 */
const NOT_AN_OUTAGE = ['UserFailed', 'UserPending', 'AddressPending']

const indexByName = oncePerList(
  (objects) => new Map(objects.map((each) => [textAt(each, 'metadata', 'name'), each])),
)

const readAccountSet = oncePerObject((object) => {
  const { metadata, spec, status } = read(ACCOUNT_SET, object)
  const listed = [
    ...spec.accounts.flatMap((account) => listCredentials(metadata.name, account)),
    ...spec.teams.map(({ name }) => ({ credential: `${metadata.name}.${name}` })),
  ]
  const ready = status.conditions.find(({ type }) => type === 'Ready')
  const isOutage =
    ready?.status === 'False' &&
    !NOT_AN_OUTAGE.includes(ready.reason) &&
    !ready.message.includes(ONLY_LACKS_DATABASE)
  return {
    ...spec.server,
    listedSecrets: new Set(listed.map(({ credential }) => `${credential}.account`)),
    replicas: status.replicas,
    users: new Map(status.users.map((user) => [`${textAt(user, 'credential')}.account`, user])),
    teams: new Map(status.teams.map((team) => [team.credential, indexTeam(team)])),
    outage: isOutage ? ready.message : undefined,
  }
})

const indexTeam = (team: Shaped<typeof TEAM_STATUS>) => ({
  ...team,
  applied: new Set(team.appliedVersions.split(' ').filter(Boolean)),
  stale: new Set(team.staleVersions.split(' ').filter(Boolean)),
  ended: new Set(team.endedByDeletionVersions.split(' ').filter(Boolean)),
  unchecked: new Set(team.uncheckedVersions.split(' ').filter(Boolean)),
  /** What the rows of all applied members have in common. */
  appliedRow: read(USER_STATUS, {
    state: 'Applied',
    missingRights: team.missingRights,
    keepsSessions: team.keepsSessions,
  }),
})

type Team = ReturnType<typeof indexTeam>

const ENDED = {
  state: 'Applied',
  message: ENDED_BY_DELETION,
  hasStalePassword: true,
  isEndedByDeletion: true,
}

/** The equivalent of a row in `status.users` for the Secret of a team or a team member. */
function findInTeam(team: Team | undefined, { secretName, resourceVersion }: Stored): User | undefined {
  if (!team) return undefined
  if (secretName === `${team.credential}.account`)
    return read(USER_STATUS, { ...team, uncheckedReplicas: [] })
  // No two Secrets have the same resourceVersion.
  const uncheckedReplicas = team.unchecked.has(resourceVersion) ? team.uncheckedReplicas : []
  const current = { secretVersion: resourceVersion, uncheckedReplicas }
  if (team.applied.has(resourceVersion)) return { ...team.appliedRow, ...current }
  if (team.ended.has(resourceVersion)) return read(USER_STATUS, { ...current, ...ENDED })
  if (team.stale.has(resourceVersion))
    return read(USER_STATUS, { ...current, state: 'Failed', message: STALE_PASSWORD, hasStalePassword: true })
  const row = team.unapplied.find(({ credential }) => secretName === `${credential}.account`)
  const hasStalePassword = team.stale.has(row?.secretVersion ?? '')
  if (uncheckedReplicas.length === 0)
    return read(USER_STATUS, row ? { ...row, hasStalePassword } : { message: team.message })
  // `unapplied` has room for only a few people.
  return read(USER_STATUS, {
    state: 'Pending',
    message: describeUnchecked(uncheckedReplicas),
    ...row,
    ...current,
  })
}

export const accountSet: Engine = {
  name: 'account-set',
  groups: /^$/,
  kinds: [],
  references: () => [],

  // The verdict on a password is never Unknown, because a Login would then deliver one that does not work.
  async judge(stored, objects) {
    if (stored.accountSet === undefined) return []
    const who = `AccountSet ${stored.accountSet}`
    const object = indexByName(await objects.list(KIND, stored.accountSet)).get(stored.accountSet)
    const found = object && readAccountSet(object)
    const lostRead = objects.failures?.find(({ reason }) => reason !== 'kube_forbidden')
    if (lostRead) return [judgeUnread(stored, lostRead)]
    if (!found) return [withLastAccess(judgeAbsent(stored, objects.areListsComplete?.() === true), stored)]
    const verdict = withEndDate(object, stored, (current) => judgeFound(who, found, current))
    return [verdict.report?.isRemoved ? withLastAccess(verdict, stored) : verdict]
  },
}

/** Names the access level of a password that no AccountSet lists anymore. */
const withLastAccess = (verdict: EngineVerdict, { access, value, isRevoked }: Stored): EngineVerdict =>
  access && value && !isRevoked ? { ...verdict, message: withKeptAccess(verdict.message, access) } : verdict

function judgeFound(who: string, found: Status, stored: Stored): EngineVerdict {
  const ofUser = withUnlistedReplicas(judgeStatus(who, found, stored), found, stored)
  const report = { ...ofUser.report, ...findLastingFacts(found, stored) }
  const verdict = withClientHost({ ...ofUser, report }, found, stored)
  const blocker = verdict.status === 'False' && findBlocker(found, stored)
  return blocker ? { ...verdict, blocker: `${qualify(stored)} ${blocker}` } : verdict
}

const qualify = ({ namespace, accountSet }: Stored): string => `AccountSet ${namespace}/${accountSet}`

/** Reports a failed connection to Kubernetes, which is no evidence of a problem with the AccountSet. */
function judgeUnread(stored: Stored, { reason }: Failure): EngineVerdict {
  const cause = `the mint service could not read its status from the Kubernetes API (${reason})`
  const advice = "Check the Credential's condition Applied later"
  return {
    ...pending(`AccountSet ${stored.accountSet}`, `may have applied the change, but ${cause}. ${advice}`),
    blocker: `${qualify(stored)} was not checked, because ${cause}. ${advice}`,
  }
}

/**
 * Reports an AccountSet that was not found. Only a revocation gets its own reason. A password stays Pending, because a
 * Login controller relies on that reason while a restore has brought back the Secrets but not yet the AccountSet.
 */
function judgeAbsent(stored: Stored, isCertain: boolean): EngineVerdict {
  const state = isCertain ? 'does not exist' : 'does not exist or cannot be read'
  const blocker = `${qualify(stored)} ${state}. Without it, nothing will apply the change: create it again, or lock the user in the database yourself and then delete its account Secret`
  if (isCertain && stored.isRevoked) return { ...cannotWork(blocker), reason: 'AccountSetMissing', blocker }
  const consequence = 'so nothing applies the password: run "mintonce doctor"'
  return { ...pending(`AccountSet ${stored.accountSet}`, `${state}, ${consequence}`), blocker }
}

type Status = ReturnType<typeof readAccountSet>

const readUser = oncePerObject((row) => read(USER_STATUS, row))

function findUser({ users, teams }: Status, stored: Stored): User | undefined {
  if (stored.team !== undefined) return findInTeam(teams.get(stored.team), stored)
  const row = users.get(stored.secretName)
  return row && readUser(row)
}

function judgeStatus(who: string, found: Status, stored: Stored): EngineVerdict {
  const user = findUser(found, stored)
  if (user?.secretVersion === stored.resourceVersion)
    return withUnchecked(withRotationRisks(judgeUser(who, user, stored)), user)
  const mayHaveFailed = mayBeUnlistedFailure(found, stored, user)
  const why = user?.message || found.outage || (mayHaveFailed && UNLISTED_FAILURE)
  const verdict = pending(who, `has not applied the ${nameChange(stored)} yet${why ? `: ${why}` : ''}`)
  return mayHaveFailed ? { ...verdict, report: { mayHaveFailed } } : verdict
}

function nameChange({ value, isRevoked }: Stored): string {
  if (isRevoked) return 'revocation'
  return value ? 'password' : 'account'
}

const UNLISTED_FAILURE = `it may have failed, but the status lists only ${MAX_UNAPPLIED} failures of the team. Fix those first`

/** Whether a team member has no row, while the failures of other members take all rows. */
function mayBeUnlistedFailure({ teams }: Status, { team = '' }: Stored, user: User | undefined): boolean {
  return !user?.state && teams.get(team)?.unapplied[MAX_UNAPPLIED - 1]?.state === 'Failed'
}

/**
 * Adds unequal users and blocking stored code to the message of a True verdict. A watch sends a Credential again only
 * if this message changes, and the Login controller should not have to wait for its resync.
 */
function withRotationRisks(verdict: EngineVerdict): EngineVerdict {
  if (verdict.status !== 'True') return verdict
  const { unequalUsers, exclusiveAccess, blockingCode } = verdict.report ?? {}
  const sentences = [
    verdict.message,
    ...(unequalUsers ? ['The two users of its entry differ: see status.unequalUsers'] : []),
    ...(exclusiveAccess ? ['The other user lacks some of its access: see status.exclusiveAccess'] : []),
    ...(blockingCode ? [`A revocation would be blocked by ${blockingCode}`] : []),
  ]
  return { ...verdict, message: sentences.join('. ') }
}

/**
 * Qualifies a confirmed revocation if the server has replicas on which the operator cannot terminate sessions. The verdict
 * stays True, because waiting would not help. MySQL and MariaDB only get the message, since their count includes other
 * readers of the binary log.
 */
function withUnlistedReplicas(verdict: EngineVerdict, found: Status, stored: Stored): EngineVerdict {
  if (!found.replicas.unlisted) return verdict
  const confirmsRevoke = stored.isRevoked && verdict.status === 'True'
  const message = confirmsRevoke ? `${verdict.message}. ${UNLISTED_REPLICAS}` : verdict.message
  if (found.engine !== 'postgresql') return { ...verdict, message }
  const reason = confirmsRevoke ? 'UnlistedReplicas' : verdict.reason
  // The report does not depend on the value, because a new password may follow the revocation before anyone reads it.
  return { ...verdict, reason, message, report: { ...verdict.report, hasUnlistedReplicas: true } }
}

/** Returns the facts that hold whether or not the operator has seen the Secret's current value. */
function findLastingFacts(found: Status, stored: Stored): DatabaseReport {
  const entrySecret = stored.team === undefined ? stored.secretName : `${stored.team}.account`
  const user = findUser(found, stored)
  const team = found.teams.get(stored.team ?? '')
  const ownTeam = entrySecret === stored.secretName ? team : undefined
  return {
    ...(!found.listedSecrets.has(entrySecret) && { isRemoved: true }),
    ...((team ?? user)?.keepsSessions && { keepsSessions: true }),
    ...(user?.staysLocked && { staysLocked: true }),
    ...(user?.hasOtherPassword && stored.value === '' && { hasOtherPassword: true }),
    ...(ownTeam && { reportedMembers: ownTeam.applied.size + ownTeam.ended.size + ownTeam.unapplied.length }),
    ...(ownTeam?.mayHaveLostMembers && { mayHaveLostMembers: true }),
  }
}

const withUnchecked = (verdict: EngineVerdict, { uncheckedReplicas }: User): EngineVerdict =>
  uncheckedReplicas.length > 0 ? { ...verdict, report: { ...verdict.report, uncheckedReplicas } } : verdict

/**
 * Adds `clientHost` to the report, and advice on poolers to a confirmed revocation. The operator terminates sessions on
 * the server only, so the message must not imply that no client is left.
 */
function withClientHost(
  verdict: EngineVerdict,
  { clientHost }: Status,
  { isRevoked }: Stored,
): EngineVerdict {
  if (!clientHost) return verdict
  const confirmsRevoke = isRevoked && verdict.status === 'True'
  const message = confirmsRevoke ? `${verdict.message}. ${adviseOnPooler(clientHost)}` : verdict.message
  return { ...verdict, message, report: { ...verdict.report, clientHost } }
}

/**
 * Returns why the operator may not apply a change soon. A report about an earlier value counts too, because the
 * operator has not seen a value that was just written.
 */
function findBlocker(found: Status, stored: Stored): Sentence {
  if (found.outage) return `cannot apply changes now: ${found.outage}`
  const user = findUser(found, stored)
  const name = `the user ${JSON.stringify(stored.username)}`
  if (!user) return `does not report on ${name}, so its operator may not be running: run "mintonce doctor"`
  const team = found.teams.get(stored.team ?? '')
  // Any new value replaces a stale password.
  const rows = user.hasStalePassword ? [team] : [user, team]
  const failed = rows.find((row) => row?.state === 'Failed')
  if (failed) return `reports a failure for ${name}: ${failed.message}`
  return findReplicaBlocker(user, found)
}

/** Finds a replica that the operator cannot reach, or that has yet to receive an earlier revocation of the user. */
function findReplicaBlocker(user: User, { replicas }: Status): Sentence {
  if (user.uncheckedReplicas.length > 0) return `reports: ${describeUnchecked(user.uncheckedReplicas)}`
  return (
    replicas.unreachable !== '' &&
    'cannot reach a replica, where the password and its sessions may survive: see the warnings in its status'
  )
}

function judgeUser(who: string, user: User, { value, isRevoked }: Stored): EngineVerdict {
  const { state, message, hasOtherPassword, missingRights, sessions, unequalUsers } = user
  const { count, addresses, checkedAt } = sessions
  const counted = count === undefined ? {} : { sessions: { count, addresses, checkedAt } }
  if (user.hasStalePassword) {
    // A Login needs the sessions and `hasOtherPassword` to replace the password without locking out pods that have a
    // newer one.
    const report = {
      ...counted,
      ...(hasOtherPassword && { hasOtherPassword }),
      ...(user.isEndedByDeletion && { isEndedByDeletion: true as const }),
    }
    return { ...cannotWork(`${who} reports: ${message}`), reason: 'Stale', report }
  }
  // This report is about the current value, and the operator reports a user as Failed only if a person must act.
  if (state === 'Failed') return cannotWork(`${who} reports: ${message}`)
  if (state !== 'Applied') return pending(who, `reports: ${message}`)

  const report = {
    ...counted,
    ...(unequalUsers && { unequalUsers }),
    ...(user.exclusiveAccess && { exclusiveAccess: user.exclusiveAccess }),
    ...(user.hasRetiredPassword && { hasRetiredPassword: true as const }),
    ...(user.blockingCode && { blockingCode: user.blockingCode }),
    ...(missingRights && {
      missingRights: `${missingRights} An administrator finds the remedy in the status of ${who}.`,
    }),
  }
  if (value !== '') return { ...applied(who, isRevoked ? describeRevoke(user) : undefined), report }
  return hasOtherPassword
    ? {
        ...unknown('NoPassword', 'the user still has a password that its Secret does not have'),
        report: { ...report, hasOtherPassword },
      }
    : unknown('NoPassword', 'no password has been minted yet')
}

function describeRevoke({ afterRevoke, keepsSessions }: User): string {
  const otherWorks = "The user's other password still works"
  if (afterRevoke === 'SessionsEnded')
    return `has removed the password and terminated every session. ${otherWorks}`
  if (afterRevoke === 'SessionsKept') return `${LEFT_SESSIONS_OPEN}. ${otherWorks}`
  return `has locked the user${keepsSessions ? ', but its sessions remain open' : ' and terminated its sessions'}`
}
