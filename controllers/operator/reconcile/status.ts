/** Builds an AccountSet's status from the results of a reconciliation. The rows of teams come from `teams/status.ts`. */

import { withOthers } from '../../../src/core/lists.ts'
import { countOf, toTimestamp, visible } from '../../../src/core/text.ts'
import type {
  AccountSet,
  AccountSetStatus,
  ClusterStatus,
  OtherUsers,
  PoolerAuthStatus,
  Removals,
  RepairedUser,
  ReplicasStatus,
  StrayUser,
  TeamStatus,
  UserStatus,
} from '../../../src/k8s/crds/account-set.ts'
import { fitMessage } from '../../core/fit-message.ts'
import { indexByUser } from '../../databases/desired-user.ts'
import type { Converged, ServerProblem, UserResult } from '../../databases/results.ts'
import { OTHER_CLUSTER_PAGE } from '../../k8s/take-over.ts'
import { byCredential, type Served, type StatusByCredential } from './desired-state.ts'
import type { Rejected } from './match.ts'
import { shortenRepeatedWarnings } from './message-size.ts'
import { describeRepeatedRepairs } from './repair-log.ts'
import { describeClientTls, pickTlsStatus, type TlsStatus } from './tls-status.ts'

/** Something that is wrong with the AccountSet as a whole. The message is safe to show. */
export interface Problem extends Pick<ServerProblem, 'cluster'> {
  readonly reason: ServerProblem['reason'] | 'AdminSecretUnusable' | 'CallFailed'
  readonly message: string
}

/** The response of the database, or why it could not be queried. */
export type Answer = Converged | { readonly problem: Problem }

/** The limit for one message in the status. It is generous because the longest messages end with an SQL script. */
const MAX_MESSAGE_BYTES = 8192
const tidy = (message: string): string =>
  fitMessage(visible(message), MAX_MESSAGE_BYTES, '… The rest is too long for the status.')

export type Condition = NonNullable<AccountSetStatus['conditions']>[number]

export const readyCondition = (status: AccountSetStatus | undefined): Condition | undefined =>
  status?.conditions?.find(({ type }) => type === 'Ready')

export const repeatedRepairsCondition = (status: AccountSetStatus | undefined): Condition | undefined =>
  status?.conditions?.find(({ type }) => type === 'RepeatedRepairs')

export function statusOfRejected({ credential, username, secret, state, message }: Rejected): UserStatus {
  return { credential, username, ...(secret && { secretVersion: secret.version }), state, message }
}

/** The status of each served account, by Credential. One that a partial reconciliation has skipped keeps its row. */
export function statusOfServed(
  set: AccountSet,
  served: readonly Served[],
  answer: Answer,
): StatusByCredential {
  const before = byCredential(set.status?.users)
  if ('problem' in answer)
    return byCredential(
      served.map((item) => statusWithoutServer(item, before.get(item.credential), answer.problem)),
    )

  const resultOf = indexByUser(answer.results)
  const users = served.flatMap((item) => {
    const { credential, username } = item
    const result = resultOf({ username })
    const last = before.get(credential)
    if (result === undefined) return last ?? []
    const status = statusOfResult(item, last, resultFor(credential, result))
    return result.awaitsInspection ? withLastFindings(set, status, last) : status
  })
  return byCredential(users)
}

/**
 * Adds the last row's findings to a result that `awaitsInspection`: the preparation has not yet
 * reported on the access levels in this process. Otherwise each restart would hide its warnings for a while, and then
 * announce them again. The status does not record which warnings are the preparation's, so all are kept, unless the spec
 * has changed.
 */
export function withLastFindings<T extends Pick<Row, 'warnings' | 'missingRights' | 'bypasses'>>(
  { metadata, status }: AccountSet,
  row: T,
  last: Row | undefined,
): T {
  if (last === undefined || status?.observedGeneration !== metadata.generation) return row
  const { warnings = [], missingRights, bypasses } = last
  const allWarnings = [...new Set([...warnings, ...(row.warnings ?? []).map(tidy)])]
  return {
    ...row,
    ...(allWarnings.length > 0 && { warnings: allWarnings }),
    ...(missingRights && { missingRights }),
    ...(bypasses && { bypasses }),
  }
}

/** Returns the part of a user's result that concerns one Credential. With `dualPassword`, a user has several Credentials. */
export function resultFor(
  credential: string,
  { accounts, isLeftAlone: _isLeftAlone, awaitsInspection: _awaitsInspection, ...user }: UserResult,
): Omit<UserStatus, 'credential'> {
  const { state, message, warnings = [], afterRevoke, ...own } = accounts?.get(credential) ?? {}
  const allWarnings = [...warnings, ...(user.warnings ?? [])]
  return {
    ...user,
    ...own,
    ...(state && message && { state, message }),
    ...(allWarnings.length > 0 && { warnings: allWarnings }),
    ...(afterRevoke && { afterRevoke: user.keepsSessions ? 'SessionsKept' : afterRevoke }),
  }
}

function statusOfResult(item: Served, before: UserStatus | undefined, result: UserResult): UserStatus {
  const { credential, secret } = item
  // A deleted Secret has taken the record of its password with it. Assume that there was one, until the server answers.
  const mayHaveLostPassword =
    item.is === 'listed' &&
    item.hasNewSecret &&
    before?.secretVersion !== undefined &&
    result.state === 'Pending'
  // `hasOtherPassword` means that the user has a password from before the first mint. Only an applied user has been fully
  // examined, so any other keeps its last value. Without the flag, the password would not count as in use (`isInUse`),
  // and removing the account would lock its application out.
  const hadPassword = before?.hasOtherPassword || mayHaveLostPassword
  const keepsPassword = result.state !== 'Applied' && secret.password.is === 'notIssued' && hadPassword
  return { credential, ...result, ...(keepsPassword && { hasOtherPassword: true }) }
}

/** The status while the server cannot be used. A listed account stays applied unless its Secret has changed. */
function statusWithoutServer(item: Served, before: UserStatus | undefined, { message }: Problem): UserStatus {
  const { is, username, secret } = item
  if (is === 'listed' && before?.state === 'Applied' && before.secretVersion === secret.version) {
    const { sessions: _sessions, ...applied } = before
    return applied
  }
  return statusOfResult(item, before, { username, secretVersion: secret.version, state: 'Pending', message })
}

/** Some Secrets still have an earlier address or CA. */
export interface KeptAddress {
  /** A sentence that precedes the message of the condition Ready. */
  readonly notice: string
  /** Why the Secrets keep the earlier settings. The condition Ready shows this only if nothing else is wrong. */
  readonly cause: string
}

/** The results of a reconciliation, apart from the conditions. */
export interface Found extends TlsStatus {
  readonly users?: readonly UserStatus[]
  readonly teams?: readonly TeamStatus[]
  readonly strayUsers?: readonly StrayUser[]
  readonly removed?: Removals | undefined
  readonly adminUserId?: string | undefined
  readonly lacksClientHost?: boolean | undefined
  readonly otherUsers?: OtherUsers | undefined
  readonly repairs?: readonly RepairedUser[]
  readonly poolerAuth?: PoolerAuthStatus | undefined
  readonly replicas?: ReplicasStatus | undefined
  readonly adminIsSuperuser?: boolean | undefined
  readonly cluster?: ClusterStatus | undefined
  readonly keptAddress?: KeptAddress | undefined
}

export function nextStatus(
  set: AccountSet,
  found: Found,
  problem: Problem | undefined,
  now: number,
): AccountSetStatus {
  const users = shortenRepeatedWarnings((found.users ?? []).map(tidyRow))
  const teams = shortenRepeatedWarnings((found.teams ?? []).map(tidyRow))
  const strayUsers = (found.strayUsers ?? []).map((user) => ({ ...user, message: tidy(user.message) }))
  const { removed, otherUsers, repairs = [], poolerAuth, replicas, adminIsSuperuser, cluster } = found
  const observedGeneration = set.metadata.generation
  const outcome = withKeptAddress(
    problem ?? summarize({ users, teams, strayUsers }, describeClientTls(set, found)),
    found.keptAddress,
  )
  const summary = cluster?.isShared ? withSharedUsers(outcome) : outcome
  const status = summary.reason === 'Applied' ? 'True' : 'False'

  function toCondition(
    type: Condition['type'],
    status: Condition['status'],
    { reason, message } = summary,
  ): Condition {
    const before = set.status?.conditions?.find((condition) => condition.type === type)
    const lastTransitionTime = before?.status === status ? before.lastTransitionTime : toTimestamp(now)
    return { type, status, reason, message: tidy(message), observedGeneration, lastTransitionTime }
  }
  // Stalled tells GitOps tools to stop waiting. A missing server or admin Secret does not set it, because the same
  // deployment may still be creating them.
  const stalled = summary.reason === 'UserFailed' ? [toCondition('Stalled', 'True')] : []
  const message = describeRepeatedRepairs(repairs, now)
  const repeated = message
    ? [toCondition('RepeatedRepairs', 'True', { reason: 'RepeatedRepairs', message })]
    : []
  return {
    observedGeneration,
    users,
    ...(teams.length > 0 && { teams }),
    ...(strayUsers.length > 0 && { strayUsers }),
    ...(removed && { removed }),
    ...(found.adminUserId && { adminUserId: found.adminUserId }),
    ...(otherUsers && { otherUsers }),
    ...(repairs.length > 0 && { repairs }),
    ...(poolerAuth && { poolerAuth: tidyPoolerAuth(poolerAuth) }),
    ...(replicas && { replicas: tidyReplicas(replicas) }),
    ...(adminIsSuperuser !== undefined && { adminIsSuperuser }),
    ...pickTlsStatus(found),
    ...(cluster && { cluster }),
    conditions: [toCondition('Ready', status), ...stalled, ...repeated],
  }
}

const tidyPoolerAuth = ({ settings, message }: PoolerAuthStatus): PoolerAuthStatus => ({
  settings,
  ...(message && { message: tidy(message) }),
})

const tidyReplicas = ({ unreachable, ...replicas }: ReplicasStatus): ReplicasStatus => ({
  ...replicas,
  ...(unreachable && { unreachable: tidy(unreachable) }),
})

/** The fields that the rows of `status.users` and `status.teams` have in common. */
export type Row = Pick<
  UserStatus,
  | 'credential'
  | 'state'
  | 'message'
  | 'warnings'
  | 'missingRights'
  | 'bypasses'
  | 'unequalUsers'
  | 'exclusiveAccess'
  | 'blockingCode'
>

/**
 * Converts a stray user to a row, with its username in place of a Credential. One that the operator leaves alone counts
 * as a warning.
 */
function toRow({ username, state, message }: StrayUser): Row {
  const credential = `user ${JSON.stringify(username)}`
  return state ? { credential, state, message } : { credential, state: 'Applied', warnings: [message] }
}

/** The rows that decide the condition Ready. Stray users come first, because unintended access matters most. */
export const rowsOf = ({ users = [], teams = [], strayUsers = [] }: Found): readonly Row[] => [
  ...strayUsers.map(toRow),
  ...users,
  ...teams,
]

type Summary = Pick<Condition, 'reason' | 'message'>

/** Adds the notice about a kept address to the summary. The notice comes first, because a message may end with SQL. */
function withKeptAddress(summary: Summary, kept: KeptAddress | undefined): Summary {
  if (kept === undefined) return summary
  const { reason, message } =
    summary.reason === 'Applied' ? { reason: 'AddressPending', message: kept.cause } : summary
  return { reason, message: `${kept.notice} ${message}` }
}

/** Adds the notice that another cluster manages the same users. */
function withSharedUsers({ reason, message }: Summary): Summary {
  const notice = "Another cluster holds the users, and the two clusters may replace each other's passwords."
  return { reason, message: `${notice} See ${OTHER_CLUSTER_PAGE}#resolving-a-conflict. ${message}` }
}

function summarize(found: Found, tlsNotice: string): Summary {
  const { users = [], teams = [] } = found
  const rows = rowsOf(found)
  const ofMembers = describeUnappliedMembers(teams)
  const quote = (some: readonly Row[]) => [...ofMembers, quoteFirst(some, some[0]?.message)].join('. ')
  const failed = rows.filter(({ state }) => state === 'Failed')
  if (failed.length > 0) return { reason: 'UserFailed', message: quote(failed) }
  const pending = rows.filter(({ state }) => state === 'Pending')
  if (pending.length > 0) return { reason: 'UserPending', message: quote(pending) }

  const andTeams = teams.length > 0 ? ` and ${countOf(teams.length, 'team')}` : ''
  const applied = `the database has ${countOf(users.length, 'user')}${andTeams} of this AccountSet`
  const warned = rows.filter(({ warnings = [] }) => warnings.length > 0)
  const warning = warned.length > 0 ? [`Warning for ${quoteRarest(warned)}`] : []
  return { reason: 'Applied', message: [`${applied}${tlsNotice}`, ...ofMembers, ...warning].join('. ') }
}

/**
 * Names a member whose last change is not applied, preferably a failed one. Members do not affect the condition itself. A team
 * that is not applied explains its own members.
 */
function describeUnappliedMembers(teams: readonly TeamStatus[]): readonly string[] {
  const members = teams.flatMap(({ state, unapplied = [] }) => (state === 'Applied' ? unapplied : []))
  const first = members.find(({ state }) => state === 'Failed') ?? members[0]
  if (first === undefined) return []
  const who = members.length > 1 ? `${first.credential} and others` : first.credential
  const outcome = first.state === 'Failed' ? 'has failed' : 'is pending'
  return [`The last password or revocation of ${who} ${outcome}: see status.teams[].unapplied`]
}

/**
 * Quotes the warning that the fewest rows have. A lasting warning that many users share, such as one about a table,
 * must not hide a new one about a single user.
 */
function quoteRarest(warned: readonly Row[]): string {
  const all = warned.flatMap((row) => (row.warnings ?? []).map((text) => ({ row, text })))
  const byText = [...Map.groupBy(all, ({ text }) => text).values()]
  const [rarest] = byText.toSorted((a, b) => a.length - b.length).flat()
  const others = warned.filter((row) => row !== rarest?.row)
  return quoteFirst(rarest ? [rarest.row, ...others] : others, rarest?.text)
}

function quoteFirst([first, ...others]: readonly Row[], text = 'not applied yet'): string {
  const where = others.every((row) => 'username' in row) ? 'status.users' : 'the status'
  return `${withOthers(first?.credential ?? '', others.length, where)}: ${text}`
}

const tidyRow = <T extends Row>({
  message,
  warnings = [],
  missingRights,
  unequalUsers,
  exclusiveAccess,
  blockingCode,
  ...row
}: T) => ({
  ...row,
  ...(message && { message: tidy(message) }),
  ...(warnings.length > 0 && { warnings: warnings.map(tidy) }),
  ...(missingRights && { missingRights: tidy(missingRights) }),
  ...(unequalUsers && { unequalUsers: tidy(unequalUsers) }),
  ...(exclusiveAccess && { exclusiveAccess: tidy(exclusiveAccess) }),
  ...(blockingCode && { blockingCode: tidy(blockingCode) }),
})
