/** `mintonce dev`: runs the mint service locally. */
import { createApp } from '../../src/app.ts'
import type { Config } from '../../src/config/config.ts'
import { withWebUiIfOn } from '../../src/handlers/hosted-web-ui.ts'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import type { Send } from '../../src/k8s/send.ts'
import { startExpiryTimer } from '../../src/node/expiry-timer.ts'
import { type App, serve } from '../../src/node/server.ts'
import { openTls } from '../../src/node/tls.ts'
import { createDeps, servicesFor } from '../shared/command-services.ts'
import { originOf, whyNotListening } from './address.ts'

/**
 * Returns the additional API group that the sandbox serves. With the default group, it is that of the standard
 * installation, which the kubectl plugins use. Otherwise it is just the configured group.
 */
export const extraGroupOf = ({ group }: Config): string =>
  group === 'core.cozystack.io' ? 'credentials.cozystack.io' : group

interface ListenOptions {
  /** Puts the sandbox's web UI in front of the API. */
  readonly addWebUi?: ((app: App) => App) | undefined
  /** An API group to serve in addition to the configured one. `/apis` and `/openapi` do not list it. */
  readonly extraGroup?: string
}

/** Serves the app, over HTTPS if a certificate is configured. */
export async function listen(config: Config, kube: Send, { addWebUi, extraGroup }: ListenOptions = {}) {
  const { group, port, listenAddress: address = '127.0.0.1' } = config
  const { now, log } = createDeps(config)
  const tls = config.tls && (await openTls({ ...config.tls, clientAuthority: () => undefined, now, log }))
  const services = servicesFor(config, kube)
  const api = createApi(services, extraGroup)
  const app = addWebUi?.(api) ?? (await withWebUiIfOn(api, config, log))
  const serving = await serve({ app, group, port, address, drainMs: 0, log, tls }).catch((cause: unknown) => {
    throw new Error(whyNotListening(cause, `${address}:${port}`), { cause })
  })
  const stopExpiry = startExpiryTimer(services.expiry, log)
  const stop = () => {
    stopExpiry()
    return serving.stop()
  }
  return { origin: originOf(serving).replace('http:', tls ? 'https:' : 'http:'), stop }
}

function createApi(services: ReturnType<typeof servicesFor>, extraGroup = services.group): App {
  const main = createApp(services)
  if (extraGroup === services.group) return main
  const extra = createApp({ ...services, group: extraGroup })
  return {
    fetch(request, bindings) {
      const isExtra = `${new URL(request.url).pathname}/`.startsWith(`/apis/${extraGroup}/`)
      return (isExtra ? extra : main).fetch(request, bindings)
    },
  }
}

/**
 * Probes `/readyz`, and prints the response if the server is not ready. This is only a warning, because an unreachable
 * cluster can recover.
 */
export async function warnUnlessReady(origin: string, printError: (text: string) => void): Promise<void> {
  // This process is probing its own port, and sends no credentials.
  const answer = await createHttpsClient(origin, { rejectUnauthorized: false }).fetch(
    new Request(`${origin}/readyz`),
  )
  const text = await answer.text()
  if (!answer.ok) printError(text.trimEnd())
}
