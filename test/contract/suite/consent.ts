import { describe, expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import type { Contract } from '../contract.ts'
import { createSyncing, SHOP } from '../syncing.ts'
import { platformWrites, templatesOf } from '../template-controller.ts'
import type { Tenant } from '../tenant.ts'
import { watchAs } from '../watch.ts'
import { CNPG, declare, KEY } from './self-declared.ts'
import { render } from './templates.ts'

const WEB = 'postgres-orders.web'
const DELIVER_TO = `${KEY}deliver-to`
const LOGIN = 'shop/orders'

const sending = (spec: object) => ({ body: { spec } })
const annotate = (acme: Tenant, value: string, more = {}, name = WEB) =>
  acme.admin.change(acme.secretPath(name), ({ metadata }) => {
    Object.assign(metadata.annotations, { [DELIVER_TO]: value, ...more })
  })

/** Also checks the dry run, and that nothing is stored. */
async function expectMismatch(acme: Tenant, verb: 'mint' | 'revoke', spec: object, advice: string | RegExp) {
  const before = await acme.secret(WEB)
  for (const more of [{}, { query: 'dryRun=All' }]) {
    const { status, body } = await acme[verb](WEB, { ...sending(spec), ...more })
    expect([status, body.details?.causes[0].reason]).toEqual([409, 'DeliveryMismatch'])
    expect(body.message).toMatch(advice)
  }
  expect(await acme.secret(WEB)).toEqual(before)
}

export function consent(context: Contract): void {
  const { tenant } = context
  const release = (acme: Tenant) => acme.release('Postgres', 'orders', { users: { web: {} } })
  async function declared(value: string) {
    const acme = await tenant()
    await declare(acme, WEB, { labels: CNPG, annotations: { [DELIVER_TO]: value } })
    return acme
  }

  describe('consent', () => {
    test.each([
      ['a Secret', (acme: Tenant) => declare(acme, WEB)],
      ['a template', (acme: Tenant) => render(acme)],
      ['a definition', release],
    ])('an account of %s is minted only for the Login that it names', async (_, create) => {
      const acme = await tenant()
      await create(acme)
      await acme.mint(WEB)
      await expectMismatch(acme, 'mint', { deliverTo: LOGIN }, `add the annotation ${DELIVER_TO}=${LOGIN}`)
      await annotate(acme, LOGIN)
      await expectMismatch(
        acme,
        'mint',
        {},
        /"shop\/orders".*lock.*mintonce rotate orders -n shop.*spec\.rotation\.request.*--force/,
      )
      expect((await acme.mint(WEB, sending({ deliverTo: LOGIN }))).status).toBe(201)
      expect((await acme.get(WEB)).body.spec.deliverTo).toBe(LOGIN)
      expect((await acme.list()).body.items).toMatchObject([{ spec: { deliverTo: LOGIN } }])
    })

    describe('of a CredentialTemplate', () => {
      const annotateTemplate = (acme: Tenant, value: string) =>
        acme.admin.change(`${templatesOf(acme)}/${WEB}`, ({ metadata }) => {
          metadata.annotations[DELIVER_TO] = value
        })
      const platform = (acme: Tenant, operation?: 'Mint' | 'Revoke') =>
        platformWrites(context.backend().admin, acme, WEB, operation)
      async function consenting() {
        const acme = await tenant()
        await render(acme)
        await annotateTemplate(acme, LOGIN)
        await platform(acme)
        return acme
      }

      test.each(['Mint', 'Revoke'] as const)("outlasts the platform's own %s", async (operation) => {
        const acme = await consenting()
        await render(acme, { username: 'other' }, 'postgres-orders.worker')
        await acme.mint('postgres-orders.worker')
        await platform(acme, operation)
        expect((await acme.get(WEB)).body.spec.deliverTo).toBe(LOGIN)
        const { items } = (await acme.list()).body
        expect(items.map(({ spec }: Anything) => spec.deliverTo)).toEqual([LOGIN, undefined])
        await expectMismatch(acme, 'mint', {}, /"shop\/orders".*lock.*from CredentialTemplate/)
        await expectMismatch(acme, 'mint', { deliverTo: 'shop/other' }, `CredentialTemplate "${WEB}" names`)
        expect((await acme.mint(WEB, sending({ deliverTo: LOGIN }))).status).toBe(201)
        expect((await acme.revoke(WEB)).headers.get('warning')).toContain(LOGIN)
      })

      test('is in every event of a watch, which is how the Login controller finds the Login', async () => {
        const acme = await consenting()
        const { events } = await watchAs(context.backend(), acme, 'viewer', '')
        const seen = () =>
          events().map(({ object: { spec, status } }) => `${status.password.origin} ${spec.deliverTo}`)
        await expect.poll(seen).toContain(`NotIssued ${LOGIN}`)
        await platform(acme, 'Revoke')
        await expect.poll(seen).toContain(`Revoked ${LOGIN}`)
      })

      test('is not copied to the Secret, so removing the annotation withdraws it', async () => {
        const acme = await consenting()
        expect((await acme.mint(WEB, sending({ deliverTo: LOGIN }))).status).toBe(201)
        await annotateTemplate(acme, '')
        expect((await acme.get(WEB)).body.spec.deliverTo).toBeUndefined()
        await expectMismatch(acme, 'mint', { deliverTo: LOGIN }, `CredentialTemplate "${WEB}" does not name`)
      })

      test('gives way to the annotation of the Secret', async () => {
        const acme = await consenting()
        await annotate(acme, 'shop/other')
        expect((await acme.get(WEB)).body.spec.deliverTo).toBe('shop/other')
        await expectMismatch(acme, 'mint', { deliverTo: LOGIN }, `Secret "${WEB}.account" names`)
      })

      test('lets the Login revoke after the template has become invalid', async () => {
        const acme = await consenting()
        await acme.admin.change(`${templatesOf(acme)}/${WEB}`, ({ spec }) => delete spec.format)
        expect((await acme.revoke(WEB, sending({ deliverTo: LOGIN }))).status).toBe(201)
      })
    })

    test("the history distinguishes a Login's retirement of a password from other revocations", async () => {
      const acme = await declared(LOGIN)
      await acme.revoke(WEB, sending({ deliverTo: LOGIN }))
      await acme.mint(WEB, sending({ deliverTo: LOGIN }))
      await acme.revoke(WEB)
      await acme.revoke(WEB, sending({ deliverTo: '' }))
      const stored = JSON.parse((await acme.secret(WEB)).metadata.annotations[`${KEY}history`])
      for (const history of [stored, (await acme.get(WEB)).body.status.history])
        expect(history.map((entry: { isRetirement?: boolean }) => entry.isRetirement)).toEqual([
          false,
          false,
          undefined,
          true,
        ])
    })

    test('the history does not classify a revocation if the account names no Login', async () => {
      const acme = await tenant()
      await declare(acme, WEB)
      await acme.revoke(WEB, sending({ deliverTo: '' }))
      const [revocation] = (await acme.get(WEB)).body.status.history
      expect(revocation).toEqual({ operation: 'Revoke', at: expect.any(String), by: expect.any(String) })
    })

    test('rejects another Login, but lets a person revoke or mint with force', async () => {
      const acme = await declared(LOGIN)
      for (const verb of ['mint', 'revoke'] as const)
        await expectMismatch(acme, verb, { deliverTo: 'a/b' }, `names Login "${LOGIN}", not "a/b"`)
      await expectMismatch(acme, 'mint', { deliverTo: '', force: false }, '--force')
      const forced = await acme.mint(WEB, sending({ deliverTo: '', force: true }))
      expect(forced.status).toBe(201)
      expect(forced.headers.get('warning')).toMatch(/shop\/orders.*will replace it/)
      for (const spec of [{ deliverTo: LOGIN }, {}, { deliverTo: '' }, { force: true }]) {
        const { status, headers } = await acme.revoke(WEB, sending(spec))
        expect([status, headers.get('warning')]).toEqual([201, null])
      }
      expect((await acme.get(WEB)).body.spec.deliverTo).toBe(LOGIN)
    })

    test("warns a person who revokes a Login's password, also in a dry run", async () => {
      const acme = await declared(LOGIN)
      const warningOf = async (options = {}) => (await acme.revoke(WEB, options)).headers.get('warning')
      const lockout = /shop\/orders.*locks the application out.*mintonce rotate orders -n shop/
      expect(await warningOf({ query: 'dryRun=All' })).toBeNull()
      await acme.mint(WEB, sending({ deliverTo: LOGIN }))
      expect(await warningOf({ query: 'dryRun=All' })).toMatch(lockout)
      expect(await warningOf()).toMatch(lockout)
      expect(await warningOf()).toBeNull()
    })

    test('an empty annotation counts as none', async () => {
      const acme = await declared('')
      expect((await acme.get(WEB)).body.spec).toEqual({ user: 'web', format: 'scram-sha-256' })
      await expectMismatch(acme, 'revoke', { deliverTo: LOGIN }, 'add the annotation')
      for (const spec of [{ deliverTo: '' }, { deliverTo: null, force: null }, { force: true }]) {
        const { status, headers } = await acme.mint(WEB, sending(spec))
        expect([status, headers.get('warning')]).toEqual([201, null])
      }
    })

    test('a malformed annotation never matches, and is quoted and truncated', async () => {
      const acme = await declared(`${LOGIN}\n${'x'.repeat(5000)}`)
      expect((await acme.get(WEB)).body.spec.deliverTo).toHaveLength(512)
      for (const spec of [{}, { deliverTo: LOGIN }])
        await expectMismatch(acme, 'mint', spec, /NAMESPACE\/NAME.*"shop\/orders\\nx{500}"/)
    })

    test('a missing or leftover Secret names no Login', async () => {
      const acme = await tenant()
      await release(acme)
      await expectMismatch(acme, 'mint', { deliverTo: LOGIN }, 'does not exist yet')
      expect((await acme.revoke(WEB)).status).toBe(201)
      await annotate(acme, LOGIN, { [`${KEY}release-uid`]: 'another' })
      await expectMismatch(acme, 'mint', { deliverTo: LOGIN }, 'is left over')
      expect((await acme.mint(WEB)).status).toBe(201)
      expect((await acme.get(WEB)).body.spec.deliverTo).toBeUndefined()
    })

    test('a sync keeps the annotation', async () => {
      const [acme, name] = [await createSyncing(context), `${SHOP}.app`]
      await acme.shop({ app: {} })
      await acme.sync(SHOP)
      await annotate(acme, LOGIN, { [`${KEY}adopt`]: 'true' }, name)
      expect(await acme.counts()).toEqual({ Adopted: 1 })
      expect((await acme.get(name)).body.spec.deliverTo).toBe(LOGIN)
    })

    test('an invalid field is 422', async () => {
      const acme = await declared(LOGIN)
      const invalid = ['orders', 'a/b/c', 'a.b/c', 'a/', 'A/b', 7].map((deliverTo) => ({ deliverTo }))
      for (const spec of [...invalid, { force: 'true' }, { force: true, deliverTo: LOGIN }]) {
        const { status, body } = await acme.mint(WEB, sending(spec))
        expect([status, body.details.causes[0].field]).toEqual([422, `spec.${Object.keys(spec)[0]}`])
      }
    })
  })
}
