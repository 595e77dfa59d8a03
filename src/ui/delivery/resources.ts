/**
 * The fields of Logins and AccountSets that the web UI reads. Their definitions are in `deploy/logins` and
 * `deploy/operator`.
 */
import type { Address, Condition } from '../../client/client.ts'
import type { Labelled } from '../tone.ts'

interface Resource {
  readonly metadata: Address & { readonly generation?: number }
  readonly status?: { readonly observedGeneration?: number; readonly conditions?: readonly Condition[] }
}

export interface Login extends Resource {
  readonly spec: {
    readonly credentials: { readonly namespace?: string; readonly names: readonly string[] }
    readonly secret?: { readonly name?: string }
    readonly rotation?: { readonly schedule?: string; readonly suspend?: boolean }
  }
  readonly status?: Resource['status'] & {
    readonly active?: Address
    readonly retiring?: readonly Address[]
    readonly delivering?: readonly Address[]
    readonly lastRotationTime?: string
    readonly nextRotationTime?: string
    readonly waitingFor?: string
  }
}

export interface AccountSet extends Resource {
  readonly spec: {
    readonly server: {
      readonly engine: string
      readonly adminSecret?: string
      readonly host?: string
      readonly database?: string
      readonly additionalDatabases?: readonly string[]
      readonly owners?: readonly string[]
    }
  }
  readonly status?: Resource['status'] & {
    readonly users?: readonly Reported[]
    readonly teams?: readonly Reported[]
    readonly strayUsers?: readonly StrayUser[]
    /** `names` has only the first 20. */
    readonly otherUsers?: {
      readonly count: number
      readonly names?: readonly string[]
      readonly orphaned?: readonly { readonly name: string; readonly accountSet: string }[]
    }
  }
}

/** A user of the AccountSet that can still log in, but has no entry. */
export interface StrayUser {
  readonly username: string
  readonly message: string
  readonly state?: string
}

/** The status that the operator reports for a user or a team. */
export interface Reported {
  readonly credential: string
  readonly state: string
  readonly message?: string
  readonly warnings?: readonly string[]
}

export const findCondition = ({ status }: Resource, wanted: string) =>
  status?.conditions?.find(({ type }) => type === wanted)

/** Such as "Waiting for pods", from the reason WaitingForPods. */
export function describeReadiness(resource: Resource): Labelled {
  const ready = findCondition(resource, 'Ready')
  const isCurrent = resource.status?.observedGeneration === resource.metadata.generation
  if (!ready || !isCurrent) return { tone: 'waiting', label: 'Not reconciled' }
  const label = ready.reason.replace(/(?<=[a-z])[A-Z]/g, (letter) => ` ${letter.toLowerCase()}`)
  if (ready.status === 'True') return { tone: 'good', label }
  return { tone: findCondition(resource, 'Stalled')?.status === 'True' ? 'bad' : 'waiting', label }
}
