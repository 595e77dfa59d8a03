/** Clients that run beside the node, and connect to a pod's address. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { expect, onTestFinished } from 'vitest'
import { get } from '../support/node/cluster.ts'
import { command } from '../support/processes/command.ts'

export interface Session {
  /** Returns what the client prints for these statements, including errors. */
  readonly run: (sql: string) => Promise<string>
  /** Ends the client's input, and returns what it prints until it exits. */
  readonly leave: () => Promise<string>
  /** Sends SIGKILL to the program, and resolves when it has exited. */
  readonly kill: () => Promise<void>
}

/** Starts a client that reads SQL from its input, and keeps it open until the test ends. Waits for its login. */
export async function openSession(program: string, args: readonly string[], hello: string): Promise<Session> {
  // One pipe for both streams keeps errors and results in order.
  const client = spawn('sh', ['-c', 'exec "$@" 2>&1', 'sh', program, ...args])
  onTestFinished(() => void client.kill())
  client.stdin.on('error', () => {})
  let printed = ''
  let isClosed = false
  client.stdout.on('data', (chunk) => {
    printed += chunk
  })
  const closed = once(client, 'close').then(() => {
    isClosed = true
  })
  const send = async (lines: string) => {
    printed = ''
    client.stdin.write(`${lines}\n\\! echo finished\n`)
    await expect.poll(() => isClosed || printed.endsWith('finished\n'), { timeout: 90_000 }).toBe(true)
    return printed.replace(/finished\n$/, '').trim()
  }
  // `kubectl mint` prints its notices first.
  expect(await send(hello)).toMatch(/(^|\n)hello$/)
  return {
    run: (sql) => send(`${sql};`),
    async kill() {
      client.kill('SIGKILL')
      await once(client, 'exit')
    },
    async leave() {
      printed = ''
      client.stdin.end()
      await closed
      return printed.trim()
    },
  }
}

export interface Login {
  readonly username: string
  readonly password: string
}

export const hostOf = async (pods: string): Promise<string> => (await get(pods)).items[0].status.podIP

export const uriOf = (host: string, { username, password }: Login): string =>
  `postgresql://${username}:${password}@${host}/app`

/** Logs in, and returns what the statements print, or the error. */
export async function query(uri: string, sql = 'select session_user'): Promise<string> {
  const { stdout, stderr } = await command('psql', [uri, '-XqAtc', sql])
  return `${stdout}${stderr}`.trim()
}

/** The greeting does not reach the server, so behind a pooler this client is idle. */
export const openPsql = (uri: string): Promise<Session> => openSession('psql', [uri, '-XqAt'], '\\echo hello')
