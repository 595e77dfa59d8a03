import { expect, test } from 'vitest'
import { createEventSender, type EventSenders, type SentWith } from '../../../../src/auth/event-sender.ts'
import { fail, ok } from '../../../../src/core/result.ts'
import type { Kube, TokenReviewStatus } from '../../../../src/k8s/kube.ts'

const KEYS = ['key-of-the-event-sources', 'key-of-the-sources-next']
const SOURCE = 'system:serviceaccount:tenant-acme:releases'
const OIDC = { audience: 'mintonce-events', usernames: [SOURCE] }
const TOKEN = 'header.payload.signature'

const status: TokenReviewStatus = {
  authenticated: true,
  audiences: ['mintonce-events'],
  user: { username: SOURCE, uid: 'u-1', groups: ['system:serviceaccounts'], extra: {} },
  error: undefined,
}

function asking(senders: Partial<EventSenders>, review: Kube['reviewToken'] = async () => ok(status)) {
  const asked: Parameters<Kube['reviewToken']>[] = []
  const reviewToken: Kube['reviewToken'] = (...given) => {
    asked.push(given)
    return review(...given)
  }
  const sender = createEventSender(
    { keys: [], oidc: undefined, ...senders },
    { kube: { reviewToken }, log: () => undefined },
  )
  const ask = async (sent: Partial<SentWith>) => {
    if (sender === undefined) throw new Error('nobody may send')
    const known = await sender({ token: undefined, keys: [], ...sent })
    return known.ok ? 'known' : known.failure.reason
  }
  return { ask, asked }
}

test.each<[what: string, sent: Partial<SentWith>]>([
  ['nothing', {}],
  ['another key', { token: 'key-of-the-event-source' }],
  ['a longer key', { token: `${KEYS[0]}s` }],
  ['an empty key', { keys: [''] }],
  ['a batch of which one event has another key', { keys: [KEYS[0] ?? '', 'other'] }],
  ['a batch of which one event has none', { keys: [KEYS[0] ?? '', ''] }],
  ['both keys as one', { token: KEYS.join(' ') }],
  [
    'a malformed header',
    { token: KEYS[0], rejection: fail({ reason: 'unauthenticated', why: 'malformed' }) },
  ],
  ['the token of a source', { token: TOKEN }],
])('with only keys configured, %s is 401 without a TokenReview', async (_, sent) => {
  const { ask, asked } = asking({ keys: KEYS })
  expect(await ask(sent)).toBe('unauthenticated')
  expect(asked).toEqual([])
})

test("a source's token is reviewed for the configured audience", async () => {
  const { ask, asked } = asking({ oidc: OIDC })
  expect(await ask({ token: TOKEN })).toBe('known')
  expect(asked).toEqual([[TOKEN, ['mintonce-events'], {}]])
})

test.each<[what: string, status: Partial<TokenReviewStatus>]>([
  ['for another audience', { audiences: ['mintonce'] }],
  ['for no audience, from an API server that knows none', { audiences: [] }],
  ['that the cluster does not know', { authenticated: false }],
  ['of somebody else', { user: { ...status.user, username: `${SOURCE}2` } }],
  ['of nobody', { user: { ...status.user, username: '' } }],
])('a token %s is 401', async (_, change) => {
  const { ask } = asking({ oidc: OIDC }, async () => ok({ ...status, ...change }))
  expect(await ask({ token: TOKEN })).toBe('unauthenticated')
})

test('without configured keys, no key is accepted', async () => {
  const { ask } = asking({ oidc: OIDC }, async () => ok({ ...status, authenticated: false }))
  for (const sent of [{ keys: [''] }, { token: '' }, { keys: ['undefined'] }, {}]) {
    expect(await ask(sent)).toBe('unauthenticated')
  }
})

test('without keys or sources there is no authenticator', async () => {
  await expect(asking({}).ask({})).rejects.toThrow('nobody may send')
})

test('with both configured, only a key skips the TokenReview', async () => {
  const { ask, asked } = asking({ keys: KEYS, oidc: OIDC })
  expect(await ask({ token: KEYS[0] })).toBe('known')
  expect(asked).toHaveLength(0)
  expect(await ask({ token: TOKEN })).toBe('known')
  expect(asked).toHaveLength(1)
})

test('an API server failure is not a 401', async () => {
  const { ask } = asking({ oidc: OIDC }, async () =>
    fail({ reason: 'kube_timeout', call: 'create TokenReview' }),
  )
  expect(await ask({ token: TOKEN })).toBe('kube_timeout')
})
