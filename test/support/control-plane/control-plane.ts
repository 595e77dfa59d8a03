import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Certificates, KeyPair } from '../certificates.ts'
import { APPLY_INPUT, toDocuments } from '../kube.ts'
import { command, type Finished } from '../processes/command.ts'
import type { Binaries } from '../tools/programs.ts'
import { certificateFetch, writeKubeconfig } from './client.ts'
import { compactEtcd, dumpEtcd, readEtcdLog } from './etcd.ts'
import { ISSUER, type Ports } from './settings.ts'

/** No kubelet renews these tokens, and a run of the benchmark outlasts the default of one hour. */
const TOKEN_SECONDS = 24 * 3600

export interface ControlPlane {
  readonly url: string
  readonly caFile: string
  readonly ca: string
  /** The `iss` of its service account tokens. */
  readonly issuer: string
  /** The path of the kubeconfig of an administrator (group system:masters). */
  readonly kubeconfig: string
  /** The path of a kubeconfig with a new client certificate. Names may have up to 64 characters. */
  readonly kubeconfigFor: (user: string, groups: readonly string[]) => Promise<string>
  /** A new client certificate that the API server accepts. */
  readonly clientCertificateFor: (user: string, groups: readonly string[]) => Promise<KeyPair>
  /** A new serving certificate from the API server's own authority. */
  readonly serverCertificateFor: (hosts: readonly string[]) => Promise<KeyPair>
  /** kubectl as the administrator, unless the arguments name another `--kubeconfig`. */
  readonly kubectl: (args: readonly string[], stdin?: string) => Promise<Finished>
  /** Applies objects or YAML server-side. Throws if kubectl fails. */
  readonly apply: (manifests: readonly object[] | string) => Promise<void>
  /** Like `kubectl create token`. The default audience is the API server. */
  readonly tokenOf: (
    namespace: string,
    serviceAccount: string,
    audiences?: readonly string[],
  ) => Promise<string>
  /** Calls the API server as the administrator, ignoring the request's origin. */
  readonly adminFetch: (request: Request) => Promise<Response>
  /** Every key and value that etcd has now. */
  readonly etcdDump: () => Promise<Buffer>
  /** Expires the continue tokens of earlier lists. */
  readonly compactEtcd: () => Promise<void>
  /** etcd's write-ahead log, which holds everything ever written. */
  readonly etcdLog: () => Promise<Buffer>
  /** One JSON event per line. */
  readonly auditLog: () => Promise<string>
  /** The client certificate that the API server presents to aggregated API servers, and its CA. */
  readonly requestHeader: {
    readonly caFile: string
    readonly clientCertFile: string
    readonly clientKeyFile: string
    /** Issues another client certificate from that CA. */
    readonly clientFor: (name: string) => Promise<KeyPair>
  }
  /** Holds its data and logs. */
  readonly folder: string
  readonly binaries: Binaries
  /** Stops its processes and removes its folder. */
  readonly stop: () => Promise<void>
}

/** Creates the clients for a control plane, which does not have to be running yet. */
export async function connect(
  folder: string,
  binaries: Binaries,
  certificates: Certificates,
  ports: Ports,
): Promise<Omit<ControlPlane, 'stop'> & { readonly close: () => void }> {
  const url = `https://127.0.0.1:${ports.apiServer}`
  const { authority, frontProxyAuthority, frontProxyClient } = certificates
  const caFile = authority.certFile
  const kubeconfig = await writeKubeconfig(join(folder, 'admin.kubeconfig'), url, caFile, certificates.admin)
  const admin = await certificateFetch(url, caFile, certificates.admin)
  const kubectl = createKubectl(binaries.kubectl, kubeconfig, folder)

  return {
    url,
    caFile,
    ca: await readFile(caFile, 'utf8'),
    issuer: ISSUER,
    kubeconfig,
    async kubeconfigFor(user, groups) {
      const pair = await certificates.clientFor(user, groups)
      return writeKubeconfig(`${pair.certFile}.kubeconfig`, url, caFile, pair)
    },
    clientCertificateFor: certificates.clientFor,
    serverCertificateFor: certificates.serverFor,
    kubectl,
    async apply(manifests) {
      const { code, stderr } = await kubectl(APPLY_INPUT, toDocuments(manifests))
      if (code !== 0) throw new Error(`kubectl apply: ${stderr.trim()}`)
    },
    tokenOf: (namespace, serviceAccount, audiences) =>
      requestToken(
        admin.fetch,
        `${url}/api/v1/namespaces/${namespace}/serviceaccounts/${serviceAccount}/token`,
        {
          expirationSeconds: TOKEN_SECONDS,
          ...(audiences && { audiences }),
        },
      ),
    adminFetch: (request) => whenCacheIsReady(admin.fetch, request),
    etcdDump: () => dumpEtcd(`http://127.0.0.1:${ports.etcd}`),
    compactEtcd: () => compactEtcd(`http://127.0.0.1:${ports.etcd}`),
    etcdLog: () => readEtcdLog(join(folder, 'etcd')),
    auditLog: () => readFile(join(folder, 'audit.log'), 'utf8'),
    requestHeader: {
      caFile: frontProxyAuthority.certFile,
      clientCertFile: frontProxyClient.certFile,
      clientKeyFile: frontProxyClient.keyFile,
      clientFor: frontProxyAuthority.clientFor,
    },
    folder,
    binaries,
    close: admin.close,
  }
}

function createKubectl(program: string, kubeconfig: string, folder: string): ControlPlane['kubectl'] {
  // kubectl caches discovery by address, and an earlier control plane may have used the same port.
  const env = { KUBECONFIG: kubeconfig, KUBECACHEDIR: join(folder, 'kubectl-cache'), KUBERC: 'off' }
  return (args, stdin) => command(program, args, { env, ...(stdin !== undefined && { stdin }) })
}

/** Until its cache of a new kind is filled, kube-apiserver refuses watches and some lists. Real clients ask again. */
async function whenCacheIsReady(fetch: ControlPlane['adminFetch'], request: Request): Promise<Response> {
  for (; ; await sleep(200)) {
    const response = await fetch(request)
    const isRefusedRead = request.method === 'GET' && response.status === 429
    if (!isRefusedRead || !(await response.clone().text()).includes('storage is (re)initializing'))
      return response
  }
}

async function requestToken(
  adminFetch: ControlPlane['adminFetch'],
  url: string,
  spec: { readonly expirationSeconds: number; readonly audiences?: readonly string[] },
): Promise<string> {
  const body = JSON.stringify({ apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec })
  const headers = { 'content-type': 'application/json' }
  const response = await adminFetch(new Request(url, { method: 'POST', headers, body }))
  if (!response.ok) throw new Error(`no token from ${url}: ${await response.text()}`)
  const { status } = (await response.json()) as { readonly status: { readonly token: string } }
  return status.token
}
