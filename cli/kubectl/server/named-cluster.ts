/**
 * Checks a cluster that `--context`, `--cluster` or `--kubeconfig` names, although the requests go to a server. With
 * `MINTONCE_SERVER` exported for staging, `--context prod` would otherwise be ignored.
 */

import type { Credential } from '../../../src/client/client.ts'
import type { Exchange } from '../../../src/client/exchange.ts'
import { whenAborted } from '../../../src/core/time-limit.ts'
import type { Env } from '../../../src/k8s/node-files.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import { flagValues } from '../flags.ts'
import type { Transport } from '../transport.ts'
import type { GivenServer } from './options.ts'
import { type Comparison, compareWithCluster } from './same-cluster.ts'

/** Reads the Credentials to compare, the most useful first. */
type ReadCredentials = (signal: AbortSignal) => Promise<readonly Credential[]>

export interface NamedCluster {
  /**
   * Compares the server with the cluster, without a prompt and within three seconds, unless the command has an `earlier`
   * result. Throws a KubectlError if they differ, or if the kubeconfig lacks what the flags name. Returns a warning if
   * they are not known to be the same.
   */
  readonly check: (read: ReadCredentials, earlier?: Comparison) => Promise<string | undefined>
}

interface Options {
  readonly url: string
  /** The server's flags, without the defaults from the environment. */
  readonly given: GivenServer
  readonly env: Env
  /** The flags for kubectl. */
  readonly flags: readonly string[]
  /** Opens the cluster of the flags, without a prompt. */
  readonly open: () => Promise<Pick<Transport, 'exchange'>>
}

const CLUSTER_FLAGS = ['context', 'cluster', 'kubeconfig']

/** The time limit of the comparison, which must not delay a command in an emergency. */
const LIMIT_MS = 3000
/**
 * The maximum number of Credentials to compare. One may not be enough: if the cluster lacks that account or hides it, only
 * another account can tell the clusters apart.
 */
const MAX_CREDENTIALS = 5

/** Returns the check for the cluster that the flags name, or undefined if they name none. */
export function findNamedCluster(options: Options): NamedCluster | undefined {
  const { url, flags } = options
  const named = CLUSTER_FLAGS.filter((name) => flagValues(flags, name).length > 0)
  if (named.length === 0) return undefined
  const names = named.map((name) => `--${name}`).join(' and ')
  const server = `${url}${options.given.url === undefined ? ' (from MINTONCE_SERVER)' : ''}`
  const useServer = `To use this server, remove ${names}.`

  function explainUnusable(error: KubectlError): never {
    const lines = [
      `error: cannot use the cluster of ${names}: ${causeOf(error)}. Nothing was changed.`,
      `The requests would go to the server ${server}. ${useServer}`,
    ]
    throw new KubectlError(EXIT.usage, lines.join('\n'))
  }

  return {
    async check(read, earlier) {
      const comparison = earlier ?? (await compareInTime(options, read).catch(explainUnusable))
      if (comparison.is === 'same') return undefined
      if (comparison.is !== 'different')
        return `warning: using the server ${server}, which may not belong to the cluster of ${names}: ${comparison.why}`
      const lines = [
        `error: the server ${server} does not belong to the cluster of ${names}: ${comparison.why}. Nothing was changed.`,
        `To use that cluster, ${describeRemoval(options)}, or name the cluster's own server. ${useServer}`,
      ]
      throw new KubectlError(EXIT.usage, lines.join('\n'))
    },
  }
}

/** How to stop using the server. */
function describeRemoval({ given, env }: Options): string {
  const values = {
    '--server': given.url,
    '--token-file': given.tokenFile,
    '--token-command': given.tokenCommand,
    '--ca-file': given.caFile,
  }
  const flags = Object.entries(values).flatMap(([flag, value]) => (value === undefined ? [] : flag))
  const steps = [
    flags.length > 0 && `remove ${flags.join(' and ')}`,
    env.MINTONCE_SERVER && 'unset MINTONCE_SERVER',
  ]
  return steps.filter(Boolean).join(' and ')
}

/** Rejects only with the KubectlError of a kubeconfig that is missing, invalid, or lacks what the flags name. */
async function compareInTime(options: Options, read: ReadCredentials): Promise<Comparison> {
  const signal = AbortSignal.timeout(LIMIT_MS)
  try {
    return await Promise.race([openAndCompare(options, read, signal), whenAborted(signal)])
  } catch (error) {
    if (error instanceof KubectlError && error.exitCode === EXIT.usage) throw error
    const why = signal.aborted ? `the check took more than ${LIMIT_MS / 1000} seconds` : causeOf(error)
    return { is: 'unknown', why }
  }
}

/** The other lines of a KubectlError are about its request, and would be mistaken for the result of the command. */
function causeOf(error: unknown): string {
  const cause = error instanceof KubectlError ? /^error: (.*)/.exec(error.message)?.[1] : undefined
  return cause ?? 'kubectl cannot use that cluster. Check your kubeconfig'
}

async function openAndCompare(
  { open }: Options,
  read: ReadCredentials,
  signal: AbortSignal,
): Promise<Comparison> {
  const [cluster, credentials] = await Promise.all([open(), read(signal)])
  return compareUntilKnown((request) => cluster.exchange({ ...request, signal }), credentials)
}

/** Compares the first few Credentials with the cluster that `exchange` calls, until one of them decides. */
export async function compareUntilKnown(
  exchange: Exchange,
  credentials: readonly Credential[],
): Promise<Comparison> {
  let comparison: Comparison = { is: 'unknown', why: 'no Credential could be read to compare them' }
  for (const credential of credentials.slice(0, MAX_CREDENTIALS)) {
    comparison = await compareWithCluster(exchange, credential)
    if (comparison.is === 'same' || comparison.is === 'different') break
  }
  return comparison
}
