/** Parses and checks the URLs of an OIDC issuer, both configured ones and the one in its discovery document. */

import { isLoopback } from '../core/loopback.ts'

const CLUSTER_HOST = /^kubernetes\.default(\.svc(\..+)?)?\.?$/
const WELL_KNOWN = '/.well-known/openid-configuration'

/** Parses an absolute URL strictly: `new URL` alone would repair white space and backslashes. */
export const parseStrictUrl = (text: string): URL | undefined =>
  /^[a-z]+:\/\/[^\s\\]+$/i.test(text) && URL.canParse(text) ? new URL(text) : undefined

export const isSecure = ({ protocol, hostname }: URL, allowLoopbackHttp: boolean): boolean =>
  protocol === 'https:' || (allowLoopbackHttp && protocol === 'http:' && isLoopback(hostname))

/** Whether the URL has a username or password. They would be sent to the server, and `fetch` rejects them. */
export const hasCredentials = ({ username, password }: URL): boolean => username !== '' || password !== ''

/** Whether the host is one of kube-apiserver's in-cluster names, which are the usual `--service-account-issuer`. */
export const isClusterHost = ({ hostname }: URL): boolean => CLUSTER_HOST.test(hostname)

export const withoutSlash = (issuer: string): string => issuer.replace(/\/$/, '')

/** Returns the URL of an issuer's discovery document (OpenID Connect Discovery 1.0, section 4.1). */
export const wellKnownUrl = (issuer: string): string => `${withoutSlash(issuer)}${WELL_KNOWN}`
