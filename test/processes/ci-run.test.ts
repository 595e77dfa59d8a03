/** The summary of `.ci/run`. A script stands in for npm, so that no suite runs. */
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { expect, test } from 'vitest'
import { command } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'

/**
 * In this run, `npm test` passes two tests, and `script` is what `npm run test:<suite>` does.
 * The file `$OUTPUT` holds what the run has shown so far.
 */
async function runCi(suite: string, script: string) {
  await using bin = await mkdtempDisposable(join(tmpdir(), 'mintonce-ci.'))
  const standIn = `#!/bin/sh
    case "$*" in
      test) echo '2 passed, 0 failed'; seq 1 30 | sed 's/.*/& file-&/' >> "$TEST_TIMES" ;;
      'run node -- '*) shift 3; exec "$@" ;;
      'run test:${suite}') ${script} ;;
    esac`
  for (const name of ['npm', 'npx', 'node', 'openssl', 'curl', 'jq'])
    await writeFile(join(bin.path, name), standIn, { mode: 0o755 })
  const env = { PATH: [bin.path, process.env.PATH].join(delimiter) }
  const output = join(bin.path, 'output')
  const { code } = await command('bash', ['-c', '.ci/run > "$OUTPUT"'], {
    cwd: ROOT,
    env: { ...env, OUTPUT: output },
  })
  const stdout = await readFile(output, 'utf8')
  return { code, stdout, lastLine: stdout.trim().split('\n').at(-1) }
}

test('it adds up the tests, and shows the time of each step and the twenty slowest files', async () => {
  const { code, stdout, lastLine } = await runCi('plain-node', "echo '3 passed, 0 failed'")
  expect([code, lastLine]).toEqual([0, '5 passed, 0 failed'])
  expect(stdout).toMatch(/^ +\d+ +\d+ +npm run test:plain-node$/m)
  expect(stdout.match(/file-\d+/g)).toEqual(Array.from({ length: 20 }, (_, index) => `file-${30 - index}`))
})

test.each([
  ['a test fails', 'engines', "echo '1 passed, 2 failed'; exit 1", '3 passed, 2 failed'],
  ['a step fails before any test', 'engines', 'exit 1', '2 passed, 1 failed'],
  ['a step on a node fails', 'platform-node', 'exit 1', '2 passed, 1 failed'],
  ['a job is killed', 'engines', 'kill -KILL $PPID', '2 passed, 1 failed'],
  ['a job on a node is killed', 'plain-node', 'kill -KILL $PPID', '2 passed, 1 failed'],
])('it fails if %s', async (_, suite, script, lastLine) => {
  expect(await runCi(suite, script)).toMatchObject({ code: 1, lastLine })
})

test('it shows a failed test while its file is still running, and counts each failure once', async () => {
  await using project = await mkdtempDisposable(join(tmpdir(), 'mintonce-ci-project.'))
  const tests = `
    import { readFileSync } from 'node:fs'
    const expectShown = (text) =>
      expect.poll(() => readFileSync(process.env.OUTPUT, 'utf8'), { timeout: 60_000 }).toContain(text)

    test('the kettle boils', () => { throw new Error('no water') })
    describe('the stove', () => {
      beforeAll(() => { throw new Error('no gas') })
      test('is skipped', () => {})
    })
    test('both are shown by now', { timeout: 150_000 }, async () => {
      await expectShown('failure: kitchen.test.js > the kettle boils')
      await expectShown('failure:   no water')
      await expectShown('failure:   no gas')
    })`
  await writeFile(join(project.path, 'kitchen.test.js'), tests)
  const vitest = `'${process.execPath}' '${ROOT}/node_modules/vitest/vitest.mjs'`
  const reporter = join(ROOT, 'test/support/vitest/tally.ts')
  const script = `cd '${project.path}' && ${vitest} run --globals --reporter='${reporter}'`
  expect(await runCi('engines', script)).toMatchObject({ code: 1, lastLine: '3 passed, 2 failed' })
})
