/** Runs the blocks of docs/mint-service/minting-with-curl.md as jobs. The test plays their command, `./report`. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { expect, onTestFinished } from 'vitest'
import { forEachLimited } from '../../../src/core/concurrency.ts'
import type { Login } from '../databases/server.ts'
import { bareEnv } from '../processes/program.ts'
import { ROOT } from '../root.ts'

/** Prints its credentials, and exits with the code that it reads. */
const REPORT = '#!/bin/sh\necho "$DB_USERNAME $DB_PASSWORD"\nread -r code\nexit "$code"\n'

export interface Job extends Login {
  /** Lets the command exit with this code, and waits for the cleanup. */
  readonly finish: (code?: number) => Promise<{ readonly code: number | null; readonly stderr: string }>
  /** Sends a signal to all processes of the job, and waits until they have ended. */
  readonly signal: (signal: NodeJS.Signals) => Promise<unknown>
}

/** Resolves when the command of the job has started. */
export async function startJob(script: string, env: Readonly<Record<string, string>>): Promise<Job> {
  const cwd = await mkdtemp(join(tmpdir(), 'mintonce-job.'))
  await symlink(join(ROOT, 'examples'), join(cwd, 'examples'))
  // A child process writes the file, because one that this process has open could not be run (ETXTBSY).
  await writeFile(join(cwd, 'report.txt'), REPORT)
  const child = spawn('sh', ['-euc', `install report.txt report\n${script}`], {
    cwd,
    env: bareEnv({ PATH: `${process.env.PATH}`, ...env }),
    detached: true,
  })
  let stderr = ''
  let hasEnded = false
  child.stderr.on('data', (chunk) => {
    stderr += chunk
  })
  const closed = once(child, 'close').finally(() => {
    hasEnded = true
  })
  function signal(name: NodeJS.Signals) {
    if (!hasEnded) process.kill(-Number(child.pid), name)
    return closed
  }
  onTestFinished(() => signal('SIGKILL').then(() => rm(cwd, { recursive: true })))

  const { value: line = '' } = await createInterface(child.stdout)[Symbol.asyncIterator]().next()
  if (!line) await closed
  expect(line, stderr).toMatch(/^\w+ \w+$/)
  const [username = '', password = ''] = line.split(' ')
  async function finish(exitCode = 0) {
    child.stdin.end(`${exitCode}\n`)
    const [code] = await closed
    expect(stderr).not.toContain(password)
    return { code, stderr }
  }
  return { username, password, finish, signal }
}

interface Load {
  readonly jobs: number
  readonly atOnce: number
  readonly start: () => Promise<Job>
  /** Uses the database, and throws if a query fails. */
  readonly work: (job: Job) => Promise<unknown>
}

/** Every fifth command fails. Expects that each job ends with the code of its command, and returns the jobs. */
export async function runJobs({ jobs, atOnce, start, work }: Load): Promise<readonly Job[]> {
  const finished: Job[] = []
  const codes = Array.from({ length: jobs }, (_, index) => (index % 5 === 4 ? 42 : 0))
  await forEachLimited(codes, atOnce, async (expected) => {
    const job = await start()
    await work(job)
    const { code, stderr } = await job.finish(expected)
    expect(code, stderr).toBe(expected)
    expect(stderr).not.toContain('may work until it expires')
    finished.push(job)
  })
  expect(finished).toHaveLength(jobs)
  return finished
}
