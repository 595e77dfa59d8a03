import { filledAt } from '../core/json.ts'
import { baseOf, isName, pathOf } from './address.ts'
import type { Credential, CredentialList, Issued, Minted, Synced } from './api.ts'
import { type Call, send } from './call.ts'
import type { Answer } from './failure.ts'

export type { Condition, Credential, CredentialList, Issued, Minted, Synced } from './api.ts'
export type {
  Answer,
  ClientFailure,
  Failure,
  FailureCode,
  ForeignAnswer,
  Outcome,
  Refusal,
  Retry,
  Silence,
} from './failure.ts'

export interface ClientOptions {
  /**
   * `https://host:port`, optionally with a path. In a browser it defaults to the page's origin, which is the only one that
   * works: the API sends no CORS headers.
   */
  readonly baseUrl?: string | undefined
  /**
   * A bearer token with an audience that mintonce accepts, or a function that is called before each request. Omit it if
   * `fetch` authenticates.
   */
  readonly token?: string | (() => string | Promise<string>) | undefined
  /** Defaults to the global fetch. It must never repeat a request. */
  readonly fetch?: ((request: Request) => Promise<Response>) | undefined
  /** The API group that is served: `core.cozystack.io`, or `credentials.cozystack.io` behind an APIService. */
  readonly group?: string | undefined
}

export interface Address {
  readonly namespace: string
  /** The Credential's name: a DNS subdomain. For an application's account, `<release>.<account>`. */
  readonly name: string
}

export interface ReleaseAddress {
  readonly namespace: string
  /** The name of the HelmRelease. */
  readonly release: string
}

export interface CallOptions {
  /** Stops waiting. A mint that was already sent may still be stored, and its password is lost. */
  readonly signal?: AbortSignal | undefined
}

export interface ListOptions extends CallOptions {
  readonly labelSelector?: string | undefined
  readonly limit?: number | undefined
  readonly continue?: string | undefined
}

/** A field that is present but undefined throws, because it would guard nothing. */
export interface Preconditions {
  readonly resourceVersion?: string
  readonly uid?: string
}

export interface IssueOptions extends CallOptions {
  /** If the Credential no longer matches, nothing is written and the response is a 409. */
  readonly preconditions?: Preconditions | undefined
  /** Everything is checked, nothing is stored, and no password is shown. */
  readonly dryRun?: boolean | undefined
  /** 1 to 30: respond when the engine has applied the change, or after this time. See `status.applied`. */
  readonly waitSeconds?: number | undefined
  /**
   * `NAMESPACE/NAME` of the Login that gets the password, or `""` for none. The call fails with `DeliveryMismatch` if the
   * Credential's `spec.deliverTo` does not agree. A server that is too old to compare them refuses the call.
   */
  readonly deliverTo?: string | undefined
  /** Mints even if a Login gets the account's password. It cannot be combined with a non-empty `deliverTo`. */
  readonly force?: boolean | undefined
  /**
   * For a mint, 10 or more: mintonce revokes the password after this time. See `status.expiresAt`. A server that would not
   * end the password refuses the call.
   */
  readonly expirationSeconds?: number | undefined
}

/** Never retries, because each mint replaces the password. Rejects with a TypeError for an invalid name or precondition. */
export interface Client {
  readonly list: (namespace: string, options?: ListOptions) => Promise<Answer<CredentialList>>
  readonly get: (address: Address, options?: CallOptions) => Promise<Answer<Credential>>
  readonly mint: {
    (
      address: Address,
      options?: IssueOptions & { readonly dryRun?: false | undefined },
    ): Promise<Answer<Minted>>
    (address: Address, options?: IssueOptions): Promise<Answer<Issued>>
  }
  readonly revoke: (address: Address, options?: IssueOptions) => Promise<Answer<Issued>>
  readonly sync: (address: ReleaseAddress, options?: CallOptions) => Promise<Answer<Synced>>
}

/**
 * Creates a typed client for the mintonce API.
 *
 * @example
 * ```ts
 * import { createClient } from 'mintonce/client'
 *
 * const mintonce = createClient({ baseUrl: 'https://mintonce.example.org', token })
 * const minted = await mintonce.mint({ namespace: 'tenant-acme', name: 'postgres-orders.web' })
 * if (minted.ok) await connect(minted.value.status.username, minted.value.status.password)
 * else if (minted.failure.outcome === 'unknown') alert('mint again: the newest password is the one that counts')
 * ```
 */
export function createClient(options: ClientOptions = {}): Client {
  // Wrapped, because browsers and workerd require the global object as `this`.
  const { fetch = (request: Request) => globalThis.fetch(request), group = 'core.cozystack.io' } = options
  if (!isName(group)) throw new TypeError('group is not a valid API group, such as core.cozystack.io')
  const apiVersion = `${group}/v1alpha1`
  const base = `${baseOf(options.baseUrl)}/apis/${apiVersion}/namespaces`

  const call = async <T>(path: readonly string[], kind: string, more: Partial<Call>) =>
    send<T>(fetch, options.token, { url: `${base}/${pathOf(...path)}`, apiVersion, kind, ...more })

  const issue =
    (verb: 'mint' | 'revoke') =>
    async <T extends Issued>(
      { namespace, name }: Address,
      {
        preconditions,
        dryRun = false,
        waitSeconds,
        deliverTo,
        force,
        expirationSeconds,
        signal,
      }: IssueOptions = {},
    ): Promise<Answer<T>> => {
      checkPreconditions(preconditions)
      const required = ['username', 'issuedAt', ...(verb === 'mint' && !dryRun ? ['password'] : [])]
      // An older server would refuse `force: false` as an unknown field.
      const spec = { preconditions, waitSeconds, deliverTo, force: force || undefined, expirationSeconds }
      return call<T>([namespace, 'credentials', name, verb], 'CredentialRequest', {
        verb: dryRun ? 'read' : verb,
        query: {
          dryRun: dryRun ? 'All' : undefined,
          // An older server must refuse these fields, not ignore them and write without consent or a deadline.
          fieldValidation: (deliverTo ?? expirationSeconds) === undefined ? undefined : 'Strict',
        },
        body: { apiVersion, kind: 'CredentialRequest', spec },
        signal,
        isComplete: (body) => required.every((field) => filledAt(body, 'status', field)),
      })
    }

  return {
    list: (namespace, { limit, signal, ...selection } = {}) =>
      call([namespace, 'credentials'], 'CredentialList', { query: { ...selection, limit }, signal }),
    get: ({ namespace, name }, { signal } = {}) =>
      call([namespace, 'credentials', name], 'Credential', { signal }),
    mint: issue('mint'),
    revoke: issue('revoke'),
    sync: ({ namespace, release }, { signal } = {}) =>
      call([namespace, 'helmreleases', release, 'sync'], 'Status', { apiVersion: 'v1', body: {}, signal }),
  }
}

function checkPreconditions(preconditions: Preconditions | undefined): void {
  for (const [field, value] of Object.entries(preconditions ?? {})) {
    if (typeof value !== 'string')
      throw new TypeError(`preconditions.${field} must be a string: it would guard nothing`)
  }
}
