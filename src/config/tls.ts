/**
 * Reads the TLS settings for `config.ts`: the serving certificate, the admission port and the front proxy *pins*. Pins
 * limit which of the cluster's CAs and common names may identify kube-apiserver when it forwards a request.
 */
import type { VariableReader } from './reader.ts'

export interface TlsConfig {
  readonly certFile: string
  readonly keyFile: string
  /** The settings for a self-signed certificate. If they are set, the process writes both files itself. */
  readonly selfSigned?: SelfSignedConfig | undefined
}

export interface SelfSignedConfig {
  /** The Secret that holds the CA. */
  readonly namespace: string
  readonly secretName: string
  /** The names and the validity period of a serving certificate. */
  readonly dnsNames: readonly string[]
  readonly lifetimeMs: number
}

/** Restricts the front proxy configuration of the cluster. An empty list imposes no restriction. */
export interface FrontProxyPins {
  /** SHA-256 of the CA certificates to trust, in lower-case hex. */
  readonly fingerprints: readonly string[]
  readonly names: readonly string[]
}

/** The listener for admission webhooks. */
export interface AdmissionConfig {
  readonly port: number
  /** The PEM file of the client CA. If set, callers must present a client certificate signed by this CA. */
  readonly clientCaFile: string | undefined
}

export const FRONT_PROXY_CA = 'MINTONCE_FRONT_PROXY_CA_SHA256'
export const FRONT_PROXY_NAMES = 'MINTONCE_FRONT_PROXY_NAMES'
const CERT_FILE = 'MINTONCE_TLS_CERT_FILE'
const KEY_FILE = 'MINTONCE_TLS_KEY_FILE'
const CA_SECRET = 'MINTONCE_TLS_CA_SECRET'
const DNS_NAMES = 'MINTONCE_TLS_DNS_NAMES'
const LIFETIME = 'MINTONCE_TLS_LIFETIME_SECONDS'
const ADMISSION_PORT = 'MINTONCE_ADMISSION_PORT'
const CLIENT_CA_FILE = 'MINTONCE_ADMISSION_CLIENT_CA_FILE'

/** Pairs of variables, of which the first requires the second. */
const REQUIRES = [
  [CERT_FILE, KEY_FILE],
  [KEY_FILE, CERT_FILE],
  [CA_SECRET, CERT_FILE],
  [DNS_NAMES, CA_SECRET],
  [LIFETIME, CA_SECRET],
] as const

const NAME = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/
const DAY_SECONDS = 86_400

/** Reads the settings of the serving certificate. Returns undefined for plain HTTP. */
export function readTls(read: VariableReader): TlsConfig | undefined {
  for (const [name, required] of REQUIRES) {
    if (read.text(name) && !read.text(required)) read.reject(required, `must be set beside ${name}`)
  }
  const selfSigned = readSelfSigned(read)
  const [certFile, keyFile] = [read.text(CERT_FILE), read.text(KEY_FILE)]
  return certFile && keyFile ? { certFile, keyFile, selfSigned } : undefined
}

function readSelfSigned(read: VariableReader): SelfSignedConfig | undefined {
  const secret = read.text(CA_SECRET)
  if (!secret) return undefined
  const [namespace = '', secretName = '', ...more] = secret.split('/')
  if (!(NAME.test(namespace) && NAME.test(secretName)) || more.length > 0)
    read.reject(CA_SECRET, 'must be NAMESPACE/NAME, such as mintonce/mintonce-ca')
  const dnsNames = (read.text(DNS_NAMES) ?? '').split(',').map((name) => name.trim())
  if (!dnsNames.every((name) => NAME.test(name)))
    read.reject(DNS_NAMES, 'must be the DNS names of the Services, separated by commas')
  const lifetimeMs = read.whole(LIFETIME, 90 * DAY_SECONDS, 60, 365 * DAY_SECONDS) * 1000
  return { namespace, secretName, dnsNames, lifetimeMs }
}

export function readFrontProxyPins(read: VariableReader): FrontProxyPins {
  // openssl prints a fingerprint in capitals, with colons.
  const fingerprints = read.list(FRONT_PROXY_CA).map((each) => each.replaceAll(':', '').toLowerCase())
  if (!fingerprints.every((each) => /^[0-9a-f]{64}$/.test(each)))
    read.reject(FRONT_PROXY_CA, 'must be SHA-256 fingerprints in hex, separated by commas')
  return { fingerprints, names: read.list(FRONT_PROXY_NAMES) }
}

/** Reads the settings of the admission listener. Returns undefined if no admission port is set. */
export function readAdmission(read: VariableReader): AdmissionConfig | undefined {
  const [port, clientCaFile] = [read.port(ADMISSION_PORT), read.text(CLIENT_CA_FILE)]
  if (port === undefined) {
    if (clientCaFile) read.reject(CLIENT_CA_FILE, `must be set beside ${ADMISSION_PORT}`)
    return undefined
  }
  if (!read.text(CERT_FILE))
    read.reject(ADMISSION_PORT, `needs ${CERT_FILE}: kube-apiserver calls webhooks over TLS only`)
  return { port, clientCaFile }
}
