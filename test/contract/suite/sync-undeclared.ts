import { describe, expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import type { Contract } from '../contract.ts'
import { createSyncing, landed, type Syncing } from '../syncing.ts'

const CREDENTIAL = 'mariadb-shop.app'
const MARK = 'credentials.cozystack.io/undeclared-since'
const BOTH = { app: {}, report: {} }
const ONE = { report: {} }

/** A shop with a minted `app`, deployed, which then no longer declares it. */
async function undeclared(acme: Syncing): Promise<Anything> {
  await acme.shop(BOTH)
  await acme.sync('mariadb-shop')
  expect((await acme.mint(CREDENTIAL)).status).toBe(201)
  await acme.report(landed)
  const before = await acme.secret(CREDENTIAL)
  await acme.declare(ONE)
  return before
}

export function syncUndeclared(context: Contract): void {
  const syncing = () => createSyncing(context)

  describe('a sync of a release that no longer declares an account', () => {
    test('leaves its Secret alone until Flux has applied the change', async () => {
      const acme = await syncing()
      const before = await undeclared(acme)
      const states: readonly ((release: Anything) => object)[] = [
        (release) => release.status,
        (release) => ({ ...landed(release), observedGeneration: release.metadata.generation - 1 }),
        (release) => ({ ...landed(release), conditions: notReady(release, 'False') }),
        (release) => ({ ...landed(release), conditions: notReady(release, 'Unknown') }),
      ]
      for (const state of states) {
        await acme.report(state)
        expect(await acme.counts()).toEqual({})
      }
      expect(await acme.secret(CREDENTIAL)).toEqual(before)
    })

    test('marks the Secret, and deletes it after the grace period', async () => {
      const acme = await syncing()
      const before = await undeclared(acme)
      await acme.report(landed)
      expect(await acme.counts()).toEqual({ Marked: 1 })
      const { metadata, data } = await acme.secret(CREDENTIAL)
      expect(metadata.annotations[MARK]).toMatch(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/)
      expect(data).toEqual(before.data)
      await expect.poll(acme.counts).toEqual({ Deleted: 1 })
      expect(await acme.secret(CREDENTIAL)).toBeUndefined()
      expect(await acme.secret('mariadb-shop.report')).toBeDefined()
      expect(await acme.counts()).toEqual({})
      // It is no new account to the engine: whoever knows a password of it keeps it until somebody mints.
      await acme.declare(BOTH)
      expect(await acme.counts()).toEqual({ Warnings: 1 })
      expect(await acme.secret(CREDENTIAL)).toBeUndefined()
    })

    test('keeps the Secret while the release is suspended or takes a value from it', async () => {
      const acme = await syncing()
      const before = await undeclared(acme)
      const path = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${acme.namespace}/helmreleases/mariadb-shop`
      const specs = [
        { suspend: true },
        { valuesFrom: [{ kind: 'Secret', name: `${CREDENTIAL}.account`, valuesKey: 'password' }] },
      ]
      for (const spec of specs) {
        await acme.admin.change(path, (release) => {
          const { suspend: _suspend, valuesFrom: _values, ...rest } = release.spec
          release.spec = { ...rest, ...spec }
        })
        await acme.report(landed)
        expect((await acme.counts()).Marked).toBeUndefined()
      }
      expect(await acme.secret(CREDENTIAL)).toEqual(before)
    })

    test('changes nothing if the account returns before Flux has applied the change', async () => {
      const acme = await syncing()
      const before = await undeclared(acme)
      expect(await acme.counts()).toEqual({})
      await acme.declare(BOTH)
      await acme.report(landed)
      expect(await acme.counts()).toEqual({})
      expect(await acme.secret(CREDENTIAL)).toEqual(before)
    })

    test('removes the mark and keeps the password if the account returns later', async () => {
      const acme = await syncing()
      const before = await undeclared(acme)
      await acme.report(landed)
      expect(await acme.counts()).toEqual({ Marked: 1 })
      await acme.declare(BOTH)
      expect(await acme.counts()).toEqual({ Adopted: 1 })
      const { metadata, data } = await acme.secret(CREDENTIAL)
      expect(data).toEqual(before.data)
      expect(metadata.annotations).toEqual(before.metadata.annotations)
      expect(metadata.uid).toBe(before.metadata.uid)
      await acme.report(landed)
      expect(await acme.counts()).toEqual({})
    })

    test('keeps the Secret while the values are malformed', async () => {
      const acme = await syncing()
      const before = await undeclared(acme)
      const path = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${acme.namespace}/helmreleases/mariadb-shop`
      for (const users of [['report'], 'report']) {
        await acme.admin.change(path, (release) => {
          release.spec.values.users = users
        })
        await acme.report(landed)
        expect(await acme.counts()).toEqual({ Warnings: 1 })
      }
      expect(await acme.secret(CREDENTIAL)).toEqual(before)
    })
  })
}

const notReady = (release: Anything, status: string): readonly object[] =>
  (Reflect.get(landed(release), 'conditions') as readonly object[]).map((condition) => ({
    ...condition,
    status,
  }))
