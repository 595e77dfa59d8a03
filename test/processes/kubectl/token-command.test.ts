/** A token command beside signals and terminals. test/unit/cli/kubectl/server/token-command.test.ts has the renewal. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { account } from '../../support/in-memory/one-account.ts'
import { answerJson, serve, temporaryFolder } from '../../support/network/loopback.ts'
import { command } from '../../support/processes/command.ts'
import { bareEnv } from '../../support/processes/program.ts'
import { builtFile } from '../../support/tools/own-build.ts'

/** It ignores the signals, and is not the shell's only process. */
const HANG = `trap '' HUP INT QUIT TERM; sh -c 'echo $$ > hanging; exec sleep 600' | cat`
const UNAUTHORIZED = { kind: 'Status', code: 401, message: 'Unauthorized' }

interface Setup {
  readonly token: string
  readonly args?: string
  readonly hasTerminal: boolean
}

/** The server accepts the token `first` until `expire` is called, and `second` at any time. */
async function start({ token, args = '--dry-run=server', hasTerminal }: Setup) {
  const [api, cwd, accepted] = [
    account(),
    await temporaryFolder(),
    new Set(['Bearer first', 'Bearer second']),
  ]
  const { url, received } = await serve((request, response) => {
    if (!accepted.has(`${request.headers.authorization}`)) return answerJson(response, UNAUTHORIZED, 401)
    const [code, body] = api.respond(request.url ?? '', JSON.parse(received.at(-1)?.body || '{}').spec)
    answerJson(response, body, code)
  })
  await writeFile(join(cwd, 'token'), token)
  const plugin = `'${process.execPath}' '${await builtFile('kubectl-mint.js')}' web -n default`
  const line = `echo $$ > plugin; exec ${plugin} --group=credentials.cozystack.io ${args}`
  const env = bareEnv({ HOME: cwd, TMPDIR: cwd, MINTONCE_SERVER: url, MINTONCE_TOKEN_COMMAND: '. ./token' })
  const child = hasTerminal
    ? spawn('script', ['-qefc', line, '/dev/null'], { cwd, env })
    : spawn('sh', ['-c', line], { cwd, env })
  child.stdout.resume()
  onTestFinished(() => void child.kill('SIGKILL'))

  async function pidOf(name: string): Promise<number> {
    const read = () => readFile(join(cwd, name), 'utf8').catch(() => '')
    await expect.poll(read).toMatch(/\n$/)
    return Number(await read())
  }
  return { api, child, pidOf, exit: once(child, 'exit'), expire: () => accepted.delete('Bearer first') }
}

/** An orphan stays a zombie if the first process of a container does not reap it. */
const expectEnd = (pid: number) =>
  expect.poll(async () => (await command('ps', ['-o', 'stat=', '-p', `${pid}`])).stdout).toMatch(/^(Z|$)/)

describe('a token command that hangs ends with the plugin', () => {
  test.each(['SIGHUP', 'SIGINT', 'SIGTERM'] as const)('on %s', async (signal) => {
    const { child, pidOf, exit } = await start({ token: HANG, hasTerminal: false })
    const hanging = await pidOf('hanging')
    child.kill(signal)
    expect(await exit).toEqual([null, signal])
    await expectEnd(hanging)
  })

  test('in a terminal', async () => {
    const { pidOf } = await start({ token: HANG, hasTerminal: true })
    const hanging = await pidOf('hanging')
    process.kill(await pidOf('plugin'), 'SIGTERM')
    await expectEnd(hanging)
  })
})

describe('after a command that has outlasted its token, the renewal', () => {
  async function outlast(signIn: string) {
    const token = `if [ ! -f running ]; then echo first; elif [ -t 0 ]; then ${signIn}; fi`
    const args = `-- sh -c 'echo $$ > running; read line'`
    const session = await start({ token, args, hasTerminal: true })
    await session.pidOf('running')
    session.expire()
    return session
  }
  const PROMPT = 'read answer; echo $answer'

  test('may use the terminal', async () => {
    const { api, child, exit } = await outlast(PROMPT)
    child.stdin.write('\nsecond\n')
    expect([await exit, api.writes]).toEqual([
      [0, null],
      ['mint', 'revoke'],
    ])
  })

  test('does not wait for a person after SIGTERM', async () => {
    const { api, pidOf, exit } = await outlast(PROMPT)
    process.kill(await pidOf('plugin'), 'SIGTERM')
    expect([await exit, api.writes]).toEqual([[143, null], ['mint']])
  })

  test('can be canceled with Ctrl-C', async () => {
    const { child, pidOf, exit } = await outlast(HANG)
    child.stdin.write('\n')
    const hanging = await pidOf('hanging')
    child.stdin.write('\x03')
    expect(await exit).toEqual([8, null])
    await expectEnd(hanging)
  })
})
