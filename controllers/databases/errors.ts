/**
 * The errors of a connection, `Rejection` and `Outage`, and their subclasses. A driver exception contains the SQL, which
 * can include a verifier. It is never propagated, not even as a `cause`.
 */

import { codeOf, isUntrusted } from '../../src/core/error-code.ts'
import { visible } from '../../src/core/text.ts'
import type { ClusterStatus } from '../../src/k8s/crds/account-set.ts'
import { ExplainedError, fieldAt, type Message, message } from '../core/message.ts'
import type { HostAndPort } from './endpoint.ts'
import type { ServerProblem } from './results.ts'

/** One statement, or an operation on one user, has failed. The connection still works, and the message is safe to show. */
export class Rejection extends ExplainedError {
  /** The user's state in the status. `Pending` means that the operator is waiting for something, such as a lock. */
  readonly state: 'Pending' | 'Failed'
  constructor(state: Rejection['state'], explanation: Message) {
    super(explanation)
    this.state = state
  }
}

/** A statement was blocked by another transaction. */
export class Blocked extends Rejection {}

/** The admin user lacks a privilege for a statement. The code that sent the statement knows which, and adds the remedy. */
export class Denied extends Rejection {}

/** The session, the database, the table or the procedure does not exist. */
export class Missing extends Rejection {}

/** The server cannot be used. The message is safe to show. */
export class Outage extends ExplainedError {
  readonly reason: ServerProblem['reason']
  constructor(reason: Outage['reason'], explanation: Message) {
    super(explanation)
    this.reason = reason
  }
}

/** Another cluster holds the AccountSet's users. `cluster` is absent if this one does not know its id. */
export class OtherCluster extends Outage {
  readonly cluster: ClusterStatus | undefined
  constructor(explanation: Message, cluster: ClusterStatus | undefined) {
    super('OtherCluster', explanation)
    this.cluster = cluster
  }
}

/** The server has rejected the admin password. */
export class WrongPassword extends Outage {}

/** The server has no room for another connection. */
export class NoFreeConnection extends Outage {}

/** The admin user has reached its connection limit. */
export class ConnectionLimit extends NoFreeConnection {}

/**
 * The admin user lacks a privilege that a revocation needs, but it may terminate sessions. A sweep therefore still
 * terminates those of the users that it locks.
 */
export class PartlyPrepared extends Outage {}

export const isTimeout = (error: unknown): boolean => error instanceof Outage && error.reason === 'TimedOut'

export const isUnreachable = (error: unknown): boolean =>
  isTimeout(error) || (error instanceof Outage && error.reason === 'Unreachable')

/** Waits for the work, and returns its `Rejection` if there is one. Any other error is rethrown. */
export async function rejectionOf(work: Promise<unknown>): Promise<Rejection | undefined> {
  try {
    await work
    return undefined
  } catch (error) {
    if (error instanceof Rejection) return error
    throw error
  }
}

const ADMIN_USER_PAGE = 'docs/databases/admin-user.md'

/** Returns the server's name for messages: its `displayName`, or its host and port followed by any separate IP address. */
export function nameOf({ host, port, address = host, displayName }: HostAndPort): string {
  if (displayName !== undefined) return displayName
  const name = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`
  return address === host ? name : `${name} (${address})`
}

/** Creates the error for a read-only server. `why` names the responsible setting and explains what to do. */
export const readOnly = (host: HostAndPort, why: Message): Outage =>
  new Outage('ReadOnly', message`The server ${nameOf(host)} is read-only. ${why}`)

/** Creates the error for a server or admin user that an administrator still has to set up. `what` explains how. */
export function notPrepared(host: HostAndPort, what: Message, { canTerminateSessions = false } = {}): Outage {
  const explanation = message`The server ${nameOf(host)} is not prepared (see ${ADMIN_USER_PAGE}). ${what}`
  return canTerminateSessions
    ? new PartlyPrepared('NotPrepared', explanation)
    : new Outage('NotPrepared', explanation)
}

export const cannotTerminateSessions = (host: HostAndPort, grant: string): Outage =>
  notPrepared(
    host,
    message`The admin user cannot terminate sessions. Run as an administrator: ${grant} If nobody may grant that, see ${fieldAt('server.allowOpenSessions')} on that page.`,
  )

export const hasNoTls = (host: HostAndPort): Outage =>
  new Outage(
    'CertificateRefused',
    message`The server ${nameOf(host)} does not offer TLS. Turn it on there, or set ${fieldAt('server.tls.mode')} to disable.`,
  )

/** Node's code for an expired certificate anywhere in the server's chain. */
export const CERTIFICATE_EXPIRED = 'CERT_HAS_EXPIRED'

function certificateExpired(host: HostAndPort): Outage {
  const harm = {
    inStatus: ' Until then, the operator cannot apply passwords or revocations there.',
    inCommand: '',
  }
  return new Outage(
    'CertificateRefused',
    message`The certificate of the server ${nameOf(host)}, or of its CA, has expired. Renew it, and reload the server.${harm} For a CA, see docs/databases/tls-for-clients.md#rotating-the-ca.`,
  )
}

function adviseOnCertificate(serverMessage: string, isReplica: boolean): Message {
  if (/does not match certificate|does not contain a DNS name/.test(serverMessage))
    return message`Use a name that the certificate has. To check only its CA, set ${fieldAt('server.tls.mode')} to verify-ca.`
  // The operator reaches the replicas only after it has verified the primary with the same settings.
  if (isReplica)
    return message`A replica can have another CA than its primary, as on Cloud SQL or in another region. Put the certificates of both CAs into the key ca.crt of the Secret in ${fieldAt('server.tls.caSecret')}.`
  const harm = { inStatus: ' Without clientTLS, applications then stop verifying it too.', inCommand: '' }
  return message`Check ${fieldAt('server.tls.caSecret')} against the certificate that the server has now, and check any client certificate. To encrypt without verifying the server, set ${fieldAt('server.tls.mode')} to require.${harm}`
}

/** Describes a network or TLS error. `serverMessage` must be free of secrets. */
export function connectionFailed(
  host: HostAndPort,
  error: unknown,
  serverMessage: string,
  { isReplica = false } = {},
): Outage {
  const server = nameOf(host)
  const code = codeOf(error) ?? ''
  if (code === CERTIFICATE_EXPIRED) return certificateExpired(host)
  // mysql2 gives every failure during the TLS handshake the same code, also a lost connection.
  const isLost =
    (error instanceof Error && 'syscall' in error) || serverMessage.includes('socket disconnected')
  const isAboutTls = isUntrusted(code) || /SSL|TLS/.test(code) || serverMessage.includes('certificate')
  if (isAboutTls && !isLost) {
    const advice = adviseOnCertificate(serverMessage, isReplica)
    // Node adds advice about its own flags.
    const why = serverMessage.replace(/; if the root CA is installed locally.*/, '')
    return new Outage('CertificateRefused', message`TLS with the server ${server} failed: ${why}. ${advice}`)
  }
  const advice = {
    inStatus:
      'Check the host, the port and the engine, that the server runs, and that the operator may connect to it.',
    inCommand: 'Check --host, --port and --engine, that the server runs, and that this machine can reach it.',
  }
  return new Outage(
    'Unreachable',
    message`The server ${server} cannot be reached: ${serverMessage || code}. ${advice}`,
  )
}

/**
 * Rejects with an `Outage` on timeout. The caller must then close the connection. Work that gets several answers is given
 * as a function, and calls `onAnswer` to start the time again.
 */
export async function withTimeout<T>(
  host: HostAndPort,
  milliseconds: number,
  work: Promise<T> | ((onAnswer: () => void) => Promise<T>),
): Promise<T> {
  const timeout = Promise.withResolvers<never>()
  const timer = setTimeout(() => timeout.reject(timedOut(host, milliseconds)), milliseconds)
  try {
    return await Promise.race([
      typeof work === 'function' ? work(() => timer.refresh()) : work,
      timeout.promise,
    ])
  } finally {
    clearTimeout(timer)
  }
}

const timedOut = (host: HostAndPort, milliseconds: number): Outage =>
  new Outage(
    'TimedOut',
    `The server ${nameOf(host)} did not answer within ${milliseconds / 1000} seconds. Check its load, the port, and the network policies on the way.`,
  )

const MAX_CHARACTERS = 400
/** The shortest piece of a secret that is redacted. Pieces matter because a server may quote only part of a statement. */
const PIECE = 6

/** The truncated message of a driver's exception, without the secrets or any piece of them that has `PIECE` characters. */
export function safeMessage(error: unknown, secrets: readonly (string | undefined)[]): string {
  const text = error instanceof Error ? error.message.slice(0, MAX_CHARACTERS * 4) : ''
  const characters = text.split('')
  for (const secret of secrets) {
    if (!secret) continue
    const length = Math.min(PIECE, secret.length)
    for (let start = 0; start + length <= text.length; start++) {
      if (secret.includes(text.slice(start, start + length))) characters.fill('\0', start, start + length)
    }
  }
  const hidden = characters.join('').replace(/\0+/g, '***')
  return visible(hidden).slice(0, MAX_CHARACTERS).replace(/\.$/, '')
}
