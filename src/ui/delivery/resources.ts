/** Reads the conditions that Logins and AccountSets have in common. */
import type { AccountSet } from '../../k8s/crds/account-set.ts'
import type { Login } from '../../k8s/crds/login.ts'
import type { Labelled } from '../tone.ts'

type Resource = AccountSet | Login

export const findCondition = ({ status }: Resource, wanted: string) =>
  status?.conditions?.find(({ type }) => type === wanted)

/** Describes the Ready condition, such as "Waiting for pods" for the reason WaitingForPods. */
export function describeReadiness(resource: Resource): Labelled {
  const ready = findCondition(resource, 'Ready')
  const isCurrent = resource.status?.observedGeneration === resource.metadata.generation
  if (!ready || !isCurrent) return { tone: 'waiting', label: 'Not reconciled' }
  const label = ready.reason.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
  if (ready.status === 'True') return { tone: 'good', label }
  return { tone: findCondition(resource, 'Stalled')?.status === 'True' ? 'bad' : 'waiting', label }
}
