/**
 * The input and the result of the admission webhooks for HelmReleases (`mutate.ts`, `validate.ts`). `../routes/`
 * converts them from and to an AdmissionReview.
 */
import type { Cause, Failure } from '../../../core/failure.ts'
import type { JsonPatchOperation } from '../../../core/json.ts'
import type { CredentialName } from '../../../credentials/naming.ts'
import type { Application } from '../../../credentials/secret/application.ts'
import type { HelmRelease } from '../../../k8s/objects.ts'

/** An admission request for a HelmRelease. Untrusted: anyone may have sent it. */
export interface AdmissionRequest {
  readonly operation: 'CREATE' | 'UPDATE' | 'DELETE'
  readonly namespace: string
  /** The name of the HelmRelease. Empty until `generateName` is applied. */
  readonly name: string
  /** The new object; undefined on a delete. Its `uid` is empty until one is assigned. */
  readonly object: HelmRelease | undefined
  /** The stored object; undefined on a create. */
  readonly oldObject: HelmRelease | undefined
  readonly dryRun: boolean
  /** The requesting user. */
  readonly by: string
}

export type AdmissionRejection =
  /** The object is invalid. Each cause names a field of the application. */
  | { readonly is: 'invalid'; readonly application: Application; readonly causes: readonly Cause[] }
  /** Something else blocks the write. The messages explain what to do. */
  | { readonly is: 'forbidden'; readonly messages: readonly string[] }
  /** A concurrent write interfered. The client should retry. */
  | { readonly is: 'raced'; readonly message: string }
  /** A read or write that admission needs has failed. */
  | { readonly is: 'failed'; readonly what: string; readonly failure: Failure }

export type AdmissionVerdict =
  | {
      readonly is: 'allowed'
      readonly warnings: readonly string[]
      readonly patch: readonly JsonPatchOperation[]
      /** Whether to adopt the release's account Secrets after responding. */
      readonly adopts: boolean
      /** Removed accounts whose password may still work. Report them after responding. */
      readonly removed?: readonly CredentialName[]
    }
  | { readonly is: 'rejected'; readonly rejection: AdmissionRejection; readonly warnings: readonly string[] }

export const ALLOWED: AdmissionVerdict = { is: 'allowed', warnings: [], patch: [], adopts: false }

export const allowed = (more: Partial<Extract<AdmissionVerdict, { is: 'allowed' }>>): AdmissionVerdict => ({
  ...ALLOWED,
  ...more,
  is: 'allowed',
})

export const deny = (rejection: AdmissionRejection, warnings: readonly string[] = []): AdmissionVerdict => ({
  is: 'rejected',
  rejection,
  warnings,
})

export const denyAsForbidden = (
  messages: readonly string[],
  warnings?: readonly string[],
): AdmissionVerdict => deny({ is: 'forbidden', messages }, warnings)

export const readFailed = (failure: Failure, warnings?: readonly string[]): AdmissionVerdict =>
  deny({ is: 'failed', what: 'the accounts of the application could not be checked', failure }, warnings)
