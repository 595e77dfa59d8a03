/** `kubectl mint -- psql` through a tunnel, with the real CloudNativePG. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { delimiter, join } from 'node:path'
import { beforeAll, expect, inject, onTestFinished, test } from 'vitest'
import { temporaryFolder } from '../../support/network/loopback.ts'
import { get } from '../../support/node/cluster.ts'
import { codeOf } from '../../support/pages/code.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { withReadmeCluster } from '../states.ts'

const SOON = { timeout: 90_000 }

beforeAll(withReadmeCluster)

test('the tunnel can have a fixed local port', async () => {
  const line = codeOf('#kubectl-local-port').replace(' -- ', ' --wait=2m -- ')
  expect(await succeed('sh', ['-c', line])).toBe('web\n')
})

test('a person gets a database prompt, and exiting revokes the password and closes the tunnel', async () => {
  const line = codeOf('#kubectl-run-command')
  const folder = await temporaryFolder()
  const kubectl = (await succeed('sh', ['-c', 'command -v kubectl'])).trim()
  const counting = `#!/bin/sh\necho "$1" >> '${folder}/started'\nexec '${kubectl}' "$@"`
  await writeFile(join(folder, 'kubectl'), counting, { mode: 0o755 })
  const env = {
    ...process.env,
    PATH: [folder, process.env.PATH].join(delimiter),
    TMPDIR: folder,
    TERM: 'dumb',
    PAGER: 'cat',
    SHELL: '/bin/sh',
  }
  const patient = line.replace(' -- ', ' --wait=2m -- ')
  const terminal = spawn('script', ['-qefc', `exec ${patient}`, '/dev/null'], { env })
  const ended = once(terminal, 'close')
  onTestFinished(() => void terminal.kill())
  let screen = ''
  terminal.stdout.on('data', (chunk) => {
    screen += chunk
  })
  const type = async (keys: string, answer: RegExp) => {
    const from = keys ? screen.length : 0
    terminal.stdin.write(keys)
    await expect.poll(() => screen.slice(from), SOON).toMatch(answer)
  }

  await type('', /expires at .*SSL connection.*app=> $/s)
  await type('\\c\n', /now connected to database "app" as user "web".*app=> $/s)
  const file = join(inject('clone'), 'login')
  await type(`\\! echo $PGPASSWORD $PGPORT > ${file}; psql app -Atc 'select 6 * 7'\n`, /^42\r.*app=> $/ms)
  const [password, port] = (await readFile(file, 'utf8')).trim().split(' ')
  const psql = (address: string, query: string) =>
    command('psql', [`${address} user=web dbname=app`, '-qAtc', query], {
      env: { PGPASSWORD: password ?? '' },
    })
  const direct = `host=${(await get('pod orders-1')).status.podIP}`

  terminal.stdin.write('select pg_sleep(600);\n')
  const sleeping = "set role none; select count(*) from pg_stat_activity where wait_event = 'PgSleep'"
  await expect.poll(async () => (await psql(direct, sleeping)).stdout, SOON).toBe('1\n')
  await type('\x03', /canceling statement due to user request.*app=> $/s)
  await type('select 6 * 8;\n', /48.*app=> $/s)
  // Longer than the tunnel's heartbeat.
  await type('select 6 * 9 from pg_sleep(6);\n', /54.*app=> $/s)

  terminal.stdin.write('\\q\n')
  expect(await ended, screen).toEqual([0, null])
  expect(screen).not.toContain(password)
  expect((await psql(direct, 'select 1')).stderr).toContain('password authentication failed')
  expect((await psql(`host=127.0.0.1 port=${port}`, 'select 1')).stderr).toContain('Connection refused')
  const started = await readFile(join(folder, 'started'), 'utf8')
  expect(started.trim().split('\n').toSorted()).toEqual(['config', 'mint', 'proxy'])
  const proxies = () => command('pgrep', ['--full', `proxy --unix-socket=${folder}`])
  await expect.poll(proxies, SOON).toMatchObject({ stdout: '' })
})
