/** The process dependencies of the `mintonce import` commands. */

import { ExplainedError } from '../../controllers/core/message.ts'
import type { Client } from '../../src/client/client.ts'
import type { Fetch } from '../../src/core/deps.ts'
import type { ServerCheck } from '../kubectl/server/same-cluster.ts'
import type { ClusterOptions } from '../shared/cluster/connect.ts'
import type { Target } from './connect.ts'
import { inTermsOfFlags } from './flag-names.ts'
import type { ImportServer } from './server.ts'
import { problemsIn } from './stops.ts'
import { oneLine } from './wording.ts'

export type WithServer = <T>(target: Target, work: (server: ImportServer) => Promise<T>) => Promise<T>

export interface ImportServices {
  readonly fetch: Fetch
  readonly mintonce: Pick<Client, 'get' | 'revoke'>
  /** Checks that the mint service belongs to this cluster. Only set with `--server`. */
  readonly serverCheck?: ServerCheck | undefined
  /** The namespace of the kubeconfig context. */
  readonly namespace: string
  /** Selects this cluster in the printed commands. Undefined fields are left out. */
  readonly cluster: ClusterOptions
  readonly withServer: WithServer
  readonly print: (text: string) => void
  readonly printError: (line: string) => void
  /** Reports the current activity. The process decides whether the run is long enough to show it. */
  readonly progress: (activity: string) => void
  readonly now: () => number
  readonly sleep: (milliseconds: number) => Promise<void>
}

/** Returns the command's exit code, or prints its explanation and returns 1. */
export async function exitCodeOf(
  { printError }: ImportServices,
  command: Promise<number>,
  describe = (error: ExplainedError) => inTermsOfFlags(error.explanation),
): Promise<number> {
  try {
    return await command
  } catch (error) {
    if (!(error instanceof ExplainedError)) throw error
    for (const problem of problemsIn(error)) printError(oneLine(describe(problem)))
    return 1
  }
}
