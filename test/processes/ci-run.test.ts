/** The jobs, the record and the summary of `.ci/run`. A script stands in for npm, so that no suite runs. */
import { cp, mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { delimiter, join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { jobsOf } from '../support/pages/ci-steps.ts'
import { command, succeed } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'

/** The tests leave these out, to save time. */
const OTHER_JOBS = /^(?!readme|browser|engines|node-install|platform-1)[a-z].*$/gm

/** A repository with only `.ci`. */
async function makeRepository() {
  const folder = await mkdtempDisposable(join(tmpdir(), 'mintonce-ci.'))
  const [bin, cwd, output] = [
    join(folder.path, 'bin'),
    join(folder.path, 'clone'),
    join(folder.path, 'output'),
  ]
  await mkdir(bin)
  for (const name of ['.ci', '.gitignore']) await cp(join(ROOT, name), join(cwd, name), { recursive: true })
  const jobs = join(cwd, '.ci/jobs/full')
  await writeFile(jobs, (await readFile(jobs, 'utf8')).replace(OTHER_JOBS, ''))
  const env = { PATH: [bin, process.env.PATH].join(delimiter), SOAK: '', CI_LOGS: '', OUTPUT: output }
  const git = 'git -c user.name=test -c user.email=test@example.org'
  await succeed('sh', ['-c', `git init -q && git add . && ${git} commit -qm test`], { cwd })

  /**
   * `npm test` passes two tests, and `script` is what `npm run test:<suite>` does.
   * The file `$OUTPUT` holds what the run has shown so far.
   */
  async function run(suite: string, script: string, commandLine = '.ci/run full') {
    const standIn = `#!/bin/sh
      case "$*" in
        test) echo '2 passed, 0 failed'; seq 1 30 | sed 's/.*/7 & file-&/' >> "$TEST_TIMES" ;;
        'run test:${suite}'*) ${script} ;;
      esac`
    for (const name of ['npm', 'npx', 'openssl', 'curl', 'jq'])
      await writeFile(join(bin, name), standIn, { mode: 0o755 })
    const { code } = await command('bash', ['-c', `${commandLine} > "$OUTPUT" 2>&1`], { cwd, env })
    const stdout = await readFile(output, 'utf8')
    const allFiles = await readFile(join(cwd, 'ci-logs/times'), 'utf8').catch(() => '')
    const steps = [...stdout.matchAll(/^=== ((?:\w+=\S+ )?np[mx] .*)$/gm)].map(([, step]) => step)
    return { code, stdout, allFiles, steps, lastLine: stdout.trim().split('\n').at(-1) }
  }
  return { run, [Symbol.asyncDispose]: folder.remove }
}

async function runCi(suite: string, script: string, commandLine?: string) {
  await using repository = await makeRepository()
  return await repository.run(suite, script, commandLine)
}

const USE_A_SECOND = 'while (process.cpuUsage().user + process.cpuUsage().system < 1.05e6);'
const VITEST_SUPPORT = join(ROOT, 'test/support/vitest')

/** A script that runs the real vitest in a folder, with our reporter. */
function vitestIn(folder: string): string {
  const vitest = `'${process.execPath}' '${ROOT}/node_modules/vitest/vitest.mjs'`
  return `cd '${folder}' && ${vitest} run --globals --reporter='${join(VITEST_SUPPORT, 'tally.ts')}'`
}

test('it adds up the tests, and shows the time of each step and the twenty costliest files', async () => {
  const { code, stdout, allFiles, lastLine } = await runCi('browser', "echo '3 passed, 0 failed'")
  expect([code, lastLine]).toEqual([0, '5 passed, 0 failed'])
  expect(stdout).toMatch(/^ +\d+ +\d+ +npm run test:browser$/m)
  expect(stdout.match(/file-\d+/g)).toEqual(Array.from({ length: 20 }, (_, index) => `file-${30 - index}`))
  expect(allFiles.match(/^7 (\d+) file-\1$/gm)).toHaveLength(30)
})

test('the summary repeats each retry, which does not fail the run', async () => {
  const { code, stdout } = await runCi(
    'engines',
    "echo 'retry: kettle.test.ts: no water'",
    '.ci/run engines-1',
  )
  expect(code).toBe(0)
  expect(stdout).toMatch(/\nretry: kettle\.test\.ts: no water\n0 passed, 0 failed\n$/)
})

test('the CPU time of the whole run includes what its steps have used', async () => {
  const { stdout } = await runCi('engines', `'${process.execPath}' -e '${USE_A_SECOND}'`, '.ci/run engines-1')
  expect(stdout).toMatch(/, and [1-9]\d* s of CPU time$/m)
})

test.each([
  { commandLine: '.ci/run', size: 'usual', runsOthers: true, runsPlatform: false },
  { commandLine: '.ci/run full', size: 'full', runsOthers: true, runsPlatform: true },
  { commandLine: 'SOAK=1 .ci/run', size: 'full', runsOthers: true, runsPlatform: true },
  { commandLine: '.ci/run node-install', size: 'full', runsOthers: false, runsPlatform: false },
  { commandLine: '.ci/run usual node', size: 'usual', runsOthers: false, runsPlatform: false },
])('$commandLine runs the $size size', async ({ commandLine, size, runsOthers, runsPlatform }) => {
  const { code, stdout } = await runCi('plain-node', 'echo "size: $TEST_SIZE"', commandLine)
  expect(code).toBe(0)
  expect(stdout).toContain(`size: ${size}\n`)
  expect(stdout.includes('=== npm test\n')).toBe(runsOthers)
  expect(stdout.includes('npm run test:platform-node')).toBe(runsPlatform)
})

test('a name selects each shard of its job once, and only they are prepared', async () => {
  const shards = jobsOf('full').filter((job) => job.startsWith('engines-'))
  const { steps } = await runCi('engines', 'true', '.ci/run engines engines-1')
  expect(steps).toEqual([
    ...shards.map((_, index) => `npm run test:engines -- --shard ${index + 1}/${shards.length}`),
    `npm run test:prepare -- ${shards.join(' ')}`,
  ])
})

test.each(['ful', 'usual platform', 'engines brwoser', 'engine'])('.ci/run %s is rejected', async (words) => {
  const { code, stdout } = await runCi('engines', 'true', `.ci/run ${words}`)
  expect(code).toBe(2)
  expect(stdout).toMatch(new RegExp(`^usage: .*"${words.split(' ').at(-1)}" is not a job .* browser`))
})

test.each([
  ['a test fails', 'browser', "echo '1 passed, 2 failed'; exit 1", '3 passed, 2 failed'],
  ['a step fails before any test', 'browser', 'exit 1', '2 passed, 1 failed'],
  ['the preparation fails', 'prepare', 'exit 1', '2 passed, 1 failed'],
  ['a job is killed', 'browser', 'kill -KILL $PPID', '2 passed, 1 failed'],
])('it fails if %s', async (_, suite, script, lastLine) => {
  expect(await runCi(suite, script)).toMatchObject({ code: 1, lastLine })
})

test.each([
  ['no final newline', 'a true\\na false'],
  ['a tab after the name', 'a\\tfalse\\n'],
  ['a name without a step', 'a\\n'],
])('no step is skipped in a list of jobs with %s', async (_, jobs) => {
  const commandLine = `printf '${jobs}' >.ci/jobs/full; .ci/run full`
  expect(await runCi('browser', 'true', commandLine)).toMatchObject({
    code: 1,
    lastLine: '0 passed, 1 failed',
  })
})

test('a second run does not delete the logs of one that is running', async () => {
  const { code, stdout } = await runCi('browser', '.ci/run readme; echo "second: $?"', '.ci/run browser')
  expect(code).toBe(0)
  expect(stdout).toMatch(/^Another run .* set CI_LOGS .*\nsecond: 2$/m)
})

describe('the full run', () => {
  const PASS = "echo '3 passed, 0 failed'"
  const BROWSER = 'npm run test:browser'

  test('resumes with the jobs that have not passed, and counts the tests of all', async () => {
    await using repository = await makeRepository()
    expect(await repository.run('browser', 'exit 1')).toMatchObject({ code: 1 })
    const second = await repository.run('browser', PASS)
    expect(second.steps).toEqual([BROWSER, 'npm ci', 'npm run test:prepare -- browser'])
    expect(second).toMatchObject({ code: 0, lastLine: '5 passed, 0 failed' })
    expect(second.stdout).toMatch(/^readme, in \d+ s, earlier on [0-9a-f]{7,}$/m)
    expect(await repository.run('browser', 'exit 1')).toMatchObject({
      steps: [],
      lastLine: '5 passed, 0 failed',
    })
  })

  test('keeps the times and retries of the jobs that it skips', async () => {
    await using repository = await makeRepository()
    await repository.run('browser', "echo 'retry: no water'")
    const { steps, stdout, allFiles } = await repository.run('browser', PASS, 'SOAK=0 .ci/run full')
    expect(steps).toEqual([])
    expect(stdout).toMatch(/\nretry: no water\n2 passed, 0 failed\n$/)
    expect(allFiles.match(/file-/g)).toHaveLength(30)
  })

  test.each([
    ['a file has changed', '.ci/run browser', 'echo "# edit" >> .gitignore; .ci/run full'],
    ['a file is new', '.ci/run browser', 'touch new.ts; .ci/run full'],
    ['it passed without SOAK=1', '.ci/run browser', 'SOAK=1 .ci/run full'],
    ['only its usual files passed', '.ci/run usual browser', '.ci/run full'],
  ])('repeats a job if %s', async (_, first, second) => {
    await using repository = await makeRepository()
    expect(await repository.run('browser', PASS, first)).toMatchObject({ code: 0 })
    expect((await repository.run('browser', PASS, second)).steps).toContain(BROWSER)
  })

  test('repeats a job that failed after it had passed', async () => {
    await using repository = await makeRepository()
    await repository.run('browser', PASS, '.ci/run browser')
    expect(await repository.run('browser', 'exit 1', '.ci/run browser')).toMatchObject({ code: 1 })
    expect((await repository.run('browser', PASS)).steps).toContain(BROWSER)
  })

  test('does not record a job during which a file changed', async () => {
    await using repository = await makeRepository()
    const { stdout } = await repository.run('browser', 'touch new.ts', '.ci/run browser')
    expect(stdout).toMatch(/=== Jobs that have passed\nbrowser, in \d+ s, but not recorded/)
    expect((await repository.run('browser', PASS, 'rm new.ts; .ci/run full')).steps).toContain(BROWSER)
  })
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
  expect(await runCi('browser', vitestIn(project.path))).toMatchObject({
    code: 1,
    lastLine: '3 passed, 2 failed',
  })
})

test("a file's CPU time includes the programs that it has started, also those that still run", async () => {
  await using project = await mkdtempDisposable(join(tmpdir(), 'mintonce-ci-project.'))
  const tests = `
    import { execFileSync, spawn } from 'node:child_process'
    import { once } from 'node:events'
    const BURN = '${USE_A_SECOND} console.log("done"); process.stdin.resume()'
    test('one has ended', () => void execFileSync(process.execPath, ['-e', BURN]))
    test('one still runs', () => once(spawn(process.execPath, ['-e', BURN]).stdout, 'data'))`
  await writeFile(join(project.path, 'burn.test.js'), tests)
  const options = { testTimeout: 150_000, setupFiles: [join(VITEST_SUPPORT, 'cpu-time.ts')] }
  await writeFile(
    join(project.path, 'vitest.config.mjs'),
    `export default ${JSON.stringify({ test: options })}`,
  )
  const { allFiles } = await runCi('engines', vitestIn(project.path), '.ci/run engines-1')
  expect(allFiles).toMatch(/ [2-9] burn\.test\.js$/m)
})

test('the reporter lists each retry, whether vitest or the test makes it', async () => {
  await using project = await mkdtempDisposable(join(tmpdir(), 'mintonce-ci-project.'))
  const tests = `
    import { reportRetry } from '${join(VITEST_SUPPORT, 'retries.ts')}'
    let runs = 0
    beforeAll(() => reportRetry('no gas'))
    test('passes on the third run', { retry: 5 }, () => expect(++runs).toBe(3))
    test('passes at once', { retry: 5 }, () => console.warn('not a retry'))
    test('repeats a step', () => reportRetry('no water\\nsecond line'))`
  await writeFile(join(project.path, 'kitchen.test.js'), tests)
  const { code, stdout } = await command('sh', ['-c', vitestIn(project.path)], { env: { TEST_TIMES: '' } })
  expect(code).toBe(0)
  expect(stdout.match(/^retry: .*/gm)).toEqual([
    'retry: kitchen.test.js: no gas',
    'retry: kitchen.test.js > repeats a step: no water',
    'retry: kitchen.test.js > passes on the third run: vitest ran it 3 times',
  ])
})
