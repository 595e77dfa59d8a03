import { createPublicKey, generateKeyPairSync, sign as signWithNode } from 'node:crypto'
import { exportSPKI, type JWK, SignJWT } from 'jose'
import { beforeAll, describe, expect, test } from 'vitest'
import {
  assemble,
  authenticatorOn,
  fakeWeb,
  goodClaims,
  ISSUER,
  NOW,
  type SigningKey,
  sign,
  signingKey,
} from './fake-issuer.ts'

let key: SigningKey
beforeAll(async () => {
  key = await signingKey('k1')
})

const jane = { ok: true, value: { username: 'jane', groups: ['system:authenticated'] } }
const refused = { ok: false, failure: { reason: 'unauthenticated' } }
const notMine = { ok: true, value: undefined }

describe('choosing the issuer', () => {
  test.each([
    ['no JWT', 'tenant-admin'],
    ['a word with dots', 'a.b.c'],
    ['a JWT without iss', assemble({ alg: 'ES256' }, { sub: 'jane' })],
    ['a JWT whose iss is not a string', assemble({ alg: 'ES256' }, { iss: [ISSUER] })],
    ['a JWT of another issuer', assemble({ alg: 'ES256', jku: ISSUER }, { iss: 'https://other.example' })],
  ])('leaves %s to the next authenticator without sending a request', async (_, token) => {
    const web = fakeWeb(key.jwk)
    expect(await authenticatorOn(web).authenticate(token)).toEqual(notMine)
    expect(web.asked).toEqual([])
  })

  test('leaves everything to the next authenticator when no issuer is configured', async () => {
    const { authenticate } = authenticatorOn(fakeWeb(key.jwk), {}, { issuers: [] })
    expect(await authenticate(await sign(key))).toEqual(notMine)
  })

  test.each([
    { configured: 'https://idp.example/', iss: 'https://idp.example', hint: /without a slash/ },
    { configured: 'https://idp.example', iss: 'https://idp.example/', hint: /with a slash/ },
  ])(
    '$iss is not the configured $configured, and the log explains why',
    async ({ configured, iss, hint }) => {
      const web = fakeWeb(key.jwk)
      const { authenticate, lines } = authenticatorOn(web, { url: configured })
      expect(await authenticate(await sign(key, { iss }))).toEqual(notMine)
      expect(web.asked).toEqual([])
      expect(lines).toEqual([
        ['warn', 'issuer_slash_differs', { issuer: configured, hint: expect.stringMatching(hint) }],
      ])
    },
  )
})

describe('algorithms', () => {
  const rsa = { modulusLength: 2048 }
  const pss = { padding: 6, saltLength: 32 }
  test.each([
    ['RS256', () => generateKeyPairSync('rsa', rsa), 'sha256', {}],
    ['RS512', () => generateKeyPairSync('rsa', rsa), 'sha512', {}],
    ['PS256', () => generateKeyPairSync('rsa', rsa), 'sha256', pss],
    ['ES256', () => generateKeyPairSync('ec', { namedCurve: 'P-256' }), 'sha256', {}],
    ['ES384', () => generateKeyPairSync('ec', { namedCurve: 'P-384' }), 'sha384', {}],
    ['ES512', () => generateKeyPairSync('ec', { namedCurve: 'P-521' }), 'sha512', {}],
    ['EdDSA', () => generateKeyPairSync('ed25519'), null, {}],
    ['Ed25519', () => generateKeyPairSync('ed25519'), null, {}],
  ] as const)('accepts %s as OpenSSL signs it', async (alg, generate, hash, how) => {
    const { privateKey, publicKey } = generate()
    const unsigned = assemble({ alg, kid: 'node' }, goodClaims).slice(0, -1)
    const signature = signWithNode(hash, Buffer.from(unsigned), {
      key: privateKey,
      dsaEncoding: 'ieee-p1363',
      ...how,
    })
    const jwk = { ...publicKey.export({ format: 'jwk' }), kid: 'node' } as JWK
    const { authenticate } = authenticatorOn(fakeWeb(jwk))
    const token = `${unsigned}.${signature.toString('base64url')}`
    expect(await authenticate(token)).toMatchObject(jane)
    const forged = `${assemble({ alg, kid: 'node' }, { ...goodClaims, sub: 'root' })}${signature.toString('base64url')}`
    expect(await authenticate(forged)).toMatchObject(refused)
  })

  test.each(['none', 'None', 'HS256', 'HS512', '', 'RS1', 'ML-DSA-44', undefined, 7])(
    'rejects alg %j without fetching keys, and also when they are cached',
    async (alg) => {
      const web = fakeWeb(key.jwk)
      const token = assemble({ alg, kid: 'k1' }, goodClaims)
      const { authenticate } = authenticatorOn(web)
      const refusal = { failure: { reason: 'unauthenticated', why: 'its algorithm is not accepted' } }
      expect(await authenticate(token)).toMatchObject(refusal)
      expect(web.asked).toEqual([])
      await authenticate(await sign(key))
      expect(await authenticate(token)).toMatchObject(refusal)
    },
  )

  test('rejects HS256 signed with the text of the RSA public key', async () => {
    const pair = await signingKey('k1', 'RS256')
    const publicKey = await exportSPKI(createPublicKey({ key: pair.jwk as never, format: 'jwk' }))
    const token = await new SignJWT(goodClaims)
      .setProtectedHeader({ alg: 'HS256', kid: 'k1' })
      .sign(new TextEncoder().encode(publicKey))
    expect(await authenticatorOn(fakeWeb(pair.jwk)).authenticate(token)).toMatchObject(refused)
  })

  test('rejects an unknown critical header, even with a valid signature', async () => {
    const pair = await signingKey('k1', 'RS256')
    const token = await new SignJWT(goodClaims)
      .setProtectedHeader({ alg: 'RS256', kid: 'k1', crit: ['x'], x: 1 })
      .sign(pair.privateKey, { crit: { x: true } })
    const { authenticate } = authenticatorOn(fakeWeb(pair.jwk))
    expect(await authenticate(await sign(pair))).toMatchObject(jane)
    expect(await authenticate(token)).toMatchObject({
      ok: false,
      failure: { reason: 'unauthenticated', why: 'ERR_JOSE_NOT_SUPPORTED' },
    })
  })

  test('rejects a 1024-bit RSA key', async () => {
    const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 1024 })
    const unsigned = assemble({ alg: 'RS256', kid: 'weak' }, goodClaims)
    const signature = signWithNode('sha256', Buffer.from(unsigned.slice(0, -1)), privateKey)
    const jwk = { ...publicKey.export({ format: 'jwk' }), kid: 'weak' } as JWK
    const token = `${unsigned}${signature.toString('base64url')}`
    expect(await authenticatorOn(fakeWeb(jwk)).authenticate(token)).toMatchObject(refused)
  })
})

describe('keys that a token supplies', () => {
  test.each(['jku', 'x5u'])('never follows %s', async (parameter) => {
    const attacker = await signingKey('k1')
    const web = fakeWeb(key.jwk)
    web.pages.set('https://attacker.test/keys', { keys: [attacker.jwk] })
    const header = { [parameter]: 'https://attacker.test/keys' }
    const { authenticate } = authenticatorOn(web)
    expect(await authenticate(await sign(attacker, {}, header))).toMatchObject(refused)
    expect(await authenticate(await sign(attacker, {}, { ...header, kid: 'k2' }))).toMatchObject(refused)
    expect(web.asked.filter((url) => url.includes('attacker'))).toEqual([])
  })

  test('never uses an embedded jwk', async () => {
    const attacker = await signingKey('k1')
    const token = await sign(attacker, {}, { jwk: attacker.jwk })
    expect(await authenticatorOn(fakeWeb(key.jwk)).authenticate(token)).toMatchObject(refused)
  })
})

describe('time claims', () => {
  test.each([
    [30, 'nbf', 5, jane],
    [30, 'nbf', 300, refused],
    [30, 'exp', -5, jane],
    [30, 'exp', -300, refused],
    [30, 'iat', 5, jane],
    [0, 'exp', -5, refused],
    [86_400, 'exp', -119, jane],
    [86_400, 'exp', -121, refused],
  ])('applies a tolerance of %i s to %s in %i s', async (clockToleranceSeconds, claim, seconds, expected) => {
    const { authenticate } = authenticatorOn(fakeWeb(key.jwk), {}, { clockToleranceSeconds })
    expect(await authenticate(await sign(key, { [claim]: NOW + seconds }))).toMatchObject(expected)
  })

  test('a token that was accepted is rejected once it expires', async () => {
    const { authenticate, clock } = authenticatorOn(fakeWeb(key.jwk))
    const token = await sign(key)
    expect(await authenticate(token)).toMatchObject(jane)
    clock.milliseconds += 631_000
    expect(await authenticate(token)).toMatchObject({ failure: { why: 'ERR_JWT_EXPIRED: exp' } })
  })

  test.each([undefined, null, `${NOW + 600}`])('rejects exp %j', async (exp) => {
    const token = await sign(key, { exp: exp as never })
    expect(await authenticatorOn(fakeWeb(key.jwk)).authenticate(token)).toMatchObject(refused)
  })
})

describe('audiences', () => {
  test.each([
    { aud: 'other', allowed: ['mintonce'], hint: 'ask for a token with audience "mintonce"' },
    { aud: ['other'], allowed: ['mintonce'], hint: 'ask for a token with audience "mintonce"' },
    { aud: undefined, allowed: ['mintonce'], hint: 'ask for a token with audience "mintonce"' },
    { aud: 'x', allowed: ['a', 'b'], hint: 'ask for a token with one of the audiences "a", "b"' },
  ])('rejects aud $aud with a hint when $allowed is required', async ({ aud, allowed, hint }) => {
    const { authenticate } = authenticatorOn(fakeWeb(key.jwk), { audiences: allowed })
    const token = await sign(key, { aud: aud as never })
    expect(await authenticate(token)).toMatchObject({ failure: { reason: 'unauthenticated', hint } })
  })

  test('gives no hint for an expired or forged token', async () => {
    for (const token of [
      await sign(key, { exp: NOW - 300 }),
      await sign(await signingKey('k1'), { aud: 'x' }),
    ]) {
      const answer = await authenticatorOn(fakeWeb(key.jwk)).authenticate(token)
      expect(answer).toMatchObject(refused)
      expect(answer).not.toHaveProperty('failure.hint')
    }
  })

  test('accepts a token for several audiences, one of them ours', async () => {
    const { authenticate } = authenticatorOn(fakeWeb(key.jwk), { audiences: ['a', 'mintonce'] })
    expect(await authenticate(await sign(key, { aud: ['other', 'mintonce'] }))).toMatchObject(jane)
  })
})

test('neither logs nor failures contain a token or the value of a claim', async () => {
  const { authenticate, lines } = authenticatorOn(fakeWeb(key.jwk), {
    requiredClaims: new Map([['org', 'acme']]),
  })
  const tokens = await Promise.all([
    sign(key, { sub: 'sub-value', aud: 'aud-value' }),
    sign(key, { sub: 'system:sub-value', org: 'acme' }),
    sign(key, { sub: 'sub-value', org: 'org-value' }),
    sign(key, { sub: 'sub-value', org: 'acme', groups: ['group-value\n'] }),
    sign(key, { iss: `${ISSUER}/`, sub: 'sub-value' }),
    sign(await signingKey('kid-value'), { sub: 'sub-value' }),
  ])
  const failures = await Promise.all(tokens.map((token) => authenticate(token)))
  const written = JSON.stringify([lines, failures])
  expect(failures.filter(({ ok }) => !ok)).toHaveLength(5)
  expect(written).not.toContain('-value')
  for (const part of tokens.flatMap((token) => token.split('.'))) expect(written).not.toContain(part)
})
