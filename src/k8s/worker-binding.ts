/** Calls the Kubernetes API through the bindings of a worker, and logs why the calls fail. */
import type { Fetch } from '../core/deps.ts'
import { isCertificateError } from '../core/error-code.ts'
import { isBearerToken } from '../core/headers.ts'

/** Cloudflare's `oidc_tokens` binding. Its tokens are short-lived, and must not be kept across requests. */
interface TokenBinding {
  readonly getToken: () => Promise<string>
}

export interface KubeBindings {
  /** A service binding or a VPC service binding to the Kubernetes API. */
  readonly KUBE: { readonly fetch: Fetch }
  /** The bearer token or its source, if `KUBE` does not authenticate. workerd passes null for an unset variable. */
  readonly KUBE_TOKEN?: string | TokenBinding | null
}

/** Takes a message for the administrator, which never contains a token or the text of an error. */
type Report = (message: string) => void

const NOT_RUNNING =
  'KUBE does not reach a Kubernetes API. With wrangler dev, start "npm run dev:kube", and then restart Wrangler, which reads the KUBE_TOKEN in .dev.vars only at startup'
const NOT_TRUSTED =
  "the certificate of the Kubernetes API is not trusted. Check that the binding KUBE has the cluster's CA, and a hostname that the certificate has"
const TOO_MANY_CALLS =
  'Cloudflare allows no more calls to the Kubernetes API in this invocation. Use the Workers Paid plan, and bind KUBE to a VPC service'
const NO_TOKEN = 'the binding KUBE_TOKEN did not issue a token. Check oidc_tokens in wrangler.toml'
const REJECTED = {
  secret:
    'the Kubernetes API rejected KUBE_TOKEN, which has expired, was deleted or is for another cluster. Replace it with the token from a ServiceAccount token Secret, which does not expire',
  binding:
    'the Kubernetes API rejected a token from the binding KUBE_TOKEN. Check the issuer, the audience and the subject in the authentication configuration of kube-apiserver',
  none: 'the Kubernetes API rejected the worker, and KUBE_TOKEN is not set. Set it, or renew the client certificate of the binding KUBE. If you started "npm run dev:kube" after wrangler dev, restart Wrangler',
}

/**
 * Returns a `fetch` that goes through the bindings. It reports each cause of a failure once, because callers see only
 * that the Kubernetes API is unavailable.
 */
export function fetchThroughBindings({ KUBE, KUBE_TOKEN }: KubeBindings, report: Report): Fetch {
  const reportOnce = withoutRepeats(report)
  const { getToken, rejected } = credentialOf(KUBE_TOKEN, reportOnce)
  return async (unsigned) => {
    const request = getToken ? withToken(unsigned, await getToken()) : unsigned
    const response = await KUBE.fetch(request).catch((error: unknown) => {
      const cause = explain(error)
      if (cause) reportOnce(cause)
      throw error
    })
    if (response.status === 401) reportOnce(rejected)
    // For a service that is not running, wrangler answers 503 in plain text. A Kubernetes API would send JSON.
    if (response.status === 503 && !response.headers.get('Content-Type')?.includes('json'))
      reportOnce(NOT_RUNNING)
    return response
  }
}

interface WorkerCredential extends Partial<TokenBinding> {
  /** What a 401 means. */
  readonly rejected: string
}

function credentialOf(source: KubeBindings['KUBE_TOKEN'], report: Report): WorkerCredential {
  if (source && typeof source !== 'string')
    return { getToken: () => issueToken(source, report), rejected: REJECTED.binding }
  const token = source?.trim() ?? ''
  if (token === '') return { rejected: REJECTED.none }
  // Otherwise `Headers` would throw on every request and quote the token.
  if (!isBearerToken(token))
    throw new Error('bad configuration:\n  KUBE_TOKEN: contains characters that an HTTP header cannot carry')
  return { getToken: async () => token, rejected: REJECTED.secret }
}

async function issueToken(binding: TokenBinding, report: Report): Promise<string> {
  try {
    return await binding.getToken()
  } catch {
    report(NO_TOKEN)
    // The code tells the caller that the request was not sent.
    throw Object.assign(new Error(NO_TOKEN), { code: 'NO_CREDENTIALS' })
  }
}

function withToken(request: Request, token: string): Request {
  const headers = new Headers(request.headers)
  headers.set('Authorization', `Bearer ${token}`)
  return new Request(request, { headers })
}

/**
 * Explains a failed fetch to the administrator, if its cause is a known one. workerd's errors have no code, and workerd
 * does not log them.
 */
function explain(error: unknown): string | undefined {
  const message = error instanceof Error ? error.message : ''
  if (isCertificateError(error)) return NOT_TRUSTED
  if (/too many subrequests/i.test(message)) return TOO_MANY_CALLS
  const [, code] = /ProxyError: ([a-z_]{1,40})\b/.exec(message) ?? []
  return code && `the VPC service of the binding KUBE failed with ${code}. Check the tunnel and the service`
}

function withoutRepeats(report: Report): Report {
  const reported = new Set<string>()
  return (message) => {
    if (!reported.has(message)) report(message)
    reported.add(message)
  }
}
