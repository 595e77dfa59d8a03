/**
 * Validates the path and the query parameters of a request. `list-query.ts` parses the query of a list or watch.
 * *Target* has two meanings here: `checkTarget` takes the HTTP request target (the path and query as they were sent),
 * and `parseTarget` returns the namespace and name of a Credential.
 */
import { malformed, ok, type Result } from '../core/result.ts'
import type { Target } from '../credentials/account.ts'
import { SECRET_SUFFIX } from '../credentials/naming.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'

/** Matches an absolute path of safe characters, without empty segments. No path of this API needs percent-encoding. */
const SAFE_PATH = /^(\/|(\/[A-Za-z0-9._~:@!$&'()*+,=-]+)+)$/

/** The hint for a request to `/ui` that reaches the API. If the web UI is enabled, it answers a browser first. */
export const NO_WEB_UI =
  'this path is not part of the API. To enable the web UI, see docs/people/web-ui.md. To try it on the sandbox, run "npm run dev" instead of "npm start"'

/**
 * Checks a request target before it is decoded or normalised. A proxy may authorise `.../x/mint/..%2f..%2fb/…` as one
 * object while a URL parser resolves it to another, so such paths are rejected.
 */
export function checkTarget(target: string): Result<undefined> {
  const [path = ''] = target.split('?', 1)
  const dotted = path.split('/').some((segment) => segment === '.' || segment === '..')
  if (SAFE_PATH.test(path) && !dotted) return ok(undefined)
  if (path === '/ui/') return malformed(NO_WEB_UI)
  return malformed(
    'the path must be absolute, without percent-encoding, empty or dot segments, ";" and "\\", and without a slash at its end',
  )
}

/** Validates the namespace in a path. Fails with `request_malformed`. */
export function parseNamespace(namespace = ''): Result<string> {
  if (isDnsLabel(namespace)) return ok(namespace)
  return malformed('the namespace in the path is not a DNS-1123 label')
}

/** The Credential that a path names. Fails with `request_malformed`. */
export function parseTarget(namespace = '', name = ''): Result<Target> {
  const checked = parseNamespace(namespace)
  if (!checked.ok) return checked
  if (isDnsSubdomain(`${name}${SECRET_SUFFIX}`)) return ok({ namespace, name })
  return malformed(
    'the name in the path must be a DNS-1123 subdomain of at most 245 characters, such as "postgres-orders.web". It can differ from the username: list the credentials to find it',
  )
}

export interface Query {
  readonly dryRun: boolean
  readonly fieldValidation: 'Strict' | 'Warn' | 'Ignore'
}

const KNOWN = new Set(['dryRun', 'fieldManager', 'fieldValidation', 'pretty', 'timeout'])
const FIELD_VALIDATION = ['Strict', 'Warn', 'Ignore'] as const

/**
 * Parses the query of a mint, revoke or sync request. kube-apiserver does not validate `dryRun` for aggregated APIs, so
 * anything but a single `All` is rejected. So are unknown parameters: `?dryrun=All` would otherwise mint a real
 * password.
 */
export function parseQuery(parameters: URLSearchParams): Result<Query> {
  const unknown = [...parameters.keys()].find((name) => !KNOWN.has(name))
  if (unknown !== undefined) return malformed(`unknown query parameter ${JSON.stringify(unknown)}`)

  const dryRun = parameters.getAll('dryRun')
  if (dryRun.length > 1 || dryRun.some((value) => value !== 'All')) {
    return malformed('dryRun must be given once, as "All", or not at all')
  }
  const given = parameters.getAll('fieldValidation')
  const fieldValidation = FIELD_VALIDATION.find((each) => each === (given[0] || 'Strict'))
  if (fieldValidation === undefined || given.length > 1) {
    return malformed('fieldValidation must be "Strict", "Warn" or "Ignore", given once')
  }
  return ok({ dryRun: dryRun.length > 0, fieldValidation })
}
