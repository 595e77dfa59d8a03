import { appendFileSync } from 'node:fs'
import type { Reporter, SerializedError, TestModule } from 'vitest/node'

function inShort(name: string, error: SerializedError | undefined): readonly string[] {
  const places = error?.stacks?.slice(0, 3).map(({ file, line }) => `${file}:${line}`) ?? []
  const lines = `${error?.message}\n${error?.diff ?? ''}`.split('\n').filter(Boolean)
  const kept = lines.length > 12 ? [...lines.slice(0, 4), '…', ...lines.slice(-8)] : lines
  return [name, ...[places.join(' '), ...kept].map((line) => `  ${line.slice(0, 300)}`)]
}

/** `.ci/run` names a file in `TEST_TIMES`, and prints the slowest test files of all its steps from it. */
function recordTimes(modules: readonly TestModule[]): void {
  const { TEST_TIMES: file } = process.env
  if (!file) return
  const lines = modules.map((module) => {
    const { collectDuration, duration } = module.diagnostic()
    return `${Math.round((collectDuration + duration) / 1000)} ${module.relativeModuleId}\n`
  })
  appendFileSync(file, lines.join(''))
}

/** Ends a run with the lines that CI reads: each failure in short, and the count. A function: vitest calls its default export with `new`. */
export default function tally(): Reporter {
  return {
    onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]) {
      recordTimes(modules)
      const tests = modules.flatMap((module) => [...module.children.allTests()])
      const withState = (state: string) => tests.filter((test) => test.result().state === state)
      // What breaks outside of a test, a `beforeAll` for example, is a failure too: its tests are skipped.
      const failures = [
        ...withState('failed').map((test) => inShort(test.fullName, test.result().errors?.[0])),
        ...modules.flatMap((module) =>
          [module, ...module.children.allSuites()].flatMap((part) =>
            part.errors().map((error) => inShort(module.moduleId, error)),
          ),
        ),
        ...unhandledErrors.map((error) => inShort('outside of any test', error)),
      ]
      for (const line of failures.flat()) console.log(`failure: ${line}`)
      console.log(`${withState('passed').length} passed, ${failures.length} failed`)
    },
  }
}
