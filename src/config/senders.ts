import type { EventSenders } from '../auth/event-sender.ts'

/** The callers that may ask the function to check releases. */
export interface Senders {
  readonly eventSenders: EventSenders
  /** The HMAC keys of Flux's notification-controller. */
  readonly fluxKeys: readonly string[]
}

export const SENDER_VARIABLES = [
  'MINTONCE_EVENTS_KEYS',
  'MINTONCE_EVENTS_AUDIENCE',
  'MINTONCE_EVENTS_SENDERS',
  'MINTONCE_FLUX_KEYS',
] as const

type Env = Readonly<Record<string, string | undefined>>

/** The old key and the new one, during a rotation. */
const MAX_KEYS = 2
/** Characters that need no encoding in a bearer token (RFC 6750, section 2.1) or in an event attribute. */
const KEY = /^[A-Za-z0-9._~+/=-]{16,}$/

/** Adds each mistake to `problems`, without quoting any key. */
export function readSenders(env: Env, problems: string[]): Senders {
  return {
    eventSenders: { keys: readKeys(env, 'MINTONCE_EVENTS_KEYS', problems), oidc: readOidc(env, problems) },
    fluxKeys: readKeys(env, 'MINTONCE_FLUX_KEYS', problems),
  }
}

function readKeys(env: Env, name: string, problems: string[]): readonly string[] {
  const keys = (env[name] ?? '').split(/\s+/).filter((key) => key !== '')
  if (keys.length <= MAX_KEYS && keys.every((key) => KEY.test(key))) return keys
  problems.push(
    `${name}: must be one or two keys of at least 16 letters, digits and "._~+/=-", separated by white space`,
  )
  return []
}

function readOidc(env: Env, problems: string[]): EventSenders['oidc'] {
  const audience = env.MINTONCE_EVENTS_AUDIENCE || undefined
  const usernames = (env.MINTONCE_EVENTS_SENDERS ?? '')
    .split(',')
    .map((username) => username.trim())
    .filter((username) => username !== '')
  if (audience !== undefined && usernames.length > 0) return { audience, usernames }
  if (audience !== undefined) {
    problems.push('MINTONCE_EVENTS_SENDERS: must name at least one user beside MINTONCE_EVENTS_AUDIENCE')
  }
  if (usernames.length > 0) {
    problems.push('MINTONCE_EVENTS_AUDIENCE: must be set beside MINTONCE_EVENTS_SENDERS')
  }
  return undefined
}
