/**
 * Reads the settings that authenticate callers, for `config.ts`: the OIDC issuers, the senders of hints and ticks, and
 * shared keys.
 */
import { type IssuerConfig, parseAuthenticationConfig } from '../auth/authentication-config.ts'
import type { EventSenders } from '../auth/event-sender.ts'
import { parseJson } from '../core/json.ts'
import type { VariableReader } from './reader.ts'

/** What a runtime offers besides environment variables. A worker offers none of it. */
export interface Host {
  readonly readText?: (path: string) => Promise<string>
  readonly parseYaml?: (text: string) => Promise<unknown>
  /** The cluster's own issuers. Their tokens always go to a TokenReview. */
  readonly serviceAccountIssuers?: readonly string[]
}

const INLINE = 'MINTONCE_AUTHENTICATION_CONFIG'
const FILE = 'MINTONCE_AUTHENTICATION_CONFIG_FILE'

const noFiles = () => Promise.reject(new Error(`this runtime has no files: use ${INLINE}`))
const noYaml = () =>
  Promise.reject(new Error('must be JSON in a worker: convert YAML with "npx yaml --json --single < FILE"'))

export async function readIssuers(read: VariableReader, host: Host): Promise<readonly IssuerConfig[]> {
  const { readText = noFiles, parseYaml = noYaml, serviceAccountIssuers = [] } = host
  const keySetUrls = readKeySetUrls(read, 'MINTONCE_KEY_SET_URLS')
  const [inline, file] = [read.text(INLINE), read.text(FILE)]
  if (inline && file) read.reject(INLINE, `set this or ${FILE}, not both`)
  const name = inline ? INLINE : FILE
  try {
    const text = inline ?? (file && (await readText(file)))
    if (text === undefined) return []
    const document = parseJson(text) ?? (await parseYaml(text))
    const parsed = parseAuthenticationConfig(document, { keySetUrls, serviceAccountIssuers })
    if (parsed.ok) return parsed.issuers
    for (const problem of parsed.problems) read.reject(name, problem)
  } catch (error) {
    read.reject(name, error instanceof Error ? error.message : 'cannot be read')
  }
  return []
}

/** Reads the `issuer=address` pairs that override where an issuer's keys are fetched. */
function readKeySetUrls(read: VariableReader, name: string): ReadonlyMap<string, string> {
  const urls = new Map<string, string>()
  for (const pair of read.words(name)) {
    const [, issuer = '', address = ''] = /^(.+)=(https:\/\/.*)$/.exec(pair) ?? []
    if (!URL.canParse(address))
      read.reject(name, 'must be pairs of https://issuer=https://address, separated by spaces')
    urls.set(issuer, address)
  }
  return urls
}

const AUDIENCE = 'MINTONCE_EVENTS_AUDIENCE'
const SENDERS = 'MINTONCE_EVENTS_SENDERS'

export function readEventSenders(read: VariableReader): EventSenders {
  const keys = readKeys(read, 'MINTONCE_EVENTS_KEYS')
  const [audience, usernames] = [read.text(AUDIENCE), read.list(SENDERS)]
  if (audience && usernames.length === 0)
    read.reject(SENDERS, `must name at least one user beside ${AUDIENCE}`)
  if (!audience && usernames.length > 0) read.reject(AUDIENCE, `must be set beside ${SENDERS}`)
  return { keys, oidc: audience ? { audience, usernames } : undefined }
}

/** The maximum number of keys: the old one and the new one during a rotation. */
const MAX_KEYS = 2
/**
 * Matches a key of at least 16 characters that need no encoding in a bearer token (RFC 6750, section 2.1) or in an
 * event attribute.
 */
const KEY = /^[A-Za-z0-9._~+/=-]{16,}$/

/** Reads up to two keys from a variable. Its error message never quotes a key. */
export function readKeys(read: VariableReader, name: string): readonly string[] {
  const keys = read.words(name)
  if (keys.length <= MAX_KEYS && keys.every((key) => KEY.test(key))) return keys
  read.reject(
    name,
    'must be one or two keys of at least 16 letters, digits and "._~+/=-", separated by white space',
  )
  return []
}
