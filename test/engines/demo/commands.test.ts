/** `mintonce demo` and `mintonce dev --database` as processes, with the installed PostgreSQL. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { chmod, cp, mkdtemp, readdir, rm } from 'node:fs/promises'
import { type AddressInfo, connect, createServer } from 'node:net'
import { dirname, join } from 'node:path'
import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest'
import { pathWithPostgresql } from '../../support/databases/for-demo.ts'
import { codeOf } from '../../support/pages/code.ts'
import { answersTo, ended, pasteable, runCommand } from '../../support/processes/cli.ts'
import { startProgram } from '../../support/processes/program.ts'
import { ROOT } from '../../support/root.ts'
import { builtFile } from '../../support/tools/own-build.ts'

const NOBODY = { uid: 65_534, gid: 65_534 }

let cli: string
let PATH: string
let env: { readonly PATH: string; readonly TMPDIR: string; readonly PORT: string }

async function createPublicFolder(): Promise<string> {
  const folder = await mkdtemp("/tmp/mintonce's demo.")
  onTestFinished(() => rm(folder, { recursive: true, force: true }))
  await chmod(folder, 0o1777)
  return folder
}

beforeAll(async () => {
  ;[cli, PATH] = await Promise.all([builtFile('cli.js'), pathWithPostgresql()])
})
beforeEach(async () => {
  env = { PATH, TMPDIR: await createPublicFolder(), PORT: '0' }
})

const serverFolders = async () =>
  (await readdir(env.TMPDIR)).filter((name) => name.startsWith('mintonce-postgresql-'))

async function expectRemoved(output: string): Promise<void> {
  expect(await serverFolders()).toEqual([])
  const port = Number(/PostgreSQL .* on 127\.0\.0\.1:(\d+)/.exec(output)?.[1])
  await expect(once(connect(port, '127.0.0.1'), 'connect')).rejects.toMatchObject({ code: 'ECONNREFUSED' })
}

async function start(command: readonly [string, ...string[]], ready = /^/) {
  const running = await startProgram(command, { env, ready, cwd: ROOT })
  onTestFinished(async () => void (await running.stop('SIGINT')))
  return running
}

describe('demo', () => {
  test('ignores PG* variables, prints what the manual shows, and cleans up', async () => {
    const variables = {
      PGHOST: env.TMPDIR,
      PGDATA: join(env.TMPDIR, 'data'),
      PGPORT: 'invalid',
      PGUSER: 'other',
      PGPASSWORD: 'other',
      PGSSLMODE: 'require',
      PGSSLNEGOTIATION: 'direct',
      PGREPLICATION: 'true',
      PGOPTIONS: '-c default_transaction_read_only=on',
    }
    const { code, stdout, stderr } = await runCommand(['demo'], { env: { ...env, ...variables } })
    expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' })
    const withoutCounts = (text: string) => text.replace(/[1-9]\d* (?=succeeded|as )/g, 'N ')
    for (const line of withoutCounts(codeOf('#demo-output')).split('\n'))
      expect(withoutCounts(stdout)).toContain(line)
    expect(stdout.match(/(?<=[\s"])[A-Za-z0-9]{32,}(?=[\s"])/g), 'passwords').toHaveLength(2)
    expect(
      stdout.match(/(?<=\$ curl [^$]*)\/mint\?fieldValidation=Strict'\n\n +HTTP\/1\.1 201 Created/g),
      'requests',
    ).toHaveLength(2)
    await expectRemoved(stdout)
  })

  test.runIf(process.getuid?.() === 0)('also works as an ordinary user', async () => {
    const cwd = await createPublicFolder()
    await cp(dirname(cli), join(cwd, 'dist'), { recursive: true })
    await chmod(join(cwd, 'dist'), 0o755)
    await cp(process.execPath, join(cwd, 'node'))
    for (const path of ['package.json', 'deploy/base/rbac'])
      await cp(join(ROOT, path), join(cwd, path), { recursive: true })
    const { code, stdout, stderr } = await ended(
      spawn(join(cwd, 'node'), ['dist/cli.js', 'demo'], { cwd, env, ...NOBODY }),
    )
    expect({ code, stderr }, stdout).toEqual({ code: 0, stderr: '' })
    await expectRemoved(stdout)
  })

  test.each([
    ['SIGINT', 130],
    ['SIGTERM', 143],
  ] as const)('cleans up before it exits on %s', async (signal, code) => {
    const demo = await start([process.execPath, cli, 'demo'], /^2\. /m)
    expect(await serverFolders()).toHaveLength(1)
    expect(await demo.stop(signal)).toBe(code)
    await expectRemoved(demo.output())
  })

  test('cleans up after Ctrl-C while the server is starting', async () => {
    const demo = await start([process.execPath, cli, 'demo'])
    await expect.poll(serverFolders, { interval: 10 }).toHaveLength(1)
    expect(await demo.stop('SIGINT')).toBe(130)
    expect(await serverFolders()).toEqual([])
  })

  test('leaves nothing behind when it is killed', async () => {
    const demo = await start([process.execPath, cli, 'demo'], /^2\. /m)
    await demo.stop('SIGKILL')
    await expect.poll(serverFolders).toEqual([])
    await expectRemoved(demo.output())
  })
})

describe('dev --database', () => {
  test('prints commands that mint, log in and revoke', async () => {
    const dev = await start(['sh', '-c', `exec ${codeOf('#demo-dev-database')}`], /\/revoke\n/)
    const [api, mint, revoke] = pasteable(dev.output()).split('\n')
    // Without a terminal, psql reads the password from standard input.
    const [psql = ''] = /^psql .*/m.exec(dev.output()) ?? []
    function logIn(password: string, command = psql) {
      const shell = spawn('sh', ['-c', command], { env, detached: true })
      shell.stdin.end(`${password}\n`)
      return ended(shell)
    }

    const [{ status }] = await answersTo(`${api}\n${mint}`)
    expect((await logIn(status.password)).stdout).toContain('keyboard')
    expect((await logIn('', psql.replace(/user=\w+/, 'user=postgres'))).stderr).toContain(
      'no password supplied',
    )
    await answersTo(`${api}\n${revoke}`)
    expect((await logIn(status.password)).stderr).toContain('password authentication failed')

    const [origin = ''] = /http:\/\/127\.0\.0\.1:\d+/.exec(dev.output()) ?? []
    const fromReadme = await answersTo(codeOf('#readme-curl').replace('http://127.0.0.1:8080', origin))
    expect(fromReadme).toMatchObject([{ status: { username: 'web', password: expect.any(String) } }])

    expect(dev.output()).not.toContain('"level":"warn","event":"login"')
    await dev.stop('SIGINT')
    await expectRemoved(dev.output())
  })

  test('cleans up and exits with 1 when its port is in use', async () => {
    const other = createServer().listen(0, '127.0.0.1')
    onTestFinished(() => void other.close())
    await once(other, 'listening')
    const PORT = String((other.address() as AddressInfo).port)
    expect(await runCommand(['dev', '--database'], { env: { ...env, PORT } })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('is in use'),
    })
    expect(await serverFolders()).toEqual([])
  })
})
