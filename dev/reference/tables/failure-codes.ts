/** The failure codes of the API. test/unit/src/client/failure-codes.test.ts compares them with the server's and the client's. */

export const FAILURE_CODES = {
  unknown: {
    OutcomeUnknown:
      "Kubernetes' response to the write was lost, and mintonce could not find out afterwards what had happened. Or a team member may have been blocked during the request.",
    ValueAltered:
      'An admission plugin changed the stored value or its expiry time. The password is not returned.',
    InternalError:
      'mintonce has a bug, its log broke during the call, or it runs as a worker with wrong settings.',
  },
  request: {
    BadRequest:
      'The request is not valid HTTP, is ambiguous, has too many headers, or took too long to arrive.',
    RequestMalformed: "The request's path, query, headers or body are malformed.",
    RouteUnknown: 'The API has no such path.',
    MethodNotAllowed: 'The path does not take this method.',
    NotAcceptable: 'The header `Accept` is wrong.',
    MediaTypeUnsupported: 'The header `Content-Type` is wrong.',
    BodyTooLarge: 'The body is too large.',
    FieldValueInvalid: 'A value is invalid, or a precondition has failed.',
    FieldValueRequired: 'A required value is missing.',
    FieldValueDuplicate: 'A value occurs twice.',
    FieldValueTooLong: 'A value is too long.',
    FieldValueTooMany: 'A field has too many entries.',
    FieldValueTypeInvalid: 'A value has the wrong type.',
    Unauthenticated: 'The token is missing, or was rejected.',
    IssuerUnavailable: "The token's OIDC issuer did not respond.",
    Forbidden:
      'RBAC does not allow the call, or [a browser sent it from another origin](api.md#http-status-codes).',
    PersonBlocked:
      'The caller is [blocked](../people/offboarding-and-access-reviews.md#offboard-a-person) from minting in the teams of this namespace.',
    ImpersonationUnknown: 'The request has an `Impersonate-*` header that mintonce does not know.',
    CallerGone: 'The caller disconnected, or time ran out before the write.',
  },
  account: {
    CredentialNotFound: 'No account has this name.',
    CredentialChanged: 'A concurrent write to the account came first.',
    PasswordReplaced:
      'The password of `spec.preconditions.id` has already been revoked or replaced. [A cleanup](api.md#revoking-only-your-own-password) can treat this as success.',
    NoFreeSlot:
      'All of your [slots](../mint-service/minting-with-curl.md#parallel-jobs) in the team are in use, or other requests took them first. It is safe to retry.',
    DeliveryMismatch:
      "The request and the account's Secret [do not name the same Login](../applications/logins-and-rotation.md#authorizing-a-login). Retrying does not help.",
    EndDatePassed:
      'The [end date](../people/offboarding-and-access-reviews.md#setting-an-end-date) of the account or team has passed.',
    ExpiryUnavailable:
      'The password would have an expiry time that [cannot be enforced](../mint-service/accounts-and-engines.md#how-quickly-passwords-expire).',
    SecretForeign: "The account's Secret belongs to something else.",
    SecretImmutable: "The account's Secret is immutable.",
    SecretTerminating: "The account's Secret is being deleted.",
    ValueNotCanonical: 'The format produced a malformed verifier.',
    ValueWouldBeAltered: 'In a dry run, an admission plugin changed the value.',
  },
  trouble: {
    Overloaded: 'mintonce is at [its limits](api.md#limits-under-load).',
    ServiceUnavailable:
      'mintonce cannot write its log. To the sender of an event, it means that the event must be sent again.',
    WriteRefused: 'Kubernetes rejected the write, or never received it.',
    KubeUnreachable: 'The Kubernetes API is unreachable.',
    KubeTimeout: 'The Kubernetes API did not respond in time.',
    KubeOverloaded: 'The Kubernetes API is overloaded.',
    KubeError: 'The Kubernetes API is failing.',
    KubeUnauthenticated: "Kubernetes rejects mintonce's own token.",
    KubeForbidden:
      'The mint service lacks a permission. [An API server that has just restarted](../contributing/design-decisions.md#when-the-api-server-restarts) also denies requests briefly.',
    KubeNotServed: 'The cluster lacks an API group that mintonce needs.',
    KubeExpired: 'The position of a list or watch is too old.',
    KubeInvalid: 'Kubernetes rejected a call as invalid.',
    KubeConflict: 'Kubernetes rejected a call because the object has changed.',
    KubeExists: 'Kubernetes rejected a call because the object exists already.',
    KubeAbsent: 'Kubernetes rejected a call because the object does not exist.',
    KubeImmutable: 'Kubernetes rejected a call because the object is immutable.',
    KubeQuotaExceeded: 'Kubernetes rejected a call because a quota is used up.',
    KubeNamespaceTerminating: 'Kubernetes rejected a call because the namespace is being deleted.',
  },
  platform: {
    ReleaseNotFound: 'There is no such HelmRelease.',
    ProjectionNotFound: 'There is no such TenantProjection.',
    ReleaseTerminating: 'The HelmRelease is being deleted.',
    AccountsCollide: 'Two usernames map to the name of one Credential.',
    DefinitionWrong: 'An ApplicationDefinition is invalid.',
    DefinitionsAmbiguous: 'Several ApplicationDefinitions define the same kind.',
    WebhookFailed: "A definition's webhook has failed.",
    SyncRefused: 'Kubernetes rejected a write during the sync of a HelmRelease, which may be partly done.',
    AnchorRefused:
      'Kubernetes rejected a write during the sync of a TenantProjection, which may be partly done.',
  },
}
