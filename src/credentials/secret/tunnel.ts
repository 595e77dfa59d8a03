/**
 * Reads the annotations in which an account Secret specifies the Service through which users open a tunnel to the
 * server.
 */
import type { Tunnel } from '../../client/api.ts'
import { textAt } from '../../core/json.ts'
import type { Secret } from '../../k8s/objects.ts'
import { readAddress } from './address.ts'
import { readTls } from './tls.ts'

/** The annotation that names the tunnel's target as SERVICE:PORT, in the Secret's namespace. */
export const TUNNEL = 'credentials.cozystack.io/tunnel'
/** These three annotations replace the account's address and TLS settings for a client that uses the tunnel. */
export const TUNNEL_ADDRESS = 'credentials.cozystack.io/tunnel-address'
export const TUNNEL_TLS_MODE = 'credentials.cozystack.io/tunnel-tls-mode'
export const TUNNEL_TLS_CA = 'credentials.cozystack.io/tunnel-tls-ca'

const SERVICE_AND_PORT = /^([a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?):([1-9]\d{0,4})$/
const HIGHEST_PORT = 65_535

/**
 * Returns the tunnel and its problems. `tunnel` is undefined if the annotation is missing or invalid. The problems
 * never quote a value that may hold a secret.
 */
export function readTunnel(secret: Secret): {
  readonly tunnel: Tunnel | undefined
  readonly problems: readonly string[]
} {
  const text = textAt(secret.metadata.annotations, TUNNEL)
  if (text === undefined) return { tunnel: undefined, problems: [] }

  const [, service, digits] = SERVICE_AND_PORT.exec(text) ?? []
  const port = Number(digits)
  if (!service || port > HIGHEST_PORT) {
    const problem = `the annotation ${TUNNEL} is ignored: it must be SERVICE:PORT, such as orders-relay:5432`
    return { tunnel: undefined, problems: [problem] }
  }
  const address = readAddress(secret, TUNNEL_ADDRESS)
  const { tls, problems } = readTls(secret, { mode: TUNNEL_TLS_MODE, ca: TUNNEL_TLS_CA })
  return { tunnel: { service, port, ...(address && { address }), ...(tls && { tls }) }, problems }
}
