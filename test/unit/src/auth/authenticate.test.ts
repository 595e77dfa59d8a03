import { describe, expect, test } from 'vitest'
import { authorizationHeader, createAuthenticate, presentedBy } from '../../../../src/auth/authenticate.ts'
import type { Authenticator, Caller } from '../../../../src/auth/authenticator.ts'
import type { Failure } from '../../../../src/core/failure.ts'
import { fail, ok } from '../../../../src/core/result.ts'
import { ISSUER } from './fake-issuer.ts'

const jane: Caller = { username: 'jane', uid: undefined, groups: ['system:authenticated'], extra: {} }
const knows = (caller: Caller): Authenticator => ({ name: 'knows', authenticate: async () => ok(caller) })
const passes: Authenticator = { name: 'passes', authenticate: async () => ok(undefined) }
const fails = (failure: Failure): Authenticator => ({
  name: 'fails',
  authenticate: async () => fail(failure),
})
const mustNotBeAsked: Authenticator = {
  name: 'must not be asked',
  authenticate: () => Promise.reject(new Error('was asked')),
}
const presented = { token: 'token' }

describe('authenticators', () => {
  test('are tried in order until one identifies the caller', async () => {
    const authenticate = createAuthenticate([passes, knows(jane), mustNotBeAsked])
    expect(await authenticate(presented)).toEqual({ ok: true, value: jane })
  })

  test.each<Failure>([
    { reason: 'unauthenticated', why: 'expired' },
    { reason: 'issuer_unavailable', issuer: ISSUER, why: 'ENOTFOUND' },
  ])('stop at the first that fails: $reason', async (failure) => {
    const authenticate = createAuthenticate([passes, fails(failure), mustNotBeAsked])
    expect(await authenticate(presented)).toEqual({ ok: false, failure })
  })

  test('cannot return an empty username', async () => {
    const authenticate = createAuthenticate([knows({ ...jane, username: '', groups: ['system:masters'] })])
    expect(await authenticate(presented)).toMatchObject({ ok: false, failure: { reason: 'unauthenticated' } })
  })

  test.each([
    { token: undefined, why: 'no credentials', hint: 'send one header "Authorization: Bearer TOKEN"' },
    { token: 'token', why: 'no authenticator recognises the token' },
  ])('that all abstain leave the caller unknown: $why', async ({ token, why, hint }) => {
    expect(await createAuthenticate([passes, passes])({ token })).toEqual({
      ok: false,
      failure: { reason: 'unauthenticated', why, hint },
    })
  })
})

describe('a malformed Authorization header', () => {
  const unreadable = presentedBy(new Headers({ Authorization: 'Basic amFuZTpwdw==' }))

  test('stops the chain', async () => {
    const authenticate = createAuthenticate([authorizationHeader, mustNotBeAsked])
    expect(await authenticate(unreadable)).toEqual(unreadable.rejection)
  })

  test('does not matter if an earlier authenticator knows the caller', async () => {
    const behindProxy = createAuthenticate([knows(jane), authorizationHeader, mustNotBeAsked])
    expect(await behindProxy(unreadable)).toEqual({ ok: true, value: jane })
    const direct = createAuthenticate([authorizationHeader, knows(jane)])
    expect(await direct({ token: 'token' })).toEqual({ ok: true, value: jane })
  })
})

describe('presentedBy', () => {
  const read = (authorization: string) => presentedBy(new Headers({ Authorization: authorization }))

  test.each(['Bearer abc.def-_~+/==', 'bearer abc.def-_~+/==', 'BEARER   abc.def-_~+/== '])(
    'extracts the token from %j',
    (authorization) => {
      expect(read(authorization)).toEqual({ token: 'abc.def-_~+/==' })
    },
  )

  test('rejects a token with a comma, which may be two that were joined', () => {
    expect(read('Bearer one,two')).toMatchObject({
      token: undefined,
      rejection: { failure: { reason: 'unauthenticated' } },
    })
  })

  test.each(['', 'Bearer', 'Bearer ', 'Basic amFuZTpwdw==', 'Bearerabc', 'abc', 'Bearer a b', 'Bearer ä'])(
    'rejects %j and describes the expected format',
    (authorization) => {
      expect(read(authorization)).toEqual({
        token: undefined,
        rejection: {
          ok: false,
          failure: {
            reason: 'unauthenticated',
            why: 'the Authorization header is not a bearer token',
            hint: 'send one header "Authorization: Bearer TOKEN"',
          },
        },
      })
    },
  )
})
