/**
 * Delays the revocation of an old password while its AccountSet reports sessions. They reveal clients that inspecting pods
 * cannot, such as those that use a copy of the Secret or a saved password, or that run outside the cluster.
 */

import { toTimestamp } from '../../../src/core/text.ts'
import { fullName, secretName } from '../../../src/k8s/crds/login.ts'
import type { LoginAccount } from '../accounts.ts'
import { type Consumer, kubectlName } from '../consumers/consumers.ts'
import { readSessionWait, withSessionWait } from '../secret/session-wait.ts'
import { type IntactDelivery, type LoginStep, type ObservedState, stopWith } from './step.ts'

/**
 * How many of the operator's session checks the Login controller must see before it trusts a count of zero. The first two
 * may have started before the last old pod terminated, or before the delivery. The operator checks every two seconds, so
 * this takes up to four, even if no old pod is found: one may have just gone, and a client outside the cluster may have
 * connected since the check that the status shows. Revoking on an older count would terminate that client's session.
 */
export const CHECKS_NEEDED = 3

const LOCKOUT = 'locks out a client that does not reread the Secret, such as Debezium'

/**
 * Waits until a check that started after the last old pod terminated finds no sessions for the old account, or revokes it
 * after `sessionTimeoutSeconds`. Does not wait if sessions are not counted. For `dualPassword`, see `awaitOtherClients`.
 */
export function awaitSessions(
  observed: ObservedState,
  intact: IntactDelivery,
  old: LoginAccount,
): LoginStep | undefined {
  const { active } = intact
  // The operator counts sessions only if both accounts are in one AccountSet and name the Login. An empty `deliverTo`
  // means that the account names no Login, which `--consent rbac` allows.
  const isSameSet = old.accountSet === active.accountSet && old.namespace === active.namespace
  if (old.accountSet === undefined || !isSameSet || old.deliverTo === '') return undefined
  // With `dualPassword`, both accounts have one user, so the count includes the sessions of the new password.
  if (old.username === active.username) return awaitOtherClients(observed, old)

  const { sessions } = old
  const isRecent = (observed.sessionChecks?.get(fullName(old))?.size ?? 0) >= CHECKS_NEEDED
  if (sessions?.count === 0 && isRecent) return undefined
  const timeoutSeconds = observed.login.spec.rotation?.sessionTimeoutSeconds
  if (timeoutSeconds !== undefined) return awaitTimeout(observed, intact, old, timeoutSeconds)
  const advice = `To limit this wait, set spec.rotation.sessionTimeoutSeconds, which ${LOCKOUT}`
  return reportSessions(old, sessions?.count ? advice : undefined)
}

/** Records the start of the wait, waits until the timeout has passed, and then revokes the old password. */
function awaitTimeout(
  { now }: ObservedState,
  { last, secret }: IntactDelivery,
  old: LoginAccount,
  timeoutSeconds: number,
): LoginStep {
  const since = readSessionWait(secret, last)
  if (since === undefined) return { do: 'record', secret: withSessionWait(secret, last, now) }
  // The recorded time is rounded down, so the wait gets an extra second.
  const endsAt = since + (timeoutSeconds + 1) * 1000
  if (now < endsAt) {
    const outlook = `At ${toTimestamp(endsAt)}, spec.rotation.sessionTimeoutSeconds ends this wait, which ${LOCKOUT}`
    return reportSessions(old, outlook, endsAt)
  }
  if (old.sessions?.count === 0) return { do: 'revoke', account: old }
  const found = old.sessions ? `still had sessions${describeOrigin(old)},` : 'may still have had sessions'
  const sessionTimeout = `${fullName(old)} ${found} after ${timeoutSeconds} s (spec.rotation.sessionTimeoutSeconds), so the controller has revoked its password: restart any client that does not reread the Secret`
  return { do: 'revoke', account: old, sessionTimeout }
}

/**
 * Stops with `WaitingForSessions`. The end of the timeout is passed as `recheckAt` rather than `until`, because the
 * sessions may close earlier and must still be polled.
 */
function reportSessions(old: LoginAccount, aboutTimeout: string | undefined, recheckAt?: number): LoginStep {
  const revoke = `To revoke its password and terminate its sessions now, run: kubectl revoke -n ${old.namespace} ${old.name}`
  const message = [describeSessions(old), aboutTimeout, revoke].filter(Boolean).join('. ')
  return stopWith('WaitingForSessions', message, { waitingFor: `credential/${old.name}`, recheckAt })
}

/**
 * With `dualPassword`, waits while the user has sessions although every consumer is a Deployment that is scaled to zero.
 * A session does not show which password it used, but these must belong to a client that the rotation has not reached.
 * Flagger, for example, serves from a copy of the Deployment and the Secret.
 */
function awaitOtherClients(
  { login, consumers = [] }: ObservedState,
  old: LoginAccount,
): LoginStep | undefined {
  const { restart, rotation } = login.spec
  if (restart === false || rotation?.skipChecks || !old.sessions?.count) return undefined
  const isIdle = ({ kind, isScaledToZero }: Consumer) => kind === 'deployment' && isScaledToZero
  const [first] = consumers
  if (!first || !consumers.every(isIdle)) return undefined
  const message = `${kubectlName(first)} is scaled to zero, but the user ${old.username} has sessions${describeOrigin(old)}, so the old password keeps working: make that client read Secret ${secretName(login)}. With Flagger, add flagger.app/config-tracking: disabled to spec.secret.annotations, and promote a new revision. To revoke the old password anyway, set spec.rotation.skipChecks: true`
  return stopWith('WaitingForSessions', message, { waitingFor: `credential/${old.name}` })
}

const describeOrigin = ({ sessions }: LoginAccount): string =>
  sessions?.addresses.length ? `, from ${sessions.addresses.join(', ')}` : ''

function describeSessions(old: LoginAccount): string {
  const { sessions, accountSet, applied } = old
  const name = fullName(old)
  if (!sessions?.count) {
    const doubt = applied.status === 'False' ? ` (${applied.message})` : ''
    const hint =
      sessions || doubt ? '' : '. If this persists, check its status for an unreachable server or replica'
    return `waiting for AccountSet ${accountSet} to confirm that ${name} has no session${doubt}${hint}`
  }
  return `${name} still has ${sessions.count === 1 ? 'a session' : 'sessions'}${describeOrigin(old)}: give that client the new password, or stop it`
}
