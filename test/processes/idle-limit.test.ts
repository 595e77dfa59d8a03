import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { command } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'

test('the idle limit fails a test that waits forever, even with fake timers, unless it has its own timeout', async () => {
  await using project = await mkdtempDisposable(join(tmpdir(), 'mintonce-idle-limit.'))
  const tests = `
    const hasFailed = Promise.withResolvers()
    test.concurrent('has its own timeout', { timeout: 140_000 }, () => hasFailed.promise)
    test.concurrent('waits forever', ({ onTestFailed }) => {
      vi.useFakeTimers()
      onTestFailed(() => hasFailed.resolve())
      return new Promise(() => {})
    })`
  await writeFile(join(project.path, 'waiting.test.js'), tests)
  const runner = join(ROOT, 'test/support/vitest/idle-limit.ts')
  const config = { test: { globals: true, testTimeout: 150_000, runner, expect: { poll: { timeout: 100 } } } }
  await writeFile(join(project.path, 'vitest.config.mjs'), `export default ${JSON.stringify(config)}`)

  const args = [
    join(ROOT, 'node_modules/vitest/vitest.mjs'),
    'run',
    '--reporter=json',
    '--outputFile=out.json',
  ]
  await command(process.execPath, args, { cwd: project.path })
  const { testResults } = JSON.parse(await readFile(join(project.path, 'out.json'), 'utf8'))
  expect(testResults[0].assertionResults).toMatchObject([
    { title: 'has its own timeout', status: 'passed' },
    { title: 'waits forever', failureMessages: [expect.stringContaining('waited for more than 200 ms')] },
  ])
})
