/** Checks that every client takes its credentials from the Login's Secret, in its template and in each of its pods. */
import { findKind } from '../../../src/k8s/pods/kinds.ts'
import { findRecipients, readContainers } from '../cluster/inputs.ts'
import { isLeaving, type Pod, readsSecret, resourceOf, titleOf, type Workload } from '../cluster/workloads.ts'
import { containsPassword } from '../evidence/escapes.ts'
import { findPairs } from '../evidence/passwords.ts'
import { isConfiguredAs, toSubject } from '../evidence/search.ts'
import { listNamedSecrets } from '../evidence/settings.ts'
import { namesUser } from '../evidence/text.ts'
import { changesUsername } from '../plan.ts'
import { listOf } from '../wording.ts'
import type { Check, VerifyFinding } from './check.ts'
import type { ApplicationState, State } from './state.ts'

/**
 * The application's workloads: those that the import has found and that still exist, and any others that use the
 * Secret.
 */
export const workloadsOf = (
  { inventory }: State,
  { namespace, workloads, secretName }: ApplicationState,
): readonly Workload[] =>
  inventory.workloads.filter(
    (each) =>
      each.namespace === namespace &&
      (workloads.includes(resourceOf(each)) || readsSecret(each.containers, secretName)),
  )

export const containersOf = ({ inventory }: State, pod: Pod) =>
  readContainers(pod.spec, inventory.data.lookupIn(pod.namespace))

const COMPONENT_HINT = ' If the component has no effect, check for a namePrefix: see README.md.'

/**
 * Checks that the application's workloads and their pods use the Login's Secret. `reported` has the titles of the
 * workloads that another check has already listed.
 */
export function checkConsumers(
  state: State,
  application: ApplicationState,
  reported: ReadonlySet<string>,
): Check {
  const { namespace, secretName, oldUsername: username } = application
  const secret = `${namespace}/${secretName}`
  const workloads = workloadsOf(state, application)
  const consumers = workloads.filter(({ containers }) => readsSecret(containers, secretName))
  const findings = workloads.flatMap((workload): readonly VerifyFinding[] => {
    const title = titleOf(workload)
    if (consumers.includes(workload))
      return findProblems(state, application, workload).map((finding) => ({ ...finding, username }))
    return reported.has(title)
      ? []
      : [
          {
            id: `not-moved:${title}`,
            message:
              describeMissedRestart(state, application, workload) ??
              `${title} does not use the Secret ${secret}. Deploy the change to it.`,
            username,
          },
        ]
  })
  if (consumers.length === 0)
    findings.push({
      id: `unused-secret:${secret}`,
      message: `Nothing uses the Secret ${secret} yet.${workloads.some(({ manager }) => manager?.tool !== 'helm') ? COMPONENT_HINT : ''}`,
      username,
    })
  // These were not confirmed as clients, and may never read the Secret.
  const others = state.inventory.workloads.filter(
    (each) => each.namespace === namespace && !workloads.includes(each) && !findKind(each.kind)?.isBatch,
  )
  return {
    title: `Every pod of ${listOf(consumers.map(titleOf))} uses the Secret ${secret}.`,
    subject: 'clients',
    findings,
    warnings: others.flatMap((workload) => describeMissedRestart(state, application, workload) ?? []),
  }
}

/**
 * Warns about a workload that names the Login's Secret only in a setting. The Login controller sees only pod templates,
 * so a rotation would not restart it.
 */
function describeMissedRestart(
  { inventory }: State,
  { secretName }: ApplicationState,
  workload: Workload,
): string | undefined {
  const named = listNamedSecrets(workload.containers, inventory.data.lookupIn(workload.namespace))
  const place = named.find(({ name }) => name === secretName)?.setting.place
  return (
    place &&
    `${titleOf(workload)} names the Secret ${secretName} only in ${place}, so a rotation would not restart it. Also give it two variables from that Secret, with the keys username and password.`
  )
}

function findProblems(
  state: State,
  application: ApplicationState,
  workload: Workload,
): readonly VerifyFinding[] {
  const title = titleOf(workload)
  const findings: VerifyFinding[] = []
  if (changesUsername(application.strategy) && hasOldUsername(state, application, workload)) {
    const message = `${title} takes the new password, but not the new username. Take both from the Secret ${application.secretName}.`
    findings.push({ id: `old-username:${title}`, message, hasOldCredentials: true })
  }
  if (application.strategy === 'keep' && workload.restartProblem) {
    const remedy = workload.argoRollout
      ? 'Let the Rollout run all of them, with at least two replicas.'
      : 'Let a rolling update replace them.'
    const message = `A rotation would lock out the pods of ${title}, because ${workload.restartProblem}. ${remedy}`
    findings.push({ id: `no-restart:${title}`, message })
  }

  const oldPods = workload.pods.filter(
    (pod) => !readsSecret(containersOf(state, pod), application.secretName),
  )
  if (oldPods.length > 0) {
    const isTransient = oldPods.every(isLeaving)
    const advice = isTransient ? 'Wait until they have terminated.' : adviseOnOldPods(workload)
    const message = `These pods of ${title} started with the old credentials: ${listOf(oldPods.map(({ name }) => name))}. ${advice}`
    findings.push({ id: `rollout:${title}`, message, isTransient, hasOldCredentials: !isTransient })
  } else if (workload.isRollingOut) {
    const message = `The rollout of ${title} is incomplete. If its new pods do not become ready, check whether they can log in.`
    findings.push({ id: `rollout:${title}`, message })
  }
  return findings
}

function adviseOnOldPods({ argoRollout, rolloutProblem }: Workload): string {
  if (argoRollout) return `Promote the Argo Rollout ${argoRollout}, and wait until its update is complete.`
  return rolloutProblem ? `Replace them manually, because ${rolloutProblem}.` : 'Wait for its rollout.'
}

function hasOldUsername(
  { topology }: State,
  { credentials, oldUsername }: ApplicationState,
  workload: Workload,
): boolean {
  if (!credentials) return false
  const subject = toSubject(workload, topology, [])
  if (
    findPairs(subject).some(
      ({ username, password }) => username === oldUsername && password === credentials.password,
    )
  )
    return true
  const withPassword = subject.containers.filter(({ inputs }) =>
    inputs.some(({ value }) => containsPassword(value, credentials.password)),
  )
  const recipients = findRecipients(withPassword, subject.containers)
  if (isConfiguredAs({ ...subject, containers: recipients }, oldUsername)) return true
  const inputs = withPassword.flatMap((container) => container.inputs)
  const hasNewUsername = inputs.some(({ value }) => value.includes(credentials.username))
  return (
    inputs.length > 0 &&
    (!hasNewUsername || inputs.some(({ type, value }) => type === 'command' && namesUser(value, oldUsername)))
  )
}
