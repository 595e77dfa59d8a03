import type { NamedFormat } from '../formats/format.ts'
import type { KubeEvent, Secret } from '../k8s/objects.ts'
import type { ExistingSecret } from './secret/account-secret.ts'
import type { Application } from './secret/application.ts'
import type { AccountRecord } from './secret/record.ts'
import type { ValueLocation } from './secret/value-location.ts'
import type { Member } from './team/member.ts'

/** Names a Credential. */
export interface Target {
  readonly namespace: string
  readonly name: string
}

/** What a mint needs to know about an account, however it is declared: see `declared-by-*.ts`. */
export interface Account extends ValueLocation {
  readonly format: NamedFormat
  /** Set when the stored value reaches the chart as a Helm value. */
  readonly valuesPath?: string | undefined
  readonly application?: Application | undefined
  /** The object that declares the account. Warning events go there. */
  readonly declaration: KubeEvent['regarding']
  /** Where the event for a mint or revoke goes, if not to the declaration. */
  readonly regarding?: KubeEvent['regarding'] | undefined
  /** Set if the request names a team. The account is then the caller's own, and its Secret has another name. */
  readonly member?: Member | undefined
  readonly existing: ExistingSecret
  /** The Secret to write: the existing one with its changes if it is ours, otherwise a new one. */
  readonly secretWith: (stored: string, record: AccountRecord) => Secret
  readonly warnings: readonly string[]
  /** Finds further warnings, about whether anything uses the Secret. It may read, so it runs beside the write. */
  readonly checkUse?: (signal: AbortSignal) => Promise<readonly string[]>
}

/** The Secret whose annotations say how long a password may live, and whether a mint needs a reason. */
export const secretWithRules = ({ member, existing }: Account): Secret | undefined =>
  member?.teamSecret ?? (existing.is === 'ours' ? existing.secret : undefined)
