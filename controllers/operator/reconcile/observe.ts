/** The start of a reconciliation: finds the AccountSet, its Secrets and its database. */
import type { AccountSet } from '../../../src/k8s/crds/account-set.ts'
import type { AccountSecret } from '../kubernetes/account-secret.ts'
import { decideClientTls } from './client-tls.ts'
import type { DatabaseCache } from './database-cache.ts'
import { type Item, isSettled, match } from './match.ts'
import type { FindNeighbor } from './neighbors.ts'
import type { OperatorServices } from './services.ts'
import { areTeamsSettled, hasTeams, type ObservedTeams } from './teams/teams.ts'
import type { TlsStatus } from './tls-status.ts'

/** What the watches have seen. It may be out of date. */
export interface Watched {
  readonly set: AccountSet
  /** The cached Secrets of the AccountSet. Undefined while the watches do not work. */
  readonly secrets: readonly AccountSecret[] | undefined
  /** Whether `secrets` may lack Secrets of teams or their members, because the namespace has too many to cache. */
  readonly lacksPeople?: boolean
  /** Fires when the watches have seen something newer, so that another reconciliation is waiting. */
  readonly outdated?: AbortSignal
  /** Fires when that reconciliation may have to lock a user. */
  readonly revocationWaiting?: AbortSignal
  /** Whether this reconciliation may have to lock a user that the previous one did not know to be revoked. */
  readonly followsRevocation?: boolean
  /** Called after the Secrets have been listed. While the watches do not work, it lets the next AccountSet list its own. */
  readonly onListed?: (() => void) | undefined
  /** Looks up another AccountSet. If this is absent, every other AccountSet counts as `unserved`. */
  readonly findNeighbor?: FindNeighbor
}

export interface Observed extends ObservedTeams {
  readonly items: readonly Item[]
  readonly tlsStatus: TlsStatus
  readonly clusterId: string | undefined
  /** Whether the state comes from the cache, which implies that no Secret needs to be written or deleted. */
  readonly isSettled: boolean
}

/**
 * Returns the state to reconcile, or undefined if the AccountSet is gone. The cache is enough to apply or revoke a
 * password, because the Secret is read again before each write. For a retry, without working watches, or if an account or
 * a team is not settled (`isSettled`), it asks the API server, because another operator may have seen a newer AccountSet.
 * A retry that has a new revocation does not wait for that.
 */
export async function observe(
  services: OperatorServices,
  watched: Watched,
  databaseCache: DatabaseCache,
  isRetry: boolean,
): Promise<Observed | undefined> {
  const watchedAccounts = watched.secrets?.filter(({ team }) => team === undefined)
  const teamSecrets = await findTeamSecrets(services, watched)
  async function observeWith(set: AccountSet, secrets: readonly AccountSecret[]): Promise<Observed> {
    const reached = await databaseCache.reach(set, isRetry)
    const { server, tlsStatus } = await decideClientTls(set, [...secrets, ...teamSecrets], reached)
    const findUsernameProblem = (name: string) => services.findUsernameProblem(set.spec.server.engine, name)
    return {
      set,
      server,
      tlsStatus,
      teamSecrets,
      isSettled: false,
      clusterId: await services.cluster.getId(),
      items: match({ set, secrets, forClients: server, findUsernameProblem }),
    }
  }

  if (watchedAccounts && (!isRetry || watched.followsRevocation)) {
    const observed = await observeWith(watched.set, watchedAccounts)
    if (isSettled(observed.items) && areTeamsSettled(observed)) return { ...observed, isSettled: true }
  }
  // The Secrets are read before the AccountSet. Otherwise the Secret of an account that was added in between would look
  // removed.
  // A list scans every Secret in the namespace. A new AccountSet skips it, because each write reads its Secret first.
  const isNew = watched.secrets?.length === 0 && watched.set.status?.users === undefined && !isRetry
  const secrets = isNew ? [] : await services.cluster.listSecrets(watched.set.metadata)
  watched.onListed?.()
  const set = await services.cluster.getSet(watched.set.metadata)
  return set && observeWith(set, secrets)
}

/**
 * Returns the Secrets of the teams and their members, from the cache where possible, because listing them would slow
 * down minting. Cached data is safe here, because each write reads its Secret first.
 */
async function findTeamSecrets({ cluster }: OperatorServices, { set, secrets, lacksPeople }: Watched) {
  const mustList = lacksPeople || (secrets === undefined && hasTeams(set))
  if (mustList) return cluster.listTeamSecrets(set.metadata)
  return secrets?.filter(({ team }) => team !== undefined) ?? []
}
