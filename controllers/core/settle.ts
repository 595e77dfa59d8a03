type Results<Work extends readonly unknown[]> = { -readonly [Index in keyof Work]: Awaited<Work[Index]> }

/** Like `Promise.all`, but waits for all of the work, so that none is left running. Throws the first failure in the list. */
export async function settleAll<const Work extends readonly unknown[]>(work: Work): Promise<Results<Work>> {
  const outcomes = await Promise.allSettled(work)
  return outcomes.map(unwrap) as Results<Work>
}

/** Returns the value of a settled promise, or throws its reason. */
export function unwrap<T>(outcome: PromiseSettledResult<T>): T {
  if (outcome.status === 'rejected') throw outcome.reason
  return outcome.value
}
