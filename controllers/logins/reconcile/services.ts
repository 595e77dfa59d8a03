/** The dependencies of a reconciliation, and the state that is kept between reconciliations. */
import type { Answer, Client } from '../../../src/client/client.ts'
import type { Deps } from '../../../src/core/deps.ts'
import { timeLimit } from '../../../src/core/time-limit.ts'
import { CallError } from '../../k8s/call-error.ts'
import type { Accounts, ConsentProof } from '../accounts.ts'
import type { LoginCluster } from '../cluster.ts'
import type { MintCause, ObservedState } from '../plan/step.ts'

export interface LoginServices extends Pick<Deps, 'now' | 'log'> {
  readonly cluster: LoginCluster
  readonly mintonce: Pick<Client, 'get' | 'mint' | 'revoke'>
  readonly consent: ConsentProof
  /** Identifies this process in claims and Events. */
  readonly controllerId: string
  readonly onDelivery: (cause: MintCause) => void
}

/** What a process remembers about a Login between reconciliations. Losing it costs time and at most one mint. */
export interface Memory {
  held?: ObservedState['held']
  /** A fingerprint of the values that `quietMs` tracks, and the time at which it last changed. */
  quiet?: { readonly fingerprint: string; readonly since: number }
  /** For the back-off: the number of mints since a rotation last delivered a password, and the time of the latest one. */
  mints?: { readonly count: number; readonly at: number } | undefined
  /** The workloads restarted for the password with this id. If another controller undoes a restart, it is not repeated. */
  restarted?: {
    readonly id: string
    readonly names: Set<string>
    /** For the Argo Rollouts among them: the `spec.restartAt` that was set. */
    readonly times?: ReadonlyMap<string, number>
  }
  /** A resourceVersion that the namespace's pods had after the delivery of the password with this id. */
  podsAfterDelivery?: { readonly id: string; readonly version: string }
  /** The workloads whose restart has passed a dry run. Each rotation tries them again. */
  restartable?: ReadonlySet<string>
  /** `ObservedState.sessionChecks` and the id of their delivery. Set when a reconciliation first waits for sessions. */
  sessions?: { readonly id: string; readonly checks: Map<string, Set<string>> } | undefined
  /** The accounts of a Login whose last reconciliation ended with `Delivered`. */
  cachedAccounts?: Accounts | undefined
  /** When the accounts were last read, the engine had yet to apply the change to one of them. */
  hasUnappliedAccount?: boolean
  /** A digest of the consumers. Set only if the last reconciliation found the Login idle: see `isIdle`. */
  idleConsumers?: string | undefined
  /** The id of the last delivery whose old passwords this process has seen revoked. */
  retiredById?: ObservedState['retiredById']
  /** `Health.stalledSince` of the last review, which the next one needs to tell how long a stall has lasted. */
  stalledSince?: number | undefined
  /** Whether the last review that succeeded found pods that are locked out. */
  hasSeenLockout?: boolean
  /** The number of consecutive failed reconciliations. */
  failures?: number
}

const MINTONCE_TIMEOUT_MS = 60_000

/** Applies the time limit to a call to the mint service. */
export function within<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const { signal, abort } = timeLimit(MINTONCE_TIMEOUT_MS)
  return work(signal).finally(abort)
}

/** The value of a response from the mint service. A failure becomes a `CallError`. */
export function unwrap<T>(what: string, answer: Answer<T>): T {
  if (answer.ok) return answer.value
  const { failure } = answer
  // `silence` means that no response arrived, and `foreign` that it came from a proxy or was not understood.
  const status = failure.kind === 'silence' ? undefined : failure.code
  const hint = status === 404 && failure.kind === 'foreign' ? ': is mintonce installed?' : ''
  throw new CallError(`could not ${what}: ${failure.message}${hint}`, status)
}
