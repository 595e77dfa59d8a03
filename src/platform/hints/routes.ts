/**
 * The routes on which the mint service receives hints and ticks: `/events` for Knative's CloudEvents, `/tick` for a
 * timer, and `/hooks/flux` for Flux's notifications. Each authenticates the sender, and passes the hints to
 * `follow.ts`.
 */
import { type Context, type Handler, Hono } from 'hono'
import { presentedBy } from '../../auth/authenticate.ts'
import type { AuthenticateSender } from '../../auth/event-sender.ts'
import { verifyFluxSignature } from '../../auth/flux-signature.ts'
import type { Failure } from '../../core/failure.ts'
import { isObject, own, parseJson } from '../../core/json.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { fromUtf8 } from '../../core/text.ts'
import { HEADERS, statusResponse } from '../../handlers/answer.ts'
import { MAX_BODY_BYTES, readRawBody } from '../../handlers/body.ts'
import { afterResponse, type Env } from '../../handlers/context.ts'
import { countAs, logged, timeout } from '../../handlers/middleware.ts'
import { toStatus, unavailable } from '../../handlers/status.ts'
import type { PlatformServices } from '../services.ts'
import { type CloudEvent, detectContentMode, headerAttribute, parseCloudEvents } from './cloud-event.ts'
import { createFollowHints, type FollowHints } from './follow.ts'
import { type Hint, type Hinted, hintAt, parseHint, referenceAt } from './parse.ts'

/** Authenticates the sender and returns the hints in the request. */
type ReadHints = (c: Context<Env>) => Promise<Result<readonly Hint[]>>

/** The routes that report a change in the cluster. Each exists only if a sender is configured for it. */
export function hints(services: PlatformServices): Hono<Env> {
  const { eventSender: sender, fluxKeys } = services
  const follow = createFollowHints(services)
  const handlers = (via: string, read: ReadHints) =>
    [
      logged(services, 'hinted', () => ({ via })),
      timeout(services.deadlineMs),
      hintHandler(services, follow, read),
    ] as const

  const app = new Hono<Env>()
  if (sender !== undefined) {
    app.post('/events', countAs('events'), ...handlers('events', (c) => readEvents(services, c, sender)))
    app.post('/tick', countAs('tick'), ...handlers('tick', (c) => readTick(c, sender)))
  }
  if (fluxKeys.length > 0) {
    app.post('/hooks/flux', countAs('events'), ...handlers('flux', (c) => readFluxEvent(services, c)))
  }
  return app
}

const hintHandler =
  ({ deadlineMs }: PlatformServices, follow: FollowHints, read: ReadHints): Handler<Env> =>
  async (c) => {
    const sent = await read(c)
    if (!sent.ok) {
      c.set('failure', sent.failure)
      return failureResponse(c, sent.failure)
    }
    const later = afterResponse(c)
    const work = follow(later, sent.value)
    later(() => work)
    // Knative removes a pod that has no request in progress, so wait as long as a request may take.
    const done = (await Promise.race([work, after(deadlineMs)])) ?? { isStillRunning: true, failures: [] }
    const failures = [...new Set(done.failures.map(({ reason }) => reason))]
    c.set('logFields', { hints: sent.value.length, ...(failures.length > 0 && { failures }) })
    return answerOf(c, done)
  }

/** Reads CloudEvents in binary, structured or batched mode. Events of an unknown type are ignored. */
async function readEvents(
  { anchors }: PlatformServices,
  c: Context<Env>,
  sender: AuthenticateSender,
): Promise<Result<readonly Hint[]>> {
  const events = await authenticatedEvents(c, sender)
  if (!events.ok) return events
  const hints: Hint[] = []
  for (const event of events.value) {
    const hint = parseHint(event, { anchors: anchors !== undefined })
    if (!hint.ok) return hint
    if (hint.value !== undefined) hints.push(hint.value)
  }
  return ok(hints)
}

/** The extension attribute that may carry a key: a source sets it by `ceOverrides`. */
const KEY = 'mintoncekey'
/**
 * The body limit for an authenticated sender. In resource mode an event has the whole HelmRelease, and a batch has
 * many.
 */
const MAX_EVENTS_BYTES = 8 * 1024 * 1024

/**
 * Authenticates the sender and parses the events. If the key is in the events and not in a header, the body has to be
 * read first, so the small limit applies.
 */
async function authenticatedEvents(
  c: Context<Env>,
  authenticate: AuthenticateSender,
): Promise<Result<readonly CloudEvent[]>> {
  const signal = c.get('signal')
  const inHeaders = credentialsOf(c.req.raw.headers)
  const isInBody = detectContentMode(c.req.raw.headers) !== 'binary' && !inHeaders.isPresent
  if (!isInBody) {
    const known = await authenticate({ ...inHeaders.sent, signal })
    if (!known.ok) return known
  }
  const body = await readRawBody(c, isInBody ? MAX_BODY_BYTES : MAX_EVENTS_BYTES)
  if (!body.ok) return body
  const events = parseCloudEvents(c.req.raw.headers, body.value)
  if (!isInBody) return events
  const keys = events.ok ? events.value.map(({ attribute }) => attribute(KEY) ?? '') : []
  const known = await authenticate({ token: undefined, keys, signal })
  return known.ok ? events : known
}

/** Authenticates the sender and returns a tick. The body matters only if it carries the key. */
async function readTick(c: Context<Env>, authenticate: AuthenticateSender): Promise<Result<readonly Hint[]>> {
  if (detectContentMode(c.req.raw.headers) !== 'binary') {
    const events = await authenticatedEvents(c, authenticate)
    return events.ok ? ok([{ is: 'tick' }]) : events
  }
  const known = await authenticate({ ...credentialsOf(c.req.raw.headers).sent, signal: c.get('signal') })
  if (!known.ok) return known
  const body = await readRawBody(c, MAX_BODY_BYTES)
  return body.ok ? ok([{ is: 'tick' }]) : body
}

function credentialsOf(headers: Headers) {
  const presented = presentedBy(headers)
  const key = headerAttribute(headers, KEY)
  return {
    sent: { ...presented, keys: key === undefined ? [] : [key] },
    isPresent: presented.token !== undefined || presented.rejection !== undefined || key !== undefined,
  }
}

/**
 * Reads a notification from Flux's `generic-hmac` Provider. The signature has no timestamp or nonce, so it can be
 * replayed. A replay only syncs the same release again.
 */
async function readFluxEvent(
  { fluxKeys }: PlatformServices,
  c: Context<Env>,
): Promise<Result<readonly Hint[]>> {
  const body = await readRawBody(c, MAX_BODY_BYTES)
  if (!body.ok) return body
  // Verify the raw bytes before parsing them.
  const isSigned = await verifyFluxSignature(fluxKeys, body.value, c.req.raw.headers.get('X-Signature'))
  if (!isSigned) return fail({ reason: 'unauthenticated', why: 'X-Signature matches no configured key' })
  const event = parseJson(fromUtf8(body.value) ?? '')
  if (!isObject(event))
    return fail({ reason: 'request_malformed', message: 'the body must be a JSON object' })
  const hint = hintAt(referenceAt(own(event, 'involvedObject')))
  if (!hint.ok) return hint
  return ok(hint.value === undefined ? [] : [hint.value])
}

/** The failures that a retry would only repeat until a person or a full sync intervenes. */
const PERMANENT: ReadonlySet<Failure['reason']> = new Set<Failure['reason']>([
  'kube_conflict',
  'kube_exists',
  'kube_absent',
  'kube_quota_exceeded',
  'kube_namespace_terminating',
  'kube_immutable',
  'definition_wrong',
  'definitions_ambiguous',
  'value_not_canonical',
])

/** The failures that mean that the API server is unreachable or overloaded. */
const TEMPORARY: ReadonlySet<Failure['reason']> = new Set<Failure['reason']>([
  'kube_overloaded',
  'kube_unreachable',
  'kube_timeout',
  'kube_error',
  'kube_expired',
])

/**
 * Builds the response: an error if a failure is worth a retry, or else 202 while work is running and 204 when it is
 * done. ApiServerSource and PingSource retry only 404, 413, 425, 429, 502, 503 and 504, so a temporary failure must not
 * be a 500. A success has no body, because a broker would take it for a reply event.
 */
function answerOf(c: Context<Env>, { isStillRunning, failures }: Hinted): Response {
  const failed = failures.filter(({ reason }) => !PERMANENT.has(reason))
  const failure = failed.find(({ reason }) => TEMPORARY.has(reason)) ?? failed[0]
  if (failure !== undefined) return failureResponse(c, failure)
  return isStillRunning
    ? new Response(null, { status: 202, headers: { ...HEADERS, 'Content-Length': '0' } })
    : new Response(null, { status: 204, headers: HEADERS })
}

const failureResponse = (c: Context<Env>, failure: Failure): Response =>
  statusResponse(
    TEMPORARY.has(failure.reason)
      ? unavailable('the Kubernetes API is unreachable or overloaded: send this again later')
      : toStatus(failure, c.get('group')),
  )

const after = (milliseconds: number): Promise<undefined> =>
  new Promise((resolve) => {
    AbortSignal.timeout(milliseconds).addEventListener('abort', () => resolve(undefined), { once: true })
  })
