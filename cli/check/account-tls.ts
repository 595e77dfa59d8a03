/** Finds the TLS settings that an account gives to its clients. */
import { CA_KEY, checksCertificate, isTlsMode, type TlsMode } from '../../src/core/client-tls.ts'
import { type Json, textAt } from '../../src/core/json.ts'
import { parseServerAddress } from '../../src/core/server-address.ts'
import { ADDRESS } from '../../src/credentials/secret/address.ts'
import { readTls, TLS_CA, TLS_MODE } from '../../src/credentials/secret/tls.ts'
import { dataOf } from '../shared/k8s/pod-variables.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { hasTlsOption } from '../shared/manifests/tls-settings.ts'
import type { DeclaredUser } from './account-set-manifest.ts'
import type { Input } from './input.ts'
import { toSecret } from './secret-manifest.ts'

/**
 * The TLS settings of an account. Only an account on PostgreSQL, MySQL or MariaDB that is known to ask for TLS has
 * them.
 */
export interface AccountTls {
  readonly engine: 'postgresql' | 'mysql' | 'mariadb'
  readonly mode: TlsMode
  /** The clients verify the server, and the account is known to have a CA of its own for that. */
  readonly hasPrivateCa: boolean
  /** Whether the account's address has TLS options, which take precedence over the mode and `caFile`. */
  readonly hasOptionsInAddress: boolean
}

export function readSecretTls(secret: Json): AccountTls | undefined {
  const texts = [ADDRESS, TLS_MODE, TLS_CA].map((key) => textAt(secret, 'metadata', 'annotations', key))
  const address = parseServerAddress(texts[0])
  if (!address || texts.some(hasPlaceholder)) return undefined
  const { mode, ca } = readTls(toSecret(secret)).tls ?? {}
  return toAccountTls(address.scheme, mode, ca !== undefined, hasTlsOption(address.rest))
}

/**
 * Derives the TLS settings of a user from its AccountSet. It looks for the CA where the operator's `readClientCa` does,
 * and assumes that an admin Secret that is not in the input has none.
 */
export function readDeclaredTls(
  { serverSpec, tlsMode, namespace }: DeclaredUser,
  input: Input,
): AccountTls | undefined {
  const { engine, adminSecret, tls, clientTLS } = serverSpec
  const admin = dataOf('Secret', input.secrets(adminSecret, namespace, 1)[0]?.object)
  const hasCa = Boolean(clientTLS.caSecret || tls.caSecret || admin[CA_KEY]) || tlsMode === 'verify-ca'
  return toAccountTls(engine, tlsMode, hasCa, false)
}

function toAccountTls(
  scheme: string,
  mode: string | undefined,
  hasCa: boolean,
  hasOptionsInAddress: boolean,
): AccountTls | undefined {
  const engine = scheme === 'postgres' ? 'postgresql' : scheme
  if (engine !== 'postgresql' && engine !== 'mysql' && engine !== 'mariadb') return undefined
  if (!isTlsMode(mode) || mode === 'disable') return undefined
  return { engine, mode, hasPrivateCa: hasCa && checksCertificate(mode), hasOptionsInAddress }
}
