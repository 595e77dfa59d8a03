import { expect, test } from 'vitest'
import { fail, ok } from '../../../src/core/result.ts'
import { CREDENTIALS, scriptedApp } from '../../support/in-memory/scripted-app.ts'
import { accountSecret, CREDENTIAL } from '../../support/samples/orders.ts'

const ONE = `${CREDENTIALS}/${CREDENTIAL}`

test('a read writes nothing, and needs no release or definition', async () => {
  const { call, called } = scriptedApp()
  await call(ONE)
  await call(`${CREDENTIALS}?includeObject=`)
  expect(called()).toEqual(['reviewAccess', 'getSecret', 'reviewAccess', 'listSecrets'])
})

test.each([
  ['get', ONE, { verb: 'get', name: CREDENTIAL }],
  ['list', CREDENTIALS, { verb: 'list' }],
])('a %s is reviewed first, and reads nothing when it is denied', async (_, path, access) => {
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

test('a page without valid account Secrets is empty, and keeps its continue token', async () => {
  const foreign = accountSecret({ metadata: { annotations: {} } })
  const { call } = scriptedApp({
    listSecrets: async () => ok({ items: [foreign], resourceVersion: '12', continue: 'next' }),
  })
  expect(await (await call(CREDENTIALS)).json()).toMatchObject({ items: [], metadata: { continue: 'next' } })
})

test('a list asks only for account Secrets', async () => {
  const { call, argumentsOf } = scriptedApp()
  await call(CREDENTIALS)
  expect(argumentsOf('listSecrets')[0]?.[1]).toHaveProperty(
    'labelSelector',
    'credentials.cozystack.io/account=true',
  )
})

test.each([ONE, CREDENTIALS, `${CREDENTIALS}?watch`])(
  '%s reports a failure of the API server',
  async (path) => {
    const overloaded = async () => fail({ reason: 'kube_overloaded', retryAfterSeconds: 1 })
    const { call } = scriptedApp({ getSecret: overloaded, listSecrets: overloaded })
    expect((await call(path)).status).toBe(429)
  },
)
