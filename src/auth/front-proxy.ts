/**
 * Authenticates the requests that kube-apiserver forwards through an APIService. In that role, kube-apiserver is the
 * *front proxy*: it has already authenticated the user, and names them in headers such as `X-Remote-User`. Only Node
 * uses this authenticator. `node/request-header.ts` loads its configuration.
 */
import type { Deps } from '../core/deps.ts'
import { decodeUtf8Value, type HeaderLines, valuesOf } from '../core/headers.ts'
import { ok, type Result } from '../core/result.ts'
import { cutBytes } from '../core/text.ts'
import {
  type Authenticator,
  type Caller,
  isAnonymous,
  isCleanName,
  unauthenticated,
} from './authenticator.ts'

/**
 * kube-apiserver's front proxy settings, from the ConfigMap `kube-system/extension-apiserver-authentication`.
 * Header names are in lower case.
 */
export interface RequestHeaderConfig {
  /** The CA (PEM) of the front proxy's client certificate. */
  readonly authority: string
  /** The CAs (PEM) of users' certificates. A certificate that they have signed is never the front proxy's. */
  readonly userAuthority: string
  /** Common names that the front proxy's certificate may have. Never empty. */
  readonly allowedNames: readonly string[]
  readonly usernameHeaders: readonly string[]
  readonly uidHeaders: readonly string[]
  readonly groupHeaders: readonly string[]
  readonly extraHeaderPrefixes: readonly string[]
}

interface FrontProxyOptions extends Pick<Deps, 'log'> {
  /** The current configuration. While it is undefined, no front proxy is trusted. */
  readonly requestHeader: () => RequestHeaderConfig | undefined
}

const MAX_NAME_BYTES = 128

/**
 * Identifies the caller by the headers of kube-apiserver's front proxy
 * (`k8s.io/apiserver/pkg/authentication/request/headerrequest`). The headers are trusted only with a client certificate
 * from the request-header CA that has an allowed name. Such a request never falls back to its Authorization header: a
 * missing or ambiguous username is rejected.
 */
export function createFrontProxyAuthenticator({ requestHeader, log }: FrontProxyOptions): Authenticator {
  return {
    name: 'front-proxy',
    authenticate: async ({ clientCertificate, headers }) => {
      const config = requestHeader()
      if (clientCertificate === undefined || config === undefined || headers === undefined) {
        return ok(undefined)
      }
      const { commonName } = clientCertificate
      if (!config.allowedNames.includes(commonName)) {
        // The caller sees a plain 401, so log the cause for the administrator.
        log('warn', 'front_proxy_not_allowed', { commonName: cutBytes(commonName, MAX_NAME_BYTES) })
        return ok(undefined)
      }
      return parseProxiedCaller(headers, config)
    },
  }
}

function parseProxiedCaller(headers: HeaderLines, config: RequestHeaderConfig): Result<Caller> {
  const username = onlyValue(headers, config.usernameHeaders)
  const uid = onlyValue(headers, config.uidHeaders)
  const groups = config.groupHeaders.flatMap((name) => valuesOf(headers, name)).map(decodeUtf8Value)
  const extra = parseProxiedExtra(headers, config.extraHeaderPrefixes)
  if (username === undefined || uid === undefined)
    return unauthenticated('front-proxy: a name is given twice, or is not valid UTF-8')
  if (username === '') return unauthenticated('front-proxy: no username')
  const names = [username, uid, ...groups]
  if (extra === undefined || !names.every((name) => name !== undefined && isCleanName(name))) {
    return unauthenticated('front-proxy: a name has control characters, or is not valid UTF-8')
  }
  const known = groups.filter((group) => group !== undefined && group !== '') as readonly string[]
  if (isAnonymous({ username, groups: known })) return unauthenticated('front-proxy: an anonymous caller')
  return ok({ username, uid: uid || undefined, groups: [...new Set(known)], extra, vouchedBy: 'front-proxy' })
}

/** The value of the first of these headers that is present. Empty if none is; undefined if it is repeated. */
function onlyValue(headers: HeaderLines, names: readonly string[]): string | undefined {
  const values = names.map((name) => valuesOf(headers, name)).find((each) => each.length > 0) ?? ['']
  return values.length > 1 ? undefined : decodeUtf8Value(values[0] ?? '')
}

/** Reads `X-Remote-Extra-<key>`, whose key is percent-encoded. Undefined if a value is not UTF-8. */
function parseProxiedExtra({ lines }: HeaderLines, prefixes: readonly string[]): Caller['extra'] | undefined {
  const extra = new Map<string, string[]>()
  for (const [name, value] of lines) {
    const prefix = prefixes.find((each) => name.startsWith(each))
    if (prefix === undefined) continue
    const text = decodeUtf8Value(value)
    if (text === undefined) return undefined
    const key = unescapeKey(name.slice(prefix.length))
    extra.set(key, [...(extra.get(key) ?? []), text])
  }
  return Object.fromEntries(extra)
}

function unescapeKey(key: string): string {
  try {
    return decodeURIComponent(key)
  } catch {
    return key
  }
}
