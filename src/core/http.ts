export interface ClientCertificate {
  /** The subject's common name. */
  readonly commonName: string
}

/** By a name in any case; the values of one name are joined by ", " (RFC 9110, section 5.3). `Headers` of the Fetch API are such. */
export interface HeaderFields {
  readonly get: (name: string) => string | null
  readonly has: (name: string) => boolean
}

/**
 * Fetches JSON, without retries. Follows no redirect, which would extend trust to an address that nobody configured.
 * Rejects if the response is incomplete.
 */
export type Get = (url: string, options: GetOptions) => Promise<Got>

interface GetOptions {
  readonly signal: AbortSignal
  /** A longer body is not read to its end. */
  readonly maxBytes: number
}

interface Got {
  readonly status: number
  /** Undefined above `maxBytes`, and for any status but 200. */
  readonly bytes: Uint8Array | undefined
}
