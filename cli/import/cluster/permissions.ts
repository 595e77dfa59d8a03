/** Lets a cluster search skip the resources that the user cannot read, and records what was skipped. */
import { isForbidden } from '../../shared/cluster/reader.ts'

export type Permissions = ReturnType<typeof trackPermissions>

/**
 * Creates helpers that skip forbidden calls and record the missing permissions. `namespaces` are searched if the user
 * may not list a kind in the whole cluster.
 */
export function trackPermissions(namespaces: readonly string[]) {
  const denied = new Set<string>()

  /** Returns the result of the call. If the call is forbidden, it records the permission and returns undefined. */
  async function attempt<T>(call: Promise<T>): Promise<T | undefined> {
    try {
      return await call
    } catch (error) {
      if (!isForbidden(error)) throw error
      denied.add(error.permission)
      return undefined
    }
  }

  async function listEverywhere<T>(list: (namespace: string | undefined) => Promise<readonly T[]>) {
    const inCluster = await attempt(list(undefined))
    if (inCluster) return inCluster
    const lists = await Promise.all([...new Set(namespaces)].map((namespace) => attempt(list(namespace))))
    return lists.flatMap((items) => items ?? [])
  }

  return { attempt, listEverywhere, listDenied: (): readonly string[] => [...denied] }
}
