import { describe, expect, test } from 'vitest'
import { noMetrics, type RequestLabels } from '../../../../src/core/deps.ts'
import { fail, ok } from '../../../../src/core/result.ts'
import { createBaseApp } from '../../../../src/handlers/middleware.ts'
import { CREDENTIALS, GROUP, MINT, scriptedApp } from '../../../support/in-memory/scripted-app.ts'
import { applicationLabels, CREDENTIAL, release } from '../../../support/samples/orders.ts'

const ONE = `${CREDENTIALS}/${CREDENTIAL}`
const KIND_LABEL = 'apps.cozystack.io/application.kind'

describe('a request is counted', () => {
  test.each([new Error('broken'), 'broken'])('when a handler throws %j', async (thrown) => {
    const { call, counted } = scriptedApp({
      getSecret: () => {
        throw thrown
      },
    })
    expect((await call(ONE)).status).toBe(500)
    expect(counted).toEqual([{ verb: 'get', code: 500, kind: '' }])
  })
})

describe('the kind', () => {
  test("is empty unless a definition has it, because tenants choose a release's labels", async () => {
    const labels = { ...applicationLabels, [KIND_LABEL]: 'Invented' }
    const { call, counted } = scriptedApp({
      getHelmRelease: async () => ok({ ...release, metadata: { ...release.metadata, labels } }),
    })
    expect((await call(MINT, { method: 'POST' })).status).toBe(404)
    expect(counted).toEqual([{ verb: 'mint', code: 404, kind: '' }])
  })

  test('is recorded for a mint request that fails later', async () => {
    const { call, counted } = scriptedApp({ updateSecret: async () => fail({ reason: 'kube_conflict' }) })
    await call(MINT, { method: 'POST' })
    expect(counted).toEqual([{ verb: 'mint', code: 409, kind: 'Postgres' }])
  })
})

describe('the duration', () => {
  const secondsWith = async (...readings: readonly number[]) => {
    const seconds: number[] = []
    const clock = readings.values()
    const metrics = { ...noMetrics, request: (_: RequestLabels, took: number) => seconds.push(took) }
    const now = () => clock.next().value ?? Number.NaN
    await createBaseApp({ group: GROUP, deps: { now, metrics, log: () => undefined } }).request('/')
    return seconds
  }

  test('is in seconds, and never negative if the clock is set back', async () => {
    expect(await secondsWith(10_000, 10_250)).toEqual([0.25])
    expect(await secondsWith(10_000, 9000)).toEqual([0])
  })
})
