/** Which tests of a sampled file a local `npm test` runs. */
import { expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { isInSample } from '../../support/vitest/sample.ts'

const table = (count: number, contents: (index: number) => object = () => ({})) =>
  Array.from({ length: count }, (_, index) => ({ name: `${index}`, each: true, ...contents(index) }))

/** Links the tasks as vitest does, and returns the names of the tests in the sample. */
function sampleOf(tasks: Anything[], file = { tasks }, suite?: Anything): string[] {
  return tasks.flatMap((task) => {
    Object.assign(task, { file, suite })
    if (task.tasks) return sampleOf(task.tasks, file, task).map((name) => `${task.name} ${name}`)
    return isInSample(task) ? [task.name] : []
  })
}

test('has every fifth row, and every test outside of a table', () => {
  expect(sampleOf([{ name: 'a' }, ...table(12), { name: 'b' }])).toEqual(['a', '0', '5', '10', 'b'])
})

test('has the first row of each describe block', () => {
  expect(sampleOf(['a', 'b'].map((name) => ({ name, tasks: table(2) })))).toEqual(['a 0', 'b 0'])
})

test('has either all or none of the tests in a row of describe.each', () => {
  const rows = table(6, () => ({ tasks: [{ name: 'a' }, ...table(2)] }))
  expect(sampleOf(rows)).toEqual(['0 a', '0 0', '0 1', '5 a', '5 0', '5 1'])
})
