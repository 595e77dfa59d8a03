/** The parts of deploy/webhooks-by-url/README.md that the reader provides: the control plane and the HTTPS address. */
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { request } from 'node:http'
import { createServer } from 'node:https'
import { join } from 'node:path'
import { pipeline } from 'node:stream'
import { createAuthority } from '../certificates.ts'
import { codeOf } from '../pages/code.ts'

export const ADMISSION_PAGE = 'deploy/webhooks-by-url/README.md'
export const TOKEN_FILE = 'admission.token'

interface AdmissionSetup {
  /** Replaces /etc/kubernetes/admission. */
  readonly folder: string
  /** The loopback port of the HTTPS address. */
  readonly port: number
}

/** The test node has its own mounts and network, so these cannot conflict with another run. */
export const NODE_ADMISSION: AdmissionSetup = { folder: '/run/node/admission', port: 9444 }

/** Adapts a block of the page to this machine. */
export const localize = (block: string, { folder, port }: AdmissionSetup): string =>
  block
    .replaceAll('mintonce.example.org:443', `127.0.0.1:${port}`)
    .replaceAll('/etc/kubernetes/admission', folder)

/** Writes the documented files and returns the flag for kube-apiserver, which reads the token file on first use. */
export async function writeAdmissionConfig(setup: AdmissionSetup): Promise<string> {
  const config = join(setup.folder, 'config.yaml')
  await mkdir(setup.folder, { recursive: true })
  await writeFile(join(setup.folder, 'kubeconfig.yaml'), localize(codeOf('#admission-kubeconfig'), setup))
  await writeFile(config, localize(codeOf('#admission-plugins'), setup))
  return `--admission-control-config-file=${config}`
}

interface GatewayOptions {
  readonly port: number
  /** Receives `ca.crt`. */
  readonly caFolder: string
  /** The plain HTTP origin behind the gateway. */
  readonly upstream: string
  readonly headers?: Readonly<Record<string, string>>
}

export interface Gateway {
  readonly lastAuthorization: () => string | undefined
  readonly stop: () => void
}

/** Terminates TLS in front of the mint service. It never retries a request. */
export async function startGateway({ port, caFolder, upstream, headers }: GatewayOptions): Promise<Gateway> {
  const authority = await createAuthority(caFolder, 'ca')
  const { certFile, keyFile } = await authority.serverFor(['127.0.0.1'])
  const [cert, key] = await Promise.all([readFile(certFile), readFile(keyFile)])
  let authorization: string | undefined
  const server = createServer({ cert, key, keepAliveTimeout: 0 }, (incoming, outgoing) => {
    authorization = incoming.headers.authorization
    const options = { method: incoming.method, headers: { ...incoming.headers, ...headers }, agent: false }
    const forwarded = request(`${upstream}${incoming.url}`, options, (response) =>
      pipeline(response, outgoing.writeHead(response.statusCode ?? 502, response.headers), () => undefined),
    )
    incoming.pipe(forwarded.on('error', () => outgoing.destroy()))
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  return { lastAuthorization: () => authorization, stop: () => server.close().closeAllConnections() }
}
