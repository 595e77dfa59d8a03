import { expect, test, vi } from 'vitest'
import { resolveDeclared } from '../../../../../src/definitions/resolve.ts'
import type { Reply } from '../../../../../src/definitions/webhook.ts'
import { findAccount } from '../../../../../src/platform/accounts/release-accounts.ts'
import { releaseWith, rulesOf } from '../../../../support/samples/definition.ts'

// Formats and sources share their client: ../webhook-format.test.ts tests it against real servers.

const VALUES = { users: { web: {} }, auth: { realm: 'shop', secret: 'hunter2' } }
const listing = (accounts: unknown): Reply => ({ ok: true, response: { accounts } })

async function resolve(reply: Reply, values?: readonly string[]) {
  const ask = vi.fn(async () => reply)
  const accounts = [{ kind: 'Webhook', webhook: { clientConfig: { url: 'https://a.svc' }, values } }]
  const rules = rulesOf({ format: { name: 'sha256' }, accounts }, {}, { hosts: ['.svc'], ask })
  return { ask, ...(await resolveDeclared(rules, releaseWith(VALUES))) }
}

test('the server names the accounts and their owners', async () => {
  const { accounts } = await resolve(
    listing([{ name: 'a' }, { name: 'b', username: 'B', owner: 'platform' }]),
  )
  expect(accounts).toEqual([
    { username: 'a', owner: 'tenant' },
    { username: 'B', owner: 'platform' },
  ])
})

test.each([
  [['users', 'auth.realm', 'auth.absent', '__proto__'], { users: { web: {} }, 'auth.realm': 'shop' }],
  [undefined, {}],
])('it gets only the listed values: %j', async (paths, values) => {
  const { ask } = await resolve(listing([]), paths)
  expect(ask.mock.calls).toEqual([[expect.anything(), { kind: 'AccountReview', request: { values } }]])
})

test('values of the wrong type are reported against the release, and nothing is sent', async () => {
  const { causes, failure, ask } = await resolve(listing([]), ['auth.realm.name'])
  expect([causes[0]?.field, failure, ask.mock.calls]).toEqual(['spec.values.auth.realm', undefined, []])
})

test.each([
  ['no accounts', undefined, /not return a list of accounts/],
  ['a map of accounts', {}, /not return a list of accounts/],
  ['a bare name', ['web'], /not an object/],
  ['an account without a name', [{ username: 'web' }], /without a name/],
  ['a number for a username', [{ name: 'web', username: 7 }], /not a string/],
  ['an empty username', [{ name: '' }], /username is empty/],
  ['a username of 64 bytes', [{ name: 'n'.repeat(64) }], /longer than 63 bytes/],
  ['another owner', [{ name: 'web', owner: 'Platform' }], /neither tenant nor platform/],
  ['257 accounts', Array.from({ length: 257 }, (_, at) => ({ name: `u${at}` })), /more than 256/],
])('the whole source fails on %s', async (_, accounts, says) => {
  const failure = { reason: 'webhook_failed', why: expect.stringMatching(says) }
  expect(await resolve(listing(accounts))).toMatchObject({ accounts: [], complete: false, failure })
})

test('after a failed call, minting reports that failure instead of "not found"', async () => {
  const declared = await resolve({ ok: false, why: 'answered 500' }, ['auth.secret'])
  expect(JSON.stringify(declared)).not.toContain('hunter2')
  expect(findAccount(declared, { release: 'postgres-orders', account: 'web' })).toMatchObject({
    failure: { reason: 'webhook_failed', field: 'spec.credentials.accounts[0].webhook', why: 'answered 500' },
  })
})
