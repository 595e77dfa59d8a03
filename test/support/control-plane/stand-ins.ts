import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { FUNCTION } from '../backends/api-server.ts'
import type { KeyPair } from '../certificates.ts'
import { type Anything, adminOf } from '../kube.ts'
import { type RunningEntry, startEntry } from '../processes/entry.ts'
import type { ControlPlane } from './start.ts'

/** What a control plane alone does not have, in as much of it as an installation needs: a network, cert-manager, a kubelet. */

const IN = ['-n', FUNCTION.namespace]
export const API_SERVICE = 'apiservice/v1alpha1.credentials.cozystack.io'
const CERTIFICATE = 'certificate/mintonce-apiserver'

/** For the network: in this copy of `deploy/`, the Service is a name for the loopback and a port there. Throws when it finds nothing to change. */
export async function onLoopback(folder: string, port: number): Promise<void> {
  const service = join(folder, 'deploy/standalone/service')
  await edit(join(service, 'api-service.yaml'), '    port: 443\n', `    port: ${port}\n`)
  const local = 'spec:\n  type: ExternalName\n  externalName: localhost\n  selector:\n'
  await edit(join(service, 'services.yaml'), 'spec:\n  selector:\n', local)
}

/** Changes the first place where a file has this text. Throws when there is none. */
export async function edit(file: string, from: string, to: string): Promise<void> {
  const text = await readFile(file, 'utf8')
  if (!text.includes(from)) throw new Error(`${file} has no ${JSON.stringify(from)}`)
  await writeFile(file, text.replace(from, to))
}

/** For cert-manager: issues what the Certificate asks for into its Secret, and puts the CA where the APIService asks for it. */
export async function issueCertificate(plane: ControlPlane): Promise<KeyPair> {
  const { spec } = await read(plane, CERTIFICATE, ...IN)
  const pair = await plane.serverCertificateFor(spec.dnsNames)
  const { metadata } = await read(plane, API_SERVICE)
  const [, wanted] = CERTIFICATE.split('/')
  if (metadata.annotations['cert-manager.io/inject-ca-from'] !== `${FUNCTION.namespace}/${wanted}`) {
    throw new Error('the APIService asks for the CA of another Certificate')
  }
  const files = [`--cert=${pair.certFile}`, `--key=${pair.keyFile}`]
  await succeed(plane, ['create', 'secret', 'tls', spec.secretName, ...files, ...IN])
  const patch = JSON.stringify({ spec: { caBundle: Buffer.from(plane.ca).toString('base64') } })
  await succeed(plane, ['patch', API_SERVICE, '--type=merge', '--patch', patch])
  return pair
}

interface PodOptions {
  readonly port: number
  readonly tls?: KeyPair
  /** The bundle of another build. */
  readonly file?: string
  /** Stronger than those of the container. */
  readonly settings?: Readonly<Record<string, string>>
}

/** For the kubelet: the mint service with the settings of the container in this object, as its ServiceAccount, on this machine. */
export async function startPod(
  plane: ControlPlane,
  owner: string,
  { port, tls, file, settings = {} }: PodOptions,
): Promise<RunningEntry> {
  const { spec } = (await read(plane, owner, ...IN)).spec.template
  const env: readonly { readonly name: string; readonly value: string }[] = spec.containers[0].env
  const tokenFile = join(plane.folder, `pod-${port}.token`)
  await writeFile(tokenFile, await plane.tokenOf(FUNCTION.namespace, spec.serviceAccountName))
  const forProcess = async () => ({ url: plane.url, caFile: plane.caFile, tokenFile })
  return startEntry(
    { forProcess },
    {
      ...Object.fromEntries(env.map(({ name, value }) => [name, value])),
      PORT: String(port),
      MINTONCE_DRAIN_SECONDS: '0',
      ...(tls && { MINTONCE_TLS_CERT_FILE: tls.certFile, MINTONCE_TLS_KEY_FILE: tls.keyFile }),
      ...(tls && { MINTONCE_METRICS_PORT: '0', MINTONCE_ADMISSION_PORT: '0' }),
      ...settings,
    },
    file === undefined ? {} : { file },
  )
}

/** For the kubelet: reports each new pod of mintonce as ready. Returns a function that stops it. */
export function reportPods(plane: ControlPlane): () => Promise<void> {
  const admin = adminOf(plane.adminFetch)
  const pods = `/api/v1/namespaces/${FUNCTION.namespace}/pods`
  const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] }
  let isOver = false

  async function reportPending(): Promise<void> {
    const { items } = await admin.get(pods)
    for (const { metadata } of items.filter((pod: Anything) => pod.status.phase === 'Pending'))
      await admin
        .change(`${pods}/${metadata.name}/status`, (pod) => Object.assign(pod, { status }))
        // A rollout may have deleted the pod.
        .catch(() => undefined)
  }
  async function keepReporting(): Promise<void> {
    for (; !isOver; await sleep(200)) await reportPending()
  }

  const reporting = keepReporting()
  return () => {
    isOver = true
    return reporting
  }
}

/** An object as JSON. Throws when it is not there. */
export async function read(plane: ControlPlane, ...args: readonly string[]): Promise<Anything> {
  return JSON.parse(await succeed(plane, ['get', ...args, '-o', 'json']))
}

/** kubectl as administrator: what it prints. Throws what it complains about. */
export async function succeed(
  { kubectl }: ControlPlane,
  args: readonly string[],
  stdin?: string,
): Promise<string> {
  const { code, stdout, stderr } = await kubectl(args, stdin)
  if (code !== 0) throw new Error(`kubectl ${args.join(' ')}: ${stderr.trim()}`)
  return stdout
}
