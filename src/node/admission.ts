/**
 * The separate HTTPS port on which kube-apiserver calls the platform's admission webhooks. `node.ts` opens it if
 * `MINTONCE_ADMISSION_PORT` is set. The routes are in `platform/sync/routes/admission-app.ts`.
 */
import type { Config } from '../config/config.ts'
import type { AdmissionConfig } from '../config/tls.ts'
import { statusResponse } from '../handlers/answer.ts'
import { toStatus } from '../handlers/status.ts'
import { readText } from '../k8s/node-files.ts'
import type { PlatformServices } from '../platform/services.ts'
import { createAdmissionApp } from '../platform/sync/routes/admission-app.ts'
import type { Limits } from './limits.ts'
import { type App, type Serving, serve } from './server.ts'
import { openTls, parseBundle } from './tls.ts'

type Settings = Pick<Config, 'group' | 'listenAddress' | 'drainMs'>

/**
 * The limits of the admission port, which has few callers with large bodies. The bytes fit the largest allowed review
 * and its parsed form.
 */
const LIMITS: Limits = { connections: 100, requests: 80, bytes: 32 * 2 ** 20 }
/**
 * How often the certificate and the client CA are reloaded. The kubelet replaces files of a Secret within a minute or
 * so of the change.
 */
const FILES_AGAIN_MS = 5000

/**
 * Serves the admission webhooks with the main port's certificate. If a client CA is configured, callers need a
 * certificate from it. Throws if a file is unusable or the port is taken.
 */
export async function openAdmission(
  { port, clientCaFile }: AdmissionConfig,
  files: NonNullable<Config['tls']>,
  { group, listenAddress: address, drainMs }: Settings,
  services: PlatformServices,
): Promise<Serving> {
  const { now, log } = services.deps
  let authority = clientCaFile === undefined ? undefined : await readAuthority(clientCaFile)
  const tls = await openTls({ ...files, clientAuthority: () => authority, now, log })
  setInterval(async () => {
    if (clientCaFile !== undefined) {
      authority = await readAuthority(clientCaFile).catch(() => {
        log('warn', 'client_ca_unread', {})
        return authority
      })
    }
    await tls.refresh()
  }, FILES_AGAIN_MS).unref()
  const app = createAdmissionApp(services)
  return serve({
    app: clientCaFile === undefined ? app : knownOnly(app, group),
    group,
    port,
    address,
    drainMs,
    limits: LIMITS,
    log,
    tls,
    event: 'admission_listening',
  })
}

/** Wraps the app so that a request without a verified client certificate gets a 401. */
const knownOnly = (app: App, group: string): App => ({
  fetch: (request, bindings) =>
    bindings.clientCertificate === undefined
      ? statusResponse(
          toStatus({ reason: 'unauthenticated', why: 'no client certificate', hint: CERTIFICATE }, group),
        )
      : app.fetch(request, bindings),
})

const CERTIFICATE = 'this port requires a client certificate from the configured CA'

async function readAuthority(file: string): Promise<string> {
  const pem = await readText(file).catch((cause: unknown) => {
    throw new Error(`no client CA: ${file} cannot be read`, { cause })
  })
  if (parseBundle(pem).length === 0) throw new Error(`no client CA: ${file} has no certificate in PEM`)
  return pem
}
