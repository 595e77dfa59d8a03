/** Reads and writes certificates as PEM text, without Node's APIs. It checks the encoding, but does not parse X.509. */
import { fromBase64 } from './text.ts'

const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----([^-]*)-----END \1-----/g
const BEGIN = '-----BEGIN '
const DER_SEQUENCE = 0x30

/**
 * The certificates in PEM text (RFC 7468), each as base64 of its DER. Text between blocks is ignored. Undefined if
 * there is no certificate, or if any block is something else, such as a private key.
 */
export function certificatesIn(text: string): readonly string[] | undefined {
  const blocks = [...text.matchAll(BLOCK)]
  if (blocks.length === 0 || blocks.length < text.split(BEGIN).length - 1) return undefined
  const certificates = blocks.map(([, label, body]) =>
    label === 'CERTIFICATE' ? derOf(body ?? '') : undefined,
  )
  return certificates.every((der) => der !== undefined) ? certificates : undefined
}

/** Like `certificatesIn`, but skips every block that is not a certificate, as TLS libraries do. */
export const certificatesAmong = (text: string): readonly string[] =>
  [...text.matchAll(BLOCK)].flatMap(([, label, body = '']) => (label === 'CERTIFICATE' && derOf(body)) || [])

function derOf(body: string): string | undefined {
  const bytes = fromBase64(body.replace(/\s/g, ''))
  return bytes?.[0] === DER_SEQUENCE ? bytes.toBase64() : undefined
}

/** Writes certificates as strict PEM (RFC 7468, section 5): lines of 64 characters, ended by LF. */
export const toPem = (ders: readonly Uint8Array[]): string => ders.map(toBlock).join('')

function toBlock(der: Uint8Array): string {
  const lines = der.toBase64().match(/.{1,64}/g) ?? []
  return ['-----BEGIN CERTIFICATE-----', ...lines, '-----END CERTIFICATE-----', ''].join('\n')
}
