import { describe, expect, test } from 'vitest'
import type { Contract } from '../contract.ts'
import { declare, KEY } from './self-declared.ts'

const WEB = 'orders.web'
const because = (reason: unknown, more = {}) => ({ body: { spec: { reason, ...more } } })

export function reasons({ tenant, backend }: Contract): void {
  async function declared(says = {}) {
    const acme = await tenant()
    await declare(acme, WEB, { says: { format: 'scram-sha-256', ...says } })
    return acme
  }

  describe('a reason', () => {
    test('appears verbatim in the history, the Event and the log', async () => {
      const acme = await declared()
      const reason = `=1+1 <b>"${acme.namespace}"</b> \\n größer`
      expect((await acme.mint(WEB, because(reason))).status).toBe(201)
      expect((await acme.revoke(WEB, because('done'))).status).toBe(201)
      await acme.mint(WEB)

      const { history } = (await acme.get(WEB)).body.status
      expect(history.map((entry: { reason?: string }) => entry.reason)).toEqual([undefined, 'done', reason])
      const notes = async () => (await acme.events()).map(({ note }) => note)
      await expect
        .poll(notes)
        .toContainEqual(expect.stringContaining(`with the reason ${JSON.stringify(reason)}`))
      await expect.poll(backend().logged).toContain(`"reason":${JSON.stringify(reason)}`)
    })

    test('that is too long or not one line of text is rejected, and nothing is stored', async () => {
      const acme = await declared()
      const before = await acme.secret(WEB)
      for (const reason of ['x'.repeat(201), 'two\nlines', '\u001b[2J', 'a\u202eb', 7]) {
        const { status, body } = await acme.mint(WEB, because(reason))
        expect([status, body.details.causes[0].field]).toEqual([422, 'spec.reason'])
      }
      expect(await acme.secret(WEB)).toEqual(before)
      expect((await acme.mint(WEB, because('x'.repeat(200)))).status).toBe(201)
    })

    test('is required for minting if the Secret demands one, but not for a dry run or a revocation', async () => {
      const acme = await declared({ 'require-reason': 'true' })
      expect((await acme.get(WEB)).body.spec.requireReason).toBe(true)
      const before = await acme.secret(WEB)
      for (const request of [{}, because(''), because('  '), because(null, { force: true })]) {
        const { status, body } = await acme.mint(WEB, request)
        expect([status, body.message]).toEqual([422, expect.stringMatching(/spec\.reason.*--reason/)])
      }
      expect(await acme.secret(WEB)).toEqual(before)
      expect((await acme.mint(WEB, { query: 'dryRun=All' })).status).toBe(201)
      expect((await acme.revoke(WEB)).status).toBe(201)
      expect((await acme.mint(WEB, because('INC-2041'))).status).toBe(201)
    })

    test('is not required from the Login that the Secret names, and other callers cannot bypass it by naming a Login', async () => {
      const acme = await declared({ 'require-reason': 'true' })
      const asLogin = because(undefined, { deliverTo: 'shop/orders' })
      expect((await acme.mint(WEB, asLogin)).status).toBe(409)
      await acme.admin.change(acme.secretPath(WEB), ({ metadata }) => {
        metadata.annotations[`${KEY}deliver-to`] = 'shop/orders'
      })
      expect((await acme.mint(WEB, asLogin)).status).toBe(201)
      expect((await acme.mint(WEB, because(undefined, { force: true }))).status).toBe(422)
    })
  })
}
