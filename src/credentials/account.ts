/**
 * Defines `Account`, which connects the two halves of issuing: `find/find-account.ts` returns one, and `write/issue.ts`
 * stores a new password for it without knowing whether a platform, a team or the Secret declares it.
 */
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

/** The information needed to mint a password for an account, however it is declared. See `declared-by-*.ts`. */
export interface Account extends ValueLocation {
  readonly format: NamedFormat
  /** The path of the stored value in the Helm values. Only set if the value reaches the chart that way. */
  readonly valuesPath?: string | undefined
  readonly application?: Application | undefined
  /** The object that declares the account. Warning events go there. */
  readonly declaration: KubeEvent['regarding']
  /** The object that receives the Event for minting or revoking, if it is not the declaration. */
  readonly regarding?: KubeEvent['regarding'] | undefined
  /** The caller's own account, if the request names a team. Its Secret is not named after the requested Credential. */
  readonly member?: Member | undefined
  readonly existing: ExistingSecret
  /** The Login that the CredentialTemplate names, if the Secret itself names none. */
  readonly templateConsent?: string | undefined
  /** The Secret to write: the existing one with its changes if it is ours, otherwise a new one. */
  readonly secretWith: (stored: string, record: AccountRecord) => Secret
  readonly warnings: readonly string[]
  /** Checks whether anything uses the Secret. It may make API calls, so it runs concurrently with the write. */
  readonly checkUse?: (signal: AbortSignal) => Promise<UseCheck>
}

export interface UseCheck {
  /** The signs that the write may have no effect. */
  readonly suspicions: readonly string[]
  /** Why the write certainly has no effect. */
  readonly noEffect?: string
}

/** The Secret whose annotations set the maximum TTL, the end date and whether minting requires a reason. */
export const secretWithRules = ({ member, existing }: Account): Secret | undefined =>
  member?.teamSecret ?? (existing.is === 'ours' ? existing.secret : undefined)
