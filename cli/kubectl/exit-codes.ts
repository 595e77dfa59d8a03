/**
 * The exit codes of the plugins, and the code, message and hint for each failed call. A failure of the kind `status` is
 * an error response, `silence` means that no response arrived, and `foreign` is a response that came from a proxy or
 * was not understood.
 */
import { constants } from 'node:os'
import { mayBeStored } from '../../src/client/advice.ts'
import type { ClientFailure, Silence } from '../../src/client/client.ts'
import { isUntrusted } from '../../src/core/error-code.ts'
import { visible } from '../../src/core/text.ts'
import type { PluginVerb } from './flags.ts'
import type { ServerOptions } from './server/options.ts'

/** One exit code per kind of failure, so that scripts need not parse messages. */
export const EXIT = {
  done: 0,
  failed: 1,
  usage: 2,
  forbidden: 3,
  notFound: 4,
  conflict: 5,
  unknown: 6,
  unavailable: 7,
  notApplied: 8,
  notReported: 9,
} as const

export type ExitCode = (typeof EXIT)[keyof typeof EXIT]

export const EXIT_MEANINGS: readonly (readonly [ExitCode, string])[] = [
  [EXIT.done, 'The change was stored. If the plugin has waited and printed no note, it is also applied.'],
  [EXIT.failed, 'The request was rejected for another reason, or an error occurred. Nothing was changed.'],
  [
    EXIT.usage,
    'The command line or kubeconfig is invalid, or the password would not be visible. Nothing was changed.',
  ],
  [EXIT.forbidden, 'You are not authenticated or not authorized (401, 403, or a credential plugin failed).'],
  [
    EXIT.notFound,
    'The account does not exist, you have none in the team, or the API is not installed in the cluster.',
  ],
  [
    EXIT.conflict,
    'The Credential changed in the meantime, or conflicts with another object (409). Nothing was changed.',
  ],
  [EXIT.unknown, 'The change might have been stored, but the response was lost. Run the command again.'],
  [
    EXIT.unavailable,
    'The mint service is unreachable or reports overload (408, 429, 503, 504). Nothing was changed. Retry later.',
  ],
  [
    EXIT.notApplied,
    'The change was stored, but is not in effect. After a command that succeeded: its password may still work.',
  ],
  [
    EXIT.notReported,
    'The change was stored, but cannot be confirmed, or a session may have survived the revocation.',
  ],
]

/**
 * The failures that are worth retrying if the call is safe to repeat. Ctrl-C also stops a running kubectl, which
 * results in one of the last two codes.
 */
export const WORTH_RETRYING: readonly ExitCode[] = [EXIT.conflict, EXIT.unknown, EXIT.unavailable]

/** The exit code of a command with several parts is the lowest among their failures. */
export const combineExitCodes = (codes: readonly number[]): number =>
  codes.filter((code) => code !== EXIT.done).toSorted((one, other) => one - other)[0] ?? EXIT.done

export const SIGNALS = ['SIGHUP', 'SIGINT', 'SIGQUIT', 'SIGTERM'] as const

/** Returns the exit code that a shell reports for a signal: 128 plus its number. */
export const signalExitCode = (signal: NodeJS.Signals): number => 128 + constants.signals[signal]

/**
 * A failure with its exit code and a message that is ready to print, for example if kubectl received no response or a
 * check failed before minting.
 */
export class KubectlError extends Error {
  readonly exitCode: ExitCode

  constructor(exitCode: ExitCode, message: string) {
    super(message)
    this.exitCode = exitCode
  }
}

export interface Exit {
  readonly code: ExitCode
  /** The lines for standard error. The only part of a response body that they quote is a Status message. */
  readonly lines: readonly string[]
}

/** The call that a plugin makes, as far as its error messages and hints depend on it. */
export interface Attempt {
  readonly verb: PluginVerb
  readonly name: string
  readonly namespace: string
  readonly group: string
  readonly dryRun: boolean
  /** The options of `--server`. Undefined behind an APIService. */
  readonly server?: ServerOptions | undefined
  /** The namespace as given on the command line. The field is absent if the user did not type the Credential's name. */
  readonly target?: { readonly namespace: string | undefined }
}

/** Maps a failure to an exit code and a message. When in doubt, the outcome is unknown. */
export function chooseExit(failure: ClientFailure | KubectlError, attempt: Attempt): Exit {
  const [code, lines, hint] =
    failure instanceof KubectlError
      ? [failure.exitCode, failure.message.split('\n').map(visible)]
      : [exitCodeOf(failure), [messageOf(failure, attempt)], hintFor(failure, attempt)]
  if (code !== EXIT.unknown)
    return { code, lines: hint === undefined ? lines : [...lines, ...hint.split('\n')] }
  const isOddResponse = attempt.server && !(failure instanceof KubectlError) && failure.kind !== 'status'
  const explained = isOddResponse ? [...lines, CHECK_SERVER] : lines
  // A dry run never stores anything.
  return attempt.dryRun
    ? { code: EXIT.unavailable, lines: explained }
    : { code, lines: [...explained, retryAdvice(attempt)] }
}

const CHECK_SERVER =
  'If this persists, check the scheme and the port of --server, and any gateway in front of the service.'

/** The advice for an unknown outcome. */
export function retryAdvice({ verb, name }: Pick<Attempt, 'verb' | 'name'>): string {
  return verb === 'mint'
    ? `The password of ${name} may have been replaced. Mint again: the newest password is the one that counts.`
    : `The password of ${name} may have been revoked. Revoke again: it does no harm.`
}

function exitCodeOf(failure: ClientFailure): ExitCode {
  if (mayBeStored(failure)) return EXIT.unknown
  if (failure.kind === 'silence') return unsentExitCode(failure)
  return BY_STATUS[failure.code] ?? EXIT.failed
}

function unsentExitCode({ code = '' }: Silence): ExitCode {
  if (code === 'NO_CREDENTIALS') return EXIT.forbidden
  // The kubeconfig has an invalid token or key.
  if (/^ERR_(INVALID|OSSL)_/.test(code)) return EXIT.usage
  return isUntrusted(code) || /^(EPROTO$|ERR_SSL_)/.test(code) ? EXIT.failed : EXIT.unavailable
}

/** The exit code for each HTTP status. It applies only to responses that prove that nothing was stored. */
export const BY_STATUS: Readonly<Record<number, ExitCode>> = {
  401: EXIT.forbidden,
  403: EXIT.forbidden,
  404: EXIT.notFound,
  408: EXIT.unavailable,
  409: EXIT.conflict,
  429: EXIT.unavailable,
  503: EXIT.unavailable,
  504: EXIT.unavailable,
}

/** Formats a failure as an error message, in the style of kubectl. */
function messageOf(failure: ClientFailure, { group }: Attempt): string {
  switch (failure.kind) {
    case 'status':
      return `Error from server (${visible(failure.reason)}): ${visible(failure.message)}`
    case 'silence': {
      const what = failure.neverSent ? 'nothing was sent' : 'no response'
      const why = failure.code === 'ABORT_ERR' ? '--request-timeout ran out' : visible(failure.message)
      return `error: ${what}: ${why}`
    }
    case 'foreign':
      if (failure.undelivered)
        return 'error: kube-apiserver did not reach mintonce; nothing was changed, so try again'
      return failure.code === 404
        ? `error: the cluster serves no ${group}/v1alpha1`
        : `error: ${failure.message}`
  }
}

function hintFor(failure: ClientFailure, attempt: Attempt): string | undefined {
  const { group } = attempt
  if (failure.kind === 'silence') return undefined
  if (failure.kind === 'foreign') {
    if (failure.undelivered || failure.code === 404) {
      return `For details, run "kubectl get apiservice v1alpha1.${group}". To use another API group, set --group.`
    }
    // A Go server answers plain HTTP on a TLS port with 400.
    return failure.code === 400 ? 'Check that the server in the kubeconfig starts with https://.' : undefined
  }
  if (failure.failureCode === 'RouteUnknown')
    return attempt.server
      ? `Check the path in --server. If the server has another API group than ${group}, name it with --group.`
      : `The server does not serve ${group}: name its API group with --group.`
  if (failure.code === 400 && failure.message.includes('strict decoding error: unknown field'))
    return `Nothing was changed, because the server of ${group} does not support that field. Cozystack's own API has no --ttl, --reason, --force or --parallel, and can run a command only with --keep. To use mintonce instead, check --group.`
  // No permission is missing, and the message says what to do.
  if (failure.failureCode === 'PersonBlocked') return undefined
  // These are kube-apiserver's words, which come without a code. They match every impersonation verb of KEP-5284.
  if (failure.code === 403 && failure.message.includes(' cannot impersonate')) {
    return 'RBAC has to let you impersonate them: the verb "impersonate" on users, and on any groups, uids and extras that you name.'
  }
  if (failure.code === 403) return [...adviseOnName(attempt), askForPermission(attempt)].join('\n')
  return failure.code === 404 ? adviseOnName(attempt).join('\n') || undefined : undefined
}

/**
 * Advises the caller to send the error, which names the missing permission, to an administrator. It suggests no role,
 * because a role with that permission would allow far more than most callers need.
 */
function askForPermission({ server }: Attempt): string {
  const advice = 'If you need this permission or had it before, send an administrator this error'
  // With --server, kubectl would print the user of the kubeconfig, who is not the caller.
  return server ? `${advice}.` : `${advice} and the output of "kubectl auth whoami".`
}

/**
 * Explains how to find the right name and namespace. A wrong one looks like a missing permission to a member of a team,
 * and like a missing account to others.
 */
function adviseOnName({ namespace, target }: Attempt): readonly string[] {
  // The caller did not type this name.
  if (!target) return []
  if (target.namespace) return [`"kubectl mint -n ${namespace}" lists your accounts and teams there.`]
  return [
    `You gave no -n, so the namespace was ${namespace}. If the database is in another one, add -n.`,
    '"kubectl mint" without a name lists your accounts and teams.',
  ]
}
