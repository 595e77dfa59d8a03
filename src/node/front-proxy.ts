/**
 * Sets up the *front* of the main port for `node.ts`, if a serving certificate is configured: TLS and, optionally, the
 * authenticator for requests that kube-apiserver (the *front proxy*) forwards through an APIService. The
 * *request-header CA* signs the client certificate that kube-apiserver presents for those requests.
 */
import type { Authenticator } from '../auth/authenticator.ts'
import { createFrontProxyAuthenticator } from '../auth/front-proxy.ts'
import type { Config } from '../config/config.ts'
import type { TlsConfig } from '../config/tls.ts'
import type { Deps } from '../core/deps.ts'
import { createKube } from '../k8s/adapter.ts'
import { createKubeCall } from '../k8s/call.ts'
import type { Send } from '../k8s/send.ts'
import { createRequestHeaderReader, type RequestHeaderReader } from './request-header.ts'
import { openTls, type Tls } from './tls.ts'

interface Front {
  readonly tls: Tls
  readonly authenticators?: readonly Authenticator[]
  readonly waitsFor?: () => string | undefined
}

type Settings = Pick<
  Config,
  'group' | 'admission' | 'frontProxy' | 'frontProxyPins' | 'kubeTimeoutMs' | 'requestHeaderMaxAgeMs'
>

interface Parts {
  readonly deps: Pick<Deps, 'now' | 'log' | 'metrics'>
  readonly kube: Send
}

/** How often the serving certificate is reloaded and, if it is self-signed, checked for renewal. */
const FILES_AGAIN_MS = 5000
/** The retry interval while there is no usable request-header CA. */
const AUTHORITY_AGAIN_MS = 2000

/**
 * Sets up HTTPS and, if enabled, trust in kube-apiserver's front proxy. Reloads the certificate and the CA when they
 * change. Throws if the certificate is unusable, or if the cluster's front proxy settings would allow impersonation.
 */
export async function openFront(
  files: TlsConfig,
  config: Settings,
  { kube: send, deps }: Parts,
): Promise<Front> {
  const requestHeader = config.frontProxy ? await openRequestHeader(config, { kube: send, deps }) : undefined
  const clientAuthority = () => requestHeader?.current()?.authority
  const excludedAuthority = () => requestHeader?.current()?.userAuthority
  const renew = await openRenewal(files, config, { kube: send, deps })
  const tls = await openTls({ ...files, clientAuthority, excludedAuthority, ...deps })
  const timer = setTimeout(async () => {
    await renew?.()
    await tls.refresh()
    timer.refresh()
  }, FILES_AGAIN_MS).unref()
  if (requestHeader === undefined) return { tls }
  const isInUse = readAgain(requestHeader, tls, config.requestHeaderMaxAgeMs)
  return {
    tls,
    authenticators: [createFrontProxyAuthenticator({ requestHeader: requestHeader.current, log: deps.log })],
    waitsFor: () =>
      requestHeader.current() === undefined || !isInUse() ? 'the request-header CA is not loaded' : undefined,
  }
}

/** Loads the code that issues certificates only when it is enabled. */
async function openRenewal({ selfSigned, ...files }: TlsConfig, config: Settings, { kube, deps }: Parts) {
  if (selfSigned === undefined) return undefined
  const { openSelfSigned } = await import('./self-signed.ts')
  const call = createKubeCall(kube, config.kubeTimeoutMs)
  return openSelfSigned({ ...config, ...files, ...selfSigned, ...deps, call })
}

async function openRequestHeader(
  { kubeTimeoutMs: timeoutMs, frontProxyPins: pins }: Settings,
  { kube: send, deps }: Parts,
): Promise<RequestHeaderReader> {
  const kube = createKube({ ...deps, send, timeoutMs, reportingInstance: '' })
  const requestHeader = createRequestHeaderReader({ kube, log: deps.log, pins })
  const problems = await requestHeader.read()
  if (problems.length === 0) return requestHeader
  const where = 'ConfigMap kube-system/extension-apiserver-authentication'
  throw new Error([`the front proxy cannot be trusted: ${where}:`, ...problems].join('\n  '))
}

/** Keeps reloading the CA. The returned function says whether handshakes already use it. */
function readAgain(requestHeader: RequestHeaderReader, tls: Tls, maxAgeMs: number): () => boolean {
  let isInUse = false
  const next = () => {
    isInUse = requestHeader.current() !== undefined
    setTimeout(
      async () => {
        await requestHeader.read()
        await tls.refresh()
        next()
      },
      isInUse ? maxAgeMs : Math.min(AUTHORITY_AGAIN_MS, maxAgeMs),
    ).unref()
  }
  next()
  return () => isInUse
}
