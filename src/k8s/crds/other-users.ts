/** Reads `status.otherUsers` of an AccountSet: the users that can log in, but that no AccountSet manages. */
import type { AccountSet } from './account-set.ts'

/**
 * Lists the other users that the status names. One with an ownership marker is included even if it is not among the
 * first 20.
 */
export function listOtherUsers({
  status,
}: AccountSet): readonly { readonly name: string; readonly remark?: string }[] {
  const { names = [], orphaned = [] } = status?.otherUsers ?? {}
  const owners = new Map(orphaned.map(({ name, accountSet }) => [name, accountSet]))
  return [...new Set([...names, ...owners.keys()])].map((name) => {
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
  Math.max(0, (set.status?.otherUsers?.count ?? 0) - listOtherUsers(set).length)
