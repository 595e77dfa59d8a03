/** Prepares an account's TLS settings for a command, which reads the CA from a file. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { getCACertificates } from 'node:tls'
import { CA_KEY, type ClientTls, checksCertificate } from '../../src/core/client-tls.ts'
import type { TlsWithFile } from '../../src/core/tls-options.ts'

/**
 * Calls `use` with the TLS settings. If the mode verifies certificates, the CA is in a temporary file until `use`
 * finishes. A CA is not secret, so the file has a name, and the command's children can read it too.
 */
export async function withCaFile<T>(
  tls: ClientTls | undefined,
  use: (tls: TlsWithFile | undefined) => Promise<T>,
): Promise<T> {
  if (!tls || !checksCertificate(tls.mode)) return use(tls)
  const folder = mkdtempSync(resolve(tmpdir(), 'mintonce-'))
  try {
    const caFile = join(folder, CA_KEY)
    writeFileSync(caFile, tls.ca ?? usualCas())
    return await use({ mode: tls.mode, caFile })
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Returns Node's default CAs and those of the system, in PEM. psql and mysql trust no CA unless they are given one. */
function usualCas(): string {
  const all = [...getCACertificates('default'), ...getCACertificates('system')]
  return [...new Set(all.map((pem) => `${pem.trim()}\n`))].join('')
}
