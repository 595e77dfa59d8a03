const LIMIT_SECONDS = 90

/** Asks until the answer is yes. Throws when time is up. */
export async function eventually(what: string, ask: () => Promise<boolean>): Promise<void> {
  const deadline = performance.now() + LIMIT_SECONDS * 1000
  while (!(await ask())) {
    if (performance.now() > deadline) throw new Error(`not within ${LIMIT_SECONDS} s: ${what}`)
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}
