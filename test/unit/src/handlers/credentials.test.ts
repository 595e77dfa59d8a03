import { expect, test } from 'vitest'
import { fail, ok } from '../../../../src/core/result.ts'
import { CREDENTIALS, scriptedApp } from '../../../support/in-memory/scripted-app.ts'
import type { Anything } from '../../../support/kube.ts'
import { accountSecret, CREDENTIAL } from '../../../support/samples/orders.ts'

const ONE = `${CREDENTIALS}/${CREDENTIAL}`

test('a read writes nothing, and needs no release or definition', async () => {
  const { call, called } = scriptedApp()
  await call(ONE)
  await call(`${CREDENTIALS}?includeObject=`)
  expect(called()).toEqual(['reviewAccess', 'getSecret', 'reviewAccess', 'listSecrets'])
})

test.each([
  ['get', ONE, { verb: 'get', name: CREDENTIAL }, ['reviewAccess', 'getSecret']],
  ['list', CREDENTIALS, { verb: 'list' }, ['reviewAccess']],
])('a denied %s makes no call after the review', async (_, path, access, calls) => {
  const { call, called, argumentsOf } = scriptedApp({ reviewAccess: async () => ok(false) })
  expect((await call(path)).status).toBe(403)
  expect(called()).toEqual(calls)
  expect(argumentsOf('reviewAccess')[0]?.[1]).toEqual({
    group: 'core.cozystack.io',
    resource: 'credentials',
    namespace: 'tenant-acme',
    ...access,
  })
})

test('a get reads the Secret during the review', async () => {
  const read = Promise.withResolvers<void>()
  const { call } = scriptedApp({
    reviewAccess: () => read.promise.then(() => ok(true)),
    async getSecret() {
      read.resolve()
      return ok(accountSecret())
    },
  })
  expect((await call(ONE)).status).toBe(200)
})

test('a denied get reveals nothing about the Secret', async () => {
  const reads = [
    ok(accountSecret()),
    ok(undefined),
    fail({ reason: 'kube_timeout', call: 'get Secret' } as const),
  ]
  const responses = new Set<string>()
  for (const read of reads) {
    const { call } = scriptedApp({ reviewAccess: async () => ok(false), getSecret: async () => read })
    responses.add(await (await call(ONE)).text())
  }
  expect([...responses].map((text) => JSON.parse(text).code)).toEqual([403])
})

test('only the team label of a Secret is shown, and can be selected', async () => {
  const { labels } = accountSecret().metadata
  const member = accountSecret({
    metadata: { labels: { ...labels, 'credentials.cozystack.io/team': 'ops', tier: 'a' } },
  })
  const { call, argumentsOf } = scriptedApp({ getSecret: async () => ok(member) })
  const shown = ((await (await call(ONE)).json()) as Anything).metadata.labels
  expect([shown['credentials.cozystack.io/team'], shown.tier]).toEqual(['ops', undefined])
  await call(`${CREDENTIALS}?labelSelector=!credentials.cozystack.io/team,!tier`)
  expect(argumentsOf('listSecrets')[0]?.[1].labelSelector).toBe(
    'credentials.cozystack.io/account=true,!credentials.cozystack.io/team',
  )
})

test('a page without valid account Secrets is empty, and keeps its continue token', async () => {
  const foreign = accountSecret({ metadata: { annotations: {} } })
  const { call } = scriptedApp({
    listSecrets: async () => ok({ items: [foreign], resourceVersion: '12', continue: 'next' }),
  })
  expect(await (await call(`${CREDENTIALS}?limit=1`)).json()).toMatchObject({
    items: [],
    metadata: { continue: 'next' },
  })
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
