export interface TlsConfig {
  readonly certFile: string
  readonly keyFile: string
  /** If set, the process writes both files itself. */
  readonly selfSigned?: SelfSignedConfig | undefined
}

export interface SelfSignedConfig {
  /** The Secret that holds the CA. */
  readonly namespace: string
  readonly secretName: string
  /** The names and the lifetime of a serving certificate. */
  readonly dnsNames: readonly string[]
  readonly lifetimeMs: number
}

type Env = Readonly<Record<string, string | undefined>>

const CERT_FILE = 'MINTONCE_TLS_CERT_FILE'
const KEY_FILE = 'MINTONCE_TLS_KEY_FILE'
const CA_SECRET = 'MINTONCE_TLS_CA_SECRET'
const DNS_NAMES = 'MINTONCE_TLS_DNS_NAMES'
const LIFETIME = 'MINTONCE_TLS_LIFETIME_SECONDS'

export const TLS_VARIABLES: readonly string[] = [CERT_FILE, KEY_FILE, CA_SECRET, DNS_NAMES, LIFETIME]

/** The first variable of each pair requires the second. */
const REQUIRES = [
  [CERT_FILE, KEY_FILE],
  [KEY_FILE, CERT_FILE],
  [CA_SECRET, CERT_FILE],
  [DNS_NAMES, CA_SECRET],
  [LIFETIME, CA_SECRET],
] as const

const NAME = /^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$/
const DAY_SECONDS = 86_400

type ReadWhole = (name: string, fallback: number, min: number, max: number) => number

/** Returns undefined for plain HTTP. Adds each mistake to `problems`. */
export function readTls(env: Env, problems: string[], whole: ReadWhole): TlsConfig | undefined {
  for (const [name, required] of REQUIRES) {
    if (env[name] && !env[required]) problems.push(`${required}: must be set beside ${name}`)
  }
  const selfSigned = readSelfSigned(env, problems, whole)
  const [certFile, keyFile] = [env[CERT_FILE], env[KEY_FILE]]
  return certFile && keyFile ? { certFile, keyFile, selfSigned } : undefined
}

function readSelfSigned(env: Env, problems: string[], whole: ReadWhole): SelfSignedConfig | undefined {
  if (!env[CA_SECRET]) return undefined
  const [namespace = '', secretName = '', ...more] = env[CA_SECRET].split('/')
  if (!(NAME.test(namespace) && NAME.test(secretName)) || more.length > 0)
    problems.push(`${CA_SECRET}: must be NAMESPACE/NAME, such as mintonce/mintonce-ca`)
  const dnsNames = (env[DNS_NAMES] ?? '').split(',').map((name) => name.trim())
  if (!dnsNames.every((name) => NAME.test(name)))
    problems.push(`${DNS_NAMES}: must be the DNS names of the Services, separated by commas`)
  const lifetimeMs = whole(LIFETIME, 90 * DAY_SECONDS, 60, 365 * DAY_SECONDS) * 1000
  return { namespace, secretName, dnsNames, lifetimeMs }
}
