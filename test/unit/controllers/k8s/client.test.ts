import { inspect } from 'node:util'
import { expect, test } from 'vitest'
import { type ApiRequest, requestObject } from '../../../../controllers/k8s/client.ts'
import { collectList } from '../../../../controllers/k8s/lists.ts'
import { loginsPath, secretsPath } from '../../../../controllers/k8s/paths.ts'

const WEBHOOK = 'admission webhook "guard.example.org"'
const SECRET = { data: { password: btoa('swordfish') } }
const path = secretsPath('shop', 'web')

test.each<[string, Omit<ApiRequest, 'what'>, string]>([
  ['hides a new value', { method: 'POST', path: secretsPath('shop'), body: SECRET }, ' denied …'],
  ['hides a stored value', { method: 'PUT', path, body: {}, stored: SECRET }, ' denied …'],
  ['names only the policy if the stored Secret is unknown', { method: 'PATCH', path, body: {} }, ''],
  ['is complete for a read', { path }, ' denied swordfish'],
  ['is complete for another kind', { method: 'PUT', path: loginsPath('secrets', 'a') }, ' denied swordfish'],
])('the reason for a rejection %s', async (_title, request, rest) => {
  const fetch = async () => Response.json({ message: `${WEBHOOK} denied swordfish` }, { status: 403 })
  await expect(requestObject(fetch, { what: 'do it', ...request })).rejects.toMatchObject({
    status: 403,
    message: `could not do it (403): ${WEBHOOK}${rest}`,
  })
})

test.each([
  ['a response that is not JSON', async () => new Response('swordfish')],
  ['the error page of a proxy', async () => new Response('swordfish', { status: 502 })],
  ['a transport error', () => Promise.reject(new Error('swordfish'))],
])('an error does not quote %s', async (_title, fetch) => {
  const request = { what: 'it', path }
  const results = await Promise.allSettled([
    requestObject(fetch, request),
    collectList(fetch, request, String),
  ])
  expect(results).toMatchObject([{ status: 'rejected' }, { status: 'rejected' }])
  expect(inspect(results, { depth: null })).not.toContain('swordfish')
})

test('a list fails if the server repeats a page', async () => {
  const fetch = async () => Response.json({ metadata: { continue: 'again' }, items: [] })
  await expect(collectList(fetch, { what: 'Secrets', path }, String)).rejects.toThrow('the pages never end')
})
