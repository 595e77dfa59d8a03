import { beforeEach, expect, test } from 'vitest'
import type { JobOptions } from '../../../../cli/conversion/job.ts'
import { hintOf } from '../../../../cli/conversion/skip-causes.ts'
import { convertHook, convertJob } from '../../../../cli/jobs/convert.ts'
import { createConvertOutput } from '../../../../cli/jobs/convert-output.ts'
import {
  Cluster,
  NEIGHBOUR,
  OPTIONS,
  ORDERS,
  PLATFORM,
  SHOP,
  TENANT,
} from '../../../support/in-memory/conversion-cluster.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

function capture(format: 'table' | 'json', isTerminal = false) {
  const stdout: string[] = []
  const stderr: string[] = []
  const output = createConvertOutput({
    format,
    isTerminal,
    log: (_level, event, fields) => void stderr.push(`${event} ${JSON.stringify(fields)}`),
    print: (text) => void stdout.push(text),
    write: (text) => void stderr.push(text),
  })
  return { output, stdout, stderr }
}

/** In `out`, a bar separates the columns. */
async function run(
  part: 'hook' | 'job',
  options: Partial<JobOptions> = {},
  format: 'table' | 'json' = 'table',
) {
  const { output, stdout, stderr } = capture(format)
  const command = part === 'hook' ? convertHook : convertJob
  const problem = await command(cluster.services(part), output, {
    ...OPTIONS,
    files: cluster.files,
    ...options,
  })
  return { problem, out: stdout.join().replace(/(?<=\S) {2,}/g, '|'), err: stderr.join('\n') }
}

const MISSING = { cause: 'PasswordMissing', hint: hintOf('PasswordMissing') }

test('the hook prints its plan, notes, skips, hints and counts', async () => {
  await cluster.install(SHOP, { web: 'hunter2\n', clerk: '' })
  const { out } = await run('hook', { dryRun: true })
  expect(out.split('\n\n')).toEqual([
    `NAMESPACE|RELEASE|USER|SECRET|WOULD BE\n${TENANT}|${SHOP}|web|${SHOP}.web.account|created with the value of the existing password`,
    expect.stringContaining(`${TENANT}/${SHOP}: the password of user "web" ends in a line break`),
    expect.stringContaining(`NAMESPACE|RELEASE|SKIPPED|WHAT\n${TENANT}|${SHOP}|PasswordMissing|user "clerk"`),
    `PasswordMissing: ${MISSING.hint}`,
    expect.stringContaining('1|releases of the kinds to convert (dry run: nothing was written)\n1|accounts'),
  ])
})

test('the job prints its plan and its counts', async () => {
  expect((await run('job')).err).toContain(`nothing is recorded in namespace ${PLATFORM}`)
  await cluster.installFleet()
  await cluster.hookAndSwitch()
  const dry = await run('job', { dryRun: true })
  expect(dry.problem).toBeUndefined()
  expect(dry.out.split('\n', 3)).toEqual([
    'NAMESPACE|RELEASE|CHART|WOULD',
    `${TENANT}|${ORDERS}|2.0.0|delete the Secret with the passwords`,
    `${TENANT}|${SHOP}|2.0.0|take 1 password out of the values; delete the keys "app" of the Secret with the passwords; rotate root`,
  ])
  expect(await run('job', { namespace: NEIGHBOUR })).toEqual({
    out: expect.stringContaining('3|other recorded releases'),
    err: expect.stringContaining(`nothing of namespace ${NEIGHBOUR} is recorded in namespace ${PLATFORM}`),
  })
  const { problem, out, err } = await run('job')
  expect(problem).toBeUndefined()
  expect(out.match(/^\d+/gm)?.join(' ')).toBe('3 0 3 0 0 1 4 1 2 0 0')
  expect(err).toBe('conversion_end {"part":"job","is":"finished","dryRun":false,"done":3,"total":3,"left":0}')
})

test.each([
  ['hook', {}],
  ['job', { doneBefore: 0, elsewhere: 0, skipped: [{ namespace: TENANT, release: SHOP, ...MISSING }] }],
] as const)('the %s prints JSON with hints, and its counts on standard error', async (part, more) => {
  await cluster.install(SHOP, { clerk: '' })
  await cluster.hookAndSwitch()
  const { out, err } = await run(part, {}, 'json')
  const releases = [{ release: SHOP, chartVersion: '2.0.0', skips: [MISSING] }]
  const expected = { part, is: 'finished', dryRun: false, total: 1, releases, ...more }
  expect(JSON.parse(out)).toMatchObject(expected)
  expect(Object.keys(JSON.parse(out)).toSorted()).toEqual(Object.keys(expected).toSorted())
  expect(err).toMatch(/^1 +releases left out/m)
})

test.each([
  ['hook', 'cannot be listed: kube_error', () => cluster.refuse(/applicationdefinitions/, 500)],
  ['hook', 'postgres.yaml: spec.credentials.format', () => cluster.define({ credentials: { format: 7 } })],
  ['hook', 'could not write the record', () => cluster.refuse(/^POST \S+configmaps/, 404)],
  [
    'job',
    'could not read the record: kube_forbidden (get ConfigMap)',
    () => cluster.refuse(/configmaps/, 403),
  ],
  ['job', 'record was edited', () => cluster.hook().then(() => cluster.patchEntry(SHOP, { uid: null }))],
] as const)('the %s fails with "%s"', async (part, says, arrange) => {
  await cluster.install(SHOP, {})
  await arrange()
  expect(await run(part)).toMatchObject({ problem: expect.stringContaining(says), out: '' })
})

test.each(['hook', 'job'] as const)('the %s reports an early signal as an interruption', async (part) => {
  const { problem } = await run(part, { signal: AbortSignal.abort() })
  expect(problem).toBe('interrupted before any release was looked at: run it again')
})

test('an interrupted hook fails, and so does a dry job that would skip releases', async () => {
  await cluster.installFleet()
  const stop = new AbortController()
  const hook = await run('hook', { concurrency: 1, signal: stop.signal, onProgress: () => stop.abort() })
  expect(hook.problem).toContain('interrupted after 1 of 3 releases')
  const { problem, out } = await run('job', { dryRun: true })
  expect(problem).toBe('3 releases would be left out')
  expect(out).toContain(`${SHOP}|1.0.0|write 1 account Secret`)
  expect(out).not.toContain('1 account Secrets')
})

const EMPTY = { json: {}, rows: [], notes: [], skipped: [], summary: [] }

test('on a terminal, a bar replaces the log lines about releases, and other lines go above it', () => {
  const { output, stderr } = capture('table', true)
  output.progress(1, 3)
  output.log('info', 'conversion_release', {})
  output.log('warn', 'event_lost', {})
  output.progress(0, 0)
  output.report(EMPTY)
  const [clear, bar] = ['\r\u001b[K', '[##########....................] 1/3']
  expect(stderr).toEqual([clear + bar, clear, 'event_lost {}', bar, `${clear}[${'#'.repeat(30)}] 0/0`, '\n'])
})

test('without a terminal, progress is logged ten times', () => {
  const { output, stderr } = capture('table')
  for (let done = 1; done <= 1000; done += 1) output.progress(done, 1000)
  expect([stderr.length, stderr[0]]).toEqual([10, 'conversion_progress {"done":100,"total":1000}'])
})

test('text from the cluster cannot inject lines or escape codes', () => {
  const { output, stdout } = capture('table')
  const skip = { namespace: TENANT, release: SHOP, cause: 'ReadFailed', message: '\u001b[2K\nweb' } as const
  output.report({ ...EMPTY, skipped: [skip], notes: ['a\r\nb'] })
  expect(stdout.join()).toMatch(/^a b\n.*\ufffd\[2K web/s)
})
