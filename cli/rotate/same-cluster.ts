/** With `--server`, checks that the mint service has the accounts of this Login, and not those of a namesake elsewhere. */
import { within } from '../../controllers/logins/reconcile/services.ts'
import { fullName, type Login, type Name } from '../../src/k8s/crds/login.ts'
import { isServerFailure } from '../kubectl/server/error.ts'
import { type Comparison, describeComparison, type ServerCheck } from '../kubectl/server/same-cluster.ts'
import { recordedIds } from './ownership.ts'
import { findAccounts } from './revokes.ts'
import type { RotateServices } from './services.ts'

/**
 * What one account shows about the server's cluster. `recorded` means that its Secret proves nothing, but that it has a
 * password that the Login has delivered.
 */
type Evidence = Comparison | { readonly is: 'recorded' } | { readonly is: 'failed'; readonly why: string }

/**
 * Returns the reason to stop if the mint service may belong to another cluster. Only `--leaked` requires proof, because
 * an ordinary rotation revokes nothing there.
 */
export async function findClusterProblem(
  services: RotateServices,
  login: Login,
  isLeaked: boolean,
): Promise<string | undefined> {
  const { serverCheck } = services
  if (!serverCheck) return undefined
  const doubts: Exclude<Comparison, { is: 'same' }>[] = []
  for (const account of findAccounts(login)) {
    const evidence = await examineAccount(services, serverCheck, login, account)
    if (evidence.is === 'same' || evidence.is === 'recorded') return undefined
    if (evidence.is === 'failed') return evidence.why
    doubts.push(evidence)
    if (evidence.is === 'different') break
  }

  const other = doubts.find(({ is }) => is === 'different') ?? doubts.find(({ is }) => is === 'absent')
  if (other)
    return `${describeComparison(serverCheck.url, other)}. Correct --server or MINTONCE_SERVER, or name the cluster of that server with --context`
  const [unknown] = doubts
  if (!unknown || !isLeaked) return undefined
  return `${describeComparison(serverCheck.url, unknown)}, and no account has a password that the Login recorded. If the server is the right one, revoke each account with "kubectl revoke NAME", and then run this command without --leaked`
}

async function examineAccount(
  { mintonce }: RotateServices,
  { isTunneled, compare }: ServerCheck,
  login: Login,
  account: Name,
): Promise<Evidence> {
  const name = fullName(account)
  const ids = recordedIds(login, account)
  const read = await within((signal) => mintonce.get(account, { signal }))
  if (!read.ok && isServerFailure(read.failure))
    return { is: 'failed', why: `could not read ${name}: ${read.failure.message}` }
  if (isTunneled) return { is: 'same' }
  if (!read.ok) {
    const { failure } = read
    const isMissing = failure.kind === 'status' && failure.failureCode === 'CredentialNotFound'
    if (!isMissing) return { is: 'unknown', why: failure.message }
    // Without a recorded password, the name in the Login may be a typo.
    return { is: ids.length > 0 ? 'absent' : 'unknown', why: `the server does not have the account ${name}` }
  }
  const comparison = await compare(read.value)
  // A cluster that was restored from a backup has the same ids, so another UID outweighs them.
  if (comparison.is === 'same' || comparison.is === 'different') return comparison
  return ids.includes(read.value.status.password.id ?? '') ? { is: 'recorded' } : comparison
}
