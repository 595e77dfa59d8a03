/**
 * The HTTP side of a watch of Credentials: its limits, its duration and the encoding of its events, which come from
 * `credentials/view/watch.ts`. A *bookmark* is an event that carries only a resourceVersion. `slot` is the watch's
 * share of the limits, and is unrelated to the slots of a team.
 */
import type { Context } from 'hono'
import type { Deps } from '../core/deps.ts'
import { createQuota } from '../core/quota.ts'
import { utf8 } from '../core/text.ts'
import { timeLimit } from '../core/time-limit.ts'
import { visibleSecrets } from '../credentials/chosen-namespaces.ts'
import type { Member } from '../credentials/team/member.ts'
import { watchOwnCredential } from '../credentials/team/view.ts'
import { showingTemplateConsent } from '../credentials/view/template-consent.ts'
import { watchCredentials } from '../credentials/view/watch.ts'
import type { CredentialEvent } from '../credentials/view/watch-events.ts'
import type { Kube } from '../k8s/kube.ts'
import { watchRenewing } from '../k8s/renewing-watch.ts'
import { JSON_HEADERS, reject, statusBody, warningHeaders } from './answer.ts'
import type { Env } from './context.ts'
import type { WatchQuery } from './list-query.ts'
import { listingInTurns, type TakeTurn } from './list-turns.ts'
import type { Presentation } from './presentation.ts'
import type { Services } from './services.ts'
import { toStatus } from './status.ts'

/** The limits for all watches of one process together. They leave connections and memory for mint requests. */
const LIMITS = { count: 250, bytes: 20 * 2 ** 20 }
/**
 * The maximum duration of a watch, after which clients start another. It must end eventually, because permissions are
 * checked only at the start.
 */
const MAX_SECONDS = 1800

interface WatchRequest extends WatchQuery {
  readonly namespace: string | undefined
  readonly selectors: { readonly labelSelector: string; readonly fieldSelector?: string }
  /** The caller's own account. Only set if the selector names a team. */
  readonly member: Member | undefined
  /** Whether it selects at most one Credential. */
  readonly isSingle: boolean
  readonly format: Presentation
}

/** Streams the events of `GET …/credentials?watch`, one line each. The caller is already authorised. */
export function createWatcher(services: Services, takeTurn: TakeTurn) {
  const { now } = services.deps
  const quota = createQuota(LIMITS, now)
  services.deps.metrics.trackOpen('watches', quota.count)

  return async (c: Context<Env>, request: WatchRequest): Promise<Response> => {
    const { allowsBookmarks, isSingle } = request
    const { isTable } = request.format
    const { username } = c.get('caller')
    const sendsBookmarks = allowsBookmarks && !isTable
    const hasHeartbeat = request.wantsHeartbeat && sendsBookmarks
    const lifetimeMs = chooseLifetimeMs(request, hasHeartbeat)
    const slot = quota.acquire(username, now() + lifetimeMs)
    if (!slot) return reject(c, { reason: 'overloaded' })
    const { signal, abort } = timeLimit(lifetimeMs, c.env.stopping)
    const end = () => {
      slot.release()
      abort()
    }
    for (const each of [signal, c.req.raw.signal]) each.addEventListener('abort', end)
    if (c.req.raw.signal.aborted) end()

    const secrets = showingTemplateConsent(visibleSecrets(services.kube), services.kube)
    const kube = isSingle ? secrets : listingInTurns(secrets, () => takeTurn(username, signal))
    const { member } = request
    const selectors = {
      ...request.selectors,
      ...(member && { fieldSelector: `metadata.name=${member.secretName}` }),
    }
    const watched = await watchCredentials(
      { kube: hasHeartbeat ? withRenewingWatches(kube, now) : kube, engines: services.engines },
      { ...request, selectors, isQuiet: isTable, reserve: slot.reserve, signal },
    )
    if (!watched.ok) {
      end()
      return reject(c, c.req.raw.signal.aborted ? { reason: 'caller_gone' } : watched.failure)
    }
    const events = member
      ? watchOwnCredential(services, member, watched.value, { ...request, signal })
      : watched.value
    // Frees the watch's memory even if the caller has stopped reading.
    signal.addEventListener('abort', () => void events.return(undefined))
    // Events are pulled, so a slow caller slows down the API server's watch instead of filling a buffer.
    const body = new ReadableStream<Uint8Array>({
      cancel: end,
      async pull(controller) {
        let next = await events.next()
        while (!next.done && next.value.type === 'BOOKMARK' && !sendsBookmarks) next = await events.next()
        if (next.done) {
          end()
          return controller.close()
        }
        const object = objectOf(next.value, services.group, request)
        controller.enqueue(utf8(`${JSON.stringify({ type: next.value.type, object })}\n`))
      },
    })
    return new Response(body, {
      headers: {
        ...JSON_HEADERS,
        ...warningHeaders(kube.warnings()),
        'Transfer-Encoding': 'chunked',
        // Otherwise a worker would buffer the events to compress them.
        'Content-Encoding': 'identity',
        // A shutdown ends the watch and closes its connection at once. A proxy would reuse it in between, and lose a request.
        Connection: 'close',
      },
    })
  }
}

function chooseLifetimeMs({ timeoutSeconds }: WatchQuery, hasHeartbeat: boolean): number {
  const isLimited = timeoutSeconds > 0 && !hasHeartbeat
  return (isLimited ? Math.min(timeoutSeconds, MAX_SECONDS) : MAX_SECONDS) * 1000
}

/**
 * Wraps `watchSecrets` so that the watch is renewed regularly. The bookmark of each renewal is passed on as the
 * heartbeat, which therefore covers the connections to both the API server and the caller.
 */
function withRenewingWatches<T extends Pick<Kube, 'watchSecrets'>>(kube: T, now: Deps['now']): T {
  const watchSecrets: Kube['watchSecrets'] = (namespace, options) =>
    watchRenewing((round) => kube.watchSecrets(namespace, round), options, now)
  return { ...kube, watchSecrets }
}

function objectOf(
  event: CredentialEvent,
  group: string,
  { format, marksInitialEvents }: WatchRequest,
): unknown {
  if (event.type === 'ERROR') return statusBody(toStatus(event.failure, group))
  if (event.type !== 'BOOKMARK') return format.one(event.view)
  const annotations =
    event.endsInitialEvents && marksInitialEvents ? { 'k8s.io/initial-events-end': 'true' } : undefined
  return { ...format.typeMeta, metadata: { resourceVersion: event.resourceVersion, annotations } }
}
