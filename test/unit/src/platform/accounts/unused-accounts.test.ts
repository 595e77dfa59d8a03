/** What a mint and a revoke say while the release's chart may not use the account. */
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import { callOver } from '../../../../support/in-memory/app-over.ts'
import { TENANT } from '../../../../support/in-memory/sync-cluster.ts'
import {
  cluster,
  failCalls,
  putLegacy,
  reads,
  resetCluster,
  setRules,
  setSpec,
} from '../../../../support/in-memory/sync-fixture.ts'
import { encode, RELEASE, users } from '../../../../support/in-memory/sync-place.ts'
import { wiringOf } from '../../../../support/samples/wiring.ts'

beforeEach(async () => {
  await resetCluster()
  await cluster.orders(users('web', 'report'))
})

const LEGACY = `${RELEASE}-credentials`

describe.each([
  ['mint', 'the new password does not work'],
  ['revoke', 'revoking has no effect'],
])('a %s', (verb, effect) => {
  async function warning(): Promise<string | null> {
    const answer = await callOver(cluster, 'POST', `credentials/${RELEASE}.web/${verb}`)
    expect(answer.status).toBe(201)
    for (const form of ['hunter2', encode('hunter2')])
      expect(JSON.stringify([answer, cluster.logged])).not.toContain(form)
    return answer.warning
  }

  test.each([undefined, 'NotIssued', 'Migrated', 'Minted', 'Revoked'])(
    'warns while the legacy Secret holds the user, if the origin is %s',
    async (origin) => {
      await putLegacy()
      if (origin) await cluster.put('web', { origin })
      expect(await warning()).toMatch(new RegExp(`Secret ${LEGACY} still holds .*web.*, ${effect}, `))
    },
  )

  test('reads the legacy Secret that the definition specifies', async () => {
    await setRules({ legacy: { secretName: '{release}-auth', key: 'password' } })
    await putLegacy({ password: encode('hunter2') }, `${RELEASE}-auth`)
    expect(await warning()).toContain(`Secret ${RELEASE}-auth still holds`)
  })

  test('warns only of the Secret of this user, if each user has one', async () => {
    await setRules({ legacy: { secretName: '{release}-user-{user}' } })
    await putLegacy({ password: encode('hunter2') }, `${RELEASE}-user-report`)
    expect(await warning()).toBeNull()
    await putLegacy({ password: encode('hunter2') }, `${RELEASE}-user-web`)
    expect(await warning()).toContain(`Secret ${RELEASE}-user-web still holds`)
  })

  test.each([
    ['is gone', undefined],
    ['holds only other users', { root: encode('hunter2'), report: encode('hunter2') }],
    ['has an empty key', { web: '' }],
  ])('does not warn if the legacy Secret %s', async (_, data) => {
    if (data) await putLegacy(data)
    expect(await warning()).toBeNull()
  })

  test('succeeds with a warning if the legacy Secret cannot be read', async () => {
    failCalls(/-credentials$/, { answer: 403 })
    expect(await warning()).toContain(`Secret ${LEGACY} could not be read`)
  })

  const send = async (spec = {}, query = '') =>
    (await callOver(cluster, 'POST', `credentials/${RELEASE}.web/${verb}${query}`, TENANT, spec)).body.status

  test.each([{}, { waitSeconds: 30 }])(
    'with %j is not applied if `valuesFrom` lacks the Secret',
    async (spec) => {
      await setRules({ format: { name: 'sha256' }, valuesPath: '_accounts' })
      const message = expect.stringContaining(`does not name Secret ${RELEASE}.web.account, so ${effect}`)
      expect(await send(spec)).toMatchObject({
        applied: false,
        conditions: [{ type: 'Applied', status: 'False', reason: 'NotReferenced', message }],
        warnings: [message],
      })
      expect(cluster.logged.at(-1)).toMatchObject({
        event: 'credential',
        fields: { code: 201, noEffect: message },
      })
    },
  )

  test('has only a warning in its body for a suspicion, and in a dry run', async () => {
    await putLegacy()
    const suspected = await send()
    await setRules({ format: { name: 'sha256' }, valuesPath: '_accounts' })
    const tried = await send({}, '?dryRun=All')
    expect(suspected.warnings).toEqual([expect.stringContaining(`Secret ${LEGACY} still holds`)])
    expect(tried.warnings).toContainEqual(expect.stringContaining('does not name Secret'))
    expect([suspected.applied, tried.applied]).toEqual([undefined, undefined])
  })

  test('warns until `valuesFrom` passes the account to the chart', async () => {
    await setRules({ format: { name: 'sha256' }, valuesPath: '_accounts' })
    const [web, report] = wiringOf(RELEASE, ['web', 'report'])
    const unwired = `does not name Secret ${RELEASE}.web.account, so ${effect}`
    expect(await warning()).toContain(unwired)
    await setSpec({ valuesFrom: [report, { ...web, targetPath: '_elsewhere' }] })
    expect(await warning()).toContain(unwired)
    await setSpec({ valuesFrom: [{ ...web, optional: true }] })
    expect(await warning()).toBeNull()
  })
})

test('the write does not wait for the legacy Secret, and the response waits for a limited time', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] })
  onTestFinished(() => void vi.useRealTimers())
  failCalls(/-credentials$/, { silent: 'before' })
  const answering = callOver(cluster, 'POST', `credentials/${RELEASE}.web/mint`)
  await vi.waitUntil(() => cluster.secret('web'), { timeout: 20_000, interval: 10 })
  await vi.advanceTimersByTimeAsync(2000)
  expect(await answering).toMatchObject({
    status: 201,
    warning: expect.stringContaining('could not be read'),
  })
})

test('the legacy Secret is not read for a name that is not an account', async () => {
  expect(await callOver(cluster, 'POST', `credentials/${RELEASE}.nobody/mint`)).toMatchObject({ status: 404 })
  expect(reads()).not.toContain(LEGACY)
})
