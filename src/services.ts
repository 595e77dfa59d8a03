/**
 * Builds the dependencies of the mint service's handlers from the settings and a `Runtime`. `node.ts` and `worker.ts`
 * call this once, and `node/command-services.ts` does so for commands. `handlers/services.ts` and
 * `platform/services.ts` describe the result.
 */
import { createAuthorize } from './auth/access-review.ts'
import { authorizationHeader, createAuthenticate } from './auth/authenticate.ts'
import type { Authenticator } from './auth/authenticator.ts'
import { createEventSender } from './auth/event-sender.ts'
import { createJwtAuthenticator } from './auth/jwt.ts'
import { createTokenReviewAuthenticator } from './auth/token-review.ts'
import type { Config } from './config/config.ts'
import type { Deps } from './core/deps.ts'
import type { Get } from './core/get.ts'
import { ok } from './core/result.ts'
import { createExpiry } from './credentials/expiry/expiry.ts'
import { createWait } from './credentials/view/wait.ts'
import { createDefinitionLookup } from './definitions/lookup.ts'
import { createWebhooks, type WebhookFetch } from './definitions/webhook-client.ts'
import { createEngines } from './engines/applied.ts'
import { createKube } from './k8s/adapter.ts'
import type { Kube } from './k8s/kube.ts'
import type { Send } from './k8s/send.ts'
import { createPlatformAccounts } from './platform/accounts/platform-accounts.ts'
import type { PlatformServices } from './platform/services.ts'
import { syncAll } from './platform/sync/sync-all.ts'
import { VERSION } from './version.ts'

/** What differs from one runtime to the next. */
export interface Runtime {
  readonly deps: Deps
  /** Calls the Kubernetes API. */
  readonly kube: Send
  /** Returns a client for a token issuer. It trusts the given CA (PEM), or else the runtime's default CAs. */
  readonly getFor: (certificateAuthority: string | undefined) => Get
  /** Calls the webhooks that definitions name. Undefined if the runtime cannot verify their certificates. */
  readonly webhookFetch?: WebhookFetch
  /** The name of this process, for the `reportingInstance` of its Events. */
  readonly instance: string
  /** Whether requests can share a watch. False if a connection ends with the request that opened it. Waits then poll. */
  readonly canShareWatches?: boolean
  /** Authenticators specific to this runtime. They run first. */
  readonly authenticators?: readonly Authenticator[]
  /** Why the runtime is not ready, or undefined if it is. */
  readonly waitsFor?: () => string | undefined
}

type Settings = Pick<
  Config,
  | 'group'
  | 'audiences'
  | 'issuers'
  | 'clockToleranceSeconds'
  | 'deadlineMs'
  | 'kubeTimeoutMs'
  | 'definitionsMaxAgeMs'
  | 'maxWaits'
  | 'graceMs'
  | 'expiry'
  | 'eventSenders'
  | 'fluxKeys'
  | 'webhookHosts'
  | 'anchors'
>

/** Wires the services together, without any network call. */
export function createServices(
  settings: Settings,
  {
    deps,
    kube: send,
    getFor,
    webhookFetch,
    instance,
    canShareWatches = true,
    authenticators = [],
    waitsFor = () => undefined,
  }: Runtime,
): PlatformServices {
  const { now, log, metrics, keepAlive } = deps
  const { audiences, issuers, clockToleranceSeconds } = settings
  const timeoutMs = settings.kubeTimeoutMs
  const kube = createKube({ send, timeoutMs, reportingInstance: instance, now, metrics, log })
  const engines = createEngines({ kube, now, metrics, keepAlive, timeoutMs, canShareWatches })
  const definitions = createDefinitionLookup({
    kube,
    now,
    keepAlive,
    maxAgeMs: settings.definitionsMaxAgeMs,
    timeoutMs: settings.kubeTimeoutMs,
    webhooks: createWebhooks({
      hosts: settings.webhookHosts,
      connect: webhookFetch,
      randomBytes: deps.randomBytes,
    }),
  })
  const platformAccounts = createPlatformAccounts({ kube, definitions })
  return {
    group: settings.group,
    deadlineMs: settings.deadlineMs,
    writeByMs: settings.deadlineMs - 2 * settings.kubeTimeoutMs,
    version: VERSION,
    deps,
    kube,
    engines,
    wait: createWait({ kube, engines, now, metrics, maxWaits: settings.maxWaits, canShareWatches }),
    definitions,
    platformAccounts,
    expiry: createExpiry({
      kube,
      platformAccounts,
      deps,
      mode: settings.expiry,
      deadlineMs: settings.deadlineMs,
    }),
    // Tried in this order.
    authenticate: createAuthenticate([
      ...authenticators,
      authorizationHeader,
      createJwtAuthenticator({ issuers, getFor, now, log, keepAlive, clockToleranceSeconds }),
      createTokenReviewAuthenticator({ kube, audiences, log }),
    ]),
    authorize: createAuthorize({ kube }),
    graceMs: settings.graceMs,
    self: createSelf(kube),
    syncAll,
    anchors: settings.anchors,
    hasTrustAnchors: settings.anchors !== undefined,
    eventSender: createEventSender(settings.eventSenders, { kube, log }),
    fluxKeys: settings.fluxKeys,
    waitsFor,
  }
}

/** Returns a function that looks up the mint service's own Kubernetes username. It caches the name, but not a failure. */
function createSelf({ whoAmI }: Pick<Kube, 'whoAmI'>): PlatformServices['self'] {
  let known: string | undefined
  return async () => {
    if (known !== undefined) return ok(known)
    const asked = await whoAmI()
    if (asked.ok) known = asked.value
    return asked
  }
}
