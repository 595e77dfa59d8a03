import { setTimeout as sleep } from 'node:timers/promises'
import { describe, expect, test } from 'vitest'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'
import { sized } from '../../support/soak.ts'
import type { Contract } from '../contract.ts'
import { contentOf, historyIn, platformWrites, secretOf, templatesOf } from '../template-controller.ts'
import type { Tenant } from '../tenant.ts'

const WEB = 'postgres-orders.web'

export const render = (acme: Tenant, spec: object = {}, name = WEB) =>
  acme.admin.create(templatesOf(acme), {
    apiVersion: 'cozystack.io/v1alpha1',
    kind: 'CredentialTemplate',
    metadata: { name, annotations: { 'meta.helm.sh/release-name': 'postgres-orders' } },
    spec: {
      username: 'web',
      format: { name: 'sha256' },
      secret: { labels: { 'cnpg.io/reload': 'true' } },
      ...spec,
    },
  })

export function templates({ tenant, backend }: Contract): void {
  describe('a CredentialTemplate', () => {
    test('gets exactly the Secret that the platform writes, and an Event on its application', async () => {
      const acme = await tenant()
      await acme.release('Postgres', 'orders', {})
      const template = await render(acme)
      const { body } = await acme.mint(WEB)
      const secret = await acme.secret(WEB)
      expect(accepts(decode(secret.data.password), body.status.password)).toBe(true)
      expect(contentOf(secret)).toEqual(secretOf(template, secret.data.password, historyIn(secret)))
      expect((await acme.list()).body.items).toMatchObject([
        { spec: { user: 'web' }, status: { password: { origin: 'Minted', id: body.status.id } } },
      ])
      await expect.poll(acme.events).toMatchObject([{ regarding: { kind: 'Postgres', name: 'orders' } }])
    })

    test('can be minted without a release, and is a Credential only once it has a Secret', async () => {
      const acme = await tenant()
      await render(acme)
      expect([(await acme.get(WEB)).status, (await acme.list()).body.items]).toEqual([404, []])
      expect((await acme.mint(WEB)).status).toBe(201)
      expect((await acme.list()).body.items).toMatchObject([{ metadata: { name: WEB } }])
    })

    test('takes over the Secret of a definition in place, with its history', async () => {
      const acme = await tenant()
      await acme.release('Postgres', 'orders', { users: { web: {} } })
      await acme.mint(WEB)
      const { uid } = (await acme.secret(WEB)).metadata
      const template = await render(acme)
      expect((await acme.revoke(WEB)).status).toBe(201)
      const secret = await acme.secret(WEB)
      expect(historyIn(secret)).toMatchObject([{ operation: 'Revoke' }, { operation: 'Mint' }])
      const { annotations, ownerReferences } = secretOf(template, '', historyIn(secret)).metadata
      expect(secret.metadata).toEqual(expect.objectContaining({ uid, annotations, ownerReferences }))
    })

    test.each<[string, (secret: Anything) => unknown]>([
      ['controlled by CredentialTemplate "other"', () => undefined],
      ['lacks the label', ({ metadata }) => Object.assign(metadata, { ownerReferences: [], labels: {} })],
      [
        'another username',
        ({ metadata, data }) => [
          delete metadata.ownerReferences,
          Object.assign(data, { username: btoa('x') }),
        ],
      ],
      [
        'its type',
        (secret) => [delete secret.metadata.ownerReferences, Object.assign(secret, { type: 'Opaque' })],
      ],
    ])('leaves any other Secret alone: %s', async (why, change) => {
      const acme = await tenant()
      await render(acme)
      const secret = secretOf(await render(acme, {}, 'other'), btoa('x'), [
        { operation: 'Mint', at: '', by: '' },
      ])
      secret.metadata.name = `${WEB}.account`
      change(secret)
      const before = await acme.admin.create(`/api/v1/namespaces/${acme.namespace}/secrets`, {
        apiVersion: 'v1',
        kind: 'Secret',
        ...secret,
      })
      expect((await acme.mint(WEB)).body).toMatchObject({
        code: 409,
        message: expect.stringMatching(`${why}.*has to remove it`),
      })
      expect(await acme.secret(WEB)).toEqual(before)
    })

    test.each([
      ['spec.bucketAccess', { bucketAccess: { bucketClaimName: 'a' } }],
      ['spec.format.name', { format: { name: 'argon2' } }],
      ['spec.username', { username: '' }],
    ])('is rejected because of its %s', async (field, spec) => {
      const acme = await tenant()
      await render(acme, spec)
      expect((await acme.mint(WEB)).body).toMatchObject({
        code: 422,
        message: expect.stringContaining(field),
      })
      expect(await acme.secret(WEB)).toBeUndefined()
    })

    test.each([
      ["a bucket's key", { bucketAccess: { bucketClaimName: 'a' }, format: { name: 'plaintext' } }, 'Zx9'],
      ['a value that only looks like a password', { format: { name: 'md5' } }, '0f9'],
      ['a value that only looks like a SHA-256 hash', { format: { name: 'blake3' } }, '0f9', 64],
    ])('does not claim to revoke %s', async (_, spec, characters, length = 32) => {
      const acme = await tenant()
      const history = [{ operation: 'Mint', at: '2026-10-01T08:00:00Z', by: 'platform' }]
      const secret = secretOf(await render(acme, spec), btoa(''.padEnd(length, characters)), history)
      const before = await acme.admin.create(`/api/v1/namespaces/${acme.namespace}/secrets`, {
        apiVersion: 'v1',
        kind: 'Secret',
        ...secret,
      })
      expect((await acme.revoke(WEB)).status).toBe(422)
      expect(await acme.secret(WEB)).toEqual(before)
    })

    test("gets a new id with each write, the platform's too, and can be revoked when it has become invalid", async () => {
      const acme = await tenant()
      const template = await render(acme)
      const ids = [(await acme.mint(WEB)).body.status.id, (await acme.mint(WEB)).body.status.id]
      const { password } = await platformWrites(backend().admin, acme, WEB, 'Mint')
      ids.push((await acme.get(WEB)).body.status.password.id)
      await acme.admin.change(`${templatesOf(acme)}/${WEB}`, ({ spec }) => delete spec.format)
      ids.push((await acme.revoke(WEB)).body.status.id)
      expect(new Set(ids.filter(Boolean)).size).toBe(4)
      const secret = await acme.secret(WEB)
      expect(accepts(decode(secret.data.password), password)).toBe(false)
      expect(contentOf(secret)).toEqual(secretOf(template, secret.data.password, historyIn(secret)))
    })

    test('checks preconditions.id, although its record does not store ids', async () => {
      const acme = await tenant()
      await render(acme)
      const revoke = (id: string) => acme.revoke(WEB, { body: { spec: { preconditions: { id } } } })
      const [first, second] = [await acme.mint(WEB), await acme.mint(WEB)]
      expect((await revoke(first.body.status.id)).body.details.causes[0].reason).toBe('PasswordReplaced')
      expect((await revoke(second.body.status.id)).status).toBe(201)
    })

    test("coexists with the platform's controller through many mints, revokes and changes", async () => {
      const acme = await tenant()
      await render(acme)
      const platform = (operation?: 'Mint' | 'Revoke') =>
        platformWrites(backend().admin, acme, WEB, operation)
      const ours = async (round: number) => {
        const { status, body } = await acme[round % 7 === 0 ? 'revoke' : 'mint'](WEB)
        expect([201, 409]).toContain(status)
        return { wrote: status === 201, password: body.status.password }
      }
      const relabel = async (round: number) => {
        await acme.admin.change(`${templatesOf(acme)}/${WEB}`, ({ spec }) =>
          Object.assign(spec.secret.labels, { round: `${round}` }),
        )
        return { ...(await platform()), wrote: false }
      }
      await platform()
      let before = await acme.secret(WEB)
      let won = 0
      for (let round = 0; round < sized({ usual: 30, soak: 100 }); round += 1) {
        const theirs = () =>
          round % 2 === 0 ? relabel(round) : platform(round % 5 === 0 ? 'Revoke' : 'Mint')
        const [we, they] = await Promise.all([ours(round), sleep((round % 9) * 3).then(theirs)])
        // Only a changed template gives the controller work, and only once.
        if (round % 2 === 0) await platform()
        expect((await platform()).wrote).toBe(false)

        const secret = await acme.secret(WEB)
        const history = historyIn(secret)
        const written = Number(we.wrote) + Number(they.wrote)
        expect(secret.metadata.uid).toBe(before.metadata.uid)
        expect(history.slice(written)).toEqual(historyIn(before).slice(0, 10 - written))
        const { password } = history[0].by === 'platform' ? they : we
        if (written === 0) expect(secret.data).toEqual(before.data)
        else if (history[0].operation === 'Mint')
          expect(accepts(decode(secret.data.password), password)).toBe(true)
        won += Number(we.wrote)
        before = secret
      }
      expect(won).toBeGreaterThan(0)
    })
  })
}
