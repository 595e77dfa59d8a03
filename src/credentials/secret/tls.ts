/** Reads the annotations in which an account Secret specifies the TLS mode and the CA for its clients. */
import { type ClientTls, isTlsMode, TLS_MODES, toClientTls, toPublicCa } from '../../core/client-tls.ts'
import { textAt } from '../../core/json.ts'
import { rememberLast } from '../../core/shape.ts'
import type { Secret } from '../../k8s/objects.ts'

export const TLS_MODE = 'credentials.cozystack.io/tls-mode'
export const TLS_CA = 'credentials.cozystack.io/tls-ca'

const readCa = rememberLast(toPublicCa)

/**
 * Returns the TLS settings and their problems. `tls` is undefined if the Secret has neither annotation. The problems
 * never quote a value that may hold a private key.
 */
export function readTls(
  { metadata }: Secret,
  keys = { mode: TLS_MODE, ca: TLS_CA },
): {
  readonly tls: ClientTls | undefined
  readonly problems: readonly string[]
} {
  const mode = textAt(metadata.annotations, keys.mode)
  const text = textAt(metadata.annotations, keys.ca)
  if (mode === undefined && text === undefined) return { tls: undefined, problems: [] }

  const ca = text === undefined ? {} : readCa(text)
  const tls = toClientTls({ mode: mode ?? 'verify-full', ca: ca.pem })
  const problems: string[] = []
  if (ca.problem) problems.push(`the annotation ${keys.ca} is ignored: it ${ca.problem}`)
  if (text?.includes('PRIVATE KEY'))
    problems.push(`the annotation ${keys.ca} has a private key: remove it, and replace that key`)
  if (mode !== undefined && mode !== tls?.mode) {
    const remedy = isTlsMode(mode)
      ? `${mode} needs a CA in ${keys.ca}`
      : `it must be one of ${TLS_MODES.join(', ')}`
    problems.push(`the annotation ${keys.mode} counts as verify-full: ${remedy}`)
  }
  return { tls, problems }
}
