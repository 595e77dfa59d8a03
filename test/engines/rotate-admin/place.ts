/** An AccountSet on a real server, with a running operator and with Kubernetes in memory. */
import { expect } from 'vitest'
import { openSession } from '../../../cli/rotate-admin/servers/index.ts'
import { admits, isAlive } from '../../support/databases/logins.ts'
import { newPassword } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { createWorld, secretWith } from '../../support/in-memory/operator-world.ts'
import { type RunOptions, readAdminSecret, startRotation } from '../../support/in-memory/rotate-admin.ts'
import type { Kit } from '../account-sets/kit.ts'

let places = 0

/** Resets the password of the least-privilege admin user, which the tests share. */
export async function createPlace(kit: Kit, serverSpec: object = {}) {
  const { engine, host, port, tls } = kit.server().endpoint
  const firstPassword = newPassword()
  await kit.asAdmin(
    `ALTER USER mintonce ${kit.isPostgresql ? 'PASSWORD' : 'IDENTIFIED BY'} '${firstPassword}'`,
  )

  const username = `rotation${++places}`
  let opened = 0
  const world = createWorld([{ name: 'jane', username }], username, (endpoint) => {
    opened += 1
    return kit.open(endpoint)
  })
  const storeSecret = (values: Readonly<Record<string, string>>) =>
    world.store(secretWith('admin', { 'ca.crt': tls.ca ?? '', ...values }))
  storeSecret({ username: 'mintonce', password: firstPassword })
  world.edit({ server: { engine, host, port, adminSecret: 'admin', database: 'my_app', ...serverSpec } })

  async function settle(reconcile = world.reconcile): Promise<void> {
    const reasons: unknown[] = []
    await eventually('the AccountSet is ready', async () => {
      await reconcile()
      reasons.push(world.ready()?.reason)
      return world.ready()?.status === 'True' || reasons.includes('LoginRefused')
    })
    expect(reasons).not.toContain('LoginRefused')
  }

  /** The operator's first reconciliation must apply the revocation, whenever it last read the admin Secret. */
  async function expectRevokeWorks(reconcile = world.reconcile): Promise<void> {
    const password = newPassword()
    world.mint('jane', {}, await kit.verifierOf(password))
    await settle(reconcile)
    const session = await kit.connect(username, password)
    world.revoke('jane')
    await reconcile()
    expect(world.ready()?.reason).not.toBe('LoginRefused')
    expect(await admits(kit.server(), username, password)).toBe(false)
    await settle(reconcile)
    expect(await isAlive(session)).toBe(false)
  }

  const start = (options?: RunOptions) => startRotation(world, openSession, options)
  const secret = () => readAdminSecret(world)
  const works = (password = '', user = 'mintonce') => admits(kit.server(), user, password)

  return {
    world,
    firstPassword,
    /** How often an operator has opened the database. */
    opened: () => opened,
    storeSecret,
    secret,
    works,
    settle,
    start,
    expectRevokeWorks,
    rotate: (options?: RunOptions) => start(options).finished,

    /** Starts a run, and resolves when it has stalled at the step with this number. */
    async stallAt(stepNumber: number) {
      const [stalled, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
      let steps = 0
      const run = start({
        onStep() {
          if (steps++ !== stepNumber) return undefined
          stalled.resolve()
          return resumed.promise
        },
      })
      await Promise.race([
        stalled.promise,
        run.finished.then(({ output }) => Promise.reject(new Error(output))),
      ])
      return { ...run, resume: resumed.resolve }
    },

    /** The Secret's `password` is the only one that the server accepts. */
    async expectFinished(): Promise<void> {
      const { password, next, 'previous-1': previous } = secret()
      expect(next).toBeUndefined()
      expect([await works(password), await works(previous), await works(firstPassword)]).toEqual([
        true,
        false,
        false,
      ])
    },
  }
}
