/**
 * Reconstructs an HTTP response from the exit code, output and log of a kubectl that ran with `--raw`. If there was no
 * response, kubectl's error text decides whether nothing was sent or the outcome is unknown.
 */
import type { PlainResponse } from '../../src/client/exchange.ts'
import { own, parseJson, textAt } from '../../src/core/json.ts'
import { toWarningHeader } from '../../src/core/warning-header.ts'
import { EXIT, KubectlError } from './exit-codes.ts'

export interface FinishedProcess {
  /** The exit code, or null if a signal terminated the process. */
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

/**
 * The flag that makes kubectl log the HTTP status and the Status object, but no headers (level 7) or bodies (level 8).
 * The log is needed because kubectl exits with 1 for every failure, and prints the same message for "mintonce is down"
 * and "the response was lost".
 */
export const VERBOSITY = '--v=6'

/**
 * The flag that makes kubectl log DNS lookups and connections too. The log then has headers, with credentials masked,
 * but still no bodies.
 */
export const TRACE = '--vmodule=round_trippers=9'
/**
 * Matches a log line about network activity. It shows that authentication is over, because kubectl uses the network
 * only after its credential plugin has finished.
 */
export const LOGGED_IN = /round_trippers\.go:\d+\] "?HTTP Trace: /

/**
 * The prompt that kubectl prints if the kubeconfig has no credentials. It goes to standard output, where the user
 * cannot see it.
 */
export const USERNAME_PROMPT = 'Please enter Username'

/**
 * Matches kubectl's informational log entries. A value with line breaks is enclosed in `=<` and `>`, and indented by
 * tabs.
 */
const INFO_LINES = /I\d{4} [\d:.]+ +\d+ \S+\.go:\d+\] (?:.*=<\n(?:\t.*\n?)*)?.*\n?/g
/**
 * Matches the line that kubectl logs when a request ends, and captures the HTTP status if there was a response. The
 * format changed in kubectl 1.33.
 */
const REQUEST_ENDED =
  /I\d{4} [\d:.]+ +\d+ round_trippers\.go:\d+\] .*\/v1(?:alpha1)?\/(?:namespaces|credentials|selfsubject)\S* (?:status=")?(\d{3})?/
const STATUS_OBJECT = /\] server response object: .*\[(\{\n[\s\S]*?\n\})\]$/m
const ERROR = /^(error: |Error |Unable to connect |The )[\s\S]*/m
/** Matches the line that kubectl prints for each Warning header. */
const WARNING_LINES = /^Warning: (.*)$/gm

/** Splits kubectl's log at the line that ends the request. `status` is 0 if no response was logged. */
function split(stderr: string) {
  const ended = REQUEST_ENDED.exec(stderr)
  const at = ended?.index ?? stderr.length
  return { before: stderr.slice(0, at), after: stderr.slice(at), status: Number(ended?.[1] ?? 0) }
}

/** What to show while kubectl runs: everything up to the request, such as login prompts. */
export const textForUser = (stderr: string): string => split(stderr).before.replace(INFO_LINES, '')

/** Rebuilds the response that kubectl received. Throws a KubectlError if there was none, or only part of one. */
export function responseOf(finished: FinishedProcess): PlainResponse {
  const warning = [...split(finished.stderr).after.matchAll(WARNING_LINES)]
    .map(([, text = '']) => toWarningHeader(text))
    .join(', ')
  return { ...rebuildResponse(finished), headers: warning ? { warning } : {} }
}

type Rebuilt = Pick<PlainResponse, 'status' | 'text'>

function rebuildResponse({ code, stdout, stderr }: FinishedProcess): Rebuilt {
  const { before, after, status } = split(stderr)
  const message = ERROR.exec(after)?.[0].trim() ?? ''
  if (status >= 300 && status < 400) return { status, text: '' }
  if (code === 0) return { status: 200, text: stdout }
  if (status >= 400) return rebuildRejection(status, parseJson(STATUS_OBJECT.exec(after)?.[1] ?? ''), message)
  if (stdout.startsWith(USERNAME_PROMPT)) {
    throw new KubectlError(EXIT.forbidden, 'error: the kubeconfig has no credentials for this context')
  }
  if (code === 1 && after === '' && BAD_CONFIGURATION.some((pattern) => pattern.test(before))) {
    throw new KubectlError(EXIT.usage, 'Nothing was sent.')
  }
  const unsent = status === 0 ? NEVER_SENT.find(([pattern]) => pattern.test(message)) : undefined
  throw new KubectlError(unsent?.[1] ?? EXIT.unknown, message || 'error: kubectl exited without a response')
}

function rebuildRejection(status: number, logged: unknown, message: string): Rebuilt {
  // kubectl logs no Status for the reason Invalid, and prints a colon even after a cause without a field.
  const invalid = {
    code: status,
    reason: 'Invalid',
    message: message.replace('is invalid: : ', 'is invalid: '),
  }
  const object = logged ?? (status === 422 ? invalid : {})
  const [cause] = [own(own(object, 'details'), 'causes')].flat()
  // client-go makes up a Status for a body that is not one, and keeps the body as the cause.
  return textAt(cause, 'reason') === 'UnexpectedServerResponse'
    ? { status, text: textAt(cause, 'message') ?? '' }
    : { status, text: JSON.stringify({ ...object, kind: 'Status' }) }
}

/** Errors about flags and the kubeconfig, mostly from k8s.io/client-go/tools/clientcmd/validation.go. */
const BAD_CONFIGURATION = [
  /^Error in configuration/m,
  /^error: (unknown flag|--raw |open |stat |tls: |unable to (load|read) |exec plugin: |no Auth Provider)/m,
  /^error: (host must be |no server found |invalid |requesting uid|more than one authentication|specifying a root)/m,
  /^error: .*( does not exist$| (must be|are both) specified for )/m,
]

/** Whether an error of `kubectl proxy` proves that nothing was sent. The proxy gives only the reason. */
export const failedBeforeSending = (reason: string): boolean =>
  NEVER_SENT.some(([pattern]) => pattern.test(`Unable to connect to the server: ${reason}`))

/** Failures that come before the first byte of a request. After any other failure, the outcome is unknown. */
const NEVER_SENT = [
  [/^Unable to connect to the server: getting credentials: /, EXIT.forbidden],
  [/^Unable to connect to the server: net\/http: invalid header field/, EXIT.usage],
  [
    /^Unable to connect to the server: (x509: |tls: failed to verify |tls: first record |http: server gave HTTP )/,
    EXIT.failed,
  ],
  [
    /^Unable to connect to the server: (dial |proxyconnect |socks connect |net\/http: TLS handshake timeout)/,
    EXIT.unavailable,
  ],
  [/^The connection to the server \S+ was refused/, EXIT.unavailable],
] as const
