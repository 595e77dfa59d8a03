import { isBearerToken } from '../core/bearer.ts'
import { textAt } from '../core/json.ts'
import { baseOf, isName, pathOf } from './address.ts'
import { outcomeOf, type Verb } from './advice.ts'
import type { Credential, CredentialList, Issued, Minted, Synced } from './api.ts'
import { requestOf, send } from './call.ts'
import type { ClientFailure, Outcome, Silence } from './failure.ts'
import { aborted, noToken, noTokenSource } from './silence.ts'

export type { Condition, Credential, CredentialList, Issued, Minted, Synced } from './api.ts'
export type { ClientFailure, ForeignAnswer, Outcome, Refusal, Retry, Silence } from './failure.ts'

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

/** What went wrong, whether the change may have been stored, and what to do. */
export type Failure = ClientFailure & Outcome

/** `warnings` holds the response's Warning headers, also after a refusal. */
export type Answer<T> =
  | { readonly ok: true; readonly value: T; readonly warnings: readonly string[] }
  | { readonly ok: false; readonly failure: Failure; readonly warnings: readonly string[] }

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

interface Call {
  readonly verb: Verb
  /** Below `namespaces/`. */
  readonly path: readonly string[]
  readonly query?: Readonly<Record<string, string | undefined>>
  /** A request with a body is a POST. */
  readonly body?: object
  readonly signal?: AbortSignal | undefined
  /** The response's apiVersion, if it differs from the request's. */
  readonly answeredAs?: string
  readonly kind: string
  readonly isWhole?: (body: unknown) => boolean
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
  const { fetch = (request: Request) => globalThis.fetch(request) } = options
  const apiVersion = apiVersionOf(options.group)
  const base = baseOf(options.baseUrl)

  async function call<T>({ verb, kind, answeredAs = apiVersion, isWhole = () => true, ...asked }: Call) {
    const failed = (failure: ClientFailure, retryAfter?: string | null, warnings: readonly string[] = []) =>
      ({ ok: false, failure: { ...failure, ...outcomeOf(failure, { verb, retryAfter }) }, warnings }) as const
    const address = `${base}/apis/${apiVersion}/namespaces/${pathOf(...asked.path)}`
    const said = await unlessAborted(() => tokenOf(options.token), asked.signal)
    if (said === undefined || asked.signal?.aborted) return failed(aborted)
    if (!said.ok) return failed(said.silence)
    const request = requestOf(address, { ...asked, token: said.token })
    const received = await send(fetch, request, { apiVersion: answeredAs, kind, isWhole })
    if (!received.ok) return failed(received.failure, received.retryAfter, received.warnings)
    return { ok: true, value: received.body as T, warnings: received.warnings } as const
  }

  const issue =
    (verb: 'mint' | 'revoke') =>
    async <T extends Issued>(
      { namespace, name }: Address,
      { preconditions, dryRun = false, waitSeconds, signal }: IssueOptions = {},
    ): Promise<Answer<T>> =>
      call<T>({
        verb: dryRun ? 'read' : verb,
        path: [namespace, 'credentials', name, verb],
        query: { dryRun: dryRun ? 'All' : undefined },
        body: { apiVersion, kind: 'CredentialRequest', spec: { ...specOf(preconditions), waitSeconds } },
        signal,
        kind: 'CredentialRequest',
        isWhole: (body) => isIssued(body) && (dryRun || verb === 'revoke' || hasPassword(body)),
      })

  return {
    list: (namespace, { limit, signal, ...selection } = {}) =>
      call<CredentialList>({
        verb: 'read',
        path: [namespace, 'credentials'],
        query: { ...selection, limit: limit === undefined ? undefined : String(limit) },
        signal,
        kind: 'CredentialList',
      }),
    get: ({ namespace, name }, { signal } = {}) =>
      call<Credential>({
        verb: 'read',
        path: [namespace, 'credentials', name],
        signal,
        kind: 'Credential',
      }),
    mint: issue('mint'),
    revoke: issue('revoke'),
    sync: ({ namespace, release }, { signal } = {}) =>
      call<Synced>({
        verb: 'read',
        path: [namespace, 'helmreleases', release, 'sync'],
        answeredAs: 'v1',
        body: {},
        signal,
        kind: 'Status',
      }),
  }
}

function apiVersionOf(group = 'core.cozystack.io'): string {
  if (!isName(group)) throw new TypeError('group is not a valid API group, such as core.cozystack.io')
  return `${group}/v1alpha1`
}

function specOf(preconditions: Preconditions | undefined): object {
  for (const [field, value] of Object.entries(preconditions ?? {})) {
    if (typeof value !== 'string')
      throw new TypeError(`preconditions.${field} must be a string: it would guard nothing`)
  }
  return { preconditions }
}

type Said = { readonly ok: true; readonly token?: string } | { readonly ok: false; readonly silence: Silence }

async function tokenOf(source: ClientOptions['token']): Promise<Said> {
  if (source === undefined) return { ok: true }
  try {
    const token = typeof source === 'string' ? source : await source()
    return isBearerToken(token) ? { ok: true, token } : { ok: false, silence: noToken }
  } catch {
    return { ok: false, silence: noTokenSource }
  }
}

/** Resolves to undefined if the signal aborts before the work finishes. */
function unlessAborted<T>(work: () => Promise<T>, signal: AbortSignal | undefined): Promise<T | undefined> {
  if (signal === undefined) return work()
  return new Promise((resolve, reject) => {
    const stop = () => resolve(undefined)
    if (signal.aborted) return stop()
    signal.addEventListener('abort', stop)
    const over = () => signal.removeEventListener('abort', stop)
    work().then(resolve, reject).finally(over)
  })
}

const isIssued = (body: unknown): boolean =>
  Boolean(textAt(body, 'status', 'username')) && Boolean(textAt(body, 'status', 'issuedAt'))

const hasPassword = (body: unknown): boolean => Boolean(textAt(body, 'status', 'password'))
