import { expect, onTestFinished, test, vi } from 'vitest'
import { run } from '../../../../cli/kubectl/run.ts'
import { waitUntilApplied } from '../../../../cli/kubectl/wait.ts'
import { toExchange } from '../../../../src/client/exchange.ts'
import type { Anything } from '../../../support/kube.ts'

const apiVersion = 'credentials.cozystack.io/v1alpha1'
const metadata = { name: 'web', namespace: 'a' }
const NOW = { operation: 'Mint', at: 'now' }
const credential = (status: string, more: object = {}) => ({
  apiVersion,
  kind: 'Credential',
  status: {
    password: { at: 'now', by: 'jane' },
    history: [NOW],
    conditions: [{ type: 'Applied', status, message: 'its words' }],
    ...more,
  },
})
const refusal = (code: number) => ({
  apiVersion: 'v1',
  kind: 'Status',
  status: 'Failure',
  reason: 'No',
  code,
  message: 'may not get',
})

test.each<[string, object[], number, RegExp]>([
  ['--wait', [credential('False'), refusal(503), credential('True')], 0, /^pw\ngetgetget$/],
  ['--wait=1s', [credential('False')], 8, /^pw\n.*has not applied it yet: its words/],
  ['--wait', [credential('True', { password: { at: 'later' } })], 8, /has replaced it/],
  ['--wait', [credential('Unknown')], 9, /^pw\n.*cannot tell.*its words/],
  ['--wait', [credential('True', { conditions: undefined })], 9, /no Applied condition/],
  ['--wait', [refusal(403)], 9, /may not get/],
  ['--wait 10s', [], 2, /^error.*--wait=30s/],
  ['--wait=soon', [], 2, /^error.*must be a duration/],
])('kubectl mint %s (%#)', async (flags, reads, code, says) => {
  expect(await runWith('mint', [...flags.split(' '), 'web', '-o', 'password'], reads)).toEqual([
    code,
    expect.stringMatching(says),
  ])
})

test.each([
  ['mint', true],
  ['revoke', false],
] as const)('kubectl %s --wait warns of missing privileges: %s', async (verb, warns) => {
  const missingRights = 'This user cannot read 1 table.'
  const [code, output] = await runWith(verb, ['--wait', 'web'], [credential('True', { missingRights })])
  expect([code, output.includes(`warning: ${missingRights}`)]).toEqual([0, warns])
})

/** Returns the exit code and the output. `reads` are the answers after the change. */
async function runWith(verb: 'mint' | 'revoke', args: string[], reads: object[]): Promise<[number, string]> {
  let output = ''
  const say = (text: string) => {
    output += text
  }
  const fetch = async ({ method }: Request) => {
    const status = { username: 'web', password: 'pw', issuedAt: 'now' }
    if (method === 'POST')
      return Response.json({ apiVersion, kind: 'CredentialRequest', metadata, status }, { status: 201 })
    say('get')
    const body = (reads.length > 1 ? reads.shift() : reads[0]) as { code?: number }
    return Response.json(body, { status: body.code ?? 200 })
  }
  const ended = await run(verb, args, {
    env: {},
    open: async () => ({ namespace: 'a', exchange: toExchange(fetch) }),
    print: async (text) => say(text),
    say,
    findStdoutProblem: () => undefined,
    isTerminal: false,
    whenInterrupted: () => () => undefined,
  })
  return [ended, output]
}

const withId = (id: string, status: string): Anything => ({
  status: {
    password: { id, at: 'now' },
    history: [],
    conditions: [{ type: 'Applied', status, message: 'why' }],
  },
})
const event = (...shown: Parameters<typeof withId>) =>
  JSON.stringify({ type: 'MODIFIED', object: withId(...shown) })

test.each([
  ['hears of success from a watch', [event('a', 'False'), event('a', 'True')], withId('a', 'False'), 0],
  ['polls if the watch is rejected', [], withId('a', 'True'), 0],
  ['polls if the watch fails', ['{"type":"ERROR","object":{}}', '{"ty'], withId('a', 'True'), 0],
  ['confirms bad news by a read', [event('a', 'Unknown')], withId('a', 'True'), 0],
  ['tells a mint of the same second by its id', [event('b', 'True')], withId('b', 'True'), 8],
])('a wait %s', async (_, lines, value, code) => {
  const reader: Anything = {
    get: async () => ({ ok: true, value }),
    watch: async (onLine: (line: string) => void) => lines.forEach(onLine),
  }
  const issued: Anything = { status: { id: 'a', issuedAt: 'now' } }
  expect(await waitUntilApplied(reader, issued, 600_000)).toMatchObject({ code })
})

test('a wait does not read again while its watch is opening', async () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const get = vi.fn(async () => ({ ok: true, value: withId('a', 'False') }))
  async function watch(onLine: (line: string) => void): Promise<void> {
    await vi.advanceTimersByTimeAsync(200)
    onLine(event('a', 'True'))
  }
  const issued: Anything = { status: { id: 'a', issuedAt: 'now' } }
  expect(await waitUntilApplied({ get, watch } as Anything, issued, 600_000)).toMatchObject({ code: 0 })
  expect(get).toHaveBeenCalledOnce()
})

test.each([
  ["ends at an AccountSet's failure", 'orders', { code: 8, but: 'why' }],
  ["outlasts another operator's failure", undefined, { code: 0 }],
])('a wait %s', async (_, accountSet, expected) => {
  const failed = withId('a', 'False')
  failed.status.conditions[0].reason = 'Failed'
  const reads = [failed, withId('a', 'True')]
  const reader: Anything = { get: async () => ({ ok: true, value: reads.shift() }) }
  const issued: Anything = { status: { id: 'a', issuedAt: 'now', accountSet } }
  expect(await waitUntilApplied(reader, issued, 600_000)).toEqual(expected)
})
