/** Real drivers as processes. For each line of input, a client runs one query, and prints the session's user or the error. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { onTestFinished } from 'vitest'
import { bareEnv } from '../../support/processes/program.ts'
import { ROOT } from '../../support/root.ts'
import { installHikari, installJava, SHORT_LIVED } from '../../support/tools/java.ts'
import { pythonWith } from '../../support/tools/python.ts'

export type Command = readonly [program: string, ...args: string[]]

/** Resolves to the session's user, or to `error: MESSAGE`. */
export type Query = () => Promise<string>

/** The client runs until the end of the test. */
export function startClient([program, ...args]: Command, env: Readonly<Record<string, string>>): Query {
  const child = spawn(program, args, { cwd: ROOT, env: bareEnv(env) })
  const closed = once(child, 'close')
  const stderr = text(child.stderr)
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  // The next read reports a client that has exited.
  child.stdin.on('error', () => {})
  onTestFinished(async () => {
    child.kill('SIGKILL')
    await closed
  })
  return async () => {
    child.stdin.write('\n')
    const { done, value } = await lines.next()
    if (done) throw new Error(`${program} has exited: ${await stderr}`)
    return value
  }
}

/** `code` defines the function `query`. */
async function python(code: string): Promise<Command> {
  const program = `${code}
import sys
for line in sys.stdin:
    try:
        print(query())
    except Exception as error:
        print("error:", *str(error).split())
`
  return [
    await pythonWith('python-drivers', join(import.meta.dirname, 'requirements.txt')),
    '-u',
    '-c',
    program,
  ]
}

/** `connect` is one line that sets the variable `connection`. It runs for each query. */
export const psycopg = (connect: string): Promise<Command> =>
  python(`import psycopg
def query():
    ${connect.trim()}
    with connection:
        return connection.execute("select session_user").fetchone()[0]`)

/** Each query sends the signals of a request, on which Django closes connections. */
export const django = (settings: string): Promise<Command> =>
  python(`${settings}
import django
from django.conf import settings
settings.configure(DATABASES=DATABASES)
django.setup()
from django.core.signals import request_finished, request_started
from django.db import connection
def query():
    request_started.send(None)
    try:
        with connection.cursor() as cursor:
            cursor.execute("select session_user")
            return cursor.fetchone()[0]
    finally:
        request_finished.send(None)`)

export async function hikari(properties: string): Promise<Command> {
  const java = join(await installJava(), 'bin/java')
  const source = join(import.meta.dirname, 'PoolClient.java')
  return [java, ...SHORT_LIVED, '-cp', await installHikari(), source, properties]
}

/** `code` defines the variable `pool`. Unless the query `keepsConnection`, the next one needs a new connection. */
export function nodePostgres(code: string, { keepsConnection = true } = {}): Command {
  const program = `${code}
import { createInterface } from 'node:readline'
for await (const line of createInterface({ input: process.stdin })) {
  try {
    const client = await pool.connect()
    const { rows } = await client.query('select session_user')
    client.release(${!keepsConnection})
    console.log(rows[0].session_user)
  } catch (error) {
    console.log('error:', error.message)
  }
}`
  return [process.execPath, '--input-type=module', '--eval', program]
}
