import { hash as digest } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import type { Contract } from '../contract.ts'
import { CNPG, declare, HTPASSWD, KEY } from './self-declared.ts'

type Edit = (secret: Anything) => unknown

const POSTGRES = { labels: CNPG }
const GUEST = 'guest:$apr1$saltsalt$0123456789abcdefghijk.\n'
const saying = (words: string) => expect.stringContaining(words)
const annotate =
  (name: string, value?: string): Edit =>
  ({ metadata }) =>
    Object.assign(metadata.annotations, { [KEY + name]: value })
const rewrite =
  (change: (file: string) => string): Edit =>
  ({ data }) =>
    Object.assign(data, { users: btoa(change(atob(data.users))) })

export function outsideEdits({ tenant }: Contract): void {
  async function minted(manifest: object, name = 'web') {
    const acme = await tenant()
    await declare(acme, name, manifest)
    return {
      acme,
      first: (await acme.mint(name)).body.status,
      edit: (change: Edit) => acme.admin.change(acme.secretPath(name), change),
      read: async (key: string) => atob((await acme.secret(name)).data[key]),
      status: async () => (await acme.list()).body.items[0].status,
    }
  }

  describe('after an external edit', () => {
    test.each([
      ['another user', '', GUEST],
      ['CRLF, Latin-1, a comment and no final newline', '# web:\r\nj\xfcrgen:x\r\n\r\n', 'web2:y'],
    ])('minting and revoking change only their own line: %s', async (_, before, after) => {
      const { acme, first, edit, read, status } = await minted(HTPASSWD)
      await edit(rewrite((own) => before + own + after))
      expect((await status()).password).toMatchObject({ origin: 'Minted', id: first.id })
      for (const verb of ['mint', 'revoke'] as const) {
        const { body, headers } = await acme[verb]('web')
        const [, hash = ''] = /^web:(.+)$/m.exec(await read('users')) ?? []
        expect(await read('users')).toBe(`${before}web:${hash}\n${after.trimEnd()}\n`)
        expect(accepts(hash, body.status.password ?? first.password)).toBe(verb === 'mint')
        expect((await status()).password.id).toBe(body.status.id)
        expect(headers.get('warning')).toEqual(verb === 'mint' ? null : saying('also lists other users'))
      }
    })

    test('a removed line is reported, and revoking leaves the only remaining user alone', async () => {
      const { acme, edit, read, status } = await minted(HTPASSWD)
      await edit(rewrite(() => GUEST))
      const message = saying('removed from outside')
      expect(await status()).toMatchObject({
        password: { origin: 'NotIssued', message },
        conditions: [{ message }],
      })
      await acme.revoke('web')
      expect(await read('users')).toContain(`${GUEST}web:$apr1$`)
    })

    test.each<[string, object, Edit, string]>([
      ['a misspelt format', POSTGRES, annotate('format', 'scram'), 'format must be one of'],
      ['no format', POSTGRES, annotate('format'), 'format must be one of'],
      [
        'a format that the operator cannot take',
        POSTGRES,
        annotate('format', 'sha256'),
        'use the format scram',
      ],
      ['no username', POSTGRES, ({ data }) => delete data.username, 'needs the key username'],
      ['a stray htpasswd-key', POSTGRES, annotate('htpasswd-key', 'users'), 'needs the type Opaque'],
      ['a misspelt format of a file', HTPASSWD, annotate('format', 'apr'), 'format must be one of'],
      ['another htpasswd-key', HTPASSWD, annotate('htpasswd-key', 'auth'), 'in the key auth: mint again'],
      ['no htpasswd-key', HTPASSWD, annotate('htpasswd-key'), 'not to the key password'],
    ])(
      '%s is listed as a problem, and revoking replaces the minted value',
      async (_, manifest, change, words) => {
        const { acme, edit, status } = await minted(manifest)
        const { data } = await acme.secret('web')
        await edit(change)
        expect((await status()).password).toMatchObject({ origin: 'Minted', message: saying(words) })
        const table = await acme.list('', {
          headers: { Accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' },
        })
        expect(table.headers.get('warning')).toContain(words)
        // A caller repeats a revoke whose answer was lost.
        expect([(await acme.revoke('web')).status, (await acme.revoke('web')).status]).toEqual([201, 201])
        const after = (await acme.secret('web')).data
        const key = data.users ? 'users' : 'password'
        expect(after).toEqual({ ...data, [key]: saying(data[key].slice(0, 12)) })
        expect(after[key]).not.toBe(data[key])
        expect((await status()).password.origin).toBe('Revoked')
      },
    )

    test.each([POSTGRES, HTPASSWD])(
      'a Secret without its label supports only revocation',
      async (manifest) => {
        const { acme, edit } = await minted(manifest)
        const { data } = await edit(({ metadata }) => delete metadata.labels)
        const codes = [await acme.mint('web'), await acme.revoke('web'), await acme.revoke('web')]
        expect(codes.map(({ status }) => status)).toEqual([404, 201, 404])
        expect((await acme.secret('web')).data).not.toEqual(data)
      },
    )

    test('a Secret that a finalizer keeps can be revoked', async () => {
      const { acme, first, edit, read } = await minted(POSTGRES)
      await edit(({ metadata }) => Object.assign(metadata, { finalizers: ['example.org/hold'] }))
      await acme.admin.remove(acme.secretPath('web'))
      expect([(await acme.mint('web')).status, (await acme.revoke('web')).status]).toEqual([409, 201])
      expect(accepts(await read('password'), first.password)).toBe(false)
    })

    test.each(['mint', 'revoke'] as const)(
      'a renamed user is reported, and a %s request invalidates the old line',
      async (verb) => {
        const { acme, edit, read, status } = await minted(HTPASSWD)
        await edit(rewrite((own) => own + GUEST))
        await edit(annotate('username', 'root'))
        const { id, message } = (await status()).password
        expect([id, message]).toEqual([undefined, saying('not to the line of user "root"')])
        await acme[verb]('web')
        expect((await read('users')).match(/^\w+/gm)).toEqual(['guest', 'root'])
      },
    )

    test('revoking invalidates the old line of a renamed user, even if its hash was replaced', async () => {
      const { acme, edit, read } = await minted(HTPASSWD)
      await edit(rewrite(() => `web:chosen\n${GUEST}`))
      await edit(annotate('username', 'root'))
      await acme.revoke('web')
      expect((await read('users')).match(/^\w+/gm)).toEqual(['guest', 'root'])
    })

    test('revoking preserves a file in the password key after htpasswd-key is removed', async () => {
      const says = { ...HTPASSWD.says, 'htpasswd-key': 'password' }
      const { acme, edit, read } = await minted({ ...HTPASSWD, says, stringData: { password: GUEST } })
      await edit(annotate('htpasswd-key'))
      await acme.revoke('web')
      expect(await read('password')).toContain(`${GUEST}web:`)
    })

    test('a file that is too large to search is revoked, but not reported as Revoked', async () => {
      const { acme, first, read, status } = await minted({
        ...HTPASSWD,
        stringData: { users: GUEST.repeat(1001) },
      })
      await acme.revoke('web')
      expect(accepts((await read('users')).trim().split('web:')[1] ?? first.password, first.password)).toBe(
        false,
      )
      expect((await status()).password).toEqual({
        origin: 'Migrated',
        changedOutside: true,
        message: saying('too many to search'),
      })
    })

    test('a renamed database user is reported until its password is revoked', async () => {
      const { acme, edit, status } = await minted({ says: { format: 'plaintext' } }, 'mongodb-web')
      /** Percona's operator reports on the Secret itself. */
      async function revokeAs(username: string) {
        await edit(({ data }) => Object.assign(data, { username: btoa(username) }))
        const warning = (await acme.revoke('mongodb-web')).headers.get('warning')
        await edit(({ data, metadata }) => {
          metadata.annotations[`percona.com/db-${username}-hash`] = digest('sha256', atob(data.password))
        })
        const { password, conditions } = await status()
        return [warning, password.message, conditions[0].status]
      }
      const doubt = saying('may still log in')
      expect(await revokeAs('other')).toEqual([doubt, doubt, 'Unknown'])
      expect(await revokeAs('other')).toEqual([doubt, doubt, 'Unknown'])
      const onlyFormat = expect.stringMatching(/^299 - "this account uses the plaintext format[^"]*"$/)
      expect(await revokeAs('web')).toEqual([onlyFormat, undefined, 'True'])
    })

    test.each([
      ['removed', undefined, 201],
      ['replaced', btoa('chosen'), 404],
    ])('without the label, revoking a %s value (%s) returns %i', async (_, password, code) => {
      const { acme, edit } = await minted(POSTGRES)
      await edit(({ data, metadata }) => [delete metadata.labels, Object.assign(data, { password })])
      expect((await acme.revoke('web')).status).toBe(code)
    })

    test('a copy in another key is kept when minting, and gets a new verifier when revoking', async () => {
      const { acme, first, edit, read } = await minted(POSTGRES)
      await edit(({ data }) => Object.assign(data, { previous: data.password }))
      await acme.mint('web')
      expect(accepts(await read('previous'), first.password)).toBe(true)
      await acme.revoke('web')
      expect(await read('previous')).toMatch(/^SCRAM/)
      expect(accepts(await read('previous'), first.password)).toBe(false)
    })

    test.each(['web', 'postgres-orders.web'])(
      'a revoked password of %s that is restored is reported as Migrated',
      async (name) => {
        const { acme } = await minted(HTPASSWD)
        await acme.release('Postgres', 'orders', { users: { web: {} } })
        await acme.mint(name)
        const { data } = await acme.secret(name)
        await acme.revoke(name)
        await acme.admin.change(acme.secretPath(name), (secret) => Object.assign(secret, { data }))
        expect((await acme.get(name)).body.status.password).toEqual({
          origin: 'Migrated',
          changedOutside: true,
          message: saying('replaced from outside'),
        })
        expect((await acme.revoke(name)).headers.get('warning')).toContain('changed from outside')
      },
    )
  })
}
