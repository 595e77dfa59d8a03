/** A block, which is a ConfigMap that keeps one username from minting in the teams of a namespace. */
import { createHash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import type { Contract } from '../contract.ts'
import type { Tenant } from '../tenant.ts'
import { declare } from './self-declared.ts'
import { MEMBER, sending, TEAM, userOf, withTeam } from './teams.ts'

const BLOCKED = [403, 'PersonBlocked']
const codeOf = ({ status, body }: Anything) => [status, body.details?.causes[0].reason]

/** Returns the function that lifts the block. */
async function block(acme: Tenant, who: string, data?: object): Promise<() => Promise<unknown>> {
  const name = `mintonce-block-${createHash('sha256').update(userOf(acme, who)).digest('hex').slice(0, 16)}`
  const path = `/api/v1/namespaces/${acme.namespace}/configmaps`
  await acme.admin.create(path, { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data })
  return () => acme.admin.remove(`${path}/${name}`)
}

export function blocks({ tenant }: Contract): void {
  describe('a block', () => {
    test('rejects every mint request of one person, from its creation until its deletion', async () => {
      const acme = await withTeam(tenant)
      expect((await acme.mint(TEAM, MEMBER)).status).toBe(201)
      const before = (await acme.list()).body.items
      const lift = await block(acme, MEMBER.as, { by: 'li', at: '2027-01-05T09:00:00Z', reason: 'suspected' })

      for (const options of [MEMBER, sending({ parallel: true }), { ...MEMBER, query: 'dryRun=All' }]) {
        const answer = await acme.mint(TEAM, options)
        expect(codeOf(answer)).toEqual(BLOCKED)
        expect(answer.body.message).toContain('by "li" at 2027-01-05T09:00:00Z')
        expect(JSON.stringify(answer.body)).not.toContain('suspected')
      }
      expect((await acme.list()).body.items).toEqual(before)
      expect((await acme.mint(TEAM)).status).toBe(201)

      await lift()
      expect((await acme.mint(TEAM, MEMBER)).status).toBe(201)
    })

    test('needs only its name, and leaves reading and revoking allowed', async () => {
      const acme = await withTeam(tenant)
      await acme.mint(TEAM, MEMBER)
      await block(acme, MEMBER.as)
      expect(codeOf(await acme.mint(TEAM, MEMBER))).toEqual(BLOCKED)
      expect((await acme.revoke(TEAM, MEMBER)).status).toBe(201)
      expect((await acme.get(TEAM, MEMBER)).body.status.password.origin).toBe('Revoked')
    })

    test('does not cover an account outside a team', async () => {
      const acme = await withTeam(tenant)
      await declare(acme, 'web')
      await block(acme, 'admin')
      expect(codeOf(await acme.mint(TEAM))).toEqual(BLOCKED)
      expect((await acme.mint('web')).status).toBe(201)
    })

    test('is not revealed to a caller who may not mint', async () => {
      const acme = await withTeam(tenant)
      const before = await acme.mint(TEAM, { as: 'viewer' })
      await block(acme, 'viewer')
      const after = await acme.mint(TEAM, { as: 'viewer' })
      expect([after.status, after.body.reason]).toEqual([403, 'Forbidden'])
      expect(after.body).toEqual(before.body)
    })
  })
}
