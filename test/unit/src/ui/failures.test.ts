import { afterAll, expect, test } from 'vitest'
import type { Answer, Failure } from '../../../../src/client/client.ts'
import type { Fetch } from '../../../../src/core/deps.ts'
import { statusResponse } from '../../../../src/handlers/answer.ts'
import { createApi } from '../../../../src/ui/api.ts'
import { explainRead, explainWrite, isCallerRejected } from '../../../../src/ui/failures.ts'
import { GROUP } from '../../../contract/backend.ts'
import { declare } from '../../../contract/suite/self-declared.ts'
import { createTenant } from '../../../contract/tenant.ts'
import { inProcess } from '../../../support/backends/in-process.ts'
import { startSandboxApiServer } from '../../../support/backends/sandbox-api-server.ts'
import { credential } from './credential.ts'

const backend = await inProcess(await startSandboxApiServer())
afterAll(backend.stop)

const apiOver = (fetch: Fetch, token?: string) =>
  createApi({ baseUrl: 'http://mintonce.test', group: GROUP, token, fetch, now: () => 0 })

async function failureOf(call: Promise<Answer<unknown>>): Promise<Failure> {
  const answer = await call
  if (answer.ok) throw new Error('the call has not failed')
  return answer.failure
}

/** An account behind the real function, as the page has read it. */
async function showAccount(as: 'admin' | 'viewer', secret: object = {}) {
  const tenant = await createTenant(backend)
  await declare(tenant, 'web', { says: { format: 'sha256' }, ...secret })
  const shown = (await tenant.get('web')).body
  const api = apiOver((request) => backend.call(request.url, request), tenant.tokens[as])
  const explainMint = async () => explainWrite(await failureOf(api.mint(shown, undefined)), 'mint', 'proxy')
  return { tenant, explainMint, tryMint: () => api.dryRun('mint', shown.metadata) }
}

test('reports that the account has changed after another user mints', async () => {
  const { tenant, explainMint } = await showAccount('admin')
  await tenant.mint('web')
  expect(await explainMint()).toMatchObject({ title: 'The account has changed' })
})

test("a conflict that is not a change shows the server's message", async () => {
  const { explainMint } = await showAccount('admin', { immutable: true })
  expect(await explainMint()).toEqual({
    title: 'Failed to mint the password',
    advice: 'Nothing was changed.',
    detail: expect.stringContaining('is immutable'),
  })
})

test('tells a viewer which permission is missing', async () => {
  const { explainMint } = await showAccount('viewer')
  expect(await explainMint()).toMatchObject({
    title: 'You don’t have permission to mint this password',
    advice: expect.stringContaining('credentials/mint'),
  })
})

test('a dry run shows who may mint, and changes nothing', async () => {
  const [admin, viewer] = [await showAccount('admin'), await showAccount('viewer')]
  expect(await admin.tryMint()).toMatchObject({ ok: true })
  expect((await admin.tenant.get('web')).body.status.history).toEqual([])
  expect(isCallerRejected(await failureOf(viewer.tryMint()))).toBe(true)
})

const status = (code: number, failureCode: string) => async () =>
  statusResponse({ code, reason: 'No', failureCode, message: 'the reason' })
const foreign = (code: number) => async () => new Response('<h1>A proxy</h1>', { status: code })

const ANSWERS = {
  'no answer': () => Promise.reject(new TypeError('Failed to fetch')),
  "a proxy's redirect": foreign(302),
  "a proxy's 403": foreign(403),
  "a proxy's 404": foreign(404),
  "a proxy's 502": foreign(502),
  Unauthenticated: status(401, 'Unauthenticated'),
  Forbidden: status(403, 'Forbidden'),
  PersonBlocked: status(403, 'PersonBlocked'),
  EndDatePassed: status(422, 'EndDatePassed'),
  CredentialNotFound: status(404, 'CredentialNotFound'),
  CredentialChanged: status(409, 'CredentialChanged'),
  Overloaded: status(429, 'Overloaded'),
  OutcomeUnknown: status(504, 'OutcomeUnknown'),
}

test.each([
  ['no answer', 'The result is unknown', 'The old password might still be valid'],
  ["a proxy's 502", 'The result is unknown', 'revoke again'],
  ['OutcomeUnknown', 'The result is unknown', 'revoke again'],
  ["a proxy's redirect", 'Your session has expired', 'Nothing was changed'],
  ["a proxy's 403", 'Your session has expired', 'Nothing was changed'],
  ['Unauthenticated', 'Your session has expired', 'Nothing was changed'],
  ['Forbidden', 'You don’t have permission to revoke this password', 'credentials/revoke'],
  ['CredentialChanged', 'The account has changed', 'check the history'],
  ['Overloaded', 'Failed to revoke the password', 'Nothing was changed. Try again'],
] as const)('for a revoke request, %s means "%s"', async (answer, title, advice) => {
  const words = explainWrite(
    await failureOf(apiOver(ANSWERS[answer]).revoke(credential())),
    'revoke',
    'proxy',
  )
  expect(words).toMatchObject({ title, advice: expect.stringContaining(advice) })
  expect(words.needsSignIn ?? false).toBe(title === 'Your session has expired')
})

test.each([
  ['no answer', 'proxy', 'Cannot connect to mintonce', 'Check your connection'],
  ['no answer', 'kubeconfig', 'Cannot connect to mintonce', 'mintonce ui is still running'],
  ['no answer', 'sandbox', 'Cannot connect to mintonce', 'npm run dev is still running'],
  ['Overloaded', 'proxy', 'mintonce is unavailable', 'Retrying automatically'],
  ["a proxy's redirect", 'proxy', 'Your session has expired', 'Sign in again'],
  ['Unauthenticated', 'kubeconfig', 'The cluster rejected your credentials', 'kubectl works'],
  ['Forbidden', 'proxy', 'You don’t have permission to view accounts', 'Ask an administrator for access.'],
  ['CredentialNotFound', 'proxy', 'Cannot find accounts', 'Check the name'],
  ["a proxy's 404", 'kubeconfig', 'Cannot find accounts', 'not available in the cluster'],
] as const)(
  'for a read, %s with the caller from the %s means "%s"',
  async (answer, caller, title, advice) => {
    const words = explainRead(
      await failureOf(apiOver(ANSWERS[answer]).credentials.list('db')),
      'accounts',
      caller,
    )
    expect(words).toMatchObject({ title, advice: expect.stringContaining(advice) })
  },
)

test.each([
  ['PersonBlocked', 'You are blocked from minting in the teams of this namespace', true],
  ['EndDatePassed', 'Access has ended', false],
  ["a proxy's 403", 'Your session has expired', false],
  ['Overloaded', 'Failed to mint the password', false],
] as const)('for a mint request, %s means "%s"', async (answer, title, hidesButton) => {
  const failure = await failureOf(apiOver(ANSWERS[answer]).mint(credential(), undefined))
  expect(explainWrite(failure, 'mint', 'proxy').title).toBe(title)
  expect(isCallerRejected(failure)).toBe(hidesButton)
})
