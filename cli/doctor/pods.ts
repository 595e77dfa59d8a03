/** Diagnoses why the pods of the mint service, a controller or a CronJob are not running. */

import type { V1ContainerStatus, V1Deployment, V1Pod } from '@kubernetes/client-node'
import { readConfig } from '../../src/config/config.ts'
import { ConfigError } from '../../src/config/reader.ts'
import { shellWord } from '../../src/core/text.ts'
import { age, type ClusterReader, ReadError } from '../shared/cluster/reader.ts'
import { type Check, type CheckResult, error, orOk, warning } from './finding.ts'
import {
  change,
  type Installation,
  KUBECTL,
  mainContainer,
  NAMESPACE,
  restore,
  setting,
  toWorkload,
  type Workload,
} from './installation.ts'

/** The checks whose errors can make a pod exit immediately or never become ready. */
const NEEDS: readonly Check[] = ['aggregation', 'front-proxy', 'rights', 'network', 'certificate']
/**
 * The labels by which to find a workload's pods. Any other label may differ between the old and the new pods of a
 * rollout.
 */
const IDENTIFYING_LABELS = ['app.kubernetes.io/name', 'app.kubernetes.io/component']
const START_MS = 90_000
const DAY_MS = 86_400_000
const CHECK_NETWORKING =
  'if this lasts, install a networking layer for Knative, and name it as ingress-class in the ConfigMap knative-serving/config-network'

export async function checkMintService(
  reader: ClusterReader,
  installation: Installation,
): Promise<readonly CheckResult[]> {
  const { name, deployment, knative } = installation
  if (deployment) return checkDeployment(reader, deployment)
  const causes = await checkPods(reader, installation)
  const ready = knative?.status?.conditions?.find(({ type }) => type === 'Ready')
  if (causes.length > 0 || ready?.status === 'True') return orOk(name, causes)
  const problem = `is not ready: ${ready?.message ?? ready?.reason ?? 'Knative Serving has not reported on it'}`
  const remedy = ready?.reason === 'IngressNotConfigured' ? CHECK_NETWORKING : `${KUBECTL} describe ${name}`
  return [(ready?.status === 'False' ? error : warning)('NotReady', name, problem, remedy, NEEDS)]
}

export async function checkDeployment(reader: ClusterReader, { metadata, spec, status }: V1Deployment) {
  const workload = toWorkload('deployment', metadata, spec?.template)
  const { name } = workload
  if (spec?.replicas === 0)
    return [error('ScaledToZero', name, 'is scaled to 0 replicas', adviseOnScale(workload))]
  const rejection = status?.conditions?.find(({ type }) => type === 'ReplicaFailure')?.message
  if (rejection)
    return [
      error('PodsRejected', name, `cannot create pods: ${rejection}`, adviseOnRejection(workload, rejection)),
    ]
  const causes = await checkPods(reader, workload)
  if (causes.length > 0 || status?.readyReplicas) return orOk(name, causes)
  return [error('NotReady', name, 'has no ready pod', `${KUBECTL} describe ${name}`, NEEDS)]
}

/** For the Login controller or the operator, its key in the chart's values. */
const chartKeyOf = ({ name }: Workload) => /-(logins|operator)$/.exec(name)?.[1]

function adviseOnScale(workload: Workload): string {
  const chartKey = chartKeyOf(workload)
  const command = `${KUBECTL} scale ${workload.name} --replicas=${chartKey ? 1 : 2}`
  return chartKey && workload.release
    ? `${command} # and in your values, if ${chartKey}.replicas is 0`
    : command
}

function adviseOnRejection(workload: Workload, message: string): string {
  const quota = /(?:exceeded|failed|unknown for) quota: ([\w.-]+)/.exec(message)?.[1]
  if (quota)
    return `change the ResourceQuota ${quota}, so that it admits these pods and one more for a rollout`
  if (/serviceaccount .* not found/.test(message)) return restore(workload)
  if (message.includes('PodSecurity') && workload.template.spec?.hostNetwork)
    return `kubectl label namespace ${NAMESPACE} pod-security.kubernetes.io/enforce=privileged --overwrite`
  return `remove what this message names from your overlay, or exempt the namespace ${NAMESPACE} from that policy`
}

export async function checkPods(reader: ClusterReader, workload: Workload): Promise<readonly CheckResult[]> {
  const labels = Object.entries(workload.template.metadata?.labels ?? {})
  // On Knative, the mint service's own labels would select the other pods too.
  const labelSelector = workload.name.startsWith('ksvc/')
    ? 'serving.knative.dev/service=mintonce'
    : labels.flatMap(([key, value]) => (IDENTIFYING_LABELS.includes(key) ? `${key}=${value}` : [])).join()
  const pods = (await reader.list('v1/pods', NAMESPACE, { labelSelector })).filter(
    // An evicted pod stays until somebody deletes it, but it was replaced.
    ({ metadata, status }) =>
      !metadata?.deletionTimestamp && !status?.reason && status?.phase !== 'Succeeded',
  )
  const found = await Promise.all(pods.map((pod) => diagnose(reader, workload, pod, pods)))
  return found.flatMap((remark) => remark ?? [])
}

const mainStatus = ({ status }: V1Pod) => status?.containerStatuses?.find(({ name }) => name === 'mintonce')

async function diagnose(
  reader: ClusterReader,
  workload: Workload,
  pod: V1Pod,
  all: readonly V1Pod[],
): Promise<CheckResult | undefined> {
  const { name } = workload
  const scheduled = pod.status?.conditions?.find(({ type }) => type === 'PodScheduled')
  if (scheduled?.status === 'False') {
    const where = workload.release ? "the chart's values" : 'your overlay'
    const remedy = `add a node, or correct nodeSelector, affinity, topologySpreadConstraints, tolerations or resources in ${where}`
    return error('Unschedulable', name, `no node can take a pod: ${scheduled.message}`, remedy)
  }
  const container = mainStatus(pod)
  const ended = container?.state?.terminated ?? container?.lastState?.terminated
  if (ended?.reason === 'OOMKilled' && age(ended.finishedAt) < DAY_MS)
    return describeOom(workload, container?.ready)
  if (container?.ready) return undefined
  const { reason = 'not ready', message = '' } = container?.state?.waiting ?? {}
  if (/Image/.test(reason))
    return error(
      'ImagePullFailed',
      name,
      `cannot pull the image ${container?.image}`,
      adviseOnImage(workload, all),
    )
  if (container && ended?.exitCode) return describeCrash(reader, workload, pod, container)
  if (message)
    return error(
      'CannotStart',
      name,
      `a pod cannot start: ${message}`,
      `${KUBECTL} describe pod ${pod.metadata?.name}`,
    )
  const command = container?.state?.running ? `logs ${name}` : `describe pod ${pod.metadata?.name}`
  return age(pod.metadata?.creationTimestamp) < START_MS
    ? warning('Starting', name, 'a pod is still starting', 'wait a minute', NEEDS)
    : error('Stuck', name, `a pod is stuck: ${reason}`, `${KUBECTL} ${command}`, NEEDS)
}

function adviseOnImage(workload: Workload, pods: readonly V1Pod[]): string {
  const serving = pods.find((pod) => mainStatus(pod)?.ready)
  const image = serving?.spec?.containers.find(({ name }) => name === 'mintonce')?.image
  if (image && image !== mainContainer(workload)?.image)
    return change(workload, [`image=${image}`], 'set image', shellWord(`mintonce=${image}`))
  const where = workload.release
    ? 'the values image and imagePullSecrets'
    : 'images and imagePullSecrets of your overlay'
  return `push the image to a registry that the nodes can read, and name it in ${where} (docs/installation/installing.md)`
}

function describeOom(workload: Workload, hasRecovered = false): CheckResult {
  const limit = mainContainer(workload)?.resources?.limits?.memory ?? ''
  const [, count = '0', unit] = /^(\d+)([MG])/.exec(limit) ?? []
  const more = `${Math.max(256, 2 * Number(count) * (unit === 'G' ? 1024 : 1))}Mi`
  const chartKey = chartKeyOf(workload)
  const value = `${chartKey ? `${chartKey}.` : ''}resources.limits.memory=${more}`
  // The chart has no value for the resources of a CronJob.
  const target = workload.name.startsWith('cronjob/') ? { ...workload, release: undefined } : workload
  const remedy = change(target, [value], 'set resources', `-c mintonce --limits=memory=${more}`)
  return (hasRecovered ? warning : error)(
    'OutOfMemory',
    workload.name,
    `a pod ran out of memory (limit: ${limit || 'none'})`,
    remedy,
  )
}

/** Validates the workload's literal settings with the mint service's own code. */
async function findMistakes(workload: Workload): Promise<ConfigError['mistakes']> {
  const env = (mainContainer(workload)?.env ?? []).map(({ name, value }) => [name, value])
  try {
    await readConfig(Object.fromEntries(env))
    return []
  } catch (cause) {
    if (cause instanceof ConfigError) return cause.mistakes
    throw cause
  }
}

/** Reports why a container exited. Of its log, it quotes only mintonce's own last message, which never holds a value. */
async function describeCrash(
  reader: ClusterReader,
  workload: Workload,
  pod: V1Pod,
  { state, lastState }: V1ContainerStatus,
) {
  const podName = pod.metadata?.name ?? ''
  const isPrevious = !state?.terminated
  const { exitCode, reason } = state?.terminated ?? lastState?.terminated ?? {}
  const log = await reader
    .log(NAMESPACE, podName, 'mintonce', isPrevious)
    .catch((cause) => (cause instanceof ReadError ? cause : ''))
  const said = typeof log === 'string' ? log.match(/^mintonce: .*(\n {2}.*)*/gm)?.at(-1) : undefined
  const why =
    said?.slice('mintonce: '.length).replace(/\n +/g, ' ') ??
    (log instanceof ReadError ? log.message : reason)
  const problem = `a pod exits with code ${exitCode}: ${why}`
  // Without the pod's files and Secrets, a valid setting can look wrong. It counts only if the pod names it too.
  const mistakes = (await findMistakes(workload)).filter(({ name }) => said?.includes(name))
  if (mistakes.length === 0)
    return error(
      'Crashing',
      workload.name,
      problem,
      `${KUBECTL} logs ${podName} -c mintonce${isPrevious ? ' --previous' : ''}`,
      NEEDS,
    )
  const names = mistakes.flatMap(({ name, isRemovable }) =>
    isRemovable && setting(workload, name) ? name : [],
  )
  const remedy =
    names.length > 0
      ? change(
          workload,
          names.map((name) => `env.${name}=null`),
          'set env',
          names.map((name) => `${name}-`).join(' '),
        )
      : `correct that setting in ${workload.release ? "the chart's value env" : 'your overlay'} (docs/reference/configuration.md)`
  return error('BadConfiguration', workload.name, problem, remedy)
}
