/**
 * The results of publishing a CA for one declaration (`declaration.ts`). A "verdict" is the result of one attempt,
 * which `reconcile.ts` reports in a TenantProjection's Ready condition or in Events. The "outcome" is what its caller
 * gets. `Projection…` and `CanonicalName…` in a reason refer to the published Secret, `<release>.tenant-ca`.
 */
import type { Failure } from '../../core/failure.ts'
import { type Failed, ok, type Result } from '../../core/result.ts'
import type { KubeEvent } from '../../k8s/objects.ts'

/** The reason of the Ready condition. */
export type AnchorReason =
  /** Published, or nothing to publish. The only reason for which Ready is True. */
  | 'Projected'
  | 'NoRelease'
  | 'MultipleCACertProjections'
  | 'UnsupportedProjectionType'
  | 'ReleaseContested'
  /** Another declaration for the release takes precedence. */
  | 'Superseded'
  | 'SourceInvalid'
  | 'SourceNotFound'
  | 'SourceNotReady'
  | 'SourceRejected'
  | 'ProjectionCollision'
  | 'ProjectionTerminating'
  | 'ProjectionImmutable'
  | 'CanonicalNameOccupied'
  /** The API server rejected the write (quota, policy, webhook or RBAC). `reconcile` also fails. */
  | 'WriteRefused'

export type AnchorOutcome =
  /** The declaration does not exist. */
  | { readonly is: 'absent' }
  /** The declaration was reconciled. `ready` means that the CA is published, or that nothing was asked for. */
  | ({ readonly is: 'done'; readonly ready: boolean } & Pick<AnchorVerdict, 'reason' | 'message' | 'wrote'>)

/** The result of one attempt to publish. */
export interface AnchorVerdict {
  readonly reason: AnchorReason
  /**
   * The message of the Ready condition or the Event. It has names and counts, never Secret data. It is stable, so that
   * an unchanged state causes no write.
   */
  readonly message: string
  /** Whether a Secret was created, updated or deleted. A status does not count. */
  readonly wrote: boolean
  readonly events: readonly KubeEvent[]
  /**
   * The failure of a rejected write. It is returned to the caller once the verdict is reported, so that the caller
   * retries.
   */
  readonly failure?: Failure
}

export function verdict(
  reason: AnchorReason,
  message: string,
  events: readonly KubeEvent[] = [],
): AnchorVerdict {
  return { reason, message, wrote: false, events }
}

/** Turns a failed write into a verdict if an administrator must act. Transient failures are passed on. */
export function judgeFailedWrite(failed: Failed): Result<AnchorVerdict> {
  const { failure } = failed
  const why = whyRejected(failure)
  if (why === undefined) return failed
  return ok({ ...verdict('WriteRefused', `${why}; any published CA is unchanged`), failure })
}

function whyRejected(failure: Failure): string | undefined {
  switch (failure.reason) {
    case 'kube_quota_exceeded':
      return `resource quota ${failure.quota} has no room for another Secret`
    case 'kube_forbidden':
      return 'the API server forbids the write: check the RBAC rules for mintonce, and admission policies and webhooks'
    case 'kube_invalid':
      return 'the API server or an admission policy rejects the Secret as invalid'
    case 'kube_error':
      return (
        failure.webhook &&
        `the admission webhook ${failure.webhook} fails, so the API server rejects the write`
      )
    default:
      return undefined
  }
}

export const isReady = ({ reason }: Pick<AnchorVerdict, 'reason'>): boolean => reason === 'Projected'
