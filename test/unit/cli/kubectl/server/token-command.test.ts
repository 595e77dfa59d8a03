/** `--token-command` with real shell commands, against a server on loopback. The date is faked. */

import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { connectToServer } from '../../../../../cli/kubectl/server/connect.ts'
import { toFetch } from '../../../../../src/client/exchange.ts'
import type { Anything } from '../../../../support/kube.ts'
import { answerJson, serve, temporaryFolder } from '../../../../support/network/loopback.ts'
import { WINDOWS_ENCODINGS } from '../../../../support/samples/encodings.ts'
import { isRunning } from '../../../../support/tools/cache.ts'
import { runAgainst } from '../fake-credentials.ts'

const SECRET = 'client-secret'
const MINUTE_MS = 60_000
const UNAUTHORIZED = { kind: 'Status', code: 401, message: 'Unauthorized' }

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }))
afterEach(() => void vi.useRealTimers())
const pass = (milliseconds: number) => vi.setSystemTime(Date.now() + milliseconds)

let issued = 0
function createToken(sub = 'jane', lifetimeMs = 5 * MINUTE_MS): string {
  const claims = { iss: 'issuer', sub, exp: Math.floor((Date.now() + lifetimeMs) / 1000) }
  return `e30.${Buffer.from(JSON.stringify(claims)).toString('base64url')}.${SECRET}${++issued}`
}

/** The token command runs the script that `setScript` has last set. The server rejects the tokens in `rejected`. */
async function setUp(firstScript: string) {
  const folder = await temporaryFolder()
  const setScript = (script: string) => writeFile(join(folder, 'script'), script)
  const read = (name: string) => readFile(join(folder, name), 'utf8')
  const rejected = new Map<string, object>()
  const { url, received } = await serve(({ headers }, response) => {
    const rejection = rejected.get(String(headers.authorization).replace('Bearer ', ''))
    answerJson(response, rejection ?? {}, rejection ? 401 : 201)
  })
  await setScript(firstScript)
  const tokenCommand = `: ${SECRET}; cd ${folder}; echo >> runs; . ./script`
  const env = { PATH: process.env.PATH, MINTONCE_TOKEN_COMMAND: tokenCommand }
  const server = await connectToServer(
    { url, tokenCommand, isFromEnv: true, caFile: undefined },
    { env, cluster: {} as Anything },
  )
  onTestFinished(server.close)

  /** Resolves to the status, or to the message of a 401. */
  async function post(): Promise<number | string> {
    const response = await toFetch(server.exchange)(
      new Request(`${url}/revoke`, { method: 'POST', body: '{"spec":{}}' }),
    )
    const { message }: Anything = await response.json()
    expect(String(message)).not.toContain(SECRET)
    return message ?? response.status
  }
  return {
    ...{ post, setScript, read, received },
    reject: (token: string, body: object = UNAUTHORIZED) => void rejected.set(token, body),
    countRuns: async () => (await read('runs')).length,
    sent: () => received.map(({ headers }) => headers.authorization?.replace('Bearer ', '')),
  }
}

const asExecCredential = (status: object) => `echo '${JSON.stringify({ kind: 'ExecCredential', status })}'`

test('reuses a token until shortly before it expires, and renews it once for requests that overlap', async () => {
  const first = createToken()
  const { post, setScript, countRuns, sent } = await setUp(`echo ${first}`)
  pass(4 * MINUTE_MS)
  await post()
  pass(35_000)
  const second = createToken()
  await setScript(`echo ${second}`)
  await Promise.all([post(), post()])
  expect([await countRuns(), sent()]).toEqual([2, [first, second, second]])
})

test('reads the token and the expiry time of an ExecCredential', async () => {
  const expirationTimestamp = new Date(Date.now() + 2 * MINUTE_MS).toISOString()
  const { post, setScript, sent } = await setUp(asExecCredential({ token: 'first', expirationTimestamp }))
  await setScript(asExecCredential({ token: 'second' }))
  for (const minutes of [1, 1, 600]) {
    pass(minutes * MINUTE_MS)
    await post()
  }
  expect(sent()).toEqual(['first', 'second', 'second'])
})

describe.each(WINDOWS_ENCODINGS)('output in %s with a byte order mark and CRLF', (_what, encode) => {
  test.each([
    ['a token', 'token\n'],
    ['an ExecCredential', '{\n"kind": "ExecCredential",\n"status": {"token": "token"}\n}\n'],
  ])('can be %s', async (_what, text) => {
    const file = join(await temporaryFolder(), 'output')
    await writeFile(file, encode(text))
    const { post, sent } = await setUp(`cat ${file}`)
    await post()
    expect(sent()).toEqual(['token'])
  })
})

test('the command does not get its own variable, and may leave a process in the background', async () => {
  const { post, sent, read } = await setUp('sleep 30 & echo $! > pid; echo "token$MINTONCE_TOKEN_COMMAND"')
  process.kill(Number(await read('pid')))
  await post()
  expect(sent()).toEqual(['token'])
})

describe('after a 401', () => {
  test('from the mint service, runs the command once more and repeats the request', async () => {
    const { post, setScript, reject, received, countRuns } = await setUp('echo first')
    reject('first')
    await setScript('echo second')
    expect(await post()).toBe(201)
    expect(received).toMatchObject([{ body: '{"spec":{}}' }, { body: '{"spec":{}}' }])

    reject('second')
    reject('third')
    await setScript('echo third')
    expect(await post()).toContain('the server rejected the token of --token-command')
    expect([await countRuns(), received.length]).toEqual([3, 4])
  })

  test('from a gateway, does not repeat the request', async () => {
    const { post, setScript, reject, countRuns, sent } = await setUp('echo first')
    reject('first', { error: 'sign in' })
    await setScript('echo second')
    expect(await post()).toContain('rejected the token')
    expect([await countRuns(), sent()]).toEqual([1, ['first']])
  })

  test('does not send the same token again', async () => {
    const { post, reject, sent } = await setUp('echo cached')
    reject('cached')
    await post()
    expect(sent()).toEqual(['cached'])
  })
})

describe('if a later run', () => {
  test.each([
    ['fails', () => `echo ${SECRET}; echo ${SECRET} >&2; exit 4`, 'failed (exit code 4)'],
    ['prints a token of another identity', () => `echo ${createToken('admin')}`, 'for another identity'],
    ['prints a token that names nobody', () => 'echo opaque', 'for another identity'],
  ])(
    '%s, the old token is tried, and the error names the cause once that has expired',
    async (_, script, cause) => {
      const token = createToken()
      const { post, setScript, reject, countRuns, sent } = await setUp(`echo ${token}`)
      await setScript(script())
      pass(4.75 * MINUTE_MS)
      expect([await post(), await post(), await countRuns()]).toEqual([201, 201, 2])
      pass(MINUTE_MS)
      reject(token)
      const message = await post()
      expect(message).toMatch(/^the token of --token-command expired at \S+ it was not renewed, because/)
      expect(message).toContain(cause)
      expect(new Set(sent())).toEqual(new Set([token]))
    },
  )

  test('hangs, it is killed with its children after five seconds, and the old token is used', async () => {
    const token = createToken()
    const { post, setScript, read, sent } = await setUp(`echo ${token}`)
    await setScript('trap "" TERM; sleep 600 & echo $! > pid; wait')
    vi.useFakeTimers({ toFake: ['Date', 'setTimeout', 'clearTimeout'] })
    pass(4.75 * MINUTE_MS)
    const posting = post()
    const pid = await vi.waitUntil(() => read('pid').then(Number, () => 0), { timeout: 5000, interval: 10 })
    await vi.advanceTimersByTimeAsync(5000)
    expect([await posting, sent()]).toEqual([201, [token]])
    await expect.poll(() => isRunning(pid)).toBe(false)
  })
})

test.each([
  [`echo ${SECRET}; exit 3`, 'failed (exit code 3). Run it yourself to see why'],
  [`missing-${SECRET}`, 'failed (exit code 127)'],
  ['true', 'printed nothing'],
  [`yes ${SECRET}`, 'printed more than 64 KiB'],
  [`echo "Bearer ${SECRET}"`, 'without "Bearer"'],
  [`echo Signed in.; echo ${SECRET}`, 'on one line'],
  [`echo '{"value":"${SECRET}"}'`, 'it is a JSON document'],
  [`echo '"${SECRET}"'`, 'it is in quotes'],
  ['echo null', 'it is the word "null"'],
  [asExecCredential({ clientKeyData: SECRET }), 'an ExecCredential without a token'],
])('a first run of %s is an error that quotes neither the command nor its output', async (script, cause) => {
  const error = await setUp(script).catch((caught) => caught)
  expect(error).toMatchObject({ exitCode: 3, message: expect.stringContaining(cause) })
  expect(error.stack).not.toContain(SECRET)
})

test('a token that is too long for the server is named as the cause', async () => {
  const { post } = await setUp('head -c 20000 /dev/zero | tr "\\0" A')
  await expect(post()).rejects.toThrow('check the length of the token')
})

test.each(['mint', 'revoke'] as const)(
  'kubectl %s does not quote a command that lacks its quotes',
  async (verb) => {
    const args = ['orders.web', '--server=https://example.org', '--token-command', 'echo', SECRET]
    const { code, stderr } = await runAgainst(() => Response.error(), verb, args)
    expect([code, stderr]).toEqual([2, expect.stringContaining('in quotes')])
    expect(stderr).not.toContain(SECRET)
  },
)
