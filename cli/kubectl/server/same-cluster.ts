/**
 * Checks that `--server` and the kubeconfig belong to the same cluster. A Credential has the UID of its account Secret,
 * which no other cluster has, not even one that was restored from a backup.
 */

import { METADATA_ONLY } from '../../../controllers/k8s/media-types.ts'
import { type Credential, createClient } from '../../../src/client/client.ts'
import { type Exchange, isOk } from '../../../src/client/exchange.ts'
import { parseJson, textAt } from '../../../src/core/json.ts'
import { toMemberCredential } from '../../../src/core/person-names.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import { BASE_URL } from '../kubectl.ts'
import { AGGREGATED_GROUP } from './options.ts'

/**
 * The result of comparing a Credential with its account Secret in the cluster of the kubeconfig.
 *
 * - `different`: the cluster has a Secret or a Credential of that name with another UID.
 * - `absent`: the cluster has no such Secret.
 * - `unknown`: neither can be read.
 */
export type Comparison =
  { readonly is: 'same' } | { readonly is: 'different' | 'absent' | 'unknown'; readonly why: string }

/** Lets a command with `--server` check that the server belongs to the cluster of the kubeconfig. */
export interface ServerCheck {
  readonly url: string
  /** Whether the server is reached through a tunnel. It then belongs to the cluster and needs no comparison. */
  readonly isTunneled: boolean
  readonly compare: (credential: Credential) => Promise<Comparison>
}

/**
 * Compares the UID of a Credential with that of its account Secret in the cluster that `exchange` calls, or with the
 * cluster's own Credential if the Secret is forbidden. A failed read is returned as a result. Only a missing or invalid
 * kubeconfig throws.
 */
export async function compareWithCluster(exchange: Exchange, credential: Credential): Promise<Comparison> {
  const { namespace, uid } = credential.metadata
  const results: SecretComparison[] = []
  for (const name of secretNamesOf(credential)) {
    const result = await compareSecret(exchange, { namespace, name, uid })
    if (result.is === 'same') return result
    results.push(result)
  }
  const byCredential =
    results.some(({ isForbidden }) => isForbidden) && (await compareCredential(exchange, credential))
  if (byCredential) return byCredential
  // A Secret that cannot be read may be the one that matches.
  const [first] = ['unknown', 'different', 'absent'].flatMap((kind) =>
    results.filter(({ is }) => is === kind),
  )
  return first as Comparison
}

/**
 * Returns the names of the Secrets whose UID the Credential may have. Under a team's name, a member sees their own
 * Secret, or the Secret of the team until they have one.
 */
function secretNamesOf({ metadata: { name }, spec: { team, person, user } }: Credential): readonly string[] {
  const own = team === name && person !== undefined ? [toMemberCredential(team, person, user)] : []
  return [...own, name].map((credential) => `${credential}.account`)
}

/**
 * Compares a Credential with the one that the cluster's APIService serves. Returns undefined if there is none to compare,
 * as on Knative.
 */
async function compareCredential(
  exchange: Exchange,
  credential: Credential,
): Promise<Comparison | undefined> {
  const { namespace, name, uid } = credential.metadata
  const read = await createClient({ baseUrl: BASE_URL, exchange, group: AGGREGATED_GROUP }).get({
    namespace,
    name,
  })
  if (!read.ok) return undefined
  if (read.value.metadata.uid === uid) return { is: 'same' }
  // The token and the kubeconfig may name different members, to whom a team's name shows different accounts.
  const isSamePerson = read.value.spec.person === credential.spec.person
  if (!isSamePerson && memberOf(read.value) !== memberOf(credential)) return undefined
  return { is: 'different', why: `the Credential ${namespace}/${name} has another UID there` }
}

/** The member whose Secret a Credential shows. Until their first password, it shows that of the team. */
const memberOf = ({ spec, status }: Credential): string | undefined =>
  status.password.origin === 'NotIssued' && status.history.length === 0 ? undefined : spec.person

type SecretComparison = Comparison & { readonly isForbidden?: true }

async function compareSecret(
  exchange: Exchange,
  { namespace, name, uid }: { readonly namespace: string; readonly name: string; readonly uid: string },
): Promise<SecretComparison> {
  const secret = `the Secret ${namespace}/${name}`
  const url = `${BASE_URL}/api/v1/namespaces/${encodeURIComponent(namespace)}/secrets/${encodeURIComponent(name)}`
  try {
    const response = await exchange({ method: 'GET', url, headers: { accept: METADATA_ONLY } })
    const found = textAt(parseJson(response.text), 'metadata', 'uid')
    if (isOk(response) && found === uid) return { is: 'same' }
    if (isOk(response) && found)
      return { is: 'different', why: `${secret} has another UID than its Credential` }
    if (response.status === 404) return { is: 'absent', why: `the cluster does not have ${secret}` }
    if (response.status === 403) return { is: 'unknown', why: `you may not get ${secret}`, isForbidden: true }
    return { is: 'unknown', why: `${secret} cannot be read (${response.status})` }
  } catch (error) {
    // The kubeconfig is missing or invalid.
    if (error instanceof KubectlError && error.exitCode === EXIT.usage) throw error
    return { is: 'unknown', why: `${secret} cannot be read, because the cluster did not respond` }
  }
}

/** Describes a failed comparison, as the first part of an error message. The caller adds what to do. */
export const describeComparison = (url: string, { is, why }: Exclude<Comparison, { is: 'same' }>): string =>
  is === 'unknown'
    ? `cannot check that ${url} belongs to the cluster of your kubeconfig: ${why}`
    : `${url} belongs to another cluster than your kubeconfig: ${why}`
