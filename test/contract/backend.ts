import type { Fetch } from '../../src/core/deps.ts'

export type HeaderLine = readonly [name: string, value: string]

/** The function under test on one runtime, in front of one Kubernetes API. */
export interface Backend {
  /** Sends a request to the function. `path` can be any request target. */
  readonly call: (path: string, init?: RequestInit) => Promise<Response>
  /** Sends a request without a body. Each header gets a separate line, in UTF-8. */
  readonly callWithLines: (method: string, path: string, lines: readonly HeaderLine[]) => Promise<Response>
  /** Whether the runtime joins repeated headers, so that two lines look like one with a comma. */
  readonly joinsHeaders: boolean
  /** The Kubernetes API, as a cluster administrator. */
  readonly admin: Fetch
  /** A token for an existing ServiceAccount, with the function as its audience. */
  readonly tokenOf: (namespace: string, serviceAccount: string) => Promise<string>
  /** What the function has logged. */
  readonly logged: () => string
  /** Everything that the Kubernetes API has ever stored, as far as the backend can tell. */
  readonly stored: () => Promise<string>
  readonly stop: () => Promise<void>
}

export const GROUP = 'core.cozystack.io'
