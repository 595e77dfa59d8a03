/** With `--server`, keeps a plugin from taking the password of one cluster to another. */
import type { Credential } from '../../client/client.ts'
import type { Called } from '../calls.ts'
import type { Issue } from '../command-line.ts'
import type { Connection } from '../connection.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import { flagValues } from '../flags.ts'
import { type Comparison, compareWithCluster, describeComparison } from './same-cluster.ts'

type Read = () => Promise<Called<Credential>>

/**
 * Call this before opening a tunnel to a database. Many servers trust a connection from loopback, so a command could
 * otherwise run against the wrong database. Throws a KubectlError if the clusters differ. If that cannot be checked,
 * returns the error to throw once the tunnel has turned out to be possible.
 */
export async function checkClusterOfTunnel(
  command: Issue,
  connection: Connection,
  read: Read,
): Promise<KubectlError | undefined> {
  const comparison = await compare(command, connection, read).catch((error: unknown) => {
    if (!(error instanceof KubectlError)) throw error
    const why =
      'The database is reached through a tunnel, which requires kubectl and a kubeconfig. Nothing was minted.'
    throw new KubectlError(error.exitCode, `${error.message}\n${why}`)
  })
  if (comparison.is === 'same') return undefined
  // One cluster may manage the accounts of a database that runs in another.
  if (comparison.is === 'absent' && command.run?.forward) return undefined
  const error = toError(connection, comparison, 'The tunnel could lead to the wrong database')
  if (comparison.is !== 'unknown') throw error
  // Members of a team may not read Secrets. By naming a cluster, they confirm that it is the right one.
  const isNamed = ['context', 'cluster', 'kubeconfig'].some(
    (flag) => flagValues(command.target.flags, flag).length > 0,
  )
  return isNamed ? undefined : error
}

/** `--to-secret` may write to any cluster, except to one that has its own account of the same name. */
export async function checkClusterOfSecret(
  command: Issue,
  connection: Connection,
  read: Read,
): Promise<void> {
  const comparison = await compare(command, connection, read)
  if (comparison.is === 'different')
    throw toError(connection, comparison, '--to-secret would store the password of the wrong database')
}

async function compare(
  { timeoutMs }: Issue,
  { server, cluster }: Connection,
  read: Read,
): Promise<Comparison> {
  if (!server || server.isTunneled) return { is: 'same' }
  const credential = await read()
  if (!credential.ok) return { is: 'unknown', why: 'the Credential cannot be read' }
  return compareWithCluster((request) => cluster.fetch(request, timeoutMs), credential.value)
}

const toError = ({ server }: Connection, comparison: Exclude<Comparison, { is: 'same' }>, risk: string) =>
  new KubectlError(
    EXIT.usage,
    `error: ${describeComparison(server?.options.url ?? '', comparison)}. ${risk}, so nothing was minted.\nName the cluster of this server with --context.`,
  )
