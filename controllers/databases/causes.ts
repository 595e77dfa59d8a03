/** Converts a driver's exception to an error that is safe to show. Each kind of server supplies an `ErrorTable`. */
import { fieldAt, joinSentences, type Message, message } from '../core/message.ts'
import { adviseOnRejectedToken } from './admin-token.ts'
import type { Endpoint, HostAndPort } from './endpoint.ts'
import {
  Blocked,
  ConnectionLimit,
  connectionFailed,
  Denied,
  hasNoTls,
  Missing,
  NoFreeConnection,
  nameOf,
  notPrepared,
  Outage,
  Rejection,
  readOnly,
  safeMessage,
  WrongPassword,
} from './errors.ts'

/** One row of an `ErrorTable`. The first row that matches an error is used. */
export interface Cause {
  /** The server's codes for the error. A row without any is for an error of the driver. */
  readonly codes?: readonly (string | number)[]
  /** A pattern that the error's message must match. It distinguishes errors that have the same code. */
  readonly says?: RegExp
  /** PostgreSQL: the function that has raised the error. Unlike the message, it does not depend on `lc_messages`. */
  readonly routine?: string
  /** The row fits only while the operator logs in. */
  readonly atLogin?: true
  /** The row fits only with `adminAuth: token`. */
  readonly withToken?: true
  /** The kind of error to create. */
  readonly is: keyof typeof ERRORS
  /** What to do, in whole sentences. */
  readonly remedy?: Message
}

export interface ErrorTable {
  readonly causes: readonly Cause[]
  /** Returns the server's code for the error. Undefined if the error did not come from the server. */
  readonly codeOf: (error: unknown) => string | number | undefined
}

export interface ErrorContext {
  readonly endpoint: Endpoint
  readonly host: HostAndPort
  readonly isLogin: boolean
  /** Values in the statement, such as verifiers, that must be redacted from the message. */
  readonly secrets?: readonly (string | undefined)[]
}

interface Parts extends ErrorContext {
  readonly error: unknown
  /** The server's message, without secrets. */
  readonly serverMessage: string
  readonly remedy: Message
}

const quote = ({ serverMessage, remedy }: Parts): Message =>
  joinSentences([`The server said: ${serverMessage}.`, remedy])

const describeRejectedLogin = ({ host, serverMessage, remedy }: Parts): Message =>
  joinSentences([message`The server ${nameOf(host)} rejected the admin user: ${serverMessage}.`, remedy])

const AFTER_RESTORE =
  "If the Secret is correct, a restore may have brought back an earlier admin password, or that of another server. In that case, have an administrator set the Secret's password with ALTER USER."

/** Whether the host is in `replicas`, and is not the primary under the same name. */
function isReplicaOf(endpoint: Endpoint, { host, port }: HostAndPort): boolean {
  const isSame = (other: HostAndPort) => other.host === host && other.port === port
  return !isSame(endpoint) && endpoint.replicas.some(isSame)
}

const ERRORS = {
  wrongPassword(parts: Parts) {
    const { adminAuth, password, passwordHint } = parts.endpoint
    const checkSecret = message`Check the Secret in ${fieldAt('server.adminSecret')}.`
    const remedy = joinSentences(
      adminAuth === 'token'
        ? [adviseOnRejectedToken(password), passwordHint]
        : [checkSecret, passwordHint, AFTER_RESTORE, parts.remedy],
    )
    return new WrongPassword('LoginRefused', describeRejectedLogin({ ...parts, remedy }))
  },
  loginRefused: (parts: Parts) => new Outage('LoginRefused', describeRejectedLogin(parts)),
  // The driver's own message recommends an option that the reader cannot set.
  wantsCleartext: (parts: Parts) =>
    new Outage(
      'LoginRefused',
      describeRejectedLogin({ ...parts, serverMessage: 'it asks for the password in cleartext' }),
    ),
  connectionLimit: (parts: Parts) => new ConnectionLimit('LoginRefused', describeRejectedLogin(parts)),
  full: (parts: Parts) => new NoFreeConnection('Unreachable', describeRejectedLogin(parts)),
  lost: ({ endpoint, host, error, serverMessage }: Parts) =>
    connectionFailed(host, error, serverMessage, { isReplica: isReplicaOf(endpoint, host) }),
  noTls: ({ host }: Parts) => hasNoTls(host),
  readOnly: (parts: Parts) => readOnly(parts.host, quote(parts)),
  notPrepared: (parts: Parts) => notPrepared(parts.host, quote(parts)),
  blocked: (parts: Parts) =>
    new Blocked('Pending', message`${parts.remedy} ${quote({ ...parts, remedy: '' })}`),
  denied: (parts: Parts) => new Denied('Failed', quote(parts)),
  missing: (parts: Parts) => new Missing('Pending', quote(parts)),
  rejected: (parts: Parts) => new Rejection('Failed', quote(parts)),
}

/** The causes for errors that match no row of the table. */
const UNKNOWN = {
  ofDriver: { is: 'lost' },
  atLogin: { is: 'loginRefused', remedy: "Look for the reason in the server's log." },
  ofStatement: { is: 'rejected', remedy: 'Correct the account or the server.' },
} as const

/** Converts an exception to a redacted `Outage` or `Rejection`. An error of either type is returned unchanged. */
export function explain(table: ErrorTable, error: unknown, context: ErrorContext): Outage | Rejection {
  if (error instanceof Outage || error instanceof Rejection) return error
  const code = table.codeOf(error)
  // The redacted message cannot be used here, because a password can contain the words that a row matches.
  const original = error instanceof Error ? error.message : ''
  const raisedBy = error instanceof Error && 'routine' in error ? error.routine : undefined

  function fits({ codes, says, routine, atLogin, withToken }: Cause): boolean {
    const hasCode = code === undefined ? codes === undefined : codes?.includes(code) === true
    const fitsAuth = !withToken || context.endpoint.adminAuth === 'token'
    const fitsDetails = (says?.test(original) ?? true) && (routine === undefined || routine === raisedBy)
    return hasCode && fitsAuth && fitsDetails && (context.isLogin || !atLogin)
  }
  const ofServer = context.isLogin ? UNKNOWN.atLogin : UNKNOWN.ofStatement
  const cause: Cause = table.causes.find(fits) ?? (code === undefined ? UNKNOWN.ofDriver : ofServer)

  const serverMessage = safeMessage(error, [context.endpoint.password, ...(context.secrets ?? [])])
  return ERRORS[cause.is]({ ...context, error, serverMessage, remedy: cause.remedy ?? '' })
}
