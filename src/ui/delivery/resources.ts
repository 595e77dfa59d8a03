/** Words the state of Logins and AccountSets. */
import { findApplied } from '../../client/applied.ts'
import type { Address } from '../../client/client.ts'
import type { AccountSet } from '../../k8s/crds/account-set.ts'
import { accountNames, type Login } from '../../k8s/crds/login.ts'
import { isUnapplied, type Judged } from '../accounts/judged.ts'
import { describeState, describeWorks } from '../accounts/summary.ts'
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
export function describeUse(login: Login, account: Judged | undefined): Labelled {
  if (!account) {
    const isRevoked = findCondition(login, 'Ready')?.reason === 'Revoked'
    return isRevoked ? { tone: 'bad', label: 'Revoked' } : { tone: 'neutral', label: 'In use' }
  }
  const { credential, verdict } = account
  if (verdict.reason === 'Applied') return { tone: 'good', label: 'In use' }
  if (verdict.reason === 'NotReported') return { tone: 'neutral', label: 'In use' }
  if (verdict.reason === 'SetElsewhere') return { tone: 'bad', label: 'Set elsewhere' }
  if (verdict.reason === 'NotApplied') return describeWorks(account)
  const describe = credential.status.password.origin === 'Revoked' ? describeState : describeWorks
  return { ...describe(account), tone: 'bad' }
}

/** Describes a Login. It is green only if its active account is, because the status may be older than a revocation. */
export function describeLogin(login: Login, account: Judged | undefined): Labelled {
  const [readiness, use] = [describeReadiness(login), describeUse(login, account)]
  if (readiness.tone !== 'good') return readiness
  return use.label === 'In use' ? { ...readiness, tone: use.tone } : use
}

export const CHANGES_PENDING: Labelled = { tone: 'waiting', label: 'Changes pending' }

/** Checks what the operator has reported against the accounts that the report covers. It is green only if they confirm it. */
export function confirmReport(reported: Labelled, accounts: readonly Judged[]): Labelled {
  if (reported.tone !== 'good') return reported
  if (accounts.some(isUnapplied)) return CHANGES_PENDING
  const isConfirmed =
    accounts.length > 0 && !accounts.some(({ credential }) => findApplied(credential)?.status === 'False')
  return isConfirmed ? reported : { ...reported, tone: 'neutral' }
}

export function describeSchedule({ spec }: Login): string {
  const { schedule, timeZone = 'UTC', suspend } = spec.rotation ?? {}
  return schedule ? `${schedule} (${timeZone}${suspend ? ', suspended' : ''})` : 'On request only'
}
