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
  /** The API server refused the write (quota, policy, webhook or RBAC). `reconcile` also fails. */
  | 'WriteRefused'

export type AnchorOutcome =
  /** The declaration does not exist. */
  | { readonly is: 'absent' }
  | {
      readonly is: 'done'
      /** Whether the CA is published, or nothing was asked for. */
      readonly ready: boolean
      readonly reason: AnchorReason
      /** Never quotes a Secret's data. */
      readonly message: string
      /** Undefined when the declaration names no release. */
      readonly release: string | undefined
      /** Whether a Secret was created, updated or deleted. A status does not count. */
      readonly wrote: boolean
    }
