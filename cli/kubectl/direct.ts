/**
 * The fallback for `kubectl.ts`, which `open.ts` loads if kubectl is missing or would not send the token. It reads the
 * kubeconfig and sends the requests in this process. *kuberc* is kubectl's file of user preferences.
 */

import { homedir } from 'node:os'
import { join } from 'node:path'
import { toExchange } from '../../src/client/exchange.ts'
import { filledAt } from '../../src/core/json.ts'
import { isHttpOnLoopback } from '../../src/core/loopback.ts'
import { readText } from '../../src/k8s/node-files.ts'
import { parseManifests } from '../../src/k8s/node-yaml.ts'
import { VERSION } from '../../src/version.ts'
import { openKubeconfig } from '../shared/k8s/node-kubeconfig.ts'
import { EXIT, KubectlError } from './exit-codes.ts'
import { flagValues } from './flags.ts'
import { readImpersonation } from './impersonation.ts'
import type { Kubectl } from './kubectl.ts'

/** Reaches the cluster without kubectl, as the `mintonce` commands do. */
export async function openDirect(flags: readonly string[], mayPrompt: boolean): Promise<Kubectl> {
  const last = (name: string) => flagValues(flags, name).at(-1)
  const access = await openKubeconfig({
    path: last('kubeconfig'),
    context: last('context'),
    cluster: last('cluster'),
    user: last('user'),
    impersonate: readImpersonation(flags),
    mayPrompt,
  }).catch((error: Error) => {
    throw new KubectlError(EXIT.usage, `error: ${error.message}`)
  })
  if (access.hasPlugin) await checkPluginPolicy()
  const { server, namespace } = access
  async function fetch(request: Request, timeoutMs: number | undefined): Promise<Response> {
    const credentials = await access.credentials(request.signal)
    if (credentials.headers.authorization && server.startsWith('http:') && !isHttpOnLoopback(server))
      throw new KubectlError(EXIT.usage, `error: refusing to send a token to ${server}: use https://`)
    request.headers.set('User-Agent', `kubectl-mintonce/${VERSION}`)
    const signal = timeoutMs && AbortSignal.timeout(timeoutMs)
    return access.fetch(signal ? new Request(request, { signal }) : request, credentials)
  }
  return {
    namespace,
    server,
    exchange: (plain, timeoutMs) => toExchange((request) => fetch(request, timeoutMs))(plain),
  }
}

/**
 * Throws a KubectlError if kuberc restricts credential plugins or cannot be read. Only kubectl knows how to match
 * kuberc's allowlist, so any restriction forbids every credential plugin here.
 */
async function checkPluginPolicy(): Promise<void> {
  const { KUBERC, KUBECTL_KUBERC } = process.env
  if (KUBERC === 'off' || KUBECTL_KUBERC === 'false') return
  const path = KUBERC || join(homedir(), '.kube', 'kuberc')
  const documents = await readText(path)
    .then((text) => parseManifests(text, () => undefined))
    .catch((error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return []
      throw new KubectlError(EXIT.usage, `error: kuberc ${path}: ${error.message}`)
    })
  if (documents.every((each) => (filledAt(each, 'credentialPluginPolicy') ?? 'AllowAll') === 'AllowAll'))
    return
  throw new KubectlError(
    EXIT.forbidden,
    `error: ${path} restricts credential plugins, which requires kubectl on the PATH and an https:// server`,
  )
}
