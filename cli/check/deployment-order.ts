/** The order in which Helm and Argo CD create objects, and the orders in which they would never finish. */

import { type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { type Json, textAt } from '../../src/core/json.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { quote } from '../shared/manifests/sentences.ts'

const HELM_HOOK = 'helm.sh/hook'
const HELM_WEIGHT = 'helm.sh/hook-weight'
const ARGO_HOOK = 'argocd.argoproj.io/hook'
const ARGO_WAVE = 'argocd.argoproj.io/sync-wave'

const GUIDE = 'docs/applications/gitops-and-helm-hooks.md'

/** The phases of a successful sync, in order, with the Helm hooks that Argo CD runs in each. */
const PHASES = [
  { name: 'PreSync', helmHooks: ['pre-install', 'pre-upgrade'] },
  { name: 'Sync', helmHooks: [] },
  { name: 'PostSync', helmHooks: ['post-install', 'post-upgrade'] },
] as const

interface SyncStep {
  readonly phase: (typeof PHASES)[number]['name']
  /** The sync wave. NaN for a placeholder, which is neither before nor after another wave. */
  readonly wave: number
}

export interface DeploymentOrder {
  /** Its weight, if it is a pre-install hook of Helm. NaN for a placeholder. */
  readonly preInstallWeight: number | undefined
  /** When Argo CD first creates it. Undefined if a successful sync does not. */
  readonly syncStep: SyncStep | undefined
  readonly hasArgoAnnotation: boolean
  /** It has an annotation that makes the health check in deploy/argo-cd let a sync continue. */
  readonly isOrdered: boolean
}

/** A workload that uses the Secret of a Login. */
interface Workload {
  readonly kind: string
  readonly name: string
  readonly order: DeploymentOrder
}

export function readDeploymentOrder(object: Json): DeploymentOrder {
  const [helmHook, weight, argoHook, wave] = [HELM_HOOK, HELM_WEIGHT, ARGO_HOOK, ARGO_WAVE].map((key) =>
    textAt(object, 'metadata', 'annotations', key),
  )
  const helmHooks = toList(helmHook?.toLowerCase())
  const phase = findPhase(toList(argoHook), helmHooks)
  return {
    preInstallWeight: helmHooks.includes('pre-install') ? (toInteger(weight) ?? 0) : undefined,
    syncStep: phase && { phase, wave: toInteger(wave) ?? toInteger(weight) ?? 0 },
    hasArgoAnnotation: (argoHook ?? wave) !== undefined,
    isOrdered: (helmHook ?? weight ?? argoHook ?? wave) !== undefined,
  }
}

const toList = (text = ''): readonly string[] => text.split(',').flatMap((item) => item.trim() || [])

/**
 * Parses a weight or a wave. Returns NaN for a placeholder, and undefined for a malformed number, which both tools
 * ignore.
 */
function toInteger(text = ''): number | undefined {
  if (hasPlaceholder(text)) return Number.NaN
  return /^[-+]?\d+$/.test(text) ? Number(text) : undefined
}

/**
 * Returns the first phase in which Argo CD creates an object. It ignores the Helm hooks of one that has an Argo CD
 * hook.
 */
function findPhase(
  argoHooks: readonly string[],
  helmHooks: readonly string[],
): SyncStep['phase'] | undefined {
  if (argoHooks.length > 0) return PHASES.find(({ name }) => argoHooks.includes(name))?.name
  if (helmHooks.length > 0)
    return PHASES.find((phase) => phase.helmHooks.some((hook) => helmHooks.includes(hook)))?.name
  return 'Sync'
}

const rankOf = ({ phase }: SyncStep): number => PHASES.findIndex(({ name }) => name === phase)

const isBefore = (one: SyncStep, other: SyncStep): boolean =>
  one.phase === other.phase ? one.wave < other.wave : rankOf(one) < rankOf(other)

/**
 * Warns if Helm or Argo CD would wait for a workload that needs the Secret before it creates the Login. The annotations
 * show which tool deploys them.
 */
export function warnOfLateLogin(workload: Workload, login: DeploymentOrder): Maybe<Finding> {
  if (login.hasArgoAnnotation) return warnOfEarlySyncStep(workload, login)
  if (!workload.order.hasArgoAnnotation)
    return warnOfLateHelmHook(workload, login) || warnOfEarlyHelmHook(workload, login)
  return warnOfEarlySyncStep(workload, login) || warnOfEarlyHelmHook(workload, login)
}

/**
 * Warns about a pre-install Job or Pod that may run before the Login exists. Helm creates the later hooks and the
 * ordinary objects of a release only after it has finished.
 */
function warnOfEarlyHelmHook({ kind, name, order }: Workload, login: DeploymentOrder): Maybe<Finding> {
  const weight = order.preInstallWeight
  if (weight === undefined || (kind !== 'Job' && kind !== 'Pod')) return undefined
  const isLate = login.preInstallWeight === undefined || login.preInstallWeight >= weight
  if (!isLate) return undefined
  const limit = Number.isNaN(weight) ? 'that of the hook' : weight
  return finding(
    'LoginCreatedTooLate',
    `${kind} ${quote(name)} is a pre-install hook and reads the Secret, so if this Login is in the same chart, Helm waits for the hook and never creates the Login`,
    `make the Login a pre-install hook with a ${HELM_WEIGHT} below ${limit} ("With Helm" in ${GUIDE})`,
  )
}

/**
 * Warns about a Login that is a post-install hook, although an ordinary workload needs its Secret. With `--wait`, Helm
 * runs those hooks only when the ordinary workloads are ready.
 */
function warnOfLateHelmHook({ kind, name, order }: Workload, login: DeploymentOrder): Maybe<Finding> {
  const isLate = login.syncStep?.phase === 'PostSync' && order.syncStep?.phase === 'Sync'
  if (!isLate || kind === 'CronJob' || kind === 'Job') return undefined
  return finding(
    'LoginCreatedTooLate',
    `${kind} ${quote(name)} reads the Secret, so if this post-install hook is in the same chart, "helm install --wait" waits for the ${kind} and never creates the Login`,
    `remove ${HELM_HOOK} from the Login ("With Helm" in ${GUIDE})`,
  )
}

/**
 * Warns about a workload in an earlier phase or wave than its Login. Argo CD starts a phase or a wave only when the
 * previous one is healthy. A CronJob is exempt, because it is healthy without a pod.
 */
function warnOfEarlySyncStep(
  { kind, name, order: { syncStep } }: Workload,
  login: DeploymentOrder,
): Maybe<Finding> {
  if (kind === 'CronJob' || !syncStep || !login.syncStep || !isBefore(syncStep, login.syncStep))
    return undefined
  const [when, remedy] = explainEarlyStep(kind, syncStep, login.syncStep)
  return finding(
    'LoginCreatedTooLate',
    `${kind} ${quote(name)} ${when} and reads the Secret, so if this Login is in the same Application, Argo CD waits for the ${kind} and never creates the Login`,
    `${remedy} ("With Argo CD" in ${GUIDE})`,
  )
}

function explainEarlyStep(
  kind: string,
  step: SyncStep,
  login: SyncStep,
): readonly [when: string, remedy: string] {
  if (step.phase === login.phase)
    return [`is in sync wave ${step.wave}`, `set ${ARGO_WAVE} to "${step.wave}" on the Login`]
  if (step.phase === 'PreSync') {
    return ['is a PreSync hook', `set ${ARGO_HOOK} to Sync on the ${kind}, and ${ARGO_WAVE} to "-1" on both`]
  }
  return ['is in the Sync phase', 'remove the hook annotation from the Login']
}

/**
 * Warns about a workload in a later wave than a Login that has no hook or wave annotation. The health check cannot see
 * other objects, so only an annotation on the Login tells it that a later wave exists.
 */
export function warnOfLaterWave({ kind, name, order }: Workload, login: DeploymentOrder): Maybe<Finding> {
  const isLater = order.hasArgoAnnotation && order.syncStep?.phase === 'Sync' && order.syncStep.wave > 0
  if (!isLater || login.isOrdered) return undefined
  return finding(
    'LaterSyncWave',
    `${kind} ${quote(name)} is in a later sync wave than this Login, so while the Login is Degraded, Argo CD cannot apply a commit that fixes the ${kind}`,
    `set ${ARGO_WAVE} to "0" on the Login ("With Argo CD" in ${GUIDE})`,
  )
}
