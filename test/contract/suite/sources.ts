import { describe, expect, test } from 'vitest'
import type { Contract } from '../contract.ts'
import { countsIn, createSyncing } from '../syncing.ts'
import type { Tenant } from '../tenant.ts'
import { define } from './definitions.ts'

/** Defines a kind with these account sources. */
const withAccounts = (acme: Tenant, ...accounts: readonly object[]) =>
  define(acme, ({ spec }) => {
    spec.credentials.accounts = accounts
  })

const expressed = (expression: string) => ({ kind: 'Expression', expression })

export function sources(context: Contract): void {
  const { tenant } = context

  describe('a list of accounts', () => {
    test('declares each entry under its exact username', async () => {
      const acme = await tenant()
      const { kind } = await withAccounts(acme, { kind: 'ValuesList', path: 'accounts', nameField: 'name' })
      await acme.release(kind, 'one', { accounts: [{ name: 'App_User' }, null, { nmae: 'etl' }] })
      const answer = await acme.mint('one.app-user')
      expect(answer.status).toBe(201)
      expect(answer.body.status.username).toBe('App_User')
      expect((await acme.mint('one.etl')).status).toBe(404)
    })

    test('may hold the usernames themselves', async () => {
      const acme = await tenant()
      const { kind } = await withAccounts(acme, { kind: 'ValuesList', path: 'auth.users' })
      await acme.release(kind, 'one', { auth: { users: ['etl'] } })
      expect((await acme.mint('one.etl')).status).toBe(201)
    })

    test('is 422 if the value is a map', async () => {
      const acme = await tenant()
      const { kind } = await withAccounts(acme, { kind: 'ValuesList', path: 'accounts', nameField: 'name' })
      await acme.release(kind, 'one', { accounts: { etl: {} } })
      const answer = await acme.mint('one.etl')
      expect(answer.status).toBe(422)
      expect(answer.body.details.causes).toEqual([
        {
          reason: 'FieldValueTypeInvalid',
          field: 'spec.values.accounts',
          message: 'must be a list of users, and is a map',
        },
      ])
    })
  })

  describe("a user with the name of the engine's administrator", () => {
    const USERS = { kind: 'ValuesMap', path: 'users' }
    const VALUES = { users: { default: {}, web: {} } }

    test('is neither seeded nor minted, not even after a revocation', async () => {
      const acme = await createSyncing(context)
      const { kind } = await withAccounts(acme, USERS)
      await acme.release(kind, 'one', VALUES)
      expect(countsIn((await acme.sync('one')).body)).toEqual({ Created: 1, Warnings: 1 })
      const { status, body } = await acme.mint('one.default')
      expect([status, body.message]).toEqual([422, expect.stringContaining('built-in administrator')])
      expect(await acme.secret('one.default')).toBeUndefined()

      expect((await acme.revoke('one.default')).status).toBe(201)
      expect((await acme.mint('one.default')).status).toBe(422)
      expect((await acme.mint('one.web')).status).toBe(201)
    })

    test('is minted if the definition declares it', async () => {
      const acme = await tenant()
      const { kind } = await withAccounts(acme, USERS, { kind: 'Static', name: 'default' })
      await acme.release(kind, 'one', VALUES)
      expect((await acme.mint('one.default')).status).toBe(201)
    })

    test('keeps working if it already has a password', async () => {
      const acme = await createSyncing(context)
      const { kind } = await withAccounts(acme, USERS)
      await acme.release(kind, 'one', VALUES)
      await acme.mint('one.web')
      const { type, data, metadata } = await acme.secret('one.web')
      const { labels, annotations, ownerReferences } = metadata
      await acme.admin.create(`/api/v1/namespaces/${acme.namespace}/secrets`, {
        apiVersion: 'v1',
        kind: 'Secret',
        type,
        metadata: { name: 'one.default.account', labels, annotations, ownerReferences },
        data: { ...data, username: btoa('default') },
      })
      expect(countsIn((await acme.sync('one')).body)).toEqual({})
      for (const call of [acme.revoke, acme.mint]) expect((await call('one.default')).status).toBe(201)
    })
  })

  describe('an expression', () => {
    test('declares the accounts that it returns, and platform accounts cannot be minted', async () => {
      const acme = await tenant()
      const { kind } = await withAccounts(
        acme,
        expressed("spec.accounts.map(a, {'name': a.name}) + [{'name': 'root', 'owner': 'platform'}]"),
        expressed("['in-' + metadata.namespace]"),
      )
      await acme.release(kind, 'one', { accounts: [{ name: 'etl' }, { name: 'root' }] })
      const statuses = ['etl', `in-${acme.namespace}`, 'root', 'other'].map(
        async (account) => (await acme.mint(`one.${account}`)).status,
      )
      expect(await Promise.all(statuses)).toEqual([201, 201, 404, 404])
    })

    test('that reads a missing field fails instead of returning an empty list', async () => {
      const acme = await tenant()
      const { kind, name } = await withAccounts(
        acme,
        expressed('spec.users.filter(u, u.login).map(u, u.name)'),
      )
      const careful = await withAccounts(
        acme,
        expressed('spec.users.filter(u, has(u.login) && u.login).map(u, u.name)'),
      )
      const values = { users: [{ name: 'etl', login: true }, { name: 'private-value' }] }
      await acme.release(kind, 'one', values)
      await acme.release(careful.kind, 'two', values)
      const answer = await acme.mint('one.etl')
      expect(answer.status).toBe(422)
      expect(answer.body.details.causes).toEqual([
        {
          reason: 'FieldValueInvalid',
          field: 'spec.credentials.accounts[0].expression',
          message: `ApplicationDefinition "${name}": the expression finds no field "login" (line 1, character 23)`,
        },
      ])
      expect(answer.text).not.toContain('private-value')
      expect(await acme.secret('one.etl')).toBeUndefined()
      expect((await acme.mint('two.etl')).status).toBe(201)
    })

    test('that takes too many steps is stopped, without affecting other kinds', async () => {
      const acme = await tenant()
      const loops = 'spec.users.map(a, spec.users.map(b, spec.users.map(c, spec.users.map(d, a))))'
      const { kind } = await withAccounts(acme, expressed(`${loops} == [] || true ? ['etl'] : []`))
      const { kind: other } = await withAccounts(acme, expressed("['etl']"))
      await acme.release(kind, 'one', { users: Array.from({ length: 200 }, (_, index) => `u${index}`) })
      await acme.release(other, 'two', {})
      const answer = await acme.mint('one.etl')
      expect(answer.status).toBe(422)
      expect(answer.body.message).toContain('takes more than 10000 steps')
      expect((await acme.mint('two.etl')).status).toBe(201)
    })

    test('that fails prevents a sync from changing anything', async () => {
      const acme = await createSyncing(context)
      const { kind } = await withAccounts(acme, { kind: 'ValuesMap', path: 'users' }, expressed('spec.more'))
      await acme.release(kind, 'one', { users: { etl: {} } })
      await acme.sync('one')
      expect(await acme.secret('one.etl')).toBeUndefined()
    })
  })
}
