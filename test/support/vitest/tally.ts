import { appendFileSync } from 'node:fs'
import type { Reporter, SerializedError, TestCase, TestModule, TestSuite, Vitest } from 'vitest/node'
import { RETRY_PREFIX } from './retries.ts'

function inShort(name: string, error: SerializedError | undefined): readonly string[] {
  const places = error?.stacks?.slice(0, 3).map(({ file, line }) => `${file}:${line}`) ?? []
  const lines = `${error?.message}\n${error?.diff ?? ''}`.split('\n').filter(Boolean)
  const kept = lines.length > 12 ? [...lines.slice(0, 4), '…', ...lines.slice(-8)] : lines
  return [name, ...[places.join(' '), ...kept].map((line) => `  ${line.slice(0, 300)}`)]
}

const nameOf = (task: TestCase | TestSuite | TestModule): string =>
  task.type === 'module' ? task.relativeModuleId : `${task.module.relativeModuleId} > ${task.fullName}`

const showRetry = (name: string, reason: string): void =>
  console.log(`retry: ${name}: ${reason.slice(0, 300)}`)

/** vitest's own `retry` option would otherwise report a test that failed at first as passed. */
function showVitestRetries(test: TestCase): void {
  const retryCount = test.diagnostic()?.retryCount ?? 0
  if (retryCount > 0) showRetry(nameOf(test), `vitest ran it ${retryCount + 1} times`)
}

/** `.ci/run` names a file in `TEST_TIMES`, and prints from it what the test files of all its steps cost. */
function recordTimes(modules: readonly TestModule[]): void {
  const { TEST_TIMES: file } = process.env
  if (!file) return
  const lines = modules.map((module) => {
    const { collectDuration, duration } = module.diagnostic()
    const wall = Math.round((collectDuration + duration) / 1000)
    const cpu = Math.round(module.meta().cpuSeconds ?? 0)
    return `${wall} ${cpu} ${module.relativeModuleId}\n`
  })
  appendFileSync(file, lines.join(''))
}

/**
 * Prints the lines that CI reads: each failure in short as soon as it happens, each retry, and the count at the end.
 * It is a function, because vitest calls its default export with `new`.
 */
export default function tally(): Reporter {
  const shown = new Set<string>()
  let vitest: Vitest

  function show(id: string, name: string, error: SerializedError | undefined): void {
    if (shown.has(id)) return
    shown.add(id)
    for (const line of inShort(name, error)) console.log(`failure: ${line}`)
  }

  function showTest(test: TestCase): void {
    const { state, errors } = test.result()
    if (state === 'failed') show(test.id, nameOf(test), errors?.[0])
  }

  /** What breaks outside of a test, a `beforeAll` for example, is a failure too: its tests are skipped. */
  function showGroup(group: TestModule | TestSuite): void {
    const { relativeModuleId } = group.type === 'module' ? group : group.module
    for (const [index, error] of group.errors().entries())
      show(`${group.id} ${index}`, relativeModuleId, error)
  }

  return {
    onInit(instance) {
      vitest = instance
    },
    onUserConsoleLog({ content, taskId = '' }) {
      const task = vitest.state.getReportedEntityById(taskId)
      const name = task === undefined ? 'outside of any test' : nameOf(task)
      for (const line of content.split('\n'))
        if (line.startsWith(RETRY_PREFIX)) showRetry(name, line.slice(RETRY_PREFIX.length))
    },
    onTestCaseResult: showTest,
    onTestSuiteResult: showGroup,
    onTestModuleEnd: showGroup,
    onTestRunEnd(modules: readonly TestModule[], unhandledErrors: readonly SerializedError[]) {
      recordTimes(modules)
      const tests = modules.flatMap((module) => [...module.children.allTests()])
      // The count must not depend on the events above, which a killed worker does not send.
      for (const test of tests) showTest(test)
      for (const test of tests) showVitestRetries(test)
      for (const group of modules.flatMap((module) => [module, ...module.children.allSuites()]))
        showGroup(group)
      for (const [index, error] of unhandledErrors.entries())
        show(`unhandled ${index}`, 'outside of any test', error)
      const passed = tests.filter((test) => test.result().state === 'passed')
      console.log(`${passed.length} passed, ${shown.size} failed`)
    },
  }
}
