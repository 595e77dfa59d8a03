/**
 * `notAfter`, checked by logging in. The API server with the shipped policies, the mint service, the operator and the
 * databases are real. The operator resyncs only once an hour, so nothing here can rely on that. The tests build on each other.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import type { IssueOptions } from '../../src/client/client.ts'
import { findExpiry } from '../../src/core/expired.ts'
import { toTimestamp } from '../../src/core/text.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { ENDED, probeAfterVerdict, readVerdict } from '../support/control-plane/verdicts.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, type Login, newPassword, runOnce } from '../support/databases/server.ts'
import type { Anything } from '../support/kube.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'

const SOON = { timeout: 60_000, interval: 250 }
/** Enough time for the operator to apply a date before it passes. */
const NOTICE_MS = 15_000
const HOUR_MS = 3600_000
const REJECTED = /authentication failed|not permitted to log in|Access denied|locked/
const EXAMPLE = 'with a time and a zone, such as 2030-06-28T17:00:00Z'
const IN = { password: true, session: true }
const OUT = { password: false, session: false }

let place: AccountSetPlace
const stops: (() => unknown)[] = []

beforeAll(async () => {
  place = await startAccountSetPlace()
  stops.push(place.stop)
})
afterAll(async () => {
  for (const stop of stops.toReversed()) await stop()
})

/** Unlike `expect.poll`, this also works in hooks and concurrent suites. */
const becomes = (read: () => Promise<unknown>, expected: unknown) =>
  vi.waitFor(async () => expect(await read()).toEqual(expected), SOON)
const fromNow = (milliseconds: number): string => toTimestamp(Date.now() + milliseconds)
const succeeds = (work: Promise<unknown>, expected = /./): Promise<boolean> =>
  work.then(
    () => true,
    (error) => (expected.test(String(error)) ? false : Promise.reject(error)),
  )

async function startOperator(namespace: string): Promise<Running> {
  const flags = [`--kubeconfig=${place.kubeconfig}`, '--port=0', `--namespace=${namespace}`, '--resync=1h']
  const operator = await startProgram([process.execPath, await builtFile('cli.js'), 'operator', ...flags], {
    ready: /"event":"started"/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
  })
  stops.push(operator.stop)
  return operator
}

/** Every entry and team but `staff` gets the end date. The namespace is named after the engine. */
async function openSite(server: DatabaseServer) {
  const { engine } = server.endpoint
  const isPostgresql = engine === 'postgresql'
  const path = `${setsIn(engine)}/orders`
  const privileges = isPostgresql ? { role: 'app' } : { privileges: ['SELECT'] }
  const adopted = { username: 'veteran', password: newPassword() }
  await server.asAdmin(
    isPostgresql
      ? `CREATE USER veteran PASSWORD '${adopted.password}'; GRANT veteran TO mintonce WITH ADMIN OPTION`
      : `CREATE USER veteran IDENTIFIED BY '${adopted.password}'; GRANT SELECT ON my_app.* TO veteran`,
  )
  const accounts = [
    { name: 'staff' },
    { name: 'contractor' },
    { name: 'veteran', adopt: true },
    { name: 'pair', ...(isPostgresql ? { users: 2 } : { dualPassword: true }) },
  ]
  await place.createNamespace(engine, server.endpoint)
  await place.admin.create(setsIn(engine), {
    apiVersion: ACCOUNT_SET_API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'orders' },
    spec: {
      server: { engine, adminSecret: 'admin', tls: { caSecret: 'ca' } },
      accounts: accounts.map((entry) => ({ ...entry, ...privileges })),
      teams: [{ name: 'agency', maxTTL: '3d', ...privileges }],
    },
  })
  const addressOf = (name: string) => ({ namespace: engine, name: `orders.${name}` })

  async function readStatus(): Promise<Anything> {
    const { metadata, status } = await place.admin.get(path)
    return status.observedGeneration === metadata.generation && status
  }

  /** Opens a session with a password, and keeps it. */
  async function hold({ username, password }: Login) {
    const session = await server.connect(username, password)
    stops.push(session.close)
    const logsIn = () => succeeds(server.connect(username, password).then(runOnce), REJECTED)
    return async () => ({ password: await logsIn(), session: await succeeds(session.query('SELECT 1')) })
  }

  async function mint(name: string, options: IssueOptions = {}) {
    const minted = await place.mintonce.mint(addressOf(name), { waitSeconds: 30, ...options })
    if (!minted.ok) throw new Error(minted.failure.message)
    const { status } = minted.value
    expect(status.applied, name).toBe(true)
    async function show() {
      const read = await place.mintonce.get(addressOf(name), { id: status.id })
      if (!read.ok) throw new Error(read.failure.message)
      return read.value
    }
    const account = { ...addressOf(name), username: status.username }
    const probe = await hold({ password: '', ...status })
    return {
      ...status,
      show,
      access: () => probeAfterVerdict(place.mintonce, account, probe),
      verdict: () => readVerdict(place.mintonce, account),
    }
  }

  return {
    addressOf,
    adopted: await hold(adopted),
    mint,
    deleteSecret: (name: string) =>
      place.admin.remove(`/api/v1/namespaces/${engine}/secrets/orders.${name}.account`),
    readStatus,
    becomesReady: () =>
      becomes(async () => (await readStatus()).conditions?.[0], expect.objectContaining({ status: 'True' })),
    setEndDate: (notAfter: string | undefined) =>
      place.admin.change(path, ({ spec }) => {
        for (const entry of [...spec.accounts.slice(1), ...spec.teams]) entry.notAfter = notAfter
      }),
  }
}

test.each([
  [{ notAfter: '2030-06-28' }, EXAMPLE],
  [{ notAfter: '2030-06-28T17:00:00' }, EXAMPLE],
  [{ notAfter: '2030-02-30T17:00:00Z' }, EXAMPLE],
  [{ notAfter: '2030-06-28T17:00:00Z', deliverTo: 'shop/orders' }, 'notAfter and deliverTo do not combine'],
])('the API server rejects an entry with %j', async (entry, message) => {
  await expect(place.createSet('default', 'wrong', [{ name: 'jane', ...entry }])).rejects.toThrow(message)
})

test('the largest AccountSet with end dates and days stays within the cost limit of the rules', async () => {
  const entries = (count: number, prefix: string) =>
    Array.from({ length: count }, (_, index) => ({
      name: `${prefix.repeat(58)}${index}`,
      maxTTL: '9999d999999h999999m999999s',
      notAfter: '2030-06-28T17:00:00.123456789+02:00',
    }))
  await place.createSet('default', 'large', entries(100, 'a'))
  await place.admin.change(`${setsIn('default')}/large`, ({ spec }) =>
    Object.assign(spec, { teams: entries(32, 't') }),
  )
})

describe.concurrent.each([
  ['postgresql', () => startPostgresql('debian')],
  ['mariadb', () => startMariadb()],
])('%s', { timeout: 300_000 }, (engine, startServer) => {
  const step = (title: string, run: () => Promise<void>) => test(title, { concurrent: false }, run)
  let site: Awaited<ReturnType<typeof openSite>>
  let operator: Running
  let staff: Holder
  let holders: readonly Holder[]
  type Holder = Awaited<ReturnType<typeof site.mint>>

  beforeAll(async () => {
    const server = await startServer()
    stops.push(server.stop)
    site = await openSite(server)
    operator = await startOperator(engine)
    await site.becomesReady()
    staff = await site.mint('staff')
  })

  async function mintAll(): Promise<void> {
    holders = [
      await site.mint('contractor'),
      await site.mint('pair-a'),
      await site.mint('agency'),
      await site.mint('agency', { parallel: true }),
    ]
  }
  const checkAll = () => Promise.all(holders.map(({ access }) => access()))
  const judgeAll = () => Promise.all(holders.map(({ verdict }) => verdict()))
  const all = <T>(value: T) => holders.map(() => value)
  const showAll = () => Promise.all(holders.map(({ show }) => show()))
  const listExpiries = async () => (await showAll()).map(findExpiry)
  const listExpiryTimes = async () => (await showAll()).map(({ status }) => status.password.expiresAt)

  async function applyEndDate(notAfter: string | undefined): Promise<void> {
    await site.setEndDate(notAfter)
    await site.becomesReady()
  }

  step(
    'passwords and sessions end at a date that was set, and moved earlier, after they were minted',
    async () => {
      await mintAll()
      await applyEndDate('2999-01-01T02:00:00.5+02:00')
      expect((await showAll()).map(({ spec }) => spec.notAfter)).toEqual(all('2999-01-01T00:00:00Z'))
      const notAfter = fromNow(NOTICE_MS)
      await applyEndDate(notAfter)
      expect(await listExpiryTimes()).toEqual(all(notAfter))
      expect([await site.adopted(), ...(await checkAll())]).toEqual([IN, ...all(IN)])
      expect(await judgeAll()).toEqual(all('Works'))

      await becomes(listExpiries, all(expect.any(String)))
      for (const expiredAt of await listExpiries())
        expect(Date.parse(expiredAt ?? '') - Date.parse(notAfter)).toSatisfy((ms) => ms >= 0 && ms < 10_000)
      await becomes(checkAll, all(OUT))
      await becomes(judgeAll, all(ENDED))
      await becomes(site.adopted, OUT)
      expect(await staff.access()).toEqual(IN)
      await site.becomesReady()
      expect((await site.readStatus()).repairs).toBeUndefined()

      for (const name of ['contractor', 'agency'])
        expect(await place.mintonce.mint(site.addressOf(name))).toMatchObject({
          failure: { message: expect.stringContaining(`ended at ${notAfter}`) },
        })
    },
  )

  step('a later date revives no password, and limits the next ones', async () => {
    const notAfter = fromNow(HOUR_MS)
    await applyEndDate(notAfter)
    expect([await site.adopted(), ...(await checkAll())]).toEqual([OUT, ...all(OUT)])
    expect(await listExpiries()).toEqual(all(expect.any(String)))
    expect(await judgeAll()).toEqual(all(ENDED))

    const former = holders
    await mintAll()
    expect(holders.map(({ expiresAt }) => expiresAt)).toEqual(all(notAfter))
    expect(await Promise.all(former.map(({ access }) => access()))).toEqual(all(OUT))
  })

  step(
    'a date that passes while the operator is down ends the passwords, even if it is then removed',
    async () => {
      const notAfter = fromNow(NOTICE_MS)
      await applyEndDate(notAfter)
      await operator.stop()
      expect(await checkAll()).toEqual(all(IN))
      await sleep(Date.parse(notAfter) + 1000 - Date.now())
      // Only PostgreSQL has VALID UNTIL.
      expect(await checkAll()).toEqual(all({ password: engine !== 'postgresql', session: true }))
      expect((await showAll()).map(({ status }) => status.password.overdue)).toEqual(all(true))
      expect(await judgeAll()).toEqual(all('MayWork'))

      await site.setEndDate(undefined)
      operator = await startOperator(engine)
      await site.becomesReady()
      await becomes(listExpiries, all(expect.any(String)))
      await becomes(checkAll, all(OUT))
      await becomes(judgeAll, all(ENDED))
    },
  )

  step('without a date, the TTL in days applies again', async () => {
    await mintAll()
    const ttls = holders.map(
      ({ issuedAt, expiresAt }) => expiresAt && Date.parse(expiresAt) - Date.parse(issuedAt),
    )
    expect(ttls).toEqual([undefined, undefined, 72 * HOUR_MS, 72 * HOUR_MS])
  })

  step(
    'a past date ends the passwords at once, keeps the AccountSet ready, and allows revoking',
    async () => {
      await applyEndDate('2020-01-01T00:00:00Z')
      await becomes(listExpiries, all(expect.any(String)))
      await becomes(checkAll, all(OUT))
      for (const name of ['contractor', 'pair-a', 'agency'])
        expect(await place.mintonce.revoke(site.addressOf(name), { waitSeconds: 30 })).toMatchObject({
          value: { status: { applied: true } },
        })
      await site.becomesReady()
      expect([await staff.access(), (await site.readStatus()).repairs]).toEqual([IN, undefined])
    },
  )

  step('a password whose Secret was deleted still ends at its expiry time, each time', async () => {
    await applyEndDate(undefined)
    const restart = async () => {
      await operator.stop()
      operator = await startOperator(engine)
    }
    const names = ['contractor', 'pair-a']
    async function areSetElsewhere() {
      const reads = await Promise.all(names.map((name) => place.mintonce.get(site.addressOf(name))))
      return reads.map((read) => read.ok && read.value.status.password.setElsewhere)
    }
    for (let round = 0; round < 2; round++) {
      holders = await Promise.all(
        names.map((name) => site.mint(name, { expirationSeconds: NOTICE_MS / 1000 })),
      )
      await Promise.all([...names, 'staff'].map(site.deleteSecret))
      await becomes(areSetElsewhere, all(true))
      expect([await checkAll(), await judgeAll()]).toEqual([all(IN), all('Works')])

      await sleep(NOTICE_MS + 1000)
      // Instead of waiting for a resync.
      await restart()
      await becomes(checkAll, all(OUT))
      await becomes(areSetElsewhere, all(undefined))
      expect(await judgeAll()).toEqual(all('None'))
      await site.becomesReady()
      expect([await staff.access(), (await site.readStatus()).repairs]).toEqual([IN, undefined])
    }
    expect(await (await site.mint('pair-a')).access()).toEqual(IN)
  })
})
