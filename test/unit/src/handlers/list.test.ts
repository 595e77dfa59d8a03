/** Long and concurrent lists, on fake timers. */
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest'
import { fail, ok } from '../../../../src/core/result.ts'
import type { Kube } from '../../../../src/k8s/kube.ts'
import { CREDENTIALS, GROUP, scriptedApp, tokenIsName } from '../../../support/in-memory/scripted-app.ts'
import { accountOf, accountSetOf, watchedKube } from '../../../support/in-memory/watched-kube.ts'
import type { Anything } from '../../../support/kube.ts'

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

const EVERYWHERE = `/apis/${GROUP}/v1alpha1/credentials`
const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io'
const TIMEOUT = { reason: 'kube_timeout', call: 'list Secrets' } as const

type Script = (kube: ReturnType<typeof watchedKube>['kube']) => Partial<Kube>

function start(accounts: number, script: Script = () => ({})) {
  const secrets = Array.from({ length: accounts }, (_, index) => accountOf(index))
  const api = watchedKube(secrets, [accountSetOf(secrets)])
  const app = scriptedApp(
    { ...api.kube, ...script(api.kube) },
    { now: Date.now, authenticators: [tokenIsName] },
  )
  const ask = (path: string, { user = 'jane', accept = '*/*', ...init }: Anything = {}) =>
    app.call(path, { ...init, headers: { Authorization: `Bearer ${user}`, Accept: accept } })
  return {
    ...app,
    ask,
    reads: api.reads,
    names: secrets.map(({ metadata }) => metadata.name.replace('.account', '')),
    read: async (path: string, init?: object): Promise<Anything> => (await ask(path, init)).json(),
    pageSizes: () => app.argumentsOf('listSecrets').map(([, { limit }]) => limit),
  }
}

const namesIn = (list: Anything) => list.items.map(({ metadata }: Anything) => metadata.name)
const settle = () => vi.advanceTimersByTimeAsync(0)

describe('a long list', () => {
  test('is read in pages, and arrives as one document', async () => {
    const { read, names, pageSizes } = start(1200)
    const list = await read(CREDENTIALS)
    expect([list.kind, list.metadata]).toEqual(['CredentialList', { resourceVersion: '100000' }])
    expect([namesIn(list), pageSizes()]).toEqual([names, [500, 500, 500]])
    expect((await read(CREDENTIALS, { accept: TABLE })).rows).toHaveLength(1200)
  })

  test('ends at a limit above the page size, with a token for the rest', async () => {
    const { read, names } = start(1200)
    const first = await read(`${CREDENTIALS}?limit=700`)
    const rest = await read(`${CREDENTIALS}?limit=700&continue=${first.metadata.continue}`)
    expect([namesIn(first), namesIn(rest)]).toEqual([names.slice(0, 700), names.slice(700)])
    expect(rest.metadata.continue).toBeUndefined()
  })

  test.each([[['0']], [['500']], [['1000']], [['0', '500', '1000']]])(
    'is valid JSON if the pages at %j are empty',
    async (empty) => {
      const { read } = start(1500, (kube) => ({
        async listSecrets(namespace, options) {
          const page: Anything = await kube.listSecrets(namespace, options)
          return empty.includes(options.continue ?? '0') ? ok({ ...page.value, items: [] }) : page
        },
      }))
      expect((await read(CREDENTIALS)).items).toHaveLength(1500 - 500 * empty.length)
    },
  )

  test('does not read the AccountSet again for each page', async () => {
    const { read, reads } = start(2500, (kube) => ({
      listSecrets(namespace, options) {
        vi.setSystemTime(Date.now() + 2000)
        return kube.listSecrets(namespace, options)
      },
    }))
    const { items } = await read(CREDENTIALS)
    expect([reads.setLists.length, items.at(-1).status.conditions[0].status]).toEqual([2, 'True'])
  })

  test('reads no further page until the caller has taken the previous one', async () => {
    const { ask, pageSizes } = start(2500)
    const reader = (await ask(CREDENTIALS)).body?.getReader()
    await settle()
    expect(pageSizes()).toHaveLength(1)
    await reader?.read()
    await settle()
    expect(pageSizes()).toHaveLength(2)
  })

  test('is aborted if a later page fails, and the log has the cause', async () => {
    const { ask, logged } = start(600, (kube) => ({
      listSecrets: async (namespace, options) =>
        options.continue ? fail(TIMEOUT) : kube.listSecrets(namespace, options),
    }))
    await expect((await ask(CREDENTIALS)).text()).rejects.toThrow('aborted')
    expect(logged).toMatchObject([{ level: 'error', event: 'list_aborted', fields: { failure: TIMEOUT } }])
  })

  test('across chosen namespaces is read in pages too, whatever its limit', async () => {
    const forbidden = fail({ reason: 'kube_forbidden', call: 'list Secrets' })
    const { ask, names, pageSizes } = start(600, (kube) => ({
      namespacesBinding: async () => ok(['e', 'closed', 'a', 'b', 'd']),
      listSecrets: async (namespace, options) =>
        namespace === undefined || namespace === 'closed' ? forbidden : kube.listSecrets(namespace, options),
    }))
    const response = await ask(`${EVERYWHERE}?limit=10`)
    await settle()
    // The forbidden list, and the first pages of four namespaces.
    expect(pageSizes()).toHaveLength(5)
    const list: Anything = await response.json()
    expect([namesIn(list), list.metadata.continue]).toEqual([[names, names, names, names].flat(), undefined])
  })
})

describe('concurrent lists', () => {
  /** Jane's share of the turns is taken by responses that she does not read. */
  async function startFull(script?: Script) {
    const app = start(100, script)
    const caller = new AbortController()
    const unread = await Promise.all([1, 2, 3, 4].map(() => app.ask(CREDENTIALS, { signal: caller.signal })))
    return { ...app, unread, caller }
  }

  test.each([CREDENTIALS, `${CREDENTIALS}?watch`])(
    '%s waits until another list has been read',
    async (path) => {
      const { ask, unread, reads } = await startFull()
      const waiting = ask(path)
      await settle()
      expect(reads.secretLists).toBe(4)
      await unread[0]?.text()
      expect((await waiting).status).toBe(200)
    },
  )

  test('another user does not wait, and neither does a request for one name', async () => {
    const { ask } = await startFull()
    const named = `${CREDENTIALS}?fieldSelector=metadata.name=web`
    const answers = await Promise.all([ask(CREDENTIALS, { user: 'joe' }), ask(named), ask(`${named}&watch`)])
    expect(answers.map(({ status }) => status)).toEqual([200, 200, 200])
  })

  test('a caller who disconnects frees their turns at once', async () => {
    const { ask, caller, logged } = await startFull()
    caller.abort()
    expect((await ask(CREDENTIALS)).status).toBe(200)
    expect(new Set(logged.map(({ level }) => level))).toEqual(new Set(['info']))
  })

  test('a response that is not read for 30 seconds is aborted', async () => {
    const { unread, logged } = await startFull()
    await vi.advanceTimersByTimeAsync(29_999)
    expect(logged).toEqual([])
    await vi.advanceTimersByTimeAsync(1)
    await expect(unread[0]?.text()).rejects.toThrow('aborted')
  })

  test('a list that gets no turn within 45 seconds fails with 429', async () => {
    const { ask } = await startFull()
    const waiting = Array.from({ length: 5 }, () => ask(CREDENTIALS))
    await vi.advanceTimersByTimeAsync(45_000)
    expect((await Promise.all(waiting)).map(({ status }) => status)).toEqual([200, 200, 200, 200, 429])
  })

  test.each<[string, string, object, Partial<Kube>]>([
    ['short', `${CREDENTIALS}?limit=1`, {}, {}],
    ['HEAD', CREDENTIALS, { method: 'HEAD' }, {}],
    ['failed', CREDENTIALS, {}, { listSecrets: async () => fail(TIMEOUT) }],
    ['crashed', CREDENTIALS, {}, { listSecrets: () => Promise.reject(new Error()) }],
  ])('a %s list frees its turn without being read', async (_, path, init, script) => {
    const { ask, pageSizes } = start(100, () => script)
    for (let count = 0; count < 5; count += 1) void ask(path, init)
    await settle()
    expect(pageSizes()).toHaveLength(5)
  })
})
