/** For each cause that keeps old pods running: what it is, and what a person can do about it. */
import { type Hindrance, kubectlName, type Reader } from './consumers.ts'

/** Each continues a sentence that starts with the workload's name. */
const HINDRANCES: Readonly<Record<Hindrance, string>> = {
  paused: 'is paused',
  OnDelete: 'has the update strategy OnDelete',
  partition: 'has a partition in its update strategy',
  Knative: 'belongs to Knative, which undoes a restart',
  undone: 'has lost its restart, through a rollback or a controller',
  foreign: 'is not a kind that the helper restarts',
}

/** Why the helper cannot replace the workload's pods. Undefined if it can. */
export function describeHindrance(workload: Reader): string | undefined {
  const { hindrance, refusal } = workload
  if (hindrance) return `${kubectlName(workload)} ${HINDRANCES[hindrance]}`
  return refusal && `the API server refuses the helper's restart of ${kubectlName(workload)} (${refusal})`
}

/** The command that replaces the pods of a hindered workload. Undefined if they must be deleted. */
export function findRestartCommand(namespace: string | undefined, workload: Reader): string | undefined {
  const { hindrance, refusal } = workload
  const name = kubectlName(workload)
  if (hindrance && hindrance !== 'paused') return undefined
  const resume = hindrance === 'paused' ? [`${kubectlIn(namespace)} rollout resume ${name}`] : []
  const restart = refusal ? [`${kubectlIn(namespace)} rollout restart ${name}`] : []
  return [...resume, ...restart].join(' && ')
}

export const kubectlIn = (namespace: string | undefined): string =>
  namespace ? `kubectl -n ${namespace}` : 'kubectl'
