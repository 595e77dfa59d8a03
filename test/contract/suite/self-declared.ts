import { describe, expect, test } from 'vitest'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import type { Contract } from '../contract.ts'
import { adminOfTenant, type Tenant } from '../tenant.ts'

export const KEY = 'credentials.cozystack.io/'
export const CNPG = { [`${KEY}account`]: 'true', 'cnpg.io/reload': 'true' }
export const HTPASSWD = {
  type: 'Opaque',
  stringData: {},
  says: { format: 'apr1', username: 'web', 'htpasswd-key': 'users' },
}

/** `says`: our annotations, without their prefix. */
export function declare({ admin, namespace }: Tenant, name: string, more: Anything = {}) {
  const {
    says = { format: 'scram-sha-256' },
    labels = { [`${KEY}account`]: 'true' },
    annotations,
    ...rest
  } = more
  const ours = Object.fromEntries(Object.entries(says).map(([key, value]) => [KEY + key, value]))
  return admin.create(`/api/v1/namespaces/${namespace}/secrets`, {
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/basic-auth',
    metadata: { name: `${name}.account`, labels, annotations: { ...ours, ...annotations } },
    stringData: { username: 'web' },
    ...rest,
  })
}

export function selfDeclared({ tenant }: Contract): void {
  describe('a self-declared account Secret', () => {
    test.each(['orders.web', 'web', 'a.b.c'])(
      '%s is listed, minted and revoked, and keeps everything else',
      async (name) => {
        const acme = await tenant()
        const before = await declare(acme, name, {
          stringData: { username: 'Web_1', host: 'db' },
          labels: CNPG,
          annotations: { team: 'a' },
        })
        const { items } = (await acme.list()).body
        expect(items).toMatchObject([{ metadata: { name }, status: { password: { origin: 'NotIssued' } } }])
        expect(items[0].spec).toEqual({ user: 'Web_1', format: 'scram-sha-256' })

        const { status, body, headers } = await acme.mint(name)
        expect([status, body.status.username, headers.get('warning')]).toEqual([201, 'Web_1', null])
        const { data, metadata } = await acme.secret(name)
        expect(accepts(decode(data.password), body.status.password)).toBe(true)
        expect(data).toEqual({ ...before.data, password: data.password })
        expect(metadata).toEqual({
          ...before.metadata,
          resourceVersion: metadata.resourceVersion,
          managedFields: metadata.managedFields,
          annotations: {
            ...before.metadata.annotations,
            [`${KEY}origin`]: 'Minted',
            [`${KEY}history`]: expect.any(String),
          },
        })
        await expect
          .poll(acme.events)
          .toMatchObject([{ reason: 'CredentialIssued', regarding: { kind: 'Secret' } }])

        expect((await acme.revoke(name)).status).toBe(201)
        expect(accepts(decode((await acme.secret(name)).data.password), body.status.password)).toBe(false)
        expect((await acme.get(name)).body.status).toMatchObject({
          password: { origin: 'Revoked', by: adminOfTenant(acme) },
          history: [{ operation: 'Revoke' }, { operation: 'Mint' }],
        })
      },
    )

    test('is not written by a dry run, under a stale precondition, or for a viewer', async () => {
      const acme = await tenant()
      const before = await declare(acme, 'web')
      expect((await acme.mint('web', { query: 'dryRun=All' })).status).toBe(201)
      expect(
        (await acme.mint('web', { body: { spec: { preconditions: { resourceVersion: '1' } } } })).status,
      ).toBe(409)
      expect((await acme.mint('web', { as: 'viewer' })).status).toBe(403)
      expect(await acme.secret('web')).toEqual(before)
    })

    test('shows an existing password as Migrated, and a removed one as NotIssued', async () => {
      const acme = await tenant()
      const origin = async () => (await acme.get('web')).body.status.password.origin
      await declare(acme, 'web', { stringData: { username: 'web', password: 'old' } })
      expect(await origin()).toBe('Migrated')
      await acme.mint('web')
      await acme.admin.change(acme.secretPath('web'), ({ data }) =>
        Object.assign(data, { password: btoa('old') }),
      )
      expect((await acme.get('web')).body.status.password).toEqual({
        origin: 'Migrated',
        changedOutside: true,
        message: expect.stringContaining('replaced from outside'),
      })
      await acme.admin.change(acme.secretPath('web'), ({ data }) => delete data.password)
      expect(await origin()).toBe('NotIssued')
    })

    test.each(['bcrypt', 'apr1', 'sha512-crypt'])(
      'gets one htpasswd line in %s, also after a rename',
      async (format) => {
        const acme = await tenant()
        await declare(acme, 'site', { ...HTPASSWD, says: { ...HTPASSWD.says, format } })
        await acme.mint('site')
        await acme.admin.change(acme.secretPath('site'), ({ metadata }) =>
          Object.assign(metadata.annotations, { [`${KEY}username`]: 'new' }),
        )
        const { body, headers } = await acme.mint('site')
        const { data } = await acme.secret('site')
        expect([Object.keys(data), headers.get('warning')]).toEqual([
          ['users'],
          expect.stringContaining('also revokes the password in the line of user'),
        ])
        expect(accepts(/^new:(\$.+)\n$/.exec(decode(data.users))?.[1] ?? '', body.status.password)).toBe(true)
      },
    )

    test.each([
      ['the stored hash itself would log in', { says: { format: 'apr1' } }],
      ['only with the label cnpg.io/reload', {}],
      ['Traefik accepts exactly one', { ...HTPASSWD, stringData: { realm: 'x' } }],
      [
        'the next kubectl apply undoes this',
        {
          annotations: {
            'kubectl.kubernetes.io/last-applied-configuration': '{"stringData":{"password":""}}',
          },
        },
      ],
      [
        'the next kubectl apply erases',
        { annotations: { 'kubectl.kubernetes.io/last-applied-configuration': '{"data":null}' } },
      ],
    ])('is minted with a warning: %s', async (warning, more) => {
      const acme = await tenant()
      await declare(acme, 'web', more)
      const { status, headers } = await acme.mint('web')
      expect([status, headers.get('warning')]).toEqual([201, expect.stringContaining(warning)])
    })

    test.each([
      [404, 'format must be one of', { says: {} }],
      [404, 'format must be one of', { says: { format: 'scram' } }],
      [404, 'needs the key username', { type: 'Opaque', stringData: {} }],
      [404, 'control character', { stringData: { username: 'web\n' } }],
      [404, 'differ', { says: { format: 'sha256', username: 'other' } }],
      [404, 'its type must be', { type: 'example.org/other' }],
      [404, 'belongs to a HelmRelease', { says: { format: 'sha256', 'release-uid': 'gone' } }],
      [404, 'needs the type Opaque', { says: HTPASSWD.says }],
      [404, 'one of the formats bcrypt', { ...HTPASSWD, says: { ...HTPASSWD.says, format: 'plaintext' } }],
      [404, 'must not contain ":"', { ...HTPASSWD, says: { ...HTPASSWD.says, username: 'root:x' } }],
      [404, 'must name a key', { ...HTPASSWD, says: { ...HTPASSWD.says, 'htpasswd-key': 'a/b' } }],
      [409, 'use the format scram-sha-256', { labels: CNPG, says: { format: 'bcrypt' } }],
      [409, 'immutable', { immutable: true }],
    ])('is rejected with %i: %s', async (code, words, more) => {
      const acme = await tenant()
      const before = await declare(acme, 'orders.web', more)
      expect((await acme.mint('orders.web')).body).toMatchObject({
        code,
        message: expect.stringContaining(words),
      })
      expect(await acme.secret('orders.web')).toEqual(before)
    })

    test('is never created by minting, and one without the label looks like a missing one', async () => {
      const acme = await tenant()
      const { body } = await acme.mint('orders.web')
      expect(body).toMatchObject({
        code: 404,
        message: expect.stringMatching(
          /not found: check the name and the namespace.* no Secret "orders.web.account"/,
        ),
      })
      expect((await acme.mint('orders.web.account')).body.message).toContain('did you mean "orders.web"')
      const before = await declare(acme, 'orders.web', { labels: {} })
      expect((await acme.mint('orders.web')).body).toEqual(body)
      expect((await acme.list()).body.items).toEqual([])
      expect(await acme.secret('orders.web')).toEqual(before)
    })

    test.each([
      ['postgres', 404],
      ['undeclared', 404],
      ['web', 409],
    ])(
      'gives no access to the account %s of an application that a definition serves',
      async (username, code) => {
        const acme = await tenant()
        const name = `postgres-orders.${username}`
        const before = await declare(acme, name, {
          stringData: { username },
          says: { format: 'plaintext', origin: 'Revoked' },
        })
        await acme.release('Postgres', 'orders', { users: { web: {} } })
        expect([(await acme.mint(name)).status, (await acme.revoke(name)).status]).toEqual([code, code])
        expect(await acme.secret(name)).toEqual(before)
      },
    )

    test('may share its name with a HelmRelease that no definition serves', async () => {
      const acme = await tenant()
      await acme.release('Other', 'orders', {})
      await declare(acme, 'orders.web')
      expect((await acme.mint('orders.web')).status).toBe(201)
    })
  })
}
