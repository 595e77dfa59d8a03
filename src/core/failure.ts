/** One reason inside a `Status`: `metav1.StatusCause`. */
export interface Cause {
  /**
   * The type of the cause, such as `FieldValueInvalid` or `FieldValueRequired`
   * (`k8s.io/apimachinery/pkg/apis/meta/v1`).
   */
  readonly reason: string
  readonly message: string
  readonly field?: string
}

/** What an access review asked about. */
export interface Access {
  readonly verb: string
  readonly group: string
  /** The API version of the resource. Defaults to the version of this API. */
  readonly version?: string
  readonly resource: string
  readonly subresource?: string
  readonly namespace?: string
  readonly name?: string
}

/**
 * Describes a failed Kubernetes API call. It omits the API server's message, because an admission error may quote the
 * rejected object, including the stored value.
 */
export type KubeFailure =
  /** 409 on an update or a delete: a precondition did not hold. */
  | { readonly reason: 'kube_conflict' }
  /** 409 AlreadyExists on a create. */
  | { readonly reason: 'kube_exists' }
  /** 404 with a Status on a write. (A read returns undefined instead.) */
  | { readonly reason: 'kube_absent' }
  /** 403: our own permissions do not cover the call, or an admission plugin or webhook rejected it. */
  | {
      readonly reason: 'kube_forbidden'
      readonly call: string
      readonly closedNamespace?: string
      /** True if the same read was allowed until a moment ago, which suggests that the API server is restarting. */
      readonly mayBeRestart?: true
      /** True if the call would have created the Secret of a person in a team. */
      readonly isForPerson?: true
      /** True if the call would have shown whether the caller is blocked. */
      readonly isForBlock?: true
      /** The kind of application that the account may belong to. The call would have shown whether it does. */
      readonly possibleKind?: string
    }
  | { readonly reason: 'kube_quota_exceeded'; readonly quota: string }
  | { readonly reason: 'kube_namespace_terminating'; readonly namespace: string }
  | { readonly reason: 'kube_immutable' }
  /** 400 or 422: the API server or a policy found the object wrong. */
  | { readonly reason: 'kube_invalid'; readonly call: string }
  /** 410: the `continue` token of a list or the resourceVersion of a watch is too old. */
  | { readonly reason: 'kube_expired' }
  | { readonly reason: 'kube_overloaded'; readonly retryAfterSeconds: number | undefined }
  /** 401: our own credentials were rejected. */
  | { readonly reason: 'kube_unauthenticated' }
  /** 404 without a Status: the group version is not served. */
  | { readonly reason: 'kube_not_served'; readonly groupVersion: string }
  /** 5xx, a redirect, or an invalid response. */
  | {
      readonly reason: 'kube_error'
      readonly call: string
      readonly code: number
      /** The admission webhook that failed. Admission precedes storage, so the call has changed nothing. */
      readonly webhook?: string
    }
  /** No response. `sent` is false only when the request certainly never left (the connection was refused). */
  | {
      readonly reason: 'kube_unreachable'
      readonly call: string
      readonly why: string
      readonly sent: boolean
    }
  | { readonly reason: 'kube_timeout'; readonly call: string }

/**
 * Every expected way a request can fail. The compiler requires a row for each in `handlers/status.ts`. Never rename a
 * reason: in CamelCase, it is the public failure code.
 */
export type Failure =
  | KubeFailure
  // What was sent.
  | { readonly reason: 'request_malformed'; readonly message: string }
  | { readonly reason: 'request_invalid'; readonly name: string; readonly causes: readonly Cause[] }
  | { readonly reason: 'media_type_unsupported'; readonly contentType: string }
  /** The caller accepts none of the served media types. `served` defaults to the media types of a get or list. */
  | { readonly reason: 'not_acceptable'; readonly served?: readonly string[] }
  | { readonly reason: 'body_too_large'; readonly maxBytes: number }
  /** The port has reached its limit of requests or memory. Nothing was done. */
  | { readonly reason: 'overloaded' }
  | { readonly reason: 'route_unknown'; readonly hint?: string }
  | { readonly reason: 'method_not_allowed'; readonly allow: readonly string[]; readonly message: string }
  // Who asked.
  | { readonly reason: 'unauthenticated'; readonly why: string; readonly hint?: string }
  | { readonly reason: 'issuer_unavailable'; readonly issuer: string; readonly why: string }
  | { readonly reason: 'forbidden'; readonly user: string; readonly access: Access }
  /** An `Impersonate-*` header that Kubernetes does not define. */
  | { readonly reason: 'impersonation_unknown'; readonly header: string }
  /** The caller may mint in the team, but the ConfigMap of a block forbids it. */
  | {
      readonly reason: 'person_blocked'
      readonly name: string
      readonly person: string
      readonly namespace: string
      readonly configMap: string
      readonly by?: string | undefined
      readonly at?: string | undefined
    }
  // What it was asked about.
  | { readonly reason: 'credential_not_found'; readonly name: string; readonly why?: string }
  | { readonly reason: 'account_invalid'; readonly name: string; readonly causes: readonly Cause[] }
  | { readonly reason: 'accounts_collide'; readonly name: string; readonly usernames: readonly string[] }
  | { readonly reason: 'release_terminating'; readonly name: string; readonly release: string }
  | {
      readonly reason: 'credential_changed'
      readonly name: string
      readonly message: string
      /** The preconditions of the caller that did not hold: `uid`, `resourceVersion`, `id`. */
      readonly fields: readonly string[]
      /** True if another write came first, and this request has stored nothing. */
      readonly isLostRace?: true
    }
  /** A mint or revocation is recorded after the one that `preconditions.id` names. */
  | {
      readonly reason: 'password_replaced'
      readonly name: string
      readonly id: string
    }
  | {
      readonly reason: 'secret_foreign'
      readonly name: string
      readonly secret: string
      readonly why: string
      readonly advice?: string | undefined
    }
  | { readonly reason: 'no_free_slot'; readonly name: string; readonly why: string }
  | { readonly reason: 'delivery_mismatch'; readonly name: string; readonly message: string }
  | { readonly reason: 'end_date_passed'; readonly name: string; readonly notAfter: string }
  | { readonly reason: 'expiry_unavailable'; readonly name: string; readonly why: string }
  | { readonly reason: 'secret_terminating'; readonly name: string; readonly secret: string }
  | { readonly reason: 'secret_immutable'; readonly name: string; readonly secret: string }
  /** There is no HelmRelease to sync. `why` is set if it exists but has no credentials. */
  | { readonly reason: 'release_not_found'; readonly release: string; readonly why?: string }
  /** The state of the cluster stopped a sync, which may be partly done. */
  | { readonly reason: 'sync_refused'; readonly release: string; readonly cause: KubeFailure }
  /** The TenantProjection with this name was not found. */
  | { readonly reason: 'projection_not_found'; readonly name: string }
  /** The state of the cluster prevented a CA from being published. */
  | { readonly reason: 'anchor_refused'; readonly name: string; readonly cause: KubeFailure }
  // The platform's own mistakes.
  | {
      readonly reason: 'definition_wrong'
      readonly definition: string
      readonly field: string
      readonly problem: string
    }
  | {
      readonly reason: 'definitions_ambiguous'
      readonly kind: string
      readonly definitions: readonly string[]
    }
  | { readonly reason: 'value_not_canonical'; readonly format: string }
  /** A definition's webhook was unreachable, timed out or sent an invalid response. */
  | {
      readonly reason: 'webhook_failed'
      readonly definition: string
      readonly field: string
      readonly why: string
    }
  // The outcome of a write.
  | {
      readonly reason: 'write_refused'
      readonly name: string
      readonly cause: KubeFailure
      readonly leftoverDeleted: boolean
    }
  /** An admission plugin changed the value, so the stored verifier matches no known password. */
  | {
      readonly reason: 'value_altered'
      readonly name: string
      readonly secret: string
      readonly dryRun: boolean
    }
  | { readonly reason: 'outcome_unknown'; readonly name: string; readonly leftoverDeleted: boolean }
  /** A team member's password is stored, but the member may have been blocked during the request. */
  | { readonly reason: 'password_withheld'; readonly name: string }
  | { readonly reason: 'caller_gone' }
