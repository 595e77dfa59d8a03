/** Finds a username that two AccountSets declare on one server, where only the first of them gets the user. */
import { type Finding, finding } from '../../src/core/finding.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { AccountSetManifest, DeclaredUser } from './account-set-manifest.ts'
import { FEW, type Input } from './input.ts'
import { mayBeSame } from './namespaces.ts'
import { locateUser } from './user-location.ts'

/**
 * A shared username is only a warning if the address depends on a namespace that the manifests leave open. In a cluster, the
 * status reports it, and also knows which AccountSet has the user.
 */
export function findSharedUsernames(
  { users }: AccountSetManifest,
  input: Input,
): { readonly problems: readonly Finding[]; readonly warnings: readonly Finding[] } {
  const problems: Finding[] = []
  const warnings: Finding[] = []
  for (const user of input.isLive ? [] : users) {
    const location = locateUser(user)
    const rival =
      location && input.usersByLocation(location.key, undefined, FEW).find((other) => areRivals(user, other))
    if (!rival) continue
    const name = [rival.namespace, rival.accountSet].filter(Boolean).join('/')
    const condition = location.isCertain ? '' : ', if both are applied to one namespace'
    const found = finding(
      'SharedUsername',
      `account ${user.account.name} has the username ${quote(user.username)}, which AccountSet ${quote(name)} has on the same server${condition}`,
      'give the newer entry another name and another username',
    )
    ;(location.isCertain ? problems : warnings).push(found)
  }
  return { problems, warnings }
}

/** Two versions of one AccountSet are no rivals, and `adopt` moves a user on purpose. */
function areRivals(one: DeclaredUser, other: DeclaredUser): boolean {
  const isSameSet =
    one.accountSet === other.accountSet &&
    mayBeSame(one.namespace, other.namespace) &&
    one.serverSpec.clusterName === other.serverSpec.clusterName
  return !isSameSet && !one.account.adopt && !other.account.adopt
}
