import { createServer, type Server } from 'node:http'
import type { AddressInfo } from 'node:net'
import { text } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { mint, revoke, versionOf } from '../../../examples/rotation/call.ts'
import {
  type Given,
  type Login,
  type Outcome,
  rotate,
  type Steps,
} from '../../../examples/rotation/rotate.ts'
import { checkGiven, readSettings } from '../../../examples/rotation/settings.ts'

/** What `examples/rotation` does when something goes wrong: `examples/rotation/README.md` says that no client is refused. */

const A: Login = { credential: 'orders.web-a', username: 'web-a', password: 'first' }
const B: Login = { credential: 'orders.web-b', username: 'web-b', password: 'second' }
const ACCOUNTS = [A.credential, B.credential] as const

interface Happened {
  readonly calls: readonly string[]
  readonly error: string | undefined
  /** What the application has afterwards. */
  readonly given: Given | undefined
}

/** A rotation, with some of its steps going otherwise. */
async function rotated(
  otherwise: Partial<Steps> = {},
  before: Given | 'nothing' = { login: A },
): Promise<Happened> {
  const now = before === 'nothing' ? undefined : before
  const calls: string[] = []
  let given = now
  const noted = <T>(what: string, value: T): T => {
    calls.push(what)
    return value
  }
  const steps: Steps = {
    mint: async (credential) => ({ kind: 'Stored', value: credential === A.credential ? A : B }),
    revoke: async () => ({ kind: 'Stored', value: undefined }),
    letsIn: async () => true,
    give: async () => {},
    drained: async () => {},
    pause: async () => {},
    say: () => {},
    ...otherwise,
  }
  const error = await rotate(ACCOUNTS, now, {
    ...steps,
    mint: (credential) => noted(`mint ${credential}`, steps.mint(credential)),
    revoke: (credential) => noted(`revoke ${credential}`, steps.revoke(credential)),
    drained: () => noted('drain', steps.drained()),
    give: async (next) => {
      const { login, former } = next
      await noted(`give ${login.username}${former === undefined ? '' : ' after another'}`, steps.give(next))
      given = next
    },
  }).then(
    () => undefined,
    ({ message }: Error) => message,
  )
  return { calls, error, given }
}

const MINT = `mint ${B.credential}`
const RETIRE_A = ['drain', `revoke ${A.credential}`, 'give web-b']
const DONE = [MINT, 'give web-b after another', ...RETIRE_A]

describe('a rotation', () => {
  test('mints for the account that is not in use, switches, then revokes the other', async () => {
    expect(await rotated()).toEqual({ calls: DONE, error: undefined, given: { login: B } })
  })

  test('the first one has nothing to revoke', async () => {
    const { calls, given } = await rotated({}, 'nothing')
    expect(calls).toEqual([MINT, 'give web-b'].map((call) => call.replace('web-b', 'web-a')))
    expect(given).toEqual({ login: A })
  })

  test('retries a mint request with an unknown outcome, because the account is not in use', async () => {
    const outcomes: Outcome<Login>[] = [
      { kind: 'Unknown', message: 'no answer' },
      { kind: 'Stored', value: B },
    ]
    const { calls, error } = await rotated({
      mint: async () => outcomes.shift() ?? { kind: 'Refused', message: 'too often' },
    })
    expect({ calls, error }).toEqual({ calls: [MINT, ...DONE], error: undefined })
  })

  test.each<[string, Partial<Steps>, readonly string[], string]>([
    [
      'the mint request is rejected',
      { mint: async () => ({ kind: 'Refused', message: '403' }) },
      [MINT],
      '403',
    ],
    [
      'nobody ever knows',
      { mint: async () => ({ kind: 'Unknown', message: 'reset' }) },
      [MINT, MINT, MINT],
      'reset',
    ],
    ['the engine lets nobody in', { letsIn: async () => false }, [MINT], 'nothing was switched'],
    [
      'the application cannot be given it',
      { give: () => Promise.reject(new Error('disk full')) },
      DONE.slice(0, 2),
      'disk full',
    ],
  ])('%s: the active credentials are unchanged', async (_what, otherwise, calls, says) => {
    expect(await rotated(otherwise)).toEqual({
      calls,
      error: expect.stringContaining(says),
      given: { login: A },
    })
  })

  test('no run mints for the former account until its clients have drained', async () => {
    const stuck = { drained: () => Promise.reject(new Error('rollout failed')) }
    const first = await rotated(stuck)
    expect(first).toMatchObject({ calls: DONE.slice(0, 3), error: 'rollout failed' })
    const second = await rotated(stuck, first.given)
    expect(second).toEqual({ calls: ['drain'], error: 'rollout failed', given: first.given })
    const third = await rotated({}, second.given)
    const other = DONE.map((call) =>
      call.replaceAll(/web-[ab]/g, (name) => (name === 'web-a' ? 'web-b' : 'web-a')),
    )
    expect(third).toEqual({ calls: [...RETIRE_A, ...other], error: undefined, given: { login: A } })
  })

  test('repeats an unconfirmed revocation before minting if the previous run was killed', async () => {
    const first = await rotated({ revoke: async () => ({ kind: 'Refused', message: '403' }) })
    expect(first).toMatchObject({ error: '403', given: { login: B, former: A.credential } })
    const { calls } = await rotated({}, first.given)
    expect(calls.slice(0, 4)).toEqual([...RETIRE_A, `mint ${A.credential}`])
  })
})

describe('settings', () => {
  const URL = 'https://kubernetes.default.svc/apis/credentials.cozystack.io/v1alpha1/namespaces/default'
  const ENV = {
    MINTONCE_NAMESPACE_URL: URL,
    MINTONCE_TOKEN_FILE: '/token',
    ACCOUNTS: ACCOUNTS.join(' '),
    LOGIN_SECRET: 'orders-login',
    TRY_LOGIN: 'true',
    DRAINED: 'true',
  }

  test('are read', () => {
    expect(readSettings({ ...ENV, ACCOUNTS: ` ${ACCOUNTS.join('  ')}\n` }, ['--first'])).toEqual({
      url: URL,
      namespace: 'default',
      tokenFile: '/token',
      accounts: ACCOUNTS,
      secret: 'orders-login',
      tryLogin: 'true',
      drained: 'true',
      isFirst: true,
    })
  })

  test.each<[string, object, readonly string[]]>([
    [
      'one account, which would be minted for while it is in use',
      { ACCOUNTS: `${ACCOUNTS[0]} ${ACCOUNTS[0]}` },
      [],
    ],
    ['one', { ACCOUNTS: ACCOUNTS[0] }, []],
    ['three', { ACCOUNTS: `${ACCOUNTS.join(' ')} orders.web-c` }, []],
    ['another path', { ACCOUNTS: `${ACCOUNTS[0]} ../x.y` }, []],
    ['no namespace', { MINTONCE_NAMESPACE_URL: 'http://mintonce' }, []],
    ['another option', {}, ['--frist']],
    ...Object.keys(ENV).map((name): [string, object, readonly string[]] => [
      `no ${name}`,
      { [name]: ' ' },
      [],
    ]),
  ])('%s: rejected', (_what, otherwise, args) => {
    expect(() => readSettings({ ...ENV, ...otherwise }, args)).toThrow()
  })
})

describe("the application's current username", () => {
  const told = { accounts: ACCOUNTS, secret: 'orders-login', isFirst: false }
  const other = { ...A, credential: 'mariadb-shop.app' }

  test('belongs to one of the two accounts', () => {
    expect(() => checkGiven({ login: A, former: B.credential }, told)).not.toThrow()
    expect(() => checkGiven(undefined, { ...told, isFirst: true })).not.toThrow()
  })

  test.each<[string, Given | undefined, boolean, string]>([
    ['nothing, though it is not the first rotation', undefined, false, '--first'],
    ['something, though it is', { login: A }, true, 'not the first'],
    ['the login of another account', { login: other }, false, 'mariadb-shop.app'],
    ['one after another account', { login: A, former: 'mariadb-shop.app' }, false, 'mariadb-shop.app'],
    ['one after itself', { login: A, former: A.credential }, false, 'twice'],
  ])('is rejected if it is %s', (_what, given, isFirst, says) => {
    expect(() => checkGiven(given, { ...told, isFirst })).toThrow(says)
  })
})

describe('a call', () => {
  const to = (url: string) => ({ url, token: async () => 'a-token' })
  const since = { uid: 'u', resourceVersion: '7' }
  let server: Server
  let url: string
  let asked: string[]
  let answer: readonly [number, string]

  beforeAll(async () => {
    server = createServer(async (request, response) => {
      asked.push(`${request.method} ${request.url} ${await text(request)}`)
      response.writeHead(answer[0]).end(answer[1])
    }).listen(0, '127.0.0.1')
    await new Promise((resolve) => server.once('listening', resolve))
    url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`
  })
  afterAll(() => server.close())

  test('sends the version that was read as a precondition', async () => {
    asked = []
    answer = [200, JSON.stringify({ metadata: { ...since, name: A.credential } })]
    expect(await versionOf(to(url), A.credential)).toEqual({ kind: 'Stored', value: since })
    answer = [201, JSON.stringify({ status: { username: 'web-a', password: 'first' } })]
    expect(await mint(to(url), A.credential, since)).toEqual({ kind: 'Stored', value: A })
    const path = `/credentials/${A.credential}`
    const body = { kind: 'CredentialRequest', spec: { preconditions: since, waitSeconds: 30 } }
    expect(asked).toEqual([`GET ${path} `, `POST ${path}/mint ${JSON.stringify(body)}`])
  })

  test.each(['{}', 'null', '{"metadata": {"uid": "u"}}', '<html>'])(
    'a read that returns %s has an unknown outcome',
    async (body) => {
      answer = [200, body]
      expect(await versionOf(to(url), A.credential)).toMatchObject({ kind: 'Unknown' })
    },
  )

  test('a refused connection has an unknown outcome, and the message has no token', async () => {
    for (const call of [mint, revoke]) {
      const outcome = await call(to('http://127.0.0.1:1'), A.credential, since)
      expect(outcome).toMatchObject({ kind: 'Unknown', message: expect.stringContaining(A.credential) })
      expect(JSON.stringify(outcome)).not.toContain('a-token')
    }
  })
})
