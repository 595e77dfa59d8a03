/** The budget of one evaluation. Steps are counted, not timed, so every machine gives the same result. */
const MAX_STEPS = 10_000

/** Tracks an evaluation's cost. Evaluations are synchronous, so they can share one meter. */
export interface Meter {
  readonly reset: () => void
  /** Returns the problem once the budget is exceeded. */
  readonly spend: (steps: number) => string | undefined
  /** Records a problem that does not depend on the budget. */
  readonly refuse: (problem: string) => string
  /** The first problem, even if the library swallowed the error. */
  readonly problem: () => string | undefined
}

export function createMeter(): Meter {
  let left = MAX_STEPS
  let problem: string | undefined
  const refuse = (why: string): string => {
    problem ??= why
    return problem
  }
  return {
    reset() {
      left = MAX_STEPS
      problem = undefined
    },
    spend(steps) {
      left -= steps
      return left < 0 ? refuse(`takes more than ${MAX_STEPS} steps`) : problem
    },
    refuse,
    problem: () => problem,
  }
}
