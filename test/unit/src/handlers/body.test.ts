import { Context } from 'hono'
import { expect, test } from 'vitest'
import { MAX_BODY_BYTES, readBody } from '../../../../src/handlers/body.ts'
import type { Env } from '../../../../src/handlers/context.ts'

const utf8 = (text: string) => new TextEncoder().encode(text)
const never = new AbortController().signal
const URL_OF_A_MINT = 'http://mintonce.test/mint'

const post = (
  body: Uint8Array<ArrayBuffer> | ReadableStream | undefined,
  headers: Readonly<Record<string, string>> = {},
): Request => new Request(URL_OF_A_MINT, { method: 'POST', headers, ...(body && { body, duplex: 'half' }) })

function read(request: Request, signal: AbortSignal) {
  const c = new Context<Env>(request)
  c.set('signal', signal)
  return readBody(c)
}

/** A body without a length, in pieces. Counts how many were taken. */
function pieces(count: number, bytes: number) {
  let taken = 0
  let cancelled = false
  const stream = new ReadableStream<Uint8Array>(
    {
      pull(controller) {
        if (taken === count) return controller.close()
        taken += 1
        controller.enqueue(new Uint8Array(bytes).fill(0x20))
      },
      cancel() {
        cancelled = true
      },
    },
    { highWaterMark: 0 },
  )
  return { stream, taken: () => taken, wasCancelled: () => cancelled }
}

const tooLarge = { ok: false, failure: { reason: 'body_too_large', maxBytes: 65_536 } }

test('rejects an oversized body, without reading it if its length is declared', async () => {
  const { stream, taken } = pieces(1, 1)
  expect(await read(post(stream, { 'content-length': String(MAX_BODY_BYTES + 1) }), never)).toEqual(tooLarge)
  expect(taken()).toBe(0)
  expect(await read(post(utf8(' '.repeat(65_537))), never)).toEqual(tooLarge)
})

test('a body of 5 MB without a length is read to the limit and no further', async () => {
  const { stream, taken, wasCancelled } = pieces(5000, 1000)
  expect(await read(post(stream), never)).toEqual(tooLarge)
  expect(taken()).toBeLessThanOrEqual(67)
  expect(wasCancelled()).toBe(true)
})

test.each(['10', 'abc', '-1', '1e3', ''])(
  'enforces the limit despite a declared length of %j',
  async (declared) => {
    const { stream } = pieces(5000, 1000)
    expect(await read(post(stream, { 'content-length': declared }), never)).toEqual(tooLarge)
  },
)

test('a body of length 0 is not read', async () => {
  const { stream, taken } = pieces(1, 1)
  const request = post(stream, { 'content-length': '0', 'content-type': 'text/plain' })
  expect(await read(request, never)).toEqual({ ok: true, value: new Uint8Array() })
  expect(taken()).toBe(0)
  expect(await read(request, AbortSignal.abort())).toEqual({
    ok: false,
    failure: { reason: 'caller_gone' },
  })
})

test('chunked encoding takes precedence over a length of 0 (RFC 9112, section 6.3)', async () => {
  const headers = { 'content-length': '0', 'transfer-encoding': 'chunked' }
  expect(await read(post(utf8('{}'), headers), never)).toEqual({ ok: true, value: utf8('{}') })
})

test('a broken body is not mistaken for an empty one', async () => {
  const broken = new ReadableStream<Uint8Array>({
    pull(controller) {
      controller.error(new Error('reset'))
    },
  })
  expect(await read(post(broken), never)).toMatchObject({
    ok: false,
    failure: { reason: 'request_malformed', message: 'the body broke off' },
  })
})

test('reading stops when the signal fires', async () => {
  const limit = new AbortController()
  const half = new ReadableStream<Uint8Array>({
    start(controller) {
      controller.enqueue(utf8('{"spec":'))
    },
  })
  const reading = read(post(half), limit.signal)
  setTimeout(() => limit.abort(), 20)
  expect(await reading).toEqual({ ok: false, failure: { reason: 'caller_gone' } })
  expect(await read(post(utf8('{}')), limit.signal)).toEqual({
    ok: false,
    failure: { reason: 'caller_gone' },
  })
})
