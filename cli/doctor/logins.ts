/** Runs the checks of `check` on the live Logins, and reports the problems in their status. */

import { kubectlIn } from '../../controllers/logins/consumers/remedies.ts'
import { hasOutage } from '../../controllers/logins/health/health.ts'
import { isScheduled } from '../../controllers/logins/schedule.ts'
import { REASONS } from '../../controllers/logins/status.ts'
import { shellWord } from '../../src/core/text.ts'
import {
  findCondition,
  type Login,
  type LoginCondition,
  listDownWorkloads,
  readyCondition,
} from '../../src/k8s/crds/login.ts'
import { checkLogin } from '../check/login.ts'
import { readLogin } from '../check/login-manifest.ts'
import { age } from '../shared/cluster/reader.ts'
import { type CheckResult, error, orOk, PATIENCE_MS, warning } from './finding.ts'
import { type Installation, KUBECTL, servedNamespaces, servesNamespace, upgrade } from './installation.ts'
import type { Live } from './live.ts'
import { toResults } from './outcomes.ts'
import { SERVING } from './serving.ts'
import { isReportedByAccountSet } from './shared-reports.ts'

/** Checks every Login. `installation` is undefined if none was found, or the user may not see it. */
export function checkLogins(live: Live, installation: Installation | undefined): readonly CheckResult[] {
  const { logins } = live
  const found = logins.flatMap((login) => examineLogin(login, live, installation))
  return logins.length > 0 ? orOk(`Logins: ${logins.length}`, found) : []
}

/** The reasons of Ready whose causes the checks also find, with a more exact remedy than the status has. */
const EXPLAINED_BY_CHECKS = ['WaitingForAccount', 'SecretUnusable', 'Invalid']

function examineLogin(
  login: Login,
  { entries, input, accountSets }: Live,
  installation: Installation | undefined,
): readonly CheckResult[] {
  const outcome = checkLogin(entries.get(login)?.login ?? readLogin({ ...login }), input)
  const reason = readyCondition(login)?.reason ?? ''
  const isExplained = outcome.problems.length > 0 && EXPLAINED_BY_CHECKS.includes(reason)
  const progress = isExplained ? [] : checkProgress(login, installation)
  const obstacles = withoutRepeats(login, progress, {
    rotatable: checkRotatable(login, accountSets),
    checked: toResults('login', login.metadata, outcome),
  })
  const degraded = checkDegraded(login)
  if (!hasOutage(login) || degraded.length === 0)
    return [...checkRestarts(login), ...progress, ...degraded, ...obstacles]

  // During an outage, there must be one piece of advice. Warnings about the next rotation can wait.
  const others = [...(reason === 'Revoked' ? [] : progress), ...obstacles]
  return [...degraded, ...others.filter(({ level }) => level === 'error')]
}

/**
 * Reports the workloads that have no ready pod after a password change. The Login is not Degraded while a new pod may
 * still be starting, but the application is down all the same.
 */
function checkRestarts(login: Login): readonly CheckResult[] {
  const { name, namespace } = login.metadata
  if (hasOutage(login)) return []
  const hasUnequalUsers = findCurrent(login, 'Rotatable')?.reason === 'UnequalUsers'
  const [level, cause] = hasUnequalUsers
    ? [error, 'The likely cause is that its two database users are unequal: see the warning about them']
    : [warning, 'It may still be starting']
  return listDownWorkloads(login.status?.restarts).map((workload) =>
    level(
      'NoReadyPod',
      `login/${name} in ${namespace}`,
      `${workload} has no ready pod after a password change. ${cause}`,
      `${kubectlIn(namespace)} logs ${shellWord(workload)}`,
    ),
  )
}

/**
 * Reports each obstacle to a rotation once. The Login controller runs the same checks as `doctor`. Rotatable shows its
 * first result, and so does Ready while that blocks a rotation.
 */
function withoutRepeats(
  login: Login,
  progress: readonly CheckResult[],
  { rotatable, checked }: Record<'rotatable' | 'checked', readonly CheckResult[]>,
): readonly CheckResult[] {
  const condition = findCurrent(login, 'Rotatable')
  if (condition?.status === 'False' && progress.some(({ reason }) => reason === 'RotationBlocked'))
    return checked.filter(
      ({ reason, subject }) => reason !== condition.reason || subject !== login.status?.waitingFor,
    )
  // The checks name every workload that has the obstacle, and give its remedy separately.
  const isChecked = ({ reason, level }: CheckResult) =>
    checked.some((each) => each.reason === reason && (each.level === 'error' || level !== 'error'))
  return [...rotatable.filter((each) => !isChecked(each)), ...checked]
}

/** Returns a condition only if it is about the current spec. One about an earlier spec may no longer hold. */
function findCurrent(login: Login, type: LoginCondition['type']): LoginCondition | undefined {
  const condition = findCondition(login, type)
  return condition?.observedGeneration === login.metadata.generation ? condition : undefined
}

function checkRotatable(login: Login, accountSets: Live['accountSets']): readonly CheckResult[] {
  const condition = findCurrent(login, 'Rotatable')
  if (!condition || condition.status === 'True') return []
  if (condition.status === 'False' && isScheduled(login)) return [fromCondition(error, login, condition)]
  if (isReportedByAccountSet(login, accountSets, condition.reason)) return []
  return [fromCondition(warning, login, condition)]
}

function checkDegraded(login: Login): readonly CheckResult[] {
  const condition = findCurrent(login, 'Degraded')
  if (condition?.status !== 'True') return []
  return [fromCondition(hasOutage(login) ? error : warning, login, condition)]
}

const fromCondition = (level: typeof error, { metadata }: Login, condition: LoginCondition): CheckResult =>
  level(
    condition.reason,
    `login/${metadata.name} in ${metadata.namespace}`,
    `${condition.type} is ${condition.status} (${condition.reason}): ${condition.message}`,
    'follow the message, or see docs/applications/rotation-problems.md',
  )

function checkProgress(login: Login, installation: Installation | undefined): readonly CheckResult[] {
  const { name, namespace, generation } = login.metadata
  const object = `login/${name} in ${namespace}`
  const ready = readyCondition(login)
  const absence = installation && explainMissingController(namespace, installation)
  // A pipeline may run the Login controller: "mintonce deliver --once".
  if (absence)
    return [(ready ? warning : error)(absence.reason, absence.object, absence.problem, absence.remedy)]
  if (ready?.observedGeneration !== generation) {
    const remedy = `${KUBECTL} logs deployment/mintonce-logins`
    return [
      (ready ? warning : error)(
        'NotReconciled',
        object,
        'the Login controller has not seen its spec yet',
        remedy,
        ['helper'],
      ),
    ]
  }
  const { reason, message, lastTransitionTime } = ready
  const state = REASONS[reason as keyof typeof REASONS]
  const isPatient =
    state === 'waiting' &&
    age(lastTransitionTime) < findPatience(login, reason) &&
    !login.status?.hasLockedOutPods
  if (state === 'ready' || isPatient) return []
  const request = JSON.stringify({ spec: { rotation: { request: `after-revoke-${generation}` } } })
  const remedy =
    reason === 'Revoked'
      ? `kubectl -n ${namespace} patch login ${shellWord(name)} --type=merge -p ${shellWord(request)} # delivers a new password`
      : `follow the message, or the row ${reason} in docs/reference/login.md`
  const follows = reason === 'CallFailed' ? ([...SERVING, 'api', 'namespaces', 'helper'] as const) : []
  const level = state === 'waiting' ? warning : error
  return [level(reason, object, `${reason} since ${lastTransitionTime}: ${message}`, remedy, follows)]
}

/** How long Ready may be false before the Login counts as stuck. The waits that its spec asks for do not count. */
function findPatience({ spec }: Login, reason: string): number {
  if (reason === 'Overlapping') return Number.POSITIVE_INFINITY
  const { settleSeconds = 0, standbyLagSeconds = 0 } = spec
  const timeoutSeconds = reason === 'WaitingForSessions' ? spec.rotation?.sessionTimeoutSeconds : undefined
  // Ready may have been false since before the overlap, which precedes the timeout.
  const sessionSeconds = timeoutSeconds === undefined ? 0 : timeoutSeconds + (spec.overlapSeconds ?? 0)
  return PATIENCE_MS + 1000 * (settleSeconds + standbyLagSeconds + sessionSeconds)
}

function explainMissingController(
  namespace: string,
  { loginController, copies, release, knative, chartNamespaces }: Installation,
) {
  const object = 'deployment/mintonce-logins'
  if (!loginController) {
    // With `rbac.namespaces`, the chart requires this list.
    const list = chartNamespaces.length > 0 ? [`logins.namespaces={${namespace}}`] : []
    const remedy = release
      ? upgrade(release, 'logins.enabled=true', ...list)
      : `kubectl apply -k ${knative ? 'knative' : 'deploy'}/logins # with your image`
    return {
      reason: 'ControllerMissing',
      object,
      problem: 'is missing, so no Login controller in this cluster serves the Logins',
      remedy,
    }
  }
  if ([loginController, ...copies.loginController].some((each) => servesNamespace(each, namespace)))
    return undefined
  const served = servedNamespaces(loginController)
  const remedy = release
    ? upgrade(release, `logins.namespaces={${[...served, namespace]}}`)
    : `add --namespace=${namespace} to its args, and bind its roles there ("Add a namespace" in docs/installation/installing.md)`
  return {
    reason: 'NamespaceNotServed',
    object,
    problem: `does not serve the Logins in namespace ${namespace}`,
    remedy,
  }
}
