import { expect, test } from 'vitest'
import type { Caller } from '../../../../src/auth/authenticator.ts'
import { impersonated } from '../../../../src/auth/impersonation.ts'
import type { Access } from '../../../../src/core/failure.ts'
import { linesOf } from '../../../../src/core/headers.ts'
import { fail, ok, type Result } from '../../../../src/core/result.ts'

// `test/contract/suite/impersonation.ts` has the rest: a missing or second user, anonymous users, joined headers.

const bob: Caller = { username: 'bob', uid: 'uid-bob', groups: ['ops'], extra: { scopes: ['all'] } }

/** `User=jane` stands for `Impersonate-User: jane`. Node hands UTF-8 over as Latin-1. */
const headersOf = (sent: readonly string[]) =>
  linesOf(sent.flatMap((line) => Buffer.from(`Impersonate-${line}`).toString('latin1').split('=')))

async function asBob(sent: readonly string[], review = (_: Access): Result<undefined> => ok(undefined)) {
  const accesses: Access[] = []
  const { signal } = new AbortController()
  const authorize = async (caller: Caller, access: Access, options: { signal?: AbortSignal }) => {
    expect(caller).toBe(bob)
    expect(options.signal).toBe(signal)
    accesses.push(access)
    return review(access)
  }
  return { result: await impersonated(bob, headersOf(sent), authorize, { signal }), accesses }
}
const mustNotReview = () => Promise.reject(new Error('reviewed'))
const unreviewed = (sent: readonly string[]) => impersonated(bob, headersOf(sent), mustNotReview)
const malformed = (text: string) =>
  fail({ reason: 'request_malformed', message: expect.stringContaining(text) })

// What kube-apiserver reviews: `legacyImpersonationMode` of k8s.io/apiserver/pkg/endpoints/filters/impersonation.
const core = { verb: 'impersonate', group: '', version: 'v1' }
const authentication = { verb: 'impersonate', group: 'authentication.k8s.io', version: 'v1' }

test('similar headers are ignored', async () => {
  const headers = linesOf(['X-Impersonate-User', 'jane', 'Impersonate_User', 'jane'])
  expect(await impersonated(bob, headers, mustNotReview)).toEqual(ok(bob))
})

test("every value is reviewed in upstream's order, and only the caller's name is kept", async () => {
  const groups = ['a,b', 'отдел', 'system:masters', 'system:authenticated']
  const sentGroups = [...groups, 'a,b']
  const { result, accesses } = await asBob([
    ...['Extra-Scopes=view', 'Extra-Example.Org%2fTeam=一,二', 'Extra-sc%6Fpes=edit'],
    ...['Extra-__proto__=x', 'Extra-gr%C3%B6%C3%9Fe%25=XL', 'Uid=u-1'],
    ...sentGroups.map((group) => `GROUP=${group}`),
    'user=Jäne Ω',
  ])
  const extra = {
    scopes: ['view', 'edit'],
    'example.org/team': ['一,二'],
    ['__proto__']: ['x'],
    'größe%': ['XL'],
  }
  expect(result).toEqual(ok({ username: 'Jäne Ω', uid: 'u-1', groups, extra, impersonator: 'bob' }))
  expect(accesses).toEqual([
    { ...core, resource: 'users', name: 'Jäne Ω' },
    { ...authentication, resource: 'uids', name: 'u-1' },
    ...sentGroups.map((name) => ({ ...core, resource: 'groups', name })),
    ...Object.entries(extra).flatMap(([subresource, names]) =>
      names.map((name) => ({ ...authentication, resource: 'userextras', subresource, name })),
    ),
  ])
})

test.each([
  [[], ['system:serviceaccounts', 'system:serviceaccounts:acme', 'system:authenticated']],
  [['Group=developers'], ['developers', 'system:authenticated']],
])('a ServiceAccount with %j has the groups %j', async (more, groups) => {
  const username = 'system:serviceaccount:acme:ci.v2'
  const { result, accesses } = await asBob([`User=${username}`, ...more])
  expect(accesses[0]).toEqual({ ...core, resource: 'serviceaccounts', namespace: 'acme', name: 'ci.v2' })
  expect(result).toEqual(ok({ username, uid: undefined, groups, extra: {}, impersonator: 'bob' }))
})

test.each([
  'system:serviceaccount:tenant-acme',
  'system:serviceaccount:tenant-acme:',
  'system:serviceaccount::pipeline',
  'system:serviceaccount:tenant-acme:pipeline:x',
  'system:serviceaccount:tenant.acme:pipeline',
  'system:serviceaccount:tenant-acme:Pipeline',
  'xsystem:serviceaccount:tenant-acme:pipeline',
  `system:serviceaccount:${'a'.repeat(64)}:pipeline`,
])('%s is a user, not a ServiceAccount', async (username) => {
  const { result, accesses } = await asBob([`User=${username}`])
  expect(accesses).toEqual([{ ...core, resource: 'users', name: username }])
  expect(result).toMatchObject({ ok: true, value: { username, groups: ['system:authenticated'] } })
})

const SENT = ['User=jane', 'Uid=u-1', 'Group=dev', 'Group=admins', 'Extra-scopes=view', 'Extra-scopes=edit']
const forbid = (access: Access) => fail({ reason: 'forbidden', user: 'bob', access })

test.each(['jane', 'u-1', 'dev', 'admins', 'view', 'edit'])(
  'a denied or failed review of %s rejects the request',
  async (name) => {
    const denied = await asBob(SENT, (access) => (access.name === name ? forbid(access) : ok(undefined)))
    expect(denied.result).toMatchObject({ failure: { reason: 'forbidden', access: { name } } })
    const timeout = fail({ reason: 'kube_timeout', call: 'create SubjectAccessReview' })
    expect((await asBob(SENT, (access) => (access.name === name ? timeout : ok(undefined)))).result).toEqual(
      timeout,
    )
  },
)

test('the reviews run concurrently, and a denial names the user first', async () => {
  const { promise: allStarted, resolve } = Promise.withResolvers<void>()
  let started = 0
  const result = await impersonated(bob, headersOf(SENT.toReversed()), (_, access) => {
    if (++started === SENT.length) resolve()
    return allStarted.then(() => forbid(access))
  })
  expect(result).toMatchObject({ failure: { access: { resource: 'users', name: 'jane' } } })
})

test.each([
  ['is empty', ['User=', 'Group=', 'Uid=', 'Extra-scopes=']],
  ['may be given only once', ['User=jane', 'Uid=u-2']],
  ['empty or malformed key', ['Extra-=a', 'Extra-100%=a', 'Extra-%ff=a', 'Extra-a%0a=a', 'Extra-a%20=a']],
  ['surrounding white space', ['User=\u00a0jane', 'Group=system:masters\u2003']],
  ['control characters', ['Uid=a\u0085b', 'Extra-scopes=a\tb']],
])('rejects without a review: %s', async (message, lines) => {
  for (const line of lines) expect(await unreviewed([...SENT, line]), line).toEqual(malformed(message))
})

test.each([
  ['j\xe4ne', false, 'is not valid UTF-8'],
  ['j\xc3\xa4ne', true, 'is not ASCII'],
  ['jane, root', true, 'is repeated, or has a comma'],
])('rejects the ambiguous value %j', async (value, areJoined, message) => {
  const headers = { ...linesOf(['Impersonate-User', value]), areJoined }
  expect(await impersonated(bob, headers, mustNotReview)).toEqual(malformed(message))
})

test('accepts 32 values and rejects 33', async () => {
  const sent = ['User=jane', ...Array.from({ length: 31 }, (_, index) => `Group=g${index}`)]
  expect((await asBob(sent)).accesses).toHaveLength(32)
  expect(await unreviewed([...sent, 'Extra-x=y'])).toEqual(malformed('more than 32'))
})

test.each(['users', 'groups', 'extra', '', 'username'])(
  'rejects the unknown header impersonate-%s',
  async (name) => {
    const refusal = fail({ reason: 'impersonation_unknown', header: `impersonate-${name}` })
    for (const sent of [[`${name}=`], [...SENT, `${name}=x`]]) expect(await unreviewed(sent)).toEqual(refusal)
  },
)

test('a rejection omits header values and truncates a long header name', async () => {
  const long = 'k'.repeat(5000)
  for (const line of [`${long}=secret`, `Extra-${long}= secret`, `Extra-${long}=secret`]) {
    const text = JSON.stringify(await unreviewed([line]))
    expect(text.length).toBeLessThan(400)
    expect(text).not.toContain('secret')
  }
})
