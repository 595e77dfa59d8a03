/** How the demo chooses a PostgreSQL installation. Scripts replace the programs. `test/engines/demo` uses real ones. */
import { chmod, mkdir, mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { findInstallations } from '../../../cli/local-server/database/installations.ts'
import { startPostgresql } from '../../../cli/local-server/database/postgresql.ts'

const WORKING = { postgres: 'echo "postgres (PostgreSQL) 17.2 (Homebrew)"', initdb: '', pg_ctl: '' }

let folder: string

beforeEach(async () => {
  folder = await mkdtemp('/tmp/mintonce-installations.')
  await chmod(folder, 0o1777)
  vi.stubEnv('TMPDIR', folder)
})
afterEach(async () => {
  vi.unstubAllEnvs()
  await rm(folder, { recursive: true })
})

async function install(name: string, scripts: Readonly<Record<string, string>> = WORKING): Promise<string> {
  const bin = join(folder, name)
  await mkdir(bin, { recursive: true })
  for (const [program, script] of Object.entries(scripts))
    await writeFile(join(bin, program), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  return bin
}

test('prefers the PATH, then the newest package, and skips client-only installations', async () => {
  const [onPath, older, newer] = await Promise.all(['path', 'lib/9.6', 'lib/17'].map((name) => install(name)))
  const client = await install('client', { initdb: '', pg_ctl: '' })
  expect(findInstallations(`${client}:${onPath}`, [join(folder, 'lib/*')])).toEqual([onPath, newer, older])
})

test.each([
  ['version 13.4 is too old', { postgres: 'echo "postgres (PostgreSQL) 13.4"' }],
  ['libicu is missing', { postgres: 'echo libicu is missing >&2; exit 127' }],
  [
    'postgres.bki is missing',
    { initdb: 'mkdir data; echo postgres.bki is missing >&2; echo hint >&2; exit 1' },
  ],
  ['FATAL: out of memory', { pg_ctl: 'echo FATAL: out of memory > log; exit 1' }],
])('reports "%s" in one line and cleans up', async (reason, broken) => {
  const bin = await install('bin', { ...WORKING, ...broken })
  expect(await startPostgresql([bin])).toEqual({ problem: `PostgreSQL in ${bin} is not usable (${reason})` })
  expect(await readdir(folder)).toEqual(['bin'])
})

test('uses the next installation if the first is broken', async () => {
  const broken = await install('broken', { ...WORKING, postgres: 'exit 1' })
  const server = await startPostgresql([broken, await install('working')])
  if ('problem' in server) throw new Error(server.problem)
  server.remove()
  expect(server.version).toBe('17.2')
})
