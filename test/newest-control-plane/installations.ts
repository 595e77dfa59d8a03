/** The mint service with its admission webhooks, on a real control plane. */
import { randomBytes } from 'node:crypto'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createHttpsClient } from '../../src/k8s/node-https.ts'
import { type Backend, GROUP } from '../contract/backend.ts'
import { startRealApiServer } from '../support/backends/real-api-server.ts'
import { workerd } from '../support/backends/workerd.ts'
import { startGateway, TOKEN_FILE, writeAdmissionConfig } from '../support/control-plane/admission-by-url.ts'
import { startAggregated } from '../support/control-plane/aggregated.ts'
import { SERVICE_HOST } from '../support/control-plane/api-service.ts'
import type { ControlPlane } from '../support/control-plane/start.ts'
import { applyWebhooks } from '../support/control-plane/webhooks.ts'
import { type ApiProxy, startApiProxy } from '../support/network/api-proxy.ts'
import { freePorts } from '../support/processes/ports.ts'
import { aggregatedBackend } from './aggregated-backend.ts'

export interface Installation {
  readonly plane: ControlPlane
  readonly backend: Backend
  /** Carries the calls from the mint service to Kubernetes. */
  readonly proxy: ApiProxy
  readonly stop: () => Promise<void>
}

export async function installWorker(): Promise<Installation> {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-admission.'))
  const [port = 0] = await freePorts(1)
  const token = randomBytes(32).toString('hex')
  await writeFile(join(folder, TOKEN_FILE), token)
  const api = await startRealApiServer({ apiServerFlags: [await writeAdmissionConfig({ folder, port })] })
  const proxy = await startApiProxy(api.asFunction)
  const asFunction = createHttpsClient(proxy.url).fetch
  const backend = await workerd({ ...api, asFunction }, { MINTONCE_ADMISSION_TOKENS: token })
  const gateway = await startGateway({ port, caFolder: folder, upstream: backend.origin })
  await applyWebhooks({ ...api.plane, ca: await readFile(join(folder, 'ca.crt'), 'utf8') }, port)
  const stop = async () => {
    gateway.stop()
    await backend.stop().finally(proxy.stop)
    await rm(folder, { recursive: true })
  }
  return { plane: api.plane, backend, proxy, stop }
}

export async function installApiService(): Promise<Installation> {
  const [port = 0] = await freePorts(1)
  let proxy!: ApiProxy
  const aggregated = await startAggregated(async ({ plane, asFunction }) => {
    proxy = await startApiProxy(asFunction)
    const { certFile, keyFile } = await plane.serverCertificateFor([SERVICE_HOST, 'localhost', '127.0.0.1'])
    return {
      MINTONCE_KUBE_URL: proxy.url,
      MINTONCE_ADMISSION_PORT: String(port),
      MINTONCE_TLS_CERT_FILE: certFile,
      MINTONCE_TLS_KEY_FILE: keyFile,
    }
  }, GROUP)
  await applyWebhooks(aggregated.plane, port)
  const backend = aggregatedBackend(aggregated)
  return { plane: aggregated.plane, backend, proxy, stop: () => backend.stop().finally(proxy.stop) }
}
