/** Checks an old user's sessions. No session of a new user is required, because an idle application or a CronJob has none. */
import { countOf } from '../../../src/core/text.ts'
import { isLeaving, titleOf } from '../cluster/workloads.ts'
import {
  addressOf,
  findOutsideSessions,
  isFromOperator,
  isFromPooler,
  isFromSidecar,
} from '../evidence/outside-sessions.ts'
import { countSessions, type Sessions } from '../findings.ts'
import { distinct, listOf } from '../wording.ts'
import type { Check, VerifyFinding } from './check.ts'
import { workloadsOf } from './consumers.ts'
import type { State, UserState } from './state.ts'

export function checkSessions(state: State, user: UserState): readonly Check[] {
  const { username, retirement, isRetired } = user
  if (!retirement || isRetired) return []
  const { server, topology } = state
  const isOfSidecar = (each: Sessions) => isFromSidecar(each, state.evidence.suspects, topology)
  const all = server.found.sessions.filter(
    (each) => each.username === username && !isFromOperator(each, topology) && !isOfSidecar(each),
  )
  const workloads = user.applications.flatMap((application) => workloadsOf(state, application))
  const isKept = retirement.by === 'rotation'
  // A session does not show which password it came with, so those of a kept user's own clients prove nothing.
  const sessions = isKept ? findOutsideSessions(all, workloads, topology) : all

  const findings = [...findEarlierClients(state, user)]
  if (sessions.length > 0) {
    const count = countOf(countSessions(sessions), 'session')
    const hasLeavingPods = workloads.some(({ pods }) => pods.some(isLeaving))
    const areIdleInPooler = sessions.every((each) => each.isIdle !== false && isFromPooler(each, topology))
    const advice = areIdleInPooler
      ? 'A pooler closes its idle connections after a while. Wait, or restart it.'
      : 'Move or stop those clients.'
    findings.push({
      id: `sessions:${username}`,
      message: `${username} has ${count} from ${listOf(distinct(sessions.map((each) => describeOrigin(each, state))))}. ${advice}`,
      isTransient: hasLeavingPods || areIdleInPooler,
    })
  }
  // The sidecar has its own finding, and its sessions keep this check from passing.
  const hasSidecarSession = server.found.sessions.some(
    (each) => each.username === username && isOfSidecar(each),
  )
  if (hasSidecarSession && findings.length === 0) return []
  const title = isKept
    ? `Every session of ${username} comes from the application.`
    : `${username} has no session.`
  return [{ title, subject: 'clients', findings: findings.map((finding) => ({ ...finding, username })) }]
}

function describeOrigin(sessions: Sessions, { topology }: State): string {
  const workload = topology.workloadAt(sessions.address)
  return workload && !topology.isOpaque(sessions.address) ? titleOf(workload) : addressOf(sessions)
}

/**
 * Reports the outside clients that the import saw, and a missing entry for the revocation. A client outside the cluster
 * may connect only now and then, so its absence now proves nothing.
 */
function findEarlierClients(
  { set }: State,
  { username, retirement, outsideAddresses }: UserState,
): readonly VerifyFinding[] {
  const earlier = `At the time of the import, ${username} had sessions from ${listOf(outsideAddresses)}.`
  if (retirement?.by !== 'revoke') {
    const message = `${earlier} Accept this finding once those clients have other credentials.`
    return outsideAddresses.length > 0 ? [{ id: `outside-sessions:${username}`, message }] : []
  }
  if (set.spec.accounts?.some(({ name }) => name === retirement.entry)) return []
  const advice =
    outsideAddresses.length > 0
      ? `${earlier} Once those clients have other credentials, uncomment it`
      : 'Restore it'
  const message = `The AccountSet has no entry ${retirement.entry}, which the revocation needs. ${advice} in accountset.yaml, and apply the folder.`
  return [{ id: `not-adopted:${username}`, message }]
}
