/** Lists what still depends on an old password. */

import { capitalize } from '../../../src/core/text.ts'
import { describeInput, type Input } from '../cluster/inputs.ts'
import { isLeaving, readsSecret, resourceOf, titleOf, type Workload } from '../cluster/workloads.ts'
import { SIDECAR_ADVICE, type Suspect } from '../evidence/clients.ts'
import { type ConnectionString, findConnectionStrings } from '../evidence/connection-strings.ts'
import { type Copy, describeCopy, findCopies } from '../evidence/copies.ts'
import { containsPassword, mayBeEscaped } from '../evidence/escapes.ts'
import { classifyHosts, isSqlScheme, type Subject, toSubject } from '../evidence/search.ts'
import { isPlaceholder, namesUser } from '../evidence/text.ts'
import { findRelease } from '../helm/releases.ts'
import { changesUsername } from '../plan.ts'
import type { StoredConnection } from '../server.ts'
import { distinct, listOf } from '../wording.ts'
import type { Check, VerifyFinding } from './check.ts'
import { containersOf } from './consumers.ts'
import type { State, UserState } from './state.ts'

const isFromLogin = ({ source }: Input, { namespace }: Workload, { applications }: UserState): boolean =>
  source?.kind === 'Secret' &&
  applications.some((each) => each.namespace === namespace && each.secretName === source.name)

/**
 * Drops derived copies, and those from a Login's Secret. A kept user's old password is also there, until a rotation
 * replaces it.
 */
const withoutLoginSecrets = (copies: readonly Copy[], workload: Workload, user: UserState): readonly Copy[] =>
  copies.filter(({ isDerived, input }) => !isDerived && !isFromLogin(input, workload, user))

export const findOldCopies = (subject: Subject, user: UserState): readonly Copy[] =>
  withoutLoginSecrets(
    user.oldPasswords.flatMap((password) => findCopies(subject, { username: user.username, password })),
    subject.workload,
    user,
  )

/**
 * Whether this workload must stop using the old password. An admin user's password stays valid, so only the clients
 * that the plan moves count.
 */
export const isAffected = ({ retirement, applications }: UserState, workload: Workload): boolean =>
  retirement !== undefined ||
  applications.some(
    ({ namespace, workloads }) =>
      namespace === workload.namespace && workloads.includes(resourceOf(workload)),
  )

export function checkOldPassword(
  state: State,
  user: UserState,
): Check & { readonly reported: ReadonlySet<string> } {
  const { username, isRetired } = user
  const password = `the ${isRetired ? 'revoked' : 'old'} password of ${username}`
  const problems = new Map<string, Pick<VerifyFinding, 'message' | 'isTransient'>>()

  for (const { workload, copies } of state.evidence.clients.filter(
    (client) => client.username === username,
  )) {
    const left = withoutLoginSecrets(copies, workload, user)
    if (left.length === 0 || !isAffected(user, workload)) continue
    const where = listOf(distinct(left.map(describeCopy)))
    const hint = suggestPostRenderer(state, workload, user)
    problems.set(titleOf(workload), {
      message: `${workload.isHook ? 'The Helm hook ' : ''}${titleOf(workload)} has ${password} in ${where}. ${adviseOnStaleKey(workload, left, user) ?? adviseOnMove(workload, user)}${hint}`,
    })
  }
  for (const [title, message] of user.retirement ? findPossibleClients(state, user, password) : [])
    if (!problems.has(title)) problems.set(title, { message })
  for (const { workload } of state.subjects) {
    const problem = problems.has(titleOf(workload)) ? undefined : findInPods(state, user, workload, password)
    if (problem) problems.set(titleOf(workload), problem)
  }

  const isSkipped = user.oldPasswords.length === 0
  const skipped = `The search for copies of ${password}, because that password was not found in the cluster.`
  const passed = user.retirement
    ? `No workload has ${password}.`
    : `The application no longer has the password of ${username}.`
  return {
    title: isSkipped ? skipped : passed,
    isSkipped,
    subject: 'clients',
    findings: [...problems].map(([title, problem]) => ({
      id: `old-password:${title}`,
      username,
      ...problem,
    })),
    reported: new Set(problems.keys()),
  }
}

const POST_RENDERER_HINT = ' If new Helm values had no effect on it, use the post-renderer: see README.md.'

function suggestPostRenderer(
  { plan, inventory }: State,
  { manager }: Workload,
  { isRetired }: UserState,
): string {
  const planned = findRelease(plan.helmRevisions, manager)
  const isUpgraded = planned && planned.revision !== findRelease(inventory.releases, manager)?.revision
  return isUpgraded && !isRetired ? POST_RENDERER_HINT : ''
}

/**
 * Advises removing an old key from a Secret or ConfigMap that a moved workload still takes as a whole. Helm leaves a
 * key in a Secret when a chart drops it from `stringData`.
 */
function adviseOnStaleKey(
  { namespace, containers }: Workload,
  copies: readonly Copy[],
  { applications }: UserState,
): string | undefined {
  const secret = applications.find((each) => each.namespace === namespace)?.secretName
  if (!secret || !readsSecret(containers, secret)) return undefined
  const keys = copies.flatMap(({ input: { source, isFromWholeObject } }) =>
    source && isFromWholeObject ? `the key ${source.key} of the ${source.kind} ${source.name}` : [],
  )
  return keys.length === copies.length
    ? `If the Secret ${secret} has replaced that value, remove the password from ${listOf(distinct(keys))}. Otherwise make it use that Secret there too.`
    : undefined
}

function adviseOnMove({ namespace }: Workload, { applications }: UserState): string {
  const secret = applications.find((each) => each.namespace === namespace)?.secretName
  return secret
    ? `Make it use the Secret ${secret}.`
    : 'Give it its own entry in the AccountSet, and a Login in its namespace.'
}

type Problem = readonly [title: string, message: string]

/** The workloads whose password or next pod template cannot be confirmed. */
function findPossibleClients(state: State, user: UserState, password: string): readonly Problem[] {
  const mayNeed = (workload: Workload, reason: string, advice: string): Problem => [
    titleOf(workload),
    `${titleOf(workload)} may need ${password}. ${capitalize(reason)}. ${advice}`,
  ]
  // Each run has another name, and the id of a finding must stay the same.
  const describeRun = ({ workload }: Subject): Problem => [
    `${workload.namespace}/${workload.kind.toLowerCase()}`,
    `${describeCompleted(workload)} has ${password}. Find the resource or the application that starts it. ${adviseOnMove(workload, user)} Then delete the completed runs, or accept this finding.`,
  ]
  return [
    ...state.evidence.suspects
      .filter((suspect) => suspect.username === user.username && isEndangered(suspect, user))
      .map((suspect) => mayNeed(suspect.workload, suspect.reason, adviseOn(suspect, state))),
    ...state.subjects.flatMap((subject) =>
      findUnconfirmedStrings(subject, user).map((place) =>
        mayNeed(
          subject.workload,
          `${place} has a connection string for that user, whose password cannot be checked`,
          MOVE_OR_ACCEPT,
        ),
      ),
    ),
    ...user.unchecked.map((workload) => mayNeed(workload, 'its password cannot be checked', MOVE_OR_ACCEPT)),
    ...state.pastRuns.filter((run) => findOldCopies(run, user).length > 0).map(describeRun),
  ]
}

/**
 * Names the inputs with a connection string for the old user, whose password is written in a form that only the
 * application can read. This includes workloads that have moved, which may have a second connection for migrations.
 */
function findUnconfirmedStrings(subject: Subject, user: UserState): readonly string[] {
  // If the username stays, a placeholder may stand for the Login's password.
  const keepsUsername = user.applications.some(({ strategy }) => !changesUsername(strategy))
  const isUnreadable = (password: string) =>
    isPlaceholder(password) ? !keepsUsername : mayBeEscaped(password)
  const isUnconfirmed = ({ scheme, username, hosts, passwords }: ConnectionString) =>
    username === user.username &&
    isSqlScheme(scheme) &&
    classifyHosts(subject, hosts) !== 'other' &&
    passwords.some(isUnreadable)
  return subject.containers.flatMap(({ name, inputs }) =>
    inputs
      .filter((input) => !isFromLogin(input, subject.workload, user))
      .filter(({ value }) => findConnectionStrings(value).some(isUnconfirmed))
      .map((input) => `${describeInput(input)} of the container ${name}`),
  )
}

const describeCompleted = (workload: Workload): string =>
  `${workload.kind === 'Pod' ? 'The completed' : 'A completed pod of'} ${titleOf(workload)}`

const MOVE_OR_ACCEPT = 'Move it too, or accept this finding if it does not log in as that user here.'

function adviseOn({ kind }: Suspect, { set }: State): string {
  if (kind === 'sidecar') return SIDECAR_ADVICE
  return kind === 'pooler' && set.spec.server.poolerAuth
    ? 'See "Unmanaged users and imports" in docs/databases/pgbouncer.md for when to remove the user from auth_file and restart PgBouncer.'
    : MOVE_OR_ACCEPT
}

/**
 * Whether the revocation may lock out a suspected client. A workload that uses the Login's Secret may keep the old
 * username in a setting that the Secret overrides.
 */
function isEndangered({ kind, workload }: Suspect, { applications }: UserState): boolean {
  if (kind === 'wrong-password') return false
  const hasMoved = applications.some(
    ({ namespace, secretName }) =>
      namespace === workload.namespace && readsSecret(workload.containers, secretName),
  )
  return kind !== 'unknown-password' || !hasMoved
}

/**
 * Finds the old password in a workload's pods, which can differ from its template. The check of a client's rollout
 * covers those that lack the Login's Secret.
 */
function findInPods(state: State, user: UserState, workload: Workload, password: string) {
  if (!isAffected(user, workload) || state.topology.isServer(workload) || user.oldPasswords.length === 0)
    return undefined
  const secrets = user.applications
    .filter(({ namespace }) => namespace === workload.namespace)
    .map(({ secretName }) => secretName)
  const isCoveredByRollout = secrets.some((secret) => readsSecret(workload.containers, secret))
  const pods = workload.pods.filter((pod) => {
    const containers = containersOf(state, pod)
    if (isCoveredByRollout && !secrets.some((secret) => readsSecret(containers, secret))) return false
    return findOldCopies(toSubject(workload, state.topology, [], containers), user).length > 0
  })
  if (pods.length === 0) return undefined
  return {
    message: `These pods of ${titleOf(workload)} have ${password}: ${listOf(pods.map(({ name }) => name))}. Replace them, or wait until they have terminated.`,
    isTransient: pods.every(isLeaving),
  }
}

/**
 * Reports the server's own connections that use the old user. Empty unless there is a finding. If the old password is
 * unknown, it matches the username alone.
 */
export function checkStoredConnections(
  connections: readonly StoredConnection[],
  user: UserState,
): readonly Check[] {
  const { username, retirement, oldPasswords } = user
  const hasPassword = (text: string) =>
    oldPasswords.length === 0 || oldPasswords.some((password) => containsPassword(text, password))
  const places = connections
    .filter(({ text }) => namesUser(text, username) && hasPassword(text))
    .map(({ place }) => place)
  if (!retirement || places.length === 0) return []
  const message = `The server itself connects as ${username} through ${listOf(places)}. Give that connection its own user, or accept this finding if it leads to another server.`
  const findings = [{ id: `stored-password:${username}`, message, username }]
  return [{ title: `The server does not store the password of ${username}.`, subject: 'clients', findings }]
}
