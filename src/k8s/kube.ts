/**
 * `Kube`, the interface through which the mint service uses the Kubernetes API. `adapter.ts` implements it. *Engine
 * objects* are the custom resources of a database operator, which the integrations in `src/engines/` read.
 */
import type { Access, Failure, KubeFailure } from '../core/failure.ts'
import type { Json } from '../core/json.ts'
import type { Result } from '../core/result.ts'
import type {
  ApplicationDefinition,
  CredentialTemplate,
  HelmRelease,
  KubeEvent,
  Namespace,
  Secret,
  StoredSecret,
  TenantProjection,
} from './objects.ts'

/** The common options of the calls. A call always has a time limit, and `signal` cancels it earlier. */
export interface KubeCallOptions {
  readonly signal?: AbortSignal
}

export interface WriteOptions extends KubeCallOptions {
  /** The stored Secret, if an update changes its values. They are kept out of the log. */
  readonly replaces?: Secret | undefined
  /** Makes the API server check the write without storing anything. */
  readonly dryRun?: boolean
}

/** Limits a write to the version that was read. Neither field may be empty or `"0"`. */
export interface KubePreconditions {
  readonly uid: string
  readonly resourceVersion: string
}

export interface KubeListOptions extends KubeCallOptions {
  readonly labelSelector?: string
  readonly fieldSelector?: string
  readonly limit?: number
  readonly continue?: string
}

export interface WatchOptions extends Pick<KubeListOptions, 'labelSelector' | 'fieldSelector'> {
  readonly resourceVersion: string
  /** The time after which the API server closes the watch. */
  readonly timeoutSeconds?: number
  /** Closes the watch. */
  readonly signal: AbortSignal
}

/** One event of a watch. The object of a bookmark has only a resourceVersion. */
export type WatchEvent<T> =
  | { readonly type: 'ADDED' | 'MODIFIED' | 'DELETED' | 'BOOKMARK'; readonly object: T }
  | { readonly type: 'ERROR'; readonly failure: KubeFailure }

/** A custom resource of an engine's operator. */
export interface EngineKind {
  readonly apiVersion: string
  readonly kind: string
  readonly plural: string
}

export interface Page<T> {
  readonly items: readonly T[]
  readonly resourceVersion: string
  readonly continue?: string
}

export interface TokenReviewStatus {
  readonly authenticated: unknown
  readonly audiences: readonly string[]
  readonly user: Subject
  /** The API server's explanation of a failed review. It is only for the log. */
  readonly error: string | undefined
}

/** Who an access review is about: `authorization.k8s.io/v1` SubjectAccessReviewSpec. */
export interface Subject {
  readonly username: string
  readonly uid: string | undefined
  readonly groups: readonly string[]
  readonly extra: Readonly<Record<string, readonly string[]>>
}

/** Reads one object. Returns undefined if it does not exist. */
type Get<T, F extends Failure = Failure> = (
  namespace: string,
  name: string,
  options?: KubeCallOptions,
) => Promise<Result<T | undefined, F>>

/** Returns one page, of all namespaces if given none. Fails with `kube_expired` if the `continue` token is too old. */
type List<T> = (namespace: string | undefined, options: KubeListOptions) => Promise<Result<Page<T>>>

/** A PUT guarded by the object's own uid and resourceVersion. */
type Update<T> = (object: T, options?: WriteOptions) => Promise<Result<T>>

/** Every call that the mint service makes to the Kubernetes API. Writes are never retried. */
export interface Kube {
  /**
   * The API server's time, in milliseconds. Use it for every time that is stored or compared with a stored one, and only after
   * a successful call: until then it is the local time. Use the local clock for durations, because this one can jump.
   */
  readonly serverNow: () => number
  readonly getHelmRelease: Get<HelmRelease>
  /** Lists all ApplicationDefinitions, reading every page. */
  readonly listDefinitions: (options?: KubeCallOptions) => Promise<Result<readonly ApplicationDefinition[]>>
  /**
   * Reads a CredentialTemplate. Returns undefined if it does not exist, if the cluster lacks the kind, or if the mint
   * service's role does not include the kind.
   */
  readonly getCredentialTemplate: Get<CredentialTemplate, KubeFailure>
  /** Lists CredentialTemplates. The page is empty if the cluster lacks the kind, or the role does not include it. */
  readonly listCredentialTemplates: List<CredentialTemplate>
  readonly getSecret: Get<StoredSecret>
  readonly listSecrets: List<StoredSecret>
  /**
   * Lists Secrets from the API server's cache, in one page that may be stale. The reason for a rejection is not logged.
   */
  readonly listCachedSecrets: List<StoredSecret>
  /** The namespaces that have a RoleBinding of this name. */
  readonly namespacesBinding: (name: string, options?: KubeCallOptions) => Promise<Result<readonly string[]>>
  readonly watchSecrets: (
    namespace: string | undefined,
    options: WatchOptions,
  ) => Promise<Result<AsyncGenerator<WatchEvent<StoredSecret>>>>
  readonly watchEngineObjects: (
    kind: EngineKind,
    namespace: string | undefined,
    options: WatchOptions,
  ) => Promise<Result<AsyncGenerator<WatchEvent<Json>>>>
  /** With `isCached`, it lists from the API server's cache, in one page that may be stale. */
  readonly listEngineObjects: (
    kind: EngineKind,
    namespace: string | undefined,
    options: KubeListOptions & { readonly isCached?: boolean },
  ) => Promise<Result<Page<Json>>>
  readonly createSecret: (secret: Secret, options?: WriteOptions) => Promise<Result<StoredSecret>>
  readonly updateSecret: Update<StoredSecret>
  readonly deleteSecret: (
    namespace: string,
    name: string,
    preconditions: KubePreconditions,
    options?: WriteOptions,
  ) => Promise<Result<undefined>>
  readonly getNamespace: (name: string, options?: KubeCallOptions) => Promise<Result<Namespace | undefined>>
  readonly listHelmReleases: List<HelmRelease>
  readonly getTenantProjection: Get<TenantProjection>
  readonly listTenantProjections: List<TenantProjection>
  readonly updateTenantProjectionStatus: Update<TenantProjection>
  /** Returns the `data` of a ConfigMap. */
  readonly getConfigMap: Get<Json>
  readonly reviewToken: (
    token: string,
    audiences: readonly string[],
    options?: KubeCallOptions,
  ) => Promise<Result<TokenReviewStatus>>
  /** Asks whether the subject has this access. True only if the response has `allowed: true` and not `denied: true`. */
  readonly reviewAccess: (
    subject: Subject,
    access: Access,
    options?: KubeCallOptions,
  ) => Promise<Result<boolean>>
  /** The username of the mint service itself (`authentication.k8s.io/v1` SelfSubjectReview). */
  readonly whoAmI: (options?: KubeCallOptions) => Promise<Result<string>>
  /**
   * Creates an Event. It takes a local time, and stores the API server's. An Event that already exists counts as
   * success.
   */
  readonly createEvent: (event: KubeEvent, atMilliseconds: number) => Promise<Result<undefined>>
  /** Whether the API server responds at all. */
  readonly ping: (options?: KubeCallOptions) => Promise<Result<undefined>>
}
