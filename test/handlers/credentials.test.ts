import { expect, test } from 'vitest'
import { fail, ok } from '../../src/core/result.ts'
import { accountSecret, CREDENTIAL } from '../helpers/orders.ts'
import { CREDENTIALS, MINT, scriptedApp, TOKEN } from '../helpers/scripted-app.ts'

const ONE = `${CREDENTIALS}/${CREDENTIAL}`
const TABLE = 'application/json;as=Table;v=v1;g=meta.k8s.io,application/json'
const asTable = { headers: { Authorization: `Bearer ${TOKEN}`, Accept: TABLE } }

test('reading never asks for a release or a definition: a broken one hides nothing', async () => {
  const { call, called } = scriptedApp()
  await call(ONE)
  await call(CREDENTIALS)
  expect(called()).toEqual(['reviewAccess', 'getSecret', 'reviewAccess', 'listSecrets'])
})

test('VER-03: nothing but a mint or a revoke writes: a get, a list, a Table and a probe do not', async () => {
  const { call, writes, called } = scriptedApp()
  await Promise.all([
    call(ONE),
    call(CREDENTIALS),
    call(ONE, asTable),
    call(CREDENTIALS, asTable),
    call('/readyz'),
    call('/livez'),
  ])
  expect(writes()).toBe(0)
  expect(called()).not.toContain('createEvent')
  expect((await call(MINT, { method: 'POST' })).status).toBe(201)
  expect(writes()).toBe(1)
})

test.each([
  ['get', ONE, { verb: 'get', name: CREDENTIAL }],
  ['list', CREDENTIALS, { verb: 'list' }],
])('a %s is reviewed first, and reads nothing when it is refused', async (_, path, access) => {
  const { call, called, argumentsOf } = scriptedApp({ reviewAccess: async () => ok(false) })
  expect((await call(path)).status).toBe(403)
  expect(called()).toEqual(['reviewAccess'])
  expect(argumentsOf('reviewAccess')[0]?.[1]).toEqual({
    group: 'core.cozystack.io',
    resource: 'credentials',
    namespace: 'tenant-acme',
    ...access,
  })
})

test('a list passes on selectors and paging, beside the label of account Secrets', async () => {
  const { call, argumentsOf } = scriptedApp({
    listSecrets: async () => ok({ items: [accountSecret()], resourceVersion: '12', continue: 'next' }),
  })
  const selector = encodeURIComponent('apps.cozystack.io/application.name in (orders,shop)')
  const answer = await call(
    `${CREDENTIALS}?labelSelector=${selector}&fieldSelector=metadata.name%3D${CREDENTIAL}&limit=1&continue=here`,
  )
  expect(argumentsOf('listSecrets')[0]).toMatchObject([
    'tenant-acme',
    {
      labelSelector:
        'credentials.cozystack.io/account=true,apps.cozystack.io/application.name in (orders,shop)',
      fieldSelector: `metadata.name=${CREDENTIAL}.account`,
      limit: 1,
      continue: 'here',
    },
  ])
  expect(await answer.json()).toMatchObject({ metadata: { continue: 'next' } })
})

test('a page whose Secrets are no account Secrets is an empty list that goes on', async () => {
  const foreign = accountSecret({ metadata: { annotations: {} } })
  const { call } = scriptedApp({
    listSecrets: async () => ok({ items: [foreign], resourceVersion: '12', continue: 'next' }),
  })
  expect(await (await call(CREDENTIALS)).json()).toMatchObject({ items: [], metadata: { continue: 'next' } })
})

test('a continue token that is too old is a 410, one that does not decode a 400', async () => {
  const answering = (reason: 'kube_expired' | 'kube_invalid') =>
    scriptedApp({
      listSecrets: async () =>
        fail(reason === 'kube_expired' ? { reason } : { reason, call: 'list Secrets' }),
    })
  const path = `${CREDENTIALS}?limit=1&continue=x`
  expect(await (await answering('kube_expired').call(path)).json()).toMatchObject({
    code: 410,
    reason: 'Expired',
  })
  expect(await (await answering('kube_invalid').call(path)).json()).toMatchObject({
    code: 400,
    reason: 'BadRequest',
  })
})

test('an includeObject of nothing is one that was not given', async () => {
  const { call } = scriptedApp()
  const rows = await Promise.all(
    ['', '?includeObject=', '?includeObject=Metadata'].map(async (query) =>
      (await call(`${CREDENTIALS}${query}`, asTable)).text(),
    ),
  )
  expect(new Set(rows).size).toBe(1)
})

test.each(['includeObject=all', 'includeObject=metadata'])('?%s is a 400', async (query) => {
  const { call } = scriptedApp()
  expect((await call(`${CREDENTIALS}?${query}`, asTable)).status).toBe(400)
})
