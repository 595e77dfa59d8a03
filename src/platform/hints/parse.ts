/**
 * Turns a Knative CloudEvent, or the object reference in a Flux notification, into a hint for `routes.ts`. Hints about
 * Secrets and TenantProjections matter only for publishing CA certificates, which `anchors` enables. An ApiServerSource
 * sends either a reference to the changed object (`ref` mode) or the whole object (`resource` mode).
 */
import type { Failure } from '../../core/failure.ts'
import { isObject, own, textAt } from '../../core/json.ts'
import { fail, ok, type Result } from '../../core/result.ts'
import { isDnsLabel, isDnsSubdomain } from '../../k8s/names.ts'
import type { ReleaseName } from '../sync/sync.ts'
import type { CloudEvent } from './cloud-event.ts'

/** An object that may have changed. A hint is not trusted: the object is always read again. */
export type Hint =
  | { readonly is: 'release'; readonly target: ReleaseName }
  | { readonly is: 'projection'; readonly target: { readonly namespace: string; readonly name: string } }
  | { readonly is: 'secret'; readonly target: { readonly namespace: string; readonly secret: string } }
  | { readonly is: 'tick' }

/** The result of following hints. */
export interface Hinted {
  /** The work is still running, possibly in another request. */
  readonly isStillRunning: boolean
  readonly failures: readonly Failure[]
}

/** An unvalidated ObjectReference. */
interface Reference {
  readonly apiVersion: string | undefined
  readonly kind: string | undefined
  readonly namespace: string | undefined
  readonly name: string | undefined
}

/** The event types of a Knative ApiServerSource, in either mode. */
const API_SERVER_EVENT = /^dev\.knative\.apiserver\.(ref|resource)\.(add|update|delete)$/
/** The event type of a Knative PingSource. */
const PING_EVENT = 'dev.knative.sources.ping'
const RELEASE_GROUP = 'helm.toolkit.fluxcd.io/'
const PROJECTION_GROUP = 'internal.cozystack.io/'
/** Matches the names of account Secrets and Helm's release Secrets, which change often and never hold a CA. */
const NO_SOURCE = /\.account$|^sh\.helm\.release\.v1\./

/**
 * Returns the hint in an event, or undefined for an irrelevant type or kind. Secrets and TenantProjections count only
 * with `anchors`. Fails with `request_malformed` for an invalid name.
 */
export function parseHint(event: CloudEvent, { anchors = false } = {}): Result<Hint | undefined> {
  if (event.type === PING_EVENT) return ok({ is: 'tick' })
  const [, mode] = API_SERVER_EVENT.exec(event.type) ?? []
  if (mode === undefined) return ok(undefined)
  const reference = referenceIn(event)
  if (!anchors || reference.kind === 'HelmRelease') return hintAt(reference)
  // Resource mode puts a Secret's data into the event, so it is deliberately unsupported.
  return reference.kind === 'Secret' && mode !== 'ref' ? ok(undefined) : anchorHintAt(reference)
}

/** The hint for a reference to a HelmRelease. The apiVersion is optional. */
export function hintAt({ apiVersion, kind, namespace = '', name = '' }: Reference): Result<Hint | undefined> {
  const isRelease = kind === 'HelmRelease' && (apiVersion ?? RELEASE_GROUP).startsWith(RELEASE_GROUP)
  if (!isRelease) return ok(undefined)
  if (isDnsLabel(namespace) && isDnsSubdomain(name)) {
    return ok({ is: 'release', target: { namespace, release: name } })
  }
  return malformed('HelmRelease')
}

function anchorHintAt({ apiVersion, kind, namespace = '', name = '' }: Reference): Result<Hint | undefined> {
  const isProjection =
    kind === 'TenantProjection' && (apiVersion ?? PROJECTION_GROUP).startsWith(PROJECTION_GROUP)
  const isSecret = kind === 'Secret' && (apiVersion ?? 'v1') === 'v1'
  if (!isProjection && !isSecret) return ok(undefined)
  if (!isDnsLabel(namespace) || !isDnsSubdomain(name)) return malformed(kind)
  if (isProjection) return ok({ is: 'projection', target: { namespace, name } })
  return ok(NO_SOURCE.test(name) ? undefined : { is: 'secret', target: { namespace, secret: name } })
}

const malformed = (kind: string): Result<never> =>
  fail({ reason: 'request_malformed', message: `namespace and name of the ${kind} must be DNS names` })

export const referenceAt = (value: unknown): Reference => ({
  apiVersion: textAt(value, 'apiVersion'),
  kind: textAt(value, 'kind'),
  namespace: textAt(value, 'namespace'),
  name: textAt(value, 'name'),
})

/**
 * Returns the object that an event is about. Prefers the extension attributes. Older sources set none, and send a
 * reference or the whole object as data.
 */
function referenceIn(event: CloudEvent): Reference {
  const { attribute } = event
  if (attribute('kind') !== undefined && attribute('name') !== undefined) {
    return {
      apiVersion: attribute('apiversion'),
      kind: attribute('kind'),
      namespace: attribute('namespace'),
      name: attribute('name'),
    }
  }
  const { data } = event
  const metadata = own(data, 'metadata')
  const { apiVersion, kind } = referenceAt(data)
  return { ...referenceAt(isObject(metadata) ? metadata : data), apiVersion, kind }
}
