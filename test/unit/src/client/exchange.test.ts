import { expect, test } from 'vitest'
import { type PlainRequest, toFetch } from '../../../../src/client/exchange.ts'

const url = 'https://mintonce.test/mint?dryRun=All'

test('toFetch passes on the request and the response', async () => {
  const sent: PlainRequest[] = []
  const caller = new AbortController()
  const fetch = toFetch(async (request) => {
    sent.push(request)
    caller.abort()
    return { status: 429, headers: { 'retry-after': '1' }, text: 'later' }
  })
  const init = { method: 'POST', headers: { 'User-Agent': 'ui' }, body: '{}', signal: caller.signal }
  const response = await fetch(new Request(url, init))
  expect(sent).toMatchObject([{ method: 'POST', url, headers: { 'user-agent': 'ui' }, body: '{}' }])
  expect(sent[0]?.signal?.aborted).toBe(true)
  expect([response.status, response.headers.get('Retry-After'), await response.text()]).toEqual([
    429,
    '1',
    'later',
  ])
})

test('toFetch accepts a status that forbids a body', async () => {
  const fetch = toFetch(async () => ({ status: 204, headers: {}, text: '' }))
  expect((await fetch(new Request(url))).status).toBe(204)
})
