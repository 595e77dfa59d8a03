/** The codes of errors that occur before a connection is established, or while credentials are being loaded. */
const NEVER_SENT = new Set([
  'ECONNREFUSED',
  'ENOTFOUND',
  'EAI_AGAIN',
  'EHOSTUNREACH',
  'ENETUNREACH',
  'ENOENT',
  'EACCES',
  'NO_CREDENTIALS',
])

/**
 * The codes for an untrusted server certificate, which is detected before the request is sent. An alert about the
 * client certificate does not count: with TLS 1.3 it can arrive after the request (RFC 8446, appendix E.1.2).
 */
const UNTRUSTED =
  /^(CERT_|ERR_TLS_CERT_|UNABLE_TO_(GET_ISSUER|VERIFY_LEAF)|SELF_SIGNED_|DEPTH_ZERO_|HOSTNAME_MISMATCH$)/

/** The code of an error or of its cause, if it is safe to show. */
export function codeOf(error: unknown): string | undefined {
  if (!(error instanceof Error)) return undefined
  const code = 'code' in error ? error.code : undefined
  if (typeof code === 'string' && /^[A-Z0-9_]{1,60}$/.test(code)) return code
  return codeOf(error.cause)
}

/** Reports where an error occurred, but omits its message, which may quote a secret. */
export function describeCrash(error: unknown) {
  if (!(error instanceof Error)) return { error: 'thrown value', at: [] }
  const { name, message, stack = '' } = error
  // A line of the message can look like a frame.
  const lines = stack.replace(message, '').split('\n')
  const frames = lines.filter((line) => /^ {4}at .*:\d+:\d+\)?$/.test(line))
  return { error: name, code: codeOf(error), at: frames.slice(0, 8) }
}

/** Whether the code means that the server's certificate is not trusted. */
export const isUntrusted = (code: string): boolean => UNTRUSTED.test(code)

/** Like `isUntrusted`, but also for workerd, whose errors have no code. */
export const isCertificateError = (error: unknown): boolean =>
  error instanceof Error &&
  (isUntrusted(codeOf(error) ?? '') || error.message.includes('invalid peer certificate'))

/** Marks an error that occurred before the request had a connection. */
export const markNeverSent = (error: unknown): Error =>
  Object.assign(error instanceof Error ? error : new Error('not sent'), { neverSent: true })

/** Whether it is certain that the failed request was not sent. */
export function wasNeverSent(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  const code = codeOf(error)
  if ('neverSent' in error && error.neverSent === true) return true
  return code !== undefined && (NEVER_SENT.has(code) || isUntrusted(code)) && !wasConnected(error)
}

/** Whether the error occurred on an established connection. A host can also become unreachable while one is in use. */
const wasConnected = (error: unknown): boolean =>
  error instanceof Error &&
  (['read', 'write'].includes(Reflect.get(error, 'syscall')) || wasConnected(error.cause))
