/** Reads `status.otherUsers` of an AccountSet: the users that can log in, but that no AccountSet manages. */
import type { AccountSet } from './account-set.ts'

/** A user with an ownership marker is named even if it is not among the first 20. */
function listNames({ status }: AccountSet): readonly string[] {
  const { names = [], orphaned = [] } = status?.otherUsers ?? {}
  return [...new Set([...names, ...orphaned.map(({ name }) => name)])]
}

/** Lists the other users that the status names, except those of a deleted AccountSet, which are in `strayUsers` too. */
export function listOtherUsers(
  set: AccountSet,
): readonly { readonly name: string; readonly remark?: string }[] {
  const { otherUsers, strayUsers = [] } = set.status ?? {}
  const owners = new Map(otherUsers?.orphaned?.map(({ name, accountSet }) => [name, accountSet]))
  const abandoned = strayUsers.flatMap(({ username, accountSet }) =>
    accountSet === undefined ? [] : [username, `${username}@%`],
  )
  return listNames(set)
    .filter((name) => !abandoned.includes(name))
    .map((name) => {
      const owner = owners.get(name)
      if (owner === undefined) return { name }
      return {
        name,
        remark: `Its ownership marker refers to the AccountSet ${owner}, which does not manage this server from this cluster.`,
      }
    })
}

/** How many other users the status counts but does not name. */
export const countUnnamed = (set: AccountSet): number =>
  Math.max(0, (set.status?.otherUsers?.count ?? 0) - listNames(set).length)
