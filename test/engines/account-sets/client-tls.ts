/** What the server records and enforces about the TLS of clients. Kubernetes is in memory. */
import { describe, expect, test } from 'vitest'
import { TLS_MODE } from '../../../src/credentials/secret/tls.ts'
import type { AccountSpec } from '../../../src/k8s/crds/account-set.ts'
import { admits } from '../../support/databases/logins.ts'
import { newPassword } from '../../support/databases/server.ts'
import { createWorld } from '../../support/in-memory/operator-world.ts'
import type { Kit } from './kit.ts'

const UNSPECIFIED = { clientTLS: { mode: 'unspecified' } }
const VERIFY = { clientTLS: { mode: 'verify-full' } }
const INHERIT = { clientTLS: undefined }
const NO_TLS = { tls: { mode: 'disable' } }
const WEB = { name: 'web', deliverTo: 'shop/web' }

let sets = 0

/** Another call with the same `name` is the same AccountSet in a cluster that has none of its Secrets, and no status. */
async function createSet(kit: Kit, server: object, accounts: readonly AccountSpec[], name = `tls${++sets}`) {
  const world = createWorld([], name, () => kit.open())
  const userOf = (account: string) => `${name}_${account}`
  async function edit(fields: object, entries?: readonly AccountSpec[]): Promise<void> {
    world.edit({
      server: { ...world.set().spec.server, engine: kit.engine, ...fields },
      ...(entries && { accounts: entries.map((entry) => ({ username: userOf(entry.name), ...entry })) }),
    })
    await world.reconcile()
  }
  await edit(server, accounts)

  /** Applies a new password. Returns a function that lists the ways in which it logs in. */
  async function mint(account: string) {
    const password = newPassword()
    world.mint(account, {}, await kit.verifierOf(password))
    await world.reconcile()
    expect(world.user(account)).toMatchObject({ state: 'Applied' })
    const works = (usesTls: boolean) => admits(kit.server(), userOf(account), password, { usesTls })
    return async () => [
      ...((await works(true)) ? ['TLS'] : []),
      ...((await works(false)) ? ['plaintext'] : []),
    ]
  }
  const modeOf = (account: string) => world.secret(account).metadata.annotations[TLS_MODE]
  const repairs = () => world.set().status?.repairs
  return { ...world, name, userOf, edit, mint, modeOf, repairs }
}

/** Returns the name of another AccountSet's user, which has a password without TLS. */
async function createPlaintextUser(kit: Kit): Promise<string> {
  const former = await createSet(kit, UNSPECIFIED, [{ name: 'app' }])
  await former.mint('app')
  return former.userOf('app')
}

export function testInheritedTls(kit: Kit): void {
  describe('without any Secret or status, the ownership markers decide', () => {
    const accounts = [{ name: 'app' }]
    test.each([
      ['inherited TLS', [INHERIT], 'verify-full'],
      ['had no TLS', [UNSPECIFIED, INHERIT], undefined],
      ['had explicit TLS, and then inherited it', [VERIFY, INHERIT], 'verify-full'],
      ['inherited TLS until the operator lost it', [INHERIT, NO_TLS], undefined],
      ['inherited TLS again after an override', [INHERIT, UNSPECIFIED, INHERIT], 'verify-full'],
    ])('for clients that %s', async (_, [first = {}, ...later], mode) => {
      const before = await createSet(kit, first, accounts)
      await before.mint('app')
      for (const fields of later) await before.edit(fields)
      expect([before.modeOf('app'), before.repairs()]).toEqual([mode, undefined])

      const after = await createSet(kit, INHERIT, accounts, before.name)
      expect(after.modeOf('app')).toBe(mode)
      await after.mint('app')
      expect([after.modeOf('app'), after.set().status?.needsClientTLS]).toEqual([
        mode,
        mode ? undefined : true,
      ])
    })
  })

  describe('after an override is reverted', () => {
    const REVERT = { ...INHERIT, clientHost: undefined, tls: undefined }
    const JOBS = { name: 'jobs', deliverTo: 'shop/jobs' }
    const WITHOUT_TLS = [undefined, true]
    const tlsOf = (set: Awaited<ReturnType<typeof createSet>>) => [
      set.modeOf('web-a'),
      set.set().status?.needsClientTLS,
    ]

    test.each([UNSPECIFIED, { clientTLS: { mode: 'disable' } }, { clientHost: '127.0.0.1:5432' }])(
      'clients inherit TLS again, also if they have rotated under %j',
      async (override) => {
        const set = await createSet(kit, INHERIT, [WEB])
        await set.mint('web-a')
        await set.edit(override)
        expect(set.modeOf('web-a')).not.toBe('verify-full')
        const waysToLogIn = await set.mint('web-b')
        set.revoke('web-a')
        await set.reconcile()
        await set.edit(REVERT)
        expect([set.modeOf('web-b'), set.ready().reason, set.repairs()]).toEqual([
          'verify-full',
          'Applied',
          undefined,
        ])
        expect(await waysToLogIn()).toContain('TLS')
      },
    )

    test.each([
      ['was added', [WEB]],
      ['got its first password', [WEB, JOBS]],
    ])('nobody gets TLS if an application %s meanwhile', async (_, entries) => {
      const set = await createSet(kit, INHERIT, entries)
      await set.mint('web-a')
      await set.edit(UNSPECIFIED, [WEB, JOBS])
      const waysToLogIn = await set.mint('jobs-a')
      await set.edit(REVERT)
      expect([tlsOf(set), set.modeOf('jobs-a')]).toEqual([WITHOUT_TLS, undefined])
      expect(await waysToLogIn()).toContain('plaintext')
    })

    test('clients get no TLS from an edit of the mode of the operator, which needs no confirmation', async () => {
      const set = await createSet(kit, INHERIT, [WEB])
      await set.mint('web-a')
      await set.edit(NO_TLS)
      await set.edit(REVERT)
      expect(tlsOf(set)).toEqual(WITHOUT_TLS)
    })

    test('clients that never had TLS do not get it from an adopted user that had', async () => {
      const former = await createSet(kit, INHERIT, [{ name: 'app' }])
      await former.mint('app')
      const set = await createSet(kit, UNSPECIFIED, [WEB])
      await set.mint('web-a')
      await set.edit(REVERT, [WEB, { name: 'old', username: former.userOf('app'), adopt: true }])
      expect(tlsOf(set)).toEqual(WITHOUT_TLS)
    })
  })

  test('a new AccountSet that adopts a user with a password inherits no TLS', async () => {
    await kit.asAdmin(kit.createUser('tls_adopted', newPassword()))
    const set = await createSet(kit, INHERIT, [{ name: 'app', username: 'tls_adopted', adopt: true }])
    expect([set.modeOf('app'), set.set().status?.needsClientTLS]).toEqual([undefined, true])
  })

  test('it inherits none either if `adopt` is added after the user was rejected', async () => {
    const entry = { name: 'app', username: await createPlaintextUser(kit) }
    const set = await createSet(kit, INHERIT, [entry])
    expect(set.user('app').state).toBe('Failed')
    await set.edit({}, [{ ...entry, adopt: true }])
    expect([set.user('app').state, set.modeOf('app')]).toEqual(['Applied', undefined])
  })

  test('clients that use inherited TLS keep it when another user is adopted', async () => {
    const username = await createPlaintextUser(kit)
    const set = await createSet(kit, INHERIT, [{ name: 'app' }])
    await set.mint('app')
    await set.edit({}, [{ name: 'app' }, { name: 'old', username, adopt: true }])
    expect([set.user('old').state, set.modeOf('app')]).toEqual(['Applied', 'verify-full'])
  })

  test.each([
    [UNSPECIFIED, undefined],
    [INHERIT, 'verify-full'],
  ])('a user that is adopted from an AccountSet with %j keeps its TLS', async (server, mode) => {
    const former = await createSet(kit, server, [{ name: 'app' }])
    await former.mint('app')
    const set = await createSet(kit, INHERIT, [{ name: 'app', username: former.userOf('app'), adopt: true }])
    expect([set.user('app').state, set.modeOf('app')]).toEqual(['Applied', mode])
  })
}

export function testRequiredTls(kit: Kit): void {
  const [ONLY_TLS, BOTH] = [['TLS'], ['TLS', 'plaintext']]

  describe('REQUIRE SSL', () => {
    test.each([
      [INHERIT, ONLY_TLS],
      [{ clientTLS: { mode: 'require' } }, ONLY_TLS],
      [{ ...INHERIT, clientHost: 'proxysql' }, BOTH],
      [{ clientTLS: { mode: 'disable' } }, BOTH],
      [UNSPECIFIED, BOTH],
    ])('with %j, a new user accepts %j', async (server, ways) => {
      const set = await createSet(kit, server, [{ name: 'app' }])
      expect(await (await set.mint('app'))()).toEqual(ways)
    })

    test('is never added for a running application, but a new one gets it', async () => {
      const set = await createSet(kit, UNSPECIFIED, [WEB])
      const first = await set.mint('web-a')
      await set.edit(VERIFY, [WEB, { ...WEB, name: 'next' }, { name: 'other', deliverTo: 'shop/other' }])
      for (const user of ['web-a', 'web-b']) await kit.asAdmin(`DROP USER \`${set.userOf(user)}\``)
      await set.reconcile()
      expect(await first()).toEqual(BOTH)
      for (const account of ['web-b', 'next-a', 'next-b'])
        expect(await (await set.mint(account))()).toEqual(BOTH)
      expect(await (await set.mint('other-a'))()).toEqual(ONLY_TLS)
    })

    test('is copied to a replacement entry, even if clientHost has been set since', async () => {
      const set = await createSet(kit, VERIFY, [WEB])
      await set.mint('web-a')
      await set.edit({ clientHost: 'proxysql' }, [{ ...WEB, name: 'next' }])
      expect(await (await set.mint('next-b'))()).toEqual(ONLY_TLS)
    })

    test('is removed when TLS is turned off, and does not return', async () => {
      const set = await createSet(kit, INHERIT, [WEB])
      const active = await set.mint('web-a')
      set.revoke('web-b')
      await set.edit(UNSPECIFIED)
      const next = await set.mint('web-b')
      expect([await active(), await next(), set.repairs()]).toEqual([BOTH, BOTH, undefined])
      await set.edit(VERIFY)
      expect(await active()).toEqual(BOTH)
    })

    test('stays if an administrator has set or tightened it', async () => {
      const set = await createSet(kit, UNSPECIFIED, [{ name: 'manual' }])
      await set.edit(VERIFY, [{ name: 'manual' }, { name: 'strict' }])
      const [manual, strict] = [await set.mint('manual'), await set.mint('strict')]
      await kit.asAdmin(`ALTER USER ${set.userOf('manual')} REQUIRE SSL`)
      await kit.asAdmin(`ALTER USER ${set.userOf('strict')} REQUIRE X509`)
      await set.edit(UNSPECIFIED)
      expect([await manual(), await strict()]).toEqual([ONLY_TLS, []])
    })
  })
}
