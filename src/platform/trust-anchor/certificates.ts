/** Validates the CA bundle in a database operator's Secret (the source) before `publish.ts` copies it for tenants. */
import { toPem } from '../../core/pem.ts'
import { blocksIn, byteText, whyNoPem } from './pem.ts'
import { containsKey, hasKeyMarker } from './private-key.ts'
import { type CertificateFacts, readCertificate } from './x509.ts'

interface Publishable {
  /** The PEM to publish. It has only CERTIFICATE blocks, in source order: 64 columns, LF, a final newline. */
  readonly pem: string
  readonly certificates: readonly CertificateFacts[]
}

export type Rejection =
  /** The value contains something that looks like a private key. */
  | { readonly is: 'private-key' }
  /** The value is empty or only white space. */
  | { readonly is: 'blank' }
  /**
   * The value is not a valid certificate bundle, or is too long. `why` explains what to do. It never quotes the value.
   */
  | { readonly is: 'invalid'; readonly why: string }

export type Published =
  { readonly ok: true; readonly value: Publishable } | { readonly ok: false; readonly failure: Rejection }

/**
 * The size limit of a Secret (`MaxSecretSize` in `k8s.io/api/core/v1`). The output is checked too, because wrapping
 * lines can make it longer.
 */
const MAX_BYTES = 1024 * 1024
const TOO_LONG =
  'it is longer than the 1 MiB that a Secret holds: leave only the authorities that sign for this release'

const reject = (failure: Rejection): Published => ({ ok: false, failure })
const invalid = (why: string): Published => reject({ is: 'invalid', why })

/**
 * Turns a source value into the PEM to publish. The output is encoded from the parsed certificates, so nothing around
 * them can leak. A private key still rejects the whole value, because the administrator needs to know about it.
 */
export async function publishable(value: Uint8Array): Promise<Published> {
  const text = byteText(value)
  if (hasKeyMarker(value)) return reject({ is: 'private-key' })
  if (value.length > MAX_BYTES) return invalid(TOO_LONG)
  if (/^(?:\u00ef\u00bb\u00bf)?[ \t\r\n\v\f]*$/.test(text)) return reject({ is: 'blank' })
  const blocks = blocksIn(text)
  if (!blocks.ok) return invalid(blocks.why)
  const { ders } = blocks
  if (ders.length === 0) return containsKey(value) ? reject({ is: 'private-key' }) : invalid(whyNoPem(text))
  // A certificate is published whole, and an extension or a signature has room for a key.
  if (ders.some((der) => containsKey(der))) return reject({ is: 'private-key' })
  const certificates: CertificateFacts[] = []
  for (const der of ders) {
    const facts = await readCertificate(der)
    if (facts === undefined) return invalid(`block ${certificates.length + 1} is not exactly one certificate`)
    certificates.push(facts)
  }
  const pem = toPem(ders)
  return pem.length > MAX_BYTES ? invalid(TOO_LONG) : { ok: true, value: { pem, certificates } }
}
