/**
 * Declares what the handlers depend on. `src/services.ts` builds it, and `platform/services.ts` extends it for the
 * platform's routes.
 */
import type { AuthorizeOptions } from '../auth/access-review.ts'
import type { Authenticator, Caller } from '../auth/authenticator.ts'
import type { Deps } from '../core/deps.ts'
import type { Access } from '../core/failure.ts'
import type { Result } from '../core/result.ts'
import type { Expiry } from '../credentials/expiry/expiry.ts'
import type { AccountSource } from '../credentials/find/find-account.ts'
import type { Wait } from '../credentials/view/wait.ts'
import type { Engines } from '../engines/applied.ts'
import type { Kube } from '../k8s/kube.ts'

/** The dependencies of the routes, built once by an entry point. */
export interface Services {
  /** The API group served, for example `core.cozystack.io`. */
  readonly group: string
  /** The total timeout for a mint or revoke request, in milliseconds. */
  readonly deadlineMs: number
  /**
   * How long after the start of a request its write may still begin. This leaves time for the write and the following
   * read before the request times out.
   */
  readonly writeByMs: number
  readonly version: string
  readonly deps: Deps
  readonly kube: Kube
  readonly engines: Engines
  readonly wait: Wait
  readonly expiry: Expiry
  readonly platformAccounts: AccountSource
  /** Whether discovery and OpenAPI list the route that syncs a TenantProjection. */
  readonly hasTrustAnchors: boolean
  /** Identifies the caller. Fails with `unauthenticated` if no authenticator recognizes them. */
  readonly authenticate: (presented: Parameters<Authenticator['authenticate']>[0]) => Promise<Result<Caller>>
  /** Runs an access review. Fails with `forbidden` unless it allows the request. */
  readonly authorize: (
    caller: Caller,
    access: Access,
    options?: AuthorizeOptions,
  ) => Promise<Result<undefined>>
  /** What the runtime still waits for; undefined when it is ready. */
  readonly waitsFor: () => string | undefined
}

export const API_VERSION = 'v1alpha1'
