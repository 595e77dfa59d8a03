import type { Login, Outcome } from './rotate.ts'

export interface Endpoint {
  /** The URL up to and including the namespace: `https://host/apis/<group>/v1alpha1/namespaces/<namespace>`. */
  readonly url: string
  /** Called for each request, because the kubelet renews a projected token in place. */
  readonly token: () => Promise<string>
}

/** The version of a Credential, which a later request sends as its precondition. */
export interface Version {
  readonly uid: string
  readonly resourceVersion: string
}

interface Answered {
  readonly kind?: string
  readonly message?: string
  readonly metadata?: { readonly uid?: unknown; readonly resourceVersion?: unknown }
  readonly status?: { readonly username?: unknown; readonly password?: unknown }
}

/** Reads the current version of a Credential. The response never contains a password. */
export async function versionOf(to: Endpoint, credential: string): Promise<Outcome<Version>> {
  const outcome = await call(to, 200, credential)
  if (outcome.kind !== 'Stored') return outcome
  const { uid, resourceVersion } = outcome.value.metadata ?? {}
  if (!isText(uid) || !isText(resourceVersion)) return unknown(`get of ${credential}: not a Credential`)
  return { kind: 'Stored', value: { uid, resourceVersion } }
}

/** Rejected if the Credential has changed since that version. */
export async function mint(to: Endpoint, credential: string, since: Version): Promise<Outcome<Login>> {
  const outcome = await call(to, 201, credential, 'mint', since)
  if (outcome.kind !== 'Stored') return outcome
  const { username, password } = outcome.value.status ?? {}
  if (!isText(username) || !isText(password)) {
    return unknown(`minting ${credential} returned no password`)
  }
  return { kind: 'Stored', value: { credential, username, password } }
}

/** Rejected if the Credential has changed since that version. */
export async function revoke(to: Endpoint, credential: string, since: Version): Promise<Outcome<undefined>> {
  const outcome = await call(to, 201, credential, 'revoke', since)
  return outcome.kind === 'Stored' ? { kind: 'Stored', value: undefined } : outcome
}

const isText = (value: unknown): value is string => typeof value === 'string' && value !== ''

const unknown = (message: string): Outcome<never> => ({ kind: 'Unknown', message })

/**
 * Sends one request without retries, or a GET if there is no verb. Error messages are omitted: they could contain the
 * token.
 */
async function call(
  { url, token }: Endpoint,
  expected: number,
  credential: string,
  verb?: 'mint' | 'revoke',
  preconditions?: Version,
): Promise<Outcome<Answered>> {
  const what = `${verb ?? 'get'} of ${credential}`
  // The response comes when the engine has applied the change, if its operator reports that.
  const body = JSON.stringify({ kind: 'CredentialRequest', spec: { preconditions, waitSeconds: 30 } })
  try {
    const answer = await fetch(`${url}/credentials/${credential}${verb === undefined ? '' : `/${verb}`}`, {
      redirect: 'error',
      headers: { Authorization: `Bearer ${await token()}`, 'Content-Type': 'application/json' },
      ...(verb === undefined ? {} : { method: 'POST', body }),
      signal: AbortSignal.timeout(60_000),
    })
    const answered = ((await answer.json()) ?? {}) as Answered
    if (answer.status === expected) return { kind: 'Stored', value: answered }
    const message = `${what}: ${answer.status} ${answered.message ?? ''}`
    // A Status with a 4xx code means that nothing was stored.
    const isRefused = answered.kind === 'Status' && answer.status >= 400 && answer.status < 500
    return { kind: isRefused ? 'Refused' : 'Unknown', message }
  } catch (error) {
    return unknown(`${what}: ${error instanceof Error ? error.name : 'no answer'}`)
  }
}
