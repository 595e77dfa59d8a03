import { type ChildProcess, spawn } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { beforeEach, expect, test, vi } from 'vitest'
import { Cluster, FILES, ORDERS, PLATFORM } from '../../support/in-memory/conversion-cluster.ts'
import { serve, temporaryFolder } from '../../support/network/loopback.ts'
import { ended } from '../../support/processes/cli.ts'
import { builtFile } from '../../support/tools/own-build.ts'

let cluster: Cluster
beforeEach(() => {
  cluster = new Cluster()
})

vi.setConfig({ testTimeout: 60_000 })

/** Runs the command as a process, with a kubeconfig and a file of definitions. */
async function run(
  part: string,
  items: readonly object[],
  onRequest?: (url: string, child: ChildProcess) => unknown,
) {
  const { url: server } = await serve(async ({ method, url, body }, response) => {
    await onRequest?.(url, child)
    const headers = { 'content-type': 'application/json' }
    const answer = await cluster.sandbox.admin(
      new Request(server + url, { method, headers, body: body || null }),
    )
    response.writeHead(answer.status, headers).end(await answer.text())
  })
  const cwd = await temporaryFolder()
  const contexts = [{ name: 'it', context: { cluster: 'it' } }]
  const kubeconfig = { clusters: [{ name: 'it', cluster: { server } }], contexts, 'current-context': 'it' }
  await writeFile(join(cwd, 'config'), JSON.stringify(kubeconfig))
  await writeFile(join(cwd, 'all.yaml'), JSON.stringify({ items }))
  const args = `convert ${part} --kubeconfig config --definitions all.yaml --platform-namespace ${PLATFORM}`
  const child = spawn(process.execPath, [await builtFile('cli.js'), ...args.split(' ')], { cwd })
  return ended(child)
}

const DEFINITIONS = FILES.map(({ definition }) => definition)

test('a skipped account fails the job, but not the hook', async () => {
  await cluster.install(ORDERS, { web: 'hunter2', clerk: '' })
  const hook = await run('hook', DEFINITIONS)
  expect(hook).toMatchObject({ code: 0, stdout: expect.stringMatching(/^1 +releases left out/m) })
  expect(hook.stderr).toMatch(/conversion_release.*conversion_skipped.*conversion_progress.*conversion_end/s)
  await cluster.switchCharts()
  const job = await run('job -o json', DEFINITIONS)
  expect(job).toMatchObject({ code: 1, stderr: expect.stringContaining('mintonce: 1 release left out') })
  expect(JSON.parse(job.stdout).releases).toMatchObject([{ keys: ['web'] }])
  expect(JSON.stringify([hook, job])).not.toMatch(/hunter2|SCRAM-SHA-256\$/)
})

test.each([
  ['hook', 1, 'all.yaml: holds no ApplicationDefinition'],
  ['hook --definitions missing.yaml', 1, 'missing.yaml: cannot be read (ENOENT)'],
  ['hook --deadline 5', 2, "unknown option '--deadline"],
])('convert %s exits with %i: %s', async (part, code, says) => {
  expect(await run(part, [])).toMatchObject({ code, stdout: '', stderr: expect.stringContaining(says) })
})

test('SIGTERM ends the wait for a switch, with a report', async () => {
  await cluster.install(ORDERS, { web: 'hunter2' })
  await cluster.hook()
  const stop = (url: string, child: ChildProcess) =>
    url.includes('/helmreleases/') && !child.killed && child.kill()
  const { code, stdout, stderr } = await run('job -o json', DEFINITIONS, stop)
  expect([code, JSON.parse(stdout).is]).toEqual([1, 'interrupted'])
  expect(stderr).toContain('interrupted after 0 of 1 releases: run it again')
})
