import { describe, expect, test } from 'vitest'
import { toTimestamp } from '../../../src/core/text.ts'
import { EVENTS_KEY } from '../../support/backends/settings.ts'
import { type Admin, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import type { Contract } from '../contract.ts'
import type { Tenant } from '../tenant.ts'
import { declare, HTPASSWD, KEY } from './self-declared.ts'
import { sending, TEAM, withTeam } from './teams.ts'
import { render } from './templates.ts'

const WEB = 'postgres-orders.web'
const LABEL = `${KEY}expires`

const asking = (expirationSeconds: unknown, more = {}) => ({ body: { spec: { expirationSeconds, ...more } } })
const lifetime = ({ issuedAt, expiresAt }: { issuedAt: string; expiresAt: string }) =>
  (Date.parse(expiresAt) - Date.parse(issuedAt)) / 1000

const PAST = '2020-01-01T00:00:00Z'
/** Annotates the Secret as the operator does for `notAfter`. */
const setEndDate = (acme: Tenant, name: string, notAfter: string) =>
  acme.admin.change(acme.secretPath(name), ({ metadata }) => {
    metadata.annotations[`delivery.${KEY}not-after`] = notAfter
  })

const ACCOUNTS = [
  ['a Secret', (acme: Tenant) => declare(acme, WEB)],
  ['an htpasswd file', (acme: Tenant) => declare(acme, WEB, HTPASSWD)],
  ['a definition', (acme: Tenant) => acme.release('Postgres', 'orders', { users: { web: {} } })],
] as const

/** Moves a Secret's deadlines into the past, so that a test need not wait. */
export const backdate = (admin: Admin, path: string) =>
  admin.change(path, ({ metadata: { labels, annotations } }) => {
    if (labels[LABEL]) labels[LABEL] = '1000000000'
    const history = `${KEY}history`
    annotations[history] = annotations[history].replaceAll(/(?<="expiresAt":")[^"]+/g, '2001-09-09T01:46:40Z')
  })

export function deadlines({ tenant }: Contract): void {
  async function limited(annotations: object) {
    const acme = await tenant()
    await declare(acme, WEB, { says: { format: 'scram-sha-256', ...annotations } })
    return acme
  }
  async function expectRefusal(acme: Tenant, options: object, words: string) {
    const before = await acme.secret(WEB)
    for (const more of [{}, { query: 'dryRun=All' }]) {
      const { status, body } = await acme.mint(WEB, { ...options, ...more })
      expect([status, body.message]).toEqual([422, expect.stringContaining(words)])
    }
    expect(await acme.secret(WEB)).toEqual(before)
  }

  describe('a TTL', () => {
    test.each(ACCOUNTS)('of %s is returned, recorded and shown until the next write', async (_, create) => {
      const acme = await tenant()
      await create(acme)
      for (const next of ['mint', 'revoke'] as const) {
        const { status } = (await acme.mint(WEB, asking(3600))).body
        const { expiresAt } = status
        expect(lifetime(status)).toBe(3600)
        expect((await acme.secret(WEB)).metadata.labels[LABEL]).toBe(`${Date.parse(expiresAt) / 1000}`)
        const shown = (await acme.get(WEB)).body.status
        expect([shown.password, shown.history[0].expiresAt]).toEqual([
          { origin: 'Minted', id: status.id, at: status.issuedAt, by: expect.any(String), expiresAt },
          expiresAt,
        ])
        const headers = { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' }
        expect((await acme.get(WEB, { headers })).body.rows[0].cells.at(-1)).toBe(expiresAt)

        expect((await acme[next](WEB)).body.status).not.toHaveProperty('expiresAt')
        expect((await acme.secret(WEB)).metadata.labels).not.toHaveProperty([LABEL])
        expect((await acme.get(WEB)).body.status.password).not.toHaveProperty('expiresAt')
      }
    })

    test('must be a whole number of at least 10 seconds, and is not allowed for a Login', async () => {
      const acme = await limited({})
      for (const seconds of [9, 0, -10, 10.5, '60', 2 ** 32 + 1])
        await expectRefusal(acme, asking(seconds), 'spec.expirationSeconds: must be a whole number from 10')
      await expectRefusal(acme, asking(60, { deliverTo: 'a/b' }), 'cannot be combined')
      expect((await acme.revoke(WEB, asking(60))).body.message).toContain('applies only to minting')
      expect(lifetime((await acme.mint(WEB, asking(2 ** 32))).body.status)).toBe(2 ** 32)
      expect((await acme.mint(WEB, asking(null))).body.status).not.toHaveProperty('expiresAt')
    })

    test('max-ttl is the default and the limit', async () => {
      const acme = await limited({ 'max-ttl': '1h30m' })
      await expectRefusal(acme, asking(5401), `at most 5400, the account's ${KEY}max-ttl`)
      for (const [asked, granted] of [
        [undefined, 5400],
        [5400, 5400],
        [600, 600],
      ])
        expect(lifetime((await acme.mint(WEB, asking(asked, { force: true }))).body.status)).toBe(granted)
      expect((await acme.get(WEB)).body.status.password).not.toHaveProperty('message')

      await acme.admin.change(acme.secretPath(WEB), ({ metadata }) => {
        metadata.annotations[`${KEY}max-ttl`] = '5m'
      })
      expect((await acme.get(WEB)).body.status.password.message).toContain('will outlive')
    })

    test.each([
      [{ 'max-ttl': '1d' }, 'such as 30m or 720h, not "1d"'],
      [{ 'max-ttl': '9s' }, 'at least 10s'],
      [{ 'max-ttl': '' }, 'not ""'],
      [{ 'max-ttl': '1h', 'deliver-to': 'shop/orders' }, 'do not combine'],
    ])('%j blocks minting, but not revocation', async (annotations, words) => {
      const acme = await limited(annotations)
      await expectRefusal(acme, asking(undefined, { force: true }), words)
      expect((await acme.get(WEB)).body.status.password.message).toContain(words)
      expect((await acme.revoke(WEB)).status).toBe(201)
    })

    test('ends at the end date at the latest, after which only revoking works', async () => {
      const acme = await limited({})
      const notAfter = toTimestamp(Date.now() + 3600_000)
      await setEndDate(acme, WEB, notAfter)
      for (const seconds of [undefined, 7200])
        expect((await acme.mint(WEB, asking(seconds))).body.status.expiresAt).toBe(notAfter)
      expect((await acme.secret(WEB)).metadata.labels[LABEL]).toBe(`${Date.parse(notAfter) / 1000}`)
      expect(lifetime((await acme.mint(WEB, asking(600))).body.status)).toBe(600)

      await setEndDate(acme, WEB, PAST)
      expect((await acme.get(WEB)).body).toMatchObject({
        spec: { notAfter: PAST },
        status: { password: { origin: 'Minted', expiresAt: PAST, overdue: true } },
      })
      await expectRefusal(acme, asking(600), `ended at ${PAST}`)
      expect((await acme.revoke(WEB)).status).toBe(201)
      expect((await acme.get(WEB)).body.status.password).not.toHaveProperty('expiresAt')
    })

    test("ends at a team's end date at the latest, also in a slot", async () => {
      const acme = await withTeam(tenant)
      const notAfter = toTimestamp(Date.now() + 3600_000)
      const requests = [sending({}), sending({ parallel: true })]
      await setEndDate(acme, TEAM, notAfter)
      for (const request of requests)
        expect((await acme.mint(TEAM, request)).body.status.expiresAt).toBe(notAfter)

      await setEndDate(acme, TEAM, PAST)
      for (const request of requests) {
        const { status, body } = await acme.mint(TEAM, request)
        expect([status, body.message]).toEqual([422, expect.stringContaining(`ended at ${PAST}`)])
      }
      expect((await acme.revoke(TEAM, sending({}))).status).toBe(201)
    })

    test("is rejected for a template's account, whose record cannot store it", async () => {
      const acme = await tenant()
      await render(acme)
      await expectRefusal(acme, asking(60), 'has no field for an expiry time')
    })
  })
}

export function expiry({ tenant, backend }: Contract): void {
  test.each(ACCOUNTS)('a tick revokes the expired password of %s, and no other', async (_, create) => {
    const [acme, other] = await Promise.all([tenant(), tenant()])
    await Promise.all([create(acme), create(other)])
    const { password } = (await acme.mint(WEB, asking(3600))).body.status
    await other.mint(WEB, asking(3600))
    await backdate(acme.admin, acme.secretPath(WEB))
    const shown = async (of: Tenant) => (await of.get(WEB)).body.status.password
    expect(await shown(acme)).toMatchObject({ overdue: true, message: expect.stringContaining('overdue') })

    const headers = { Authorization: `Bearer ${EVENTS_KEY}` }
    await expect
      .poll(async () => {
        await (await backend().call('/tick', { method: 'POST', headers })).text()
        return shown(acme)
      })
      .toEqual({
        origin: 'Revoked',
        by: 'system:mintonce:expiry',
        at: expect.any(String),
        id: expect.any(String),
      })
    const { data, metadata } = await acme.secret(WEB)
    expect(accepts(decode(data.password ?? data.users).replace(/^web:|\n$/g, ''), password)).toBe(false)
    expect(metadata.labels).not.toHaveProperty([LABEL])
    expect((await shown(other)).origin).toBe('Minted')
    await expect.poll(async () => JSON.stringify(await acme.events())).toContain('by system:mintonce:expiry')
  })
}
