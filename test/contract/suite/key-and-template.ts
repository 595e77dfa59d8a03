import { describe, expect, test } from 'vitest'
import { formats } from '../../../src/formats/index.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import type { Contract } from '../contract.ts'
import type { Tenant } from '../tenant.ts'
import { declare, KEY } from './self-declared.ts'

/** Another user's hash, which no write may touch. */
const GUEST = 'ab'.repeat(32)
const ACL = `user default off\nuser guest on #${GUEST}\nuser {username} on {value} ~* +@read\n`

const file = async (acme: Tenant, key = 'users.acl') => decode((await acme.secret('web')).data[key])
const shown = async (acme: Tenant) => (await acme.get('web')).body.status.password
const annotate = (acme: Tenant, name: string, value?: string) =>
  acme.admin.change(acme.secretPath('web'), ({ metadata }) => {
    metadata.annotations[KEY + name] = value
  })

export function keyAndTemplate({ tenant }: Contract): void {
  async function declared(says: object = {}, more: Anything = {}) {
    const acme = await tenant()
    const all = { format: 'redis-acl', key: 'users.acl', template: ACL, ...says }
    await declare(acme, 'web', { type: 'Opaque', says: all, ...more })
    return acme
  }
  /** Checks the text around the value, and returns the value. */
  async function valueIn(acme: Tenant, template = ACL, username = 'web') {
    const [before = '', after = ''] = template.replaceAll('{username}', username).split('{value}')
    const text = await file(acme)
    const value = text.slice(before.length, text.length - after.length)
    expect(text).toBe(before + value + after)
    return value
  }

  describe('the key and template annotations', () => {
    test('key without template stores the value under that key', async () => {
      const acme = await declared({ key: 'passwordHash', template: undefined })
      const { password, id } = (await acme.mint('web')).body.status
      expect(Object.keys((await acme.secret('web')).data).sort()).toEqual(['passwordHash', 'username'])
      expect(accepts(await file(acme, 'passwordHash'), password)).toBe(true)
      expect(await shown(acme)).toMatchObject({ origin: 'Minted', id })
    })

    test('a value in each format is rendered into the template and read back', async () => {
      const template = '{"ünï": {"{username}": "{value}", "$&": "{password} {} {{username}}"}}'
      const acme = await declared({ template })
      for (const { name: format } of [...formats.values()].filter((each) => !each.storesPlaintext)) {
        await annotate(acme, 'format', format)
        const { password, id } = (await acme.mint('web')).body.status
        expect(accepts(await valueIn(acme, template), password), format).toBe(true)
        expect(await shown(acme)).toEqual({
          origin: 'Minted',
          id,
          at: expect.any(String),
          by: expect.any(String),
        })
      }
    })

    test('a plaintext password is rendered into the template and read back', async () => {
      const acme = await tenant()
      await declare(acme, 'redis-s3', {
        type: 'Opaque',
        says: { format: 'plaintext', template: 'key={value}\n' },
      })
      const { password, id } = (await acme.mint('redis-s3')).body.status
      expect(decode((await acme.secret('redis-s3')).data.password)).toBe(`key=${password}\n`)
      expect((await acme.get('redis-s3')).body.status.password.id).toBe(id)
    })

    test('revoking before the first password is minted writes a locked file', async () => {
      const acme = await declared()
      const { id } = (await acme.revoke('web')).body.status
      expect(await valueIn(acme)).toMatch(/^#[0-9a-f]{64}$/)
      expect(await shown(acme)).toMatchObject({ origin: 'Revoked', id })
    })

    test.each(['mint', 'revoke'] as const)('an edit takes effect with the next %s', async (verb) => {
      const acme = await declared()
      const { id, password } = (await acme.mint('web')).body.status
      const edited = ACL.replace('+@read', '+@all')
      await annotate(acme, 'template', edited)
      await valueIn(acme)
      expect(await shown(acme)).toMatchObject({ id, message: expect.stringContaining('next mint or revoke') })
      await acme[verb]('web')
      expect(accepts(await valueIn(acme, edited), password)).toBe(false)
      expect(await shown(acme)).not.toHaveProperty('message')
    })

    test.each([
      ['template', undefined],
      ['template', 'broken'],
      ['format', 'typo'],
      ['key', 'another.acl'],
    ])('with %s changed to %s, revoking replaces the value in the old text', async (name, value) => {
      const acme = await declared()
      const { password } = (await acme.mint('web')).body.status
      await annotate(acme, name, value)
      expect(await shown(acme)).toMatchObject({ origin: 'Minted', message: expect.any(String) })
      expect((await acme.revoke('web')).status).toBe(201)
      const next = await valueIn(acme)
      expect([next, accepts(next, password)]).toEqual([expect.stringMatching(/^#[0-9a-f]{64}$/), false])
    })

    test('revoking invalidates a minted hash that was pasted into the template, or copied with its file', async () => {
      const acme = await declared()
      await acme.mint('web')
      const value = await valueIn(acme)
      await acme.admin.change(acme.secretPath('web'), ({ data, metadata }) => {
        metadata.annotations[`${KEY}template`] = `${ACL}user old on ${value}\n`
        for (const copy of 'abcdef') data[copy] = data['users.acl']
      })
      await acme.revoke('web')
      const files = Object.values<string>((await acme.secret('web')).data).map(decode)
      expect(files.filter((text) => text.includes(value))).toEqual([])
      expect(files.filter((text) => text.startsWith('user default off'))).toHaveLength(7)
    })

    test('revoking fails and leaves the file intact if both the template and the value are missing', async () => {
      const acme = await declared()
      await acme.mint('web')
      const before = await acme.admin.change(acme.secretPath('web'), ({ data, metadata }) => {
        metadata.annotations[`${KEY}template`] = undefined
        data['users.acl'] = btoa('user web on >chosen')
      })
      expect((await acme.revoke('web')).body).toMatchObject({
        code: 422,
        message: expect.stringContaining('add it again'),
      })
      expect(await acme.secret('web')).toEqual(before)
    })

    test('the expiry time still applies after the value moves to another key and a template', async () => {
      const acme = await declared({ key: undefined, template: undefined })
      const { expiresAt } = (await acme.mint('web', { body: { spec: { expirationSeconds: 3600 } } })).body
        .status
      await acme.admin.change(acme.secretPath('web'), ({ data, metadata }) => {
        Object.assign(metadata.annotations, { [`${KEY}key`]: 'file', [`${KEY}template`]: 'on {value}' })
        Object.assign(data, { file: btoa(`on ${atob(data.password)}`), password: undefined })
      })
      expect(await shown(acme)).toMatchObject({ expiresAt })
    })

    test('minting into another key locks the old file', async () => {
      const acme = await declared()
      const { password } = (await acme.mint('web')).body.status
      await annotate(acme, 'key', 'another.acl')
      expect((await acme.mint('web')).headers.get('warning')).toContain(
        'also revokes the password in the key users.acl',
      )
      expect(accepts(await valueIn(acme), password)).toBe(false)
    })

    test('editing the text keeps the ID and the expiry time, but replacing the value does not', async () => {
      const acme = await declared()
      const { id, expiresAt } = (await acme.mint('web', { body: { spec: { expirationSeconds: 3600 } } })).body
        .status
      const write = (text: string) =>
        acme.admin.change(acme.secretPath('web'), ({ data }) =>
          Object.assign(data, { 'users.acl': btoa(text) }),
        )
      await write(`# a comment\n${await file(acme)}`)
      expect(await shown(acme)).toMatchObject({ id, expiresAt, message: expect.stringContaining('differs') })
      await write(`user web on #${GUEST}\n`)
      expect(await shown(acme)).toEqual({
        origin: 'Migrated',
        changedOutside: true,
        message: expect.stringContaining('replaced'),
      })
    })

    test('a template of 16 KiB is written', async () => {
      const template = ' {value}'.padStart(16_384, `${GUEST} ${'+/a'.repeat(400)} `)
      const acme = await declared({ template })
      const { id } = (await acme.mint('web')).body.status
      expect([await valueIn(acme, template), (await shown(acme)).id]).toEqual([expect.any(String), id])
    })

    test.each<[string, object, object?]>([
      ['at most 16384 bytes', { template: '{value} '.padEnd(16_385, ' ') }],
      ['exactly once', { template: '{password}' }],
      ['exactly once', { template: '{value} {value}' }],
      ['exactly once', { template: '' }],
      ['must not touch', { template: '0x{value}' }],
      ['must not touch', { template: '{value}{username}' }],
      ['other than username', { key: 'username' }],
      ['other than username', { key: '../a' }],
      ['do not combine', { 'htpasswd-key': 'users', format: 'apr1' }],
      ['XML element', { template: '<{username}>{value}</{username}>' }, { stringData: { username: 'a@b' } }],
      ['needs the type Opaque', {}, { type: 'kubernetes.io/basic-auth' }],
      ...['a on nopass', 'a"', 'a:b', '<a', '#a', '-a', '{value}', '$a', 'a\\'].map(
        (username): [string, object, object] => [
          'could change the structure',
          {},
          { stringData: { username } },
        ],
      ),
    ])('rejects invalid annotations with "%s": %#', async (words, says, more) => {
      const acme = await declared(says, more)
      const before = await acme.secret('web')
      expect((await acme.mint('web')).body).toMatchObject({
        code: 404,
        message: expect.stringContaining(words),
      })
      expect(await acme.secret('web')).toEqual(before)
    })
  })
}
