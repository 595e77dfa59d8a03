/** Words the state of Logins and AccountSets. */
import type { Address, Credential } from '../../client/client.ts'
import type { AccountSet } from '../../k8s/crds/account-set.ts'
import { accountNames, type Login } from '../../k8s/crds/login.ts'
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

/** The active account of a Login, or else its first one. It is taken from the spec, whose names Kubernetes validates. */
export function findMainAccount(login: Login): Address {
  const listed = accountNames(login)
  return listed.find(({ name }) => name === login.status?.active?.name) ?? listed[0] ?? login.metadata
}

/** Describes the active account of a Login. `account` is undefined if it cannot be read. */
export function describeUse(login: Login, account: Credential | undefined): Labelled {
  const isRevoked = account
    ? account.status.password.origin === 'Revoked'
    : findCondition(login, 'Ready')?.reason === 'Revoked'
  return isRevoked ? { tone: 'bad', label: 'Revoked' } : { tone: 'good', label: 'In use' }
}

export function describeSchedule({ spec }: Login): string {
  const { schedule, timeZone = 'UTC', suspend } = spec.rotation ?? {}
  return schedule ? `${schedule} (${timeZone}${suspend ? ', suspended' : ''})` : 'On request only'
}
