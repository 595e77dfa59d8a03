/**
 * Connects Argo Rollouts to the other consumers of a Secret. A Rollout with `workloadRef` has no pod template, so the
 * object alone does not show which Secrets it uses.
 */
import { type Consumer, isArgoRollout, isPod, kubectlName } from './consumers.ts'

export const isRolloutPod = ({ controller }: Consumer): boolean => controller?.startsWith('rollout/') === true

/**
 * Adds the Rollouts that use the Secret through a Deployment or through their pods. Those Deployments get the blocker
 * `workloadRef`, because restarting one would start an update of its Rollout, or are left out if they are idle.
 * `rollouts` are all the Rollouts in the namespace.
 */
export function linkRollouts(
  consumers: readonly Consumer[],
  rollouts: readonly Consumer[],
): readonly Consumer[] {
  if (rollouts.length === 0 && !consumers.some(isRolloutPod)) return consumers

  const byName = new Map(consumers.map((consumer) => [kubectlName(consumer), consumer]))
  const podsByController = Map.groupBy(consumers.filter(isPod), ({ controller }) => controller)
  const indirect = rollouts.flatMap((rollout) => {
    const name = kubectlName(rollout)
    const source = byName.get(rollout.argo?.workloadRef ?? '') ?? podsByController.get(name)?.[0]
    return source && !byName.has(name) ? withTemplateOf(source, rollout) : []
  })

  // By the name of a Deployment: the Rollout that takes its pod template from it.
  const referrers = new Map(rollouts.map(({ argo }) => [argo?.workloadRef, argo]))
  const withOneReplica = Map.groupBy(
    rollouts.filter(({ restartBlocker }) => restartBlocker === 'oneReplica'),
    ({ argo }) => argo?.workloadRef,
  )
  const listed = new Set<string | undefined>(rollouts.map(kubectlName))
  const hasUnlistedRollout = consumers.some((pod) => isRolloutPod(pod) && !listed.has(pod.controller))

  const direct = consumers.flatMap((consumer): Consumer | readonly Consumer[] => {
    if (consumer.kind !== 'deployment')
      return isArgoRollout(consumer) ? withTemplateOf(consumer, consumer) : consumer
    const name = kubectlName(consumer)
    const templateOf = withOneReplica.get(name)?.map(kubectlName)
    if (templateOf) return { ...consumer, restartBlocker: 'workloadRef', templateOf }
    const referrer = referrers.get(name)
    const isIdle = !podsByController.has(name) && (consumer.isScaledToZero || referrer?.scalesDownWorkload)
    // Leave out an idle Deployment that holds the template of a Rollout. Without permission to list Rollouts, that may be
    // any idle Deployment. One without pods needs no restart anyway.
    if (isIdle && (referrer || hasUnlistedRollout)) return []
    return referrer ? { ...consumer, restartBlocker: 'workloadRef' } : consumer
  })
  return [...direct, ...indirect]
}

/**
 * Returns the Deployments that hold the pod template of a single-replica Rollout (`templateOf`) and should get the restart
 * annotation, unless it was rejected or removed before. That starts an update of the Rollout, which is the only way to
 * replace its pod without downtime. An update can pause indefinitely, so the Login must have a second account that keeps
 * the old pod working.
 */
export const findTemplatesToUpdate = (
  consumers: readonly Consumer[],
  accountCount: number,
): readonly Consumer[] =>
  consumers.filter(
    ({ templateOf, restartBlocker, restartRejection }) =>
      accountCount > 1 && templateOf && restartBlocker !== 'undone' && !restartRejection,
  )

export const rolloutsOf = (templates: readonly Consumer[]): ReadonlySet<string> =>
  new Set(templates.flatMap(({ templateOf = [] }) => templateOf))

/**
 * Completes a Rollout with the facts about its pod template, taken from `source`: a Deployment, a pod or the Rollout
 * itself.
 */
const withTemplateOf = (source: Consumer, rollout: Consumer): Consumer => ({
  ...rollout,
  uses: source.uses,
  literals: source.literals,
  hasReloader: Boolean(rollout.hasReloader || source.hasReloader),
  waitsForReadyPods: source.hasReadinessProbe === true,
})
