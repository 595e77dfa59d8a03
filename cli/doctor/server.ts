/** Checks a mint service that has no APIService, by calling it at `--server`. */

import { send } from '../../src/client/call.ts'
import type { CredentialList } from '../../src/client/client.ts'
import { toExchange } from '../../src/client/exchange.ts'
import type { Fetch } from '../../src/core/deps.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { ServerError } from '../kubectl/server/error.ts'
import { describeComparison, type ServerCheck } from '../kubectl/server/same-cluster.ts'
import { type CheckResult, error, fine, skipped } from './finding.ts'
import type { Installation } from './installation.ts'

export interface DirectServer {
  readonly url: string
  /** Connects to the mint service. Throws a ServerError if that fails. */
  readonly open: () => Promise<{
    readonly fetch: Fetch
    readonly group: string
    readonly serverCheck: ServerCheck | undefined
    readonly close: () => void
  }>
}

const REMEDY = 'follow the message, and run doctor again'

/** Checks the mint service by listing Credentials, which exercises the token, an access review and a read of Secrets. */
export async function checkServer(
  { url, open }: DirectServer,
  namespace: string | undefined,
): Promise<readonly CheckResult[]> {
  const object = `the mint service at ${url}`
  const service = await open().catch((cause: unknown) => {
    if (cause instanceof ServerError) return cause
    throw cause
  })
  if (service instanceof ServerError)
    return [error('RequestFailed', object, service.message, REMEDY, ['pods'])]

  const apiVersion = `${service.group}/v1alpha1`
  const path = `/apis/${apiVersion}${namespace ? `/namespaces/${namespace}` : ''}/credentials`
  const call = { url: `${KUBE_ORIGIN}${path}`, apiVersion, kind: 'CredentialList', query: { limit: 1 } }
  const listed = await send<CredentialList>(toExchange(service.fetch), undefined, call).finally(service.close)
  if (!listed.ok) {
    const { failure } = listed
    if (failure.kind !== 'status' || failure.code !== 403)
      return [error('RequestFailed', object, failure.message, REMEDY, ['rights', 'pods'])]
    const narrow = namespace ? '' : ', or name a namespace with -n'
    return [
      skipped(
        'Forbidden',
        object,
        failure.message,
        `bind the ClusterRole mintonce:view to the user of the token${narrow}`,
      ),
    ]
  }

  if (!service.serverCheck || service.serverCheck.isTunneled) return [fine(object)]
  const [credential] = listed.value.items
  const comparison = credential
    ? await service.serverCheck.compare(credential)
    : ({ is: 'unknown', why: 'it lists no account' } as const)
  if (comparison.is === 'same') return [fine(object)]
  const problem = describeComparison(url, comparison)
  return comparison.is === 'unknown'
    ? [
        fine(object),
        skipped(
          'NotCompared',
          object,
          problem,
          'name a namespace with -n in which you may read an account Secret',
        ),
      ]
    : [error('OtherCluster', object, problem, 'correct --server, or name its cluster with --context')]
}

/**
 * Reports that the mint service was not called, because `--server` is missing. `installation` is undefined for a
 * worker.
 */
export function skipServer(installation: Installation | undefined): readonly CheckResult[] {
  const url = installation?.knative?.status?.address?.url ?? 'URL'
  return [
    skipped(
      'NoServerGiven',
      installation?.name ?? 'the mint service',
      'no request was sent to it, because it has no APIService',
      `run doctor with --server ${url} and --token-command or --token-file`,
    ),
  ]
}
