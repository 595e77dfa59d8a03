import { describe, expect, test } from 'vitest'
import type { IssuerConfig } from '../../../../src/auth/authentication-config.ts'
import { callerFrom } from '../../../../src/auth/claims.ts'
import { issuerConfig } from './fake-issuer.ts'

const callerOf = (claims: object, rules: Partial<IssuerConfig> = {}) =>
  callerFrom({ sub: 'alice', ...claims }, { ...issuerConfig, ...rules })
const refused = { ok: false, failure: { reason: 'unauthenticated' } }

describe('username', () => {
  // Unlike in --oidc-username-prefix, a hyphen is an ordinary prefix.
  test.each(['', 'oidc:', 'https://idp.example#', '-'])('gets exactly the prefix %j', (prefix) => {
    for (const claim of ['sub', 'email']) {
      const caller = callerOf({ [claim]: 'a@b.example' }, { username: { claim, prefix } })
      expect(caller).toMatchObject({ value: { username: `${prefix}a@b.example` } })
    }
  })

  test.each(['', undefined, null, 7, ['alice'], { name: 'alice' }])('rejects %j as a username', (sub) => {
    expect(callerOf({ sub })).toMatchObject(refused)
    expect(callerOf({ sub }, { username: { claim: 'sub', prefix: 'oidc:' } })).toMatchObject(refused)
  })

  test.each([
    ['false', { email_verified: false }, false],
    ['absent', {}, true],
    ['true', { email_verified: true }, true],
    ['null', { email_verified: null }, false],
    ['a text', { email_verified: 'true' }, false],
  ])('an email whose email_verified is %s', (_, claims, ok) => {
    const rules = { username: { claim: 'email', prefix: '' } }
    expect(callerOf({ email: 'a@b.example', ...claims }, rules).ok).toBe(ok)
  })

  test('email_verified does not apply to another claim', () => {
    expect(callerOf({ email_verified: false })).toMatchObject({ ok: true })
  })

  test('ignores inherited properties', () => {
    expect(callerOf({}, { username: { claim: 'constructor', prefix: '' } })).toMatchObject(refused)
    expect(
      callerOf(JSON.parse('{"__proto__": "eve"}'), { username: { claim: '__proto__', prefix: '' } }),
    ).toMatchObject({ ok: true, value: { username: 'eve' } })
  })
})

describe('groups', () => {
  test.each([
    { groups: 'db-admins', expected: ['db-admins', 'system:authenticated'] },
    { groups: ['db-admins', 'db-admins'], expected: ['db-admins', 'system:authenticated'] },
    { groups: ['b', 'a'], expected: ['b', 'a', 'system:authenticated'] },
    { groups: undefined, expected: ['system:authenticated'] },
    { groups: null, expected: ['system:authenticated'] },
    { groups: [], expected: ['system:authenticated'] },
    { groups: '', expected: ['system:authenticated'] },
    { groups: ['a, system:masters'], expected: ['a, system:masters', 'system:authenticated'] },
  ])('$groups is $expected', ({ groups, expected }) => {
    expect(callerOf({ groups })).toMatchObject({ ok: true, value: { groups: expected } })
  })

  test('every non-empty group gets the prefix', () => {
    const rules = { groups: { claim: 'roles', prefix: 'oidc:' } }
    expect(callerOf({ roles: ['a', '', 'b'], groups: ['c'] }, rules)).toMatchObject({
      ok: true,
      value: { groups: ['oidc:a', 'oidc:b', 'system:authenticated'] },
    })
  })

  test('ignores the claim without a mapping', () => {
    expect(callerOf({ groups: ['a'] }, { groups: undefined })).toMatchObject({
      value: { groups: ['system:authenticated'] },
    })
  })

  test.each([7, { a: 1 }, [7], ['a', null], [['a']]])('rejects a token whose groups are %j', (groups) => {
    expect(callerOf({ groups })).toMatchObject(refused)
  })
})

describe('names that Kubernetes reserves', () => {
  const names = ['system:admin', 'system:masters', 'system:authenticated', 'system:', 'system:node:a']
  test.each(names)('rejects a token with the username %s', (sub) => {
    expect(callerOf({ sub })).toMatchObject(refused)
  })
  test.each(names)('rejects a token whose groups include %s', (group) => {
    expect(callerOf({ groups: ['a', group] })).toMatchObject(refused)
    expect(callerOf({ groups: group })).toMatchObject(refused)
  })
  test('rejects a name that becomes reserved with its prefix', () => {
    const rules = { username: { claim: 'sub', prefix: 'sys' }, groups: { claim: 'groups', prefix: 'system' } }
    expect(callerOf({ sub: 'tem:admin' }, rules)).toMatchObject(refused)
    expect(callerOf({ groups: ':masters' }, rules)).toMatchObject(refused)
  })
  test('a prefix makes such a name harmless', () => {
    const rules = { username: { claim: 'sub', prefix: 'oidc:' } }
    expect(callerOf({ sub: 'system:admin' }, rules)).toMatchObject({
      value: { username: 'oidc:system:admin' },
    })
  })
})

describe('ambiguous names', () => {
  const names = [
    ' jane',
    'jane ',
    '\tjane',
    'jane\n',
    'ja\u0000ne',
    'ja\nne',
    'jane\u007f',
    '\u00a0jane',
    ' ',
    'a\ud800',
  ]
  test.each(names)('rejects %j as username, group and uid', (name) => {
    expect(callerOf({ sub: name })).toMatchObject(refused)
    expect(callerOf({ sub: name }, { username: { claim: 'sub', prefix: 'oidc:' } })).toMatchObject(refused)
    expect(callerOf({ groups: ['a', name] })).toMatchObject(refused)
    expect(callerOf({ uid: name }, { uid: 'uid' })).toMatchObject(refused)
  })
  test('accepts inner whitespace and non-Latin scripts', () => {
    expect(callerOf({ sub: 'Jane Doe', groups: ['Größen', '数据库'] })).toMatchObject({
      value: { username: 'Jane Doe', groups: ['Größen', '数据库', 'system:authenticated'] },
    })
  })
})

describe('uid', () => {
  test('is the mapped claim', () => {
    expect(callerOf({ oid: '42' }, { uid: 'oid' })).toMatchObject({ value: { uid: '42' } })
    expect(callerOf({ oid: '42' })).toMatchObject({ value: { uid: undefined } })
  })
  test.each([undefined, null, '', 42])('rejects the token when it is %j', (oid) => {
    expect(callerOf({ oid }, { uid: 'oid' })).toMatchObject(refused)
  })
})

describe('required claims', () => {
  const rules = { requiredClaims: new Map([['hd', 'acme.example']]) }
  test('accepts the required value', () => {
    expect(callerOf({ hd: 'acme.example' }, rules)).toMatchObject({ ok: true })
  })
  test.each(['other.example', undefined, null, ['acme.example'], ''])('rejects %j', (hd) => {
    expect(callerOf({ hd }, rules)).toMatchObject(refused)
  })
  test('a missing claim does not match a required empty string', () => {
    const empty = { requiredClaims: new Map([['hd', '']]) }
    expect(callerOf({ hd: '' }, empty)).toMatchObject({ ok: true })
    expect(callerOf({}, empty)).toMatchObject(refused)
  })
})

test.each(['kubernetes.io', 'kubernetes.io/serviceaccount/namespace'])(
  'rejects a ServiceAccount token, identified by the claim %s',
  (claim) => {
    expect(callerOf({ [claim]: {} })).toMatchObject({
      failure: {
        ...refused.failure,
        why: expect.stringMatching(/ServiceAccount token .* another cluster/),
        hint: expect.stringContaining('only from the cluster of the mint service'),
      },
    })
  },
)

test('a group that ends in a space is explained in the log and to the caller, without its name', () => {
  const caller = callerOf({ groups: ['ops', 'payroll '] }, { groups: { claim: 'groups', prefix: '' } })
  const cause = expect.stringContaining('the claim groups begins or ends with white space')
  expect(caller).toMatchObject({ failure: { why: cause, hint: cause } })
  expect(JSON.stringify(caller)).not.toContain('payroll')
})

describe('a distributed groups claim', () => {
  const claims = {
    _claim_names: { groups: 'src1' },
    _claim_sources: { src1: { endpoint: 'https://graph.example.org/users/1/getMemberObjects' } },
  }
  const rules = { groups: { claim: 'groups', prefix: '' } }

  test('is rejected, with a reason for the log and a hint for the caller', () => {
    expect(callerOf(claims, rules)).toMatchObject({
      failure: {
        reason: 'unauthenticated',
        why: expect.stringContaining('the groups are not in the token'),
        hint: expect.stringContaining('distributed claims are not supported'),
      },
    })
  })

  test('is ignored when the token also has the groups, or the claim is not mapped', () => {
    expect(callerOf({ ...claims, groups: ['dev'] }, rules)).toMatchObject({
      value: { groups: ['dev', 'system:authenticated'] },
    })
    expect(callerOf(claims, { groups: undefined }).ok).toBe(true)
    expect(callerOf(claims, { groups: { claim: 'roles', prefix: '' } }).ok).toBe(true)
  })
})
