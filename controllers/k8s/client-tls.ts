/** The TLS mode that an AccountSet gives its clients. The operator, `check` and `doctor` share these rules. */
import { isTlsMode, type TlsMode } from '../../src/core/client-tls.ts'
import { isLoopback } from '../../src/core/loopback.ts'
import type { AccountSetStatus } from '../../src/k8s/crds/account-set.ts'

/** The fields of `spec.server` that decide the mode. An empty text counts as absent, as in a manifest that `check` reads. */
interface TlsFields {
  readonly tls?: { readonly mode?: string }
  readonly clientTLS?: { readonly mode: string }
  readonly clientHost?: string
}

export type InheritedMode = NonNullable<AccountSetStatus['inheritedClientTLS']>

export const operatorTlsMode = ({ tls }: TlsFields): TlsMode =>
  isTlsMode(tls?.mode) ? tls.mode : 'verify-full'

/** The mode in `clientTLS`. Undefined for `unspecified`, which no account Secret may have. */
export const explicitTlsMode = ({ clientTLS }: TlsFields): TlsMode | undefined =>
  isTlsMode(clientTLS?.mode) ? clientTLS.mode : undefined

/**
 * The mode that clients inherit, unless their users already have passwords without TLS. A proxy on the clients' loopback
 * address has its own TLS. `disable` is not inherited, because it would stop the clients that try TLS by default.
 */
export function inheritableTlsMode(server: TlsFields): InheritedMode | undefined {
  const mode = operatorTlsMode(server)
  const inheritsNothing = server.clientTLS?.mode || isLoopback(server.clientHost) || mode === 'disable'
  return inheritsNothing ? undefined : mode
}

/** The mode that clients have, according to the status. Without one, the users are assumed to be new. */
export const clientTlsMode = (
  server: TlsFields,
  status: { readonly needsClientTLS?: boolean | undefined } | undefined,
): TlsMode | undefined =>
  explicitTlsMode(server) ?? (status?.needsClientTLS ? undefined : inheritableTlsMode(server))
