/** With `--server`, keeps a plugin from mixing up the account of one cluster with its namesake in another. */
import type { Credential } from '../../../src/client/client.ts'
import { visible } from '../../../src/core/text.ts'
import type { Called, Calls } from '../calls.ts'
import type { Issue } from '../command-line.ts'
import type { Connection } from '../connection.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import { type Comparison, compareWithCluster, describeComparison } from './same-cluster.ts'

/** The Credential, if the command has read it already. */
type EarlierRead = Called<Credential> | undefined

/** The checks of one command, which compares the clusters at most once. Each throws a KubectlError to stop it. */
export interface ClusterCheck {
  /**
   * Checks that a tunnel would lead to the server's own cluster. Many database servers trust a connection from
   * loopback, so a command could run against the wrong database. If the clusters cannot be compared and no flag names
   * one, this returns the error to throw once the tunnel has turned out to be possible. With `--forward`,
   * a cluster that lacks the account is accepted too.
   */
  readonly beforeTunnel: (read: EarlierRead) => Promise<KubectlError | undefined>
  /** Checks the cluster of `--to-secret`. Any cluster is allowed, except one that has its own account of the same name. */
  readonly beforeSecret: () => Promise<void>
  /** Checks a cluster that a flag names. */
  readonly beforeWrite: (read: EarlierRead) => Promise<void>
}

interface Context {
  readonly connection: Connection
  readonly calls: Calls
  readonly say: (line: string) => void
}

export function createClusterCheck(command: Issue, { connection, calls, say }: Context): ClusterCheck {
  const { server, cluster, namedCluster } = connection
  const { timeoutMs } = command
  let compared: Comparison | undefined

  /**
   * Compares the server with the cluster of the kubeconfig. The command needs the cluster anyway, so this may prompt
   * for a login and take its time.
   */
  async function compare(read?: EarlierRead): Promise<Comparison> {
    if (server?.isTunneled) return { is: 'same' }
    const credential = read ?? (await calls.get(timeoutMs))
    compared = credential.ok
      ? await compareWithCluster((request) => cluster.exchange(request, timeoutMs), credential.value)
      : { is: 'unknown', why: 'the Credential cannot be read' }
    return compared
  }

  const toError = (comparison: Exclude<Comparison, { is: 'same' }>, risk: string) =>
    new KubectlError(
      EXIT.usage,
      `error: ${describeComparison(server?.options.url ?? '', comparison)}. ${risk}, so nothing was minted.\nName the cluster of this server with --context.`,
    )

  return {
    async beforeTunnel(read) {
      const comparison = await compare(read).catch(explainTunnel)
      if (comparison.is === 'same') return undefined
      // One cluster may manage the accounts of a database that runs in another.
      if (comparison.is === 'absent' && command.run?.forward) return undefined
      const error = toError(comparison, 'The tunnel could lead to the wrong database')
      if (comparison.is !== 'unknown') throw error
      // Members of a team may not read Secrets, and the cluster may serve no Credentials. By naming a cluster, they confirm that it is the right one.
      return namedCluster ? undefined : error
    },
    async beforeSecret() {
      const comparison = await compare()
      if (comparison.is === 'different')
        throw toError(comparison, '--to-secret would store the password of the wrong database')
    },
    async beforeWrite(read) {
      const readCredentials = async (signal: AbortSignal) => {
        const credential = read ?? (await calls.get(undefined, { signal }))
        return credential.ok ? [credential.value] : []
      }
      const warning = await namedCluster?.check(readCredentials, compared)
      if (warning) say(visible(warning))
    },
  }
}

function explainTunnel(error: unknown): never {
  if (!(error instanceof KubectlError)) throw error
  const why =
    'The database is reached through a tunnel, which requires kubectl and a kubeconfig. Nothing was minted.'
  throw new KubectlError(error.exitCode, `${error.message}\n${why}`)
}
