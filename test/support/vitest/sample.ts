/** The test runner of a local `npm test`. In the slow files that test/sizes.ts lists, it runs a sample of each table. */
import { globSync } from 'node:fs'
import type { RunnerTask, RunnerTestCase } from 'vitest'
import { SAMPLE_EVERY, SAMPLED_FILES } from '../../sizes.ts'
import { ROOT } from '../root.ts'
import IdleLimitRunner from './idle-limit.ts'

/** Returns the outermost row of `test.each` or `describe.each` that contains the task. */
const findRow = (task: RunnerTask): RunnerTask | undefined =>
  (task.suite && findRow(task.suite)) ?? (task.each ? task : undefined)

/** Tests outside of tables always run, because later tests may depend on them. */
export function isInSample(test: RunnerTestCase): boolean {
  const row = findRow(test)
  if (row === undefined) return true
  const rows = (row.suite ?? row.file).tasks.filter(({ each }) => each)
  return rows.indexOf(row) % SAMPLE_EVERY === 0
}

const sampledFiles = new Set(globSync(SAMPLED_FILES, { cwd: ROOT }))

export default class SampleRunner extends IdleLimitRunner {
  override async onBeforeRunTask(test: RunnerTestCase): Promise<void> {
    if (sampledFiles.has(test.file.name) && !isInSample(test)) {
      test.mode = 'skip'
      test.result = { state: 'skip' }
    }
    await super.onBeforeRunTask(test)
  }
}
