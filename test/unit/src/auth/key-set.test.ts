import { beforeEach, describe, expect, test } from 'vitest'
import { createKeySet } from '../../../../src/auth/key-set.ts'
import { getOver } from '../../../../src/core/get.ts'
import {
  authenticatorOn,
  DISCOVERY,
  type FakeWeb,
  fakeWeb,
  ISSUER,
  KEY_SET,
  NOW,
  sign,
  signingKey,
} from './fake-issuer.ts'

const SECOND = 1000
const MINUTE = 60 * SECOND

const [k1, k2, unnamed] = await Promise.all([signingKey('k1'), signingKey('k2'), signingKey(undefined)])

let web: FakeWeb
beforeEach(() => {
  web = fakeWeb(k1.jwk)
})

const accepted = { ok: true, value: { username: 'jane' } }
const refused = { ok: false, failure: { reason: 'unauthenticated' } }
const unavailable = (why: unknown = expect.any(String)) => ({
  ok: false,
  failure: { reason: 'issuer_unavailable', issuer: ISSUER, why },
})
const fetches = () => web.asked.filter((url) => url === KEY_SET).length

function keySetOn(timeoutMs = 5000) {
  const clock = { milliseconds: NOW * SECOND }
  const issuer = { url: ISSUER, discoveryUrl: undefined, keySetUrl: undefined }
  const now = () => clock.milliseconds
  return { keySet: createKeySet({ issuer, get: getOver(web.fetch), now, log: () => {}, timeoutMs }), clock }
}

describe('the cache', () => {
  test('fetches on first use, once for all tokens', async () => {
    const { authenticate } = authenticatorOn(web)
    const token = await sign(k1)
    expect(web.asked).toEqual([])
    const answers = await Promise.all(Array.from({ length: 32 }, () => authenticate(token)))
    for (const answer of [...answers, await authenticate(token)]) expect(answer).toMatchObject(accepted)
    expect(web.asked).toEqual([DISCOVERY, KEY_SET])
  })

  test('a new key causes one refresh, and is accepted', async () => {
    const { authenticate, clock } = authenticatorOn(web)
    await authenticate(await sign(k1))
    web.pages.set(KEY_SET, { keys: [k1.jwk, k2.jwk] })
    clock.milliseconds += 31 * SECOND
    const token = await sign(k2)
    const answers = await Promise.all(Array.from({ length: 32 }, () => authenticate(token)))
    for (const answer of answers) expect(answer).toMatchObject(accepted)
    expect(await authenticate(await sign(k1))).toMatchObject(accepted)
    expect(fetches()).toBe(2)
  })

  test('a key that is removed from the set is rejected after ten minutes', async () => {
    const { authenticate, clock } = authenticatorOn(web)
    const token = await sign(k1, { exp: clock.milliseconds / 1000 + 3600 })
    expect(await authenticate(token)).toMatchObject(accepted)
    web.pages.set(KEY_SET, { keys: [k2.jwk] })
    clock.milliseconds += 10 * MINUTE - 1
    expect(await authenticate(token)).toMatchObject(accepted)
    clock.milliseconds += 1
    expect(await authenticate(token)).toMatchObject(refused)
    expect(fetches()).toBe(2)
  })

  test('unknown keys cause at most one refresh in 30 seconds', async () => {
    const { authenticate, clock } = authenticatorOn(web)
    const token = await sign(k2)
    expect(await authenticate(token)).toMatchObject(refused)
    clock.milliseconds += 30 * SECOND - 1
    expect(await authenticate(token)).toMatchObject(refused)
    expect(fetches()).toBe(1)
    clock.milliseconds += 1
    for (let token = 0; token < 5; token += 1) {
      expect(await authenticate(await sign(k2))).toMatchObject(refused)
    }
    expect(fetches()).toBe(2)
  })

  test('a forged signature with a known kid causes no refresh', async () => {
    const { authenticate, clock } = authenticatorOn(web)
    await authenticate(await sign(k1))
    clock.milliseconds += MINUTE
    expect(await authenticate(await sign({ ...k2, header: k1.header }))).toMatchObject(refused)
    expect(fetches()).toBe(1)
  })

  test('a token without kid is tried with every key that fits', async () => {
    const other = await signingKey(undefined)
    const { authenticate } = authenticatorOn(fakeWeb(k1.jwk, unnamed.jwk, other.jwk))
    expect(await authenticate(await sign(unnamed))).toMatchObject(accepted)
    expect(await authenticate(await sign(other))).toMatchObject(accepted)
    expect(await authenticate(await sign(unnamed, { aud: 'other' }))).toMatchObject({
      failure: { hint: 'ask for a token with audience "mintonce"' },
    })
    expect(await authenticate(await sign(await signingKey(undefined)))).toMatchObject(refused)
  })

  test('a token without kid is accepted after a key rotation', async () => {
    web = fakeWeb(unnamed.jwk)
    const { authenticate, clock } = authenticatorOn(web)
    await authenticate(await sign(unnamed))
    const next = await signingKey(undefined)
    web.pages.set(KEY_SET, { keys: [next.jwk] })
    clock.milliseconds += MINUTE
    expect(await authenticate(await sign(next))).toMatchObject(accepted)
  })

  test('a request with old keys gets those that another has just fetched', async () => {
    const { keySet, clock } = keySetOn()
    const old = await keySet.load()
    clock.milliseconds += 31 * SECOND
    if (!old.ok) throw new Error('no keys')
    const newer = await keySet.newerThan(old.value)
    expect(newer).not.toEqual(old)
    expect(await keySet.newerThan(old.value)).toEqual(newer)
    expect(fetches()).toBe(2)
  })

  test('a clock that is set back does not keep a key alive', async () => {
    const { authenticate, clock } = authenticatorOn(web)
    const token = await sign(k1)
    await authenticate(token)
    web.pages.set(KEY_SET, { keys: [] })
    clock.milliseconds -= 1
    expect(await authenticate(token)).toMatchObject(refused)
  })
})

describe('an issuer that cannot be reached', () => {
  test('is not reported as an invalid token, and recovers automatically', async () => {
    const { authenticate, clock, lines } = authenticatorOn(web)
    const token = await sign(k1)
    web.pages.set(DISCOVERY, () => {
      throw new TypeError('fetch failed', {
        cause: Object.assign(new Error('getaddrinfo ENOTFOUND idp.example'), { code: 'ENOTFOUND' }),
      })
    })
    expect(await authenticate(token)).toMatchObject(unavailable('discovery: ENOTFOUND'))
    expect(lines).toContainEqual([
      'warn',
      'issuer_unavailable',
      { issuer: ISSUER, why: 'discovery: ENOTFOUND' },
    ])
    web.pages.set(DISCOVERY, { issuer: ISSUER, jwks_uri: KEY_SET })
    clock.milliseconds += 5 * SECOND - 1
    expect(await authenticate(token)).toMatchObject(unavailable())
    expect(web.asked).toEqual([DISCOVERY])
    clock.milliseconds += 1
    expect(await authenticate(token)).toMatchObject(accepted)
  })

  test('a failure is cached for five seconds, even with a longer timeout', async () => {
    web = fakeWeb()
    web.pages.delete(KEY_SET)
    const { keySet, clock } = keySetOn(MINUTE)
    expect(await keySet.load()).toMatchObject(unavailable())
    web.pages.set(KEY_SET, { keys: [] })
    clock.milliseconds += 5 * SECOND
    expect(await keySet.load()).toMatchObject({ ok: true })
  })

  test('known keys remain valid until they are ten minutes old, and no longer', async () => {
    const { authenticate, clock } = authenticatorOn(web)
    const token = await sign(k1, { exp: clock.milliseconds / 1000 + 3600 })
    await authenticate(token)
    web.pages.delete(KEY_SET)
    clock.milliseconds += MINUTE
    expect(await authenticate(await sign(k2))).toMatchObject(unavailable('key set: answered 404'))
    expect(await authenticate(token)).toMatchObject(accepted)
    clock.milliseconds += 9 * MINUTE
    expect(await authenticate(token)).toMatchObject(unavailable())
  })

  test('an outage goes unnoticed if it begins just as the first keys become ten minutes old', async () => {
    const { authenticate, clock, afterwards } = authenticatorOn(web)
    const token = await sign(k1, { exp: NOW + 3600 })
    await authenticate(token)
    clock.milliseconds += 5 * MINUTE - 1
    await authenticate(token)
    await afterwards()
    expect(fetches()).toBe(1)
    clock.milliseconds += 1
    await authenticate(token)
    await afterwards()
    web.pages.delete(KEY_SET)
    clock.milliseconds += 5 * MINUTE + 35 * SECOND
    expect(await authenticate(token)).toMatchObject(accepted)
  })

  test('no token waits for an early refresh, and a failed one is repeated after 30 seconds', async () => {
    const { authenticate, clock, afterwards } = authenticatorOn(web)
    const token = await sign(k1, { exp: NOW + 3600 })
    await authenticate(token)
    const answer = Promise.withResolvers<Response>()
    web.pages.set(KEY_SET, () => answer.promise)
    clock.milliseconds += 5 * MINUTE
    expect(await authenticate(token)).toMatchObject(accepted)
    answer.resolve(new Response(null, { status: 503 }))
    await afterwards()
    for (const expected of [2, 3]) {
      clock.milliseconds += 15 * SECOND
      expect(await authenticate(token)).toMatchObject(accepted)
      await afterwards()
      expect(fetches()).toBe(expected)
    }
  })

  test('a hanging fetch times out for every caller, and a later one starts again', async () => {
    web.pages.set(KEY_SET, () => new Promise<Response>(() => {}))
    const { authenticate, clock } = authenticatorOn(web, {}, { timeoutMs: 50 })
    const token = await sign(k1)
    const answers = await Promise.all([authenticate(token), authenticate(token)])
    for (const answer of answers) expect(answer).toMatchObject(unavailable('did not answer in time'))
    expect(fetches()).toBe(1)
    web.pages.set(KEY_SET, { keys: [k1.jwk] })
    clock.milliseconds += 50
    await expect.poll(() => authenticate(token)).toMatchObject(accepted)
  })

  test('the timeout aborts the request in flight', async () => {
    web.pages.set(
      DISCOVERY,
      ({ signal }) =>
        new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason))),
    )
    const { authenticate, lines } = authenticatorOn(web, {}, { timeoutMs: 50 })
    await authenticate(await sign(k1))
    await expect
      .poll(() => lines.at(-1))
      .toEqual(['warn', 'issuer_unavailable', { issuer: ISSUER, why: 'discovery: TimeoutError' }])
  })

  test('a caller that disconnects stops waiting, and the others still get the result', async () => {
    const { promise, resolve } = Promise.withResolvers<Response>()
    web.pages.set(KEY_SET, () => promise)
    const { authenticate } = authenticatorOn(web)
    const token = await sign(k1)
    const gone = authenticate(token, AbortSignal.abort())
    const waiting = authenticate(token)
    expect(await gone).toEqual({ ok: false, failure: { reason: 'caller_gone' } })
    resolve(Response.json({ keys: [k1.jwk] }))
    expect(await waiting).toMatchObject(accepted)
  })
})

describe('where keys are read', () => {
  test.each([
    { url: `${ISSUER}/realms/a`, from: `${ISSUER}/realms/a/.well-known/openid-configuration` },
    { url: `${ISSUER}/realms/a/`, from: `${ISSUER}/realms/a/.well-known/openid-configuration` },
    { url: 'https://idp.example/', from: DISCOVERY },
    { url: ISSUER, from: DISCOVERY },
  ])('builds the discovery URL of $url with the correct slashes', async ({ url, from }) => {
    web = fakeWeb()
    web.pages.set(from, { issuer: url, jwks_uri: KEY_SET })
    web.pages.set(KEY_SET, { keys: [k1.jwk] })
    const { authenticate } = authenticatorOn(web, { url })
    expect(await authenticate(await sign(k1, { iss: url }))).toMatchObject(accepted)
    expect(web.asked).toEqual([from, KEY_SET])
  })

  test('discoveryURL is used unchanged', async () => {
    const discoveryUrl = 'https://idp.internal/discovery.json'
    web.pages.set(discoveryUrl, { issuer: ISSUER, jwks_uri: KEY_SET })
    const { authenticate } = authenticatorOn(web, { discoveryUrl })
    expect(await authenticate(await sign(k1))).toMatchObject(accepted)
    expect(web.asked).toEqual([discoveryUrl, KEY_SET])
  })

  test('an address for the key set replaces the one that discovery names', async () => {
    web.pages.set(DISCOVERY, { issuer: ISSUER, jwks_uri: 'https://10.255.0.1:6443/openid/v1/jwks' })
    expect(await authenticatorOn(web).authenticate(await sign(k1))).toMatchObject(
      unavailable('key set: answered 404'),
    )
    const keySetUrl = 'https://idp.internal/keys'
    web.pages.set(keySetUrl, { keys: [k1.jwk] })
    web.asked.length = 0
    expect(await authenticatorOn(web, { keySetUrl }).authenticate(await sign(k1))).toMatchObject(accepted)
    expect(web.asked).toEqual([keySetUrl])
  })

  test('each issuer is fetched with its own CA', async () => {
    const webs = new Map([['PEM', fakeWeb(k1.jwk)]])
    const { authenticate } = authenticatorOn(
      fakeWeb(),
      { certificateAuthority: 'PEM' },
      { getFor: (ca) => getOver((webs.get(ca ?? '') ?? fakeWeb()).fetch) },
    )
    expect(await authenticate(await sign(k1))).toMatchObject(accepted)
  })

  test('requests JSON without credentials, and does not follow redirects', async () => {
    const seen: Request[] = []
    const fetch = (request: Request) => {
      seen.push(request)
      return web.fetch(request)
    }
    await authenticatorOn(web, {}, { getFor: () => getOver(fetch) }).authenticate(await sign(k1))
    expect(seen).toHaveLength(2)
    for (const { method, headers, redirect } of seen) {
      expect(method).toBe('GET')
      expect(redirect).toBe('manual')
      expect([...headers]).toEqual([['accept', 'application/json']])
    }
  })
})

describe('bad responses', () => {
  const big = JSON.stringify({ keys: [], padding: 'x'.repeat(256 * 1024) })
  const keysAt = (url: string) => ({ issuer: ISSUER, jwks_uri: url })
  const to = (status: number) => () => new Response(null, { status, headers: { Location: KEY_SET } })
  test.each([
    ['a redirect', DISCOVERY, to(302), /^discovery: answered 302: redirects are not followed/],
    ['a permanent redirect', DISCOVERY, to(308), /^discovery: answered 308: redirects are not followed/],
    ['no content', DISCOVERY, to(204), 'discovery: answered 204'],
    ['no JSON', DISCOVERY, () => new Response('<html>'), 'discovery: answered with invalid JSON'],
    ['invalid UTF-8', DISCOVERY, () => new Response(Uint8Array.of(255)), /invalid JSON/],
    ['another issuer', DISCOVERY, { issuer: `${ISSUER}/`, jwks_uri: KEY_SET }, /names another issuer/],
    ['no issuer', DISCOVERY, { jwks_uri: KEY_SET }, /names another issuer/],
    ['no address', DISCOVERY, { issuer: ISSUER }, /not an https URL/],
    ['an http URL', DISCOVERY, keysAt('http://idp.example/keys'), /not an https URL/],
    ['a loopback URL', DISCOVERY, keysAt('http://127.0.0.1/keys'), /not an https URL/],
    ['a URL with credentials', DISCOVERY, keysAt('https://a:b@idp.example/keys'), /username or password/],
    ['a file', DISCOVERY, keysAt('file:///etc/keys'), /not an https URL/],
    ['a redirected key set', KEY_SET, to(307), /^key set: answered 307: redirects .* MINTONCE_KEY_SET_URLS/],
    ['a key set that needs credentials', KEY_SET, to(403), 'key set: answered 403'],
    ['a huge key set', KEY_SET, () => new Response(big), 'key set: answered more than 262144 bytes'],
    ['a key set without keys', KEY_SET, {}, /not a JSON Web Key Set/],
    ['a key set of texts', KEY_SET, { keys: ['x'] }, /not a JSON Web Key Set/],
    ['an empty body', KEY_SET, () => new Response(null), 'key set: answered with invalid JSON'],
  ])('%s makes the issuer unavailable', async (_, url, page, why) => {
    web.pages.set(url, page)
    const answer = await authenticatorOn(web).authenticate(await sign(k1))
    expect(answer).toMatchObject(unavailable(typeof why === 'string' ? why : expect.stringMatching(why)))
  })

  test('a key that is broken, symmetric or for encryption does not affect the other keys', async () => {
    web = fakeWeb(
      { kty: 'EC', kid: 'k2', crv: 'P-256', x: 'AA', y: 'AA' },
      { kty: 'oct', kid: 'k3', k: 'c2VjcmV0' },
      { ...k2.jwk, kid: 'k4', use: 'enc' },
      { kty: 'FUTURE', kid: 'k5' },
      k1.jwk,
    )
    const { authenticate } = authenticatorOn(web)
    expect(await authenticate(await sign(k1))).toMatchObject(accepted)
    expect(await authenticate(await sign(k2))).toMatchObject(refused)
    expect(await authenticate(await sign(k2, {}, { kid: 'k4' }))).toMatchObject(refused)
  })
})
