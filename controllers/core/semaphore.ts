/** Admits up to `limit` callers at a time, in order of arrival. Each must call `release` once. */
export function createSemaphore(limit: number) {
  const waiting: (() => void)[] = []
  let holders = 0
  return {
    async acquire(): Promise<void> {
      if (holders < limit) holders += 1
      else await new Promise<void>((resolve) => waiting.push(resolve))
    },
    release(): void {
      const next = waiting.shift()
      if (next) next()
      else holders -= 1
    },
  }
}
