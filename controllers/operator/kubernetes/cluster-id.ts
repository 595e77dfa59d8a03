/** Remembers the id of the cluster for the whole process. */
import type { Fetch } from '../../../src/core/deps.ts'
import { isFresh } from '../../../src/core/time-limit.ts'
import { readClusterId } from '../../k8s/cluster-id.ts'

/** How long a denial is believed. The role may be applied after the operator has started. */
const DENIAL_MS = 30_000

/** Returns a function that yields the id. Only the first answer is waited for, so a denial never delays a revocation. */
export function followClusterId(fetch: Fetch, now = Date.now): () => Promise<string | undefined> {
  let first: Promise<void> | undefined
  let id: string | undefined
  let askedAt: number | undefined

  async function ask(): Promise<void> {
    askedAt = now()
    const answer = await readClusterId(fetch)
    id ??= answer
  }

  return async () => {
    // Only a denial lets a reconciliation go on without the id. After any other error, the next one asks again.
    first ??= ask().catch((error: unknown) => {
      first = undefined
      throw error
    })
    await first
    if (id === undefined && !isFresh(askedAt, DENIAL_MS, now())) void ask().catch(() => undefined)
    return id
  }
}
