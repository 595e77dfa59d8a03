/** Builds the `Impersonate-*` headers of Kubernetes, from a kubeconfig's user or from flags such as `--as`. */
import type { HeaderLists } from '../../../src/k8s/node-https.ts'

/** The identity to impersonate, as written in a kubeconfig's user. */
export interface Impersonation {
  readonly as?: string | undefined
  readonly 'as-uid'?: string | undefined
  readonly 'as-groups'?: readonly string[]
  readonly 'as-user-extra'?: Readonly<Record<string, readonly string[]>>
}

export const toImpersonationHeaders = (whom: Impersonation = {}): HeaderLists =>
  toHeaderLists({
    'impersonate-user': whom.as,
    'impersonate-group': whom['as-groups'],
    'impersonate-uid': whom['as-uid'],
    ...Object.fromEntries(
      Object.entries(whom['as-user-extra'] ?? {}).map(([key, values]) => [
        `impersonate-extra-${encodeURIComponent(key)}`,
        values,
      ]),
    ),
  })

/** Encodes headers for Kubernetes, and leaves out those without a value. */
export const toHeaderLists = (headers: object): HeaderLists =>
  Object.fromEntries(
    Object.entries(headers)
      .map(([name, values]) => [name.toLowerCase(), [values || []].flat().map(headerValue)] as const)
      .filter(([, values]) => values.length > 0),
  )

/**
 * Trims a header value, because token files end with a newline, and encodes it as UTF-8. Kubernetes expects UTF-8, and
 * `node:http` writes one byte per character.
 */
const headerValue = (value: unknown): string => Buffer.from(String(value).trim()).toString('latin1')
