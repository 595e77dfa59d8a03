import { join } from 'node:path'
import { expect, test } from 'vitest'
import { succeed } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'

test.each([
  [[], ['sandbox', 'unit']],
  [['--project', 'engines'], ['engines']],
  [['test/processes/crash'], ['processes']],
])('vitest with the arguments %j selects the suites %j', async (args, suites) => {
  const vitest = join(ROOT, 'node_modules/vitest/vitest.mjs')
  const listed = await succeed(process.execPath, [vitest, 'list', ...args, '--filesOnly'], { cwd: ROOT })
  expect(new Set(listed.match(/(?<=^\[)[\w-]+/gm))).toEqual(new Set(suites))
})
