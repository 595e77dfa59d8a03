/** Reports independent problems together, so that the user does not need one run for each. */
import { ExplainedError, type Message } from '../../controllers/core/message.ts'
import { ImportError } from './findings.ts'
import { distinctBy } from './wording.ts'

class Problems extends ImportError {
  readonly errors: readonly ExplainedError[]
  constructor(problems: readonly Message[]) {
    super(problems.flatMap((problem) => ['; ', problem]).slice(1))
    this.errors = problems.map((problem) => new ImportError(problem))
  }
}

export const problemsIn = (error: ExplainedError): readonly ExplainedError[] =>
  error instanceof Problems ? distinctBy(error.errors, ({ message }) => message) : [error]

/** Throws one error with all of the problems, unless the list is empty. */
export function stopFor(problems: readonly Message[]): void {
  if (problems.length > 0) throw new Problems(problems)
}

/** Runs the steps in order, also those after one that stops. Returns their results, or throws all of their problems. */
export async function runAll<Results extends readonly unknown[]>(
  steps: readonly [...{ [Index in keyof Results]: () => Promise<Results[Index]> }],
): Promise<Results> {
  const results: unknown[] = []
  const problems: Message[] = []
  for (const step of steps) {
    try {
      results.push(await step())
    } catch (error) {
      if (!(error instanceof ExplainedError)) throw error
      problems.push(...problemsIn(error).map(({ explanation }) => explanation))
    }
  }
  stopFor(problems)
  return results as readonly unknown[] as Results
}
