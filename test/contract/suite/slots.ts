/** `spec.parallel`. The caller has only the Role of the team, and no operator runs. */
import { describe, expect, test } from 'vitest'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import type { Contract } from '../contract.ts'
import type { Tenant } from '../tenant.ts'
import { declare } from './self-declared.ts'
import { MEMBER, sending, TEAM, userOf, withTeam } from './teams.ts'

const PARALLEL = sending({ parallel: true })
const withId = (id: string) => sending({ preconditions: { id } })
const codeOf = ({ status, body }: Anything) => [status, body.details?.causes[0].reason]

async function mintSlot(acme: Tenant): Promise<Anything> {
  const { status, body } = await acme.mint(TEAM, PARALLEL)
  expect(status, body.message).toBe(201)
  return body.status
}

async function works({ admin, namespace }: Tenant, { username, password }: Anything): Promise<boolean> {
  const { items } = await admin.get(`/api/v1/namespaces/${namespace}/secrets`)
  const { data } = items.find((secret: Anything) => secret.data?.username === btoa(username))
  return accepts(decode(data.password), password)
}

export function slots({ tenant }: Contract): void {
  describe('a parallel password', () => {
    test('replaces no other, and its id revokes only itself', async () => {
      const acme = await withTeam(tenant)
      const ordinary = (await acme.mint(TEAM, MEMBER)).body.status
      const all = [ordinary, await mintSlot(acme), await mintSlot(acme)]
      const working = () => Promise.all(all.map((each) => works(acme, each)))
      expect(new Set(all.map(({ username }) => username)).size).toBe(3)
      expect(await working()).toEqual([true, true, true])

      const { status, body, headers } = await acme.revoke(TEAM, withId(all[1].id))
      expect([status, body.status.username]).toEqual([201, all[1].username])
      expect(headers.get('warning')).not.toMatch(/--everyone|--person/)
      expect(await working()).toEqual([true, false, true])
      expect(codeOf(await acme.revoke(TEAM, withId(all[1].id)))).toEqual([409, 'PasswordReplaced'])
      expect((await acme.revoke(TEAM, withId(ordinary.id))).status).toBe(201)
      expect(await working()).toEqual([false, false, true])
    })

    test('is shown with its person and slot, in a list and under its id', async () => {
      const acme = await withTeam(tenant)
      const { id, username, person, slot } = await mintSlot(acme)
      const spec = { team: TEAM, user: username, person: userOf(acme, 'stranger'), slot: expect.any(Number) }
      expect({ person, slot }).toEqual({ person: spec.person, slot: spec.slot })
      const { items } = (await acme.list()).body
      expect(items).toMatchObject([{ metadata: { name: TEAM } }, { spec }])
      expect(JSON.stringify(items)).not.toContain('\\u001f')

      const read = await acme.get(TEAM, { ...MEMBER, query: `id=${id}` })
      expect(read.body).toMatchObject({ metadata: { name: TEAM }, spec, status: { password: { id } } })
      expect((await acme.get(TEAM, MEMBER)).body.status.password.origin).toBe('NotIssued')
      expect((await acme.get(TEAM, { ...MEMBER, query: 'id=' })).status).toBe(400)
    })

    test('cannot be read or revoked by another member who knows its id', async () => {
      const acme = await withTeam(tenant)
      const others = (await acme.mint(TEAM, { body: { spec: { parallel: true } } })).body.status
      expect(codeOf(await acme.get(TEAM, { ...MEMBER, query: `id=${others.id}` }))).toEqual([
        404,
        'CredentialNotFound',
      ])
      expect(codeOf(await acme.revoke(TEAM, withId(others.id)))).toEqual([409, 'FieldValueInvalid'])
      expect(await works(acme, others)).toBe(true)
    })

    test("outlasts a revocation of the team's name, which warns of it", async () => {
      const acme = await withTeam(tenant)
      const minted = await mintSlot(acme)
      const warnings = async () => (await acme.revoke(TEAM, MEMBER)).body.status.warnings.join()
      // The warning comes from the cache of the API server.
      await expect.poll(warnings).toContain('were not revoked (1 in use)')
      const { status } = (await acme.revoke(TEAM, MEMBER)).body
      expect(status.notices.map(({ reason }: Anything) => reason)).toEqual(['SlotsInUse', 'NoPasswordInTeam'])
      expect(status.notices.map(({ message }: Anything) => message)).toEqual(status.warnings)
      expect(await works(acme, minted)).toBe(true)
      await acme.revoke(TEAM, withId(minted.id))
      await expect.poll(warnings).not.toContain('in use')
    })

    test('can be revoked, but not minted, by the name of its slot', async () => {
      const acme = await withTeam(tenant)
      const minted = await mintSlot(acme)
      const { name } = (await acme.list()).body.items[1].metadata
      expect((await acme.mint(name)).status).toBe(422)
      expect((await acme.revoke(name)).body.status).toMatchObject({
        person: minted.person,
        slot: minted.slot,
      })
      expect(await works(acme, minted)).toBe(false)
      expect(codeOf(await acme.revoke(TEAM, withId(minted.id)))).toEqual([409, 'PasswordReplaced'])
    })

    test('is rejected outside a team, with preconditions and when revoking', async () => {
      const acme = await withTeam(tenant)
      await declare(acme, 'web')
      const answers = [
        await acme.mint('web', { body: { spec: { parallel: true } } }),
        await acme.mint(TEAM, sending({ parallel: true, preconditions: { uid: 'any' } })),
        await acme.mint(TEAM, sending({ parallel: 'true' })),
        await acme.revoke(TEAM, PARALLEL),
      ]
      for (const { status, body } of answers)
        expect([status, body.details.causes[0].field]).toEqual([422, 'spec.parallel'])
      expect(answers[0]?.body.message).toContain('add a team')
    })
  })
}
