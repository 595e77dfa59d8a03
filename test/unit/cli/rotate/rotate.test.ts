/** `mintonce rotate`, beside the real helper and the real function. `test/control-plane/leak.test.ts` adds real servers. */

import { describe, expect, test } from 'vitest'
import { CallError } from '../../../../controllers/k8s/call-error.ts'
import type { Secret } from '../../../../src/k8s/objects.ts'
import { LOOP_STEP } from '../../../sizes.ts'
import type { Anything } from '../../../support/kube.ts'
import { SimulatedController } from '../../controllers/logins/simulation/controller.ts'
import { checkReady } from '../../controllers/logins/simulation/promises.ts'
import type { World } from '../../controllers/logins/simulation/world.ts'
import { ASK, LEAKED, start, WAIT } from './terminal.ts'

const fails = (pattern: RegExp) => ({ code: 1, stderr: expect.stringMatching(pattern) })
const refuse = (status?: number) => () => Promise.reject(new CallError('refused', status))
const revision = (world: World) => world.login.status?.active?.revision

/** An application whose restart removes the old pods and starts no new one. */
async function startWithoutNewPods() {
  const started = await start()
  const { world, hooks, helper } = started
  world.isRolloutStuck = true
  hooks.duringPause = async () => {
    if (world.login.status?.restarts) world.pods = []
    await helper.reconcile()
  }
  return started
}

test('without flags, only requests a rotation', async () => {
  const { world, helper, run, old } = await start()
  expect(await run(ASK)).toEqual({ code: 0, stdout: 'asked Login shop/orders for a rotation', stderr: '' })
  expect(world.pair).toEqual(old)
  await helper.until('Delivered')
  expect(revision(world)).toBe(2)
})

describe('unequal users', () => {
  const warned = { code: 0, stderr: expect.stringMatching(/^warning: .*Only a has it\.$/) }

  test.for([ASK, WAIT])('prints a known difference once, with %j', async (options) => {
    const { world, helper, run } = await start()
    world.database.reported.unequalUsers = 'Only a has it.'
    await helper.reconcile()
    expect(await run(options)).toMatchObject(warned)
  })

  test('prints a difference that the Login reports only during the rotation', async () => {
    const { world, run } = await start()
    world.database.reported.unequalUsers = 'Only a has it.'
    expect(await run(WAIT)).toMatchObject(warned)
  })

  test('reads the accounts if the Login skips its checks', async () => {
    const { world, run } = await start({ spec: { rotation: { skipChecks: true } } })
    world.database.reported.unequalUsers = 'Only a has it.'
    expect(await run(ASK)).toMatchObject(warned)
  })
})

test('prints stored code that would block a revocation', async () => {
  const { world, helper, run } = await start()
  world.database.reported.blockingCode = 'the event cleanup'
  await helper.reconcile()
  expect(await run(ASK)).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/^warning: the event cleanup /),
  })
})

describe('--wait', () => {
  test.each([
    ['the timeout', 20_000, /^the password is rotated, but deployment\/orders has no ready pod yet/],
    [
      'the report of an outage',
      600_000,
      /^the password is rotated, but deployment\/orders has no ready pod after/,
    ],
  ])('fails if the restarted workload has no ready pod at %s', async (_, timeoutMs, message) => {
    const { world, run } = await startWithoutNewPods()
    const startedAt = world.now
    expect(await run({ ...WAIT, timeoutMs })).toMatchObject(fails(message))
    expect([revision(world), world.now - startedAt < 600_000]).toEqual([2, true])
  })

  test('waits for a new pod that is ready only after the rotation', async () => {
    const { world, helper, hooks, services, run } = await startWithoutNewPods()
    services.print = (line) => {
      if (!line.includes('Waiting for each workload')) return
      world.isRolloutStuck = false
      hooks.duringPause = () => helper.reconcile()
    }
    expect(await run(WAIT)).toMatchObject({ code: 0, stderr: '' })
    expect(world.isRolloutStuck).toBe(false)
  })

  test('prints each step once, and ignores a stale Ready condition', async () => {
    const { world, run, old } = await start({ spec: { rotation: { schedule: '@monthly', suspend: true } } })
    const { code, stdout } = await run(WAIT)
    expect(stdout.split('\n').slice(1)).toEqual([
      'WaitingForEngine: applying the new password',
      'WaitingForPods: waiting for the old pods to be replaced',
      'WaitingForEngine: revoking the old password',
      'Delivered: Secret orders holds the password of db/b',
    ])
    expect([code, world.database.works(old)]).toEqual([0, false])
    checkReady(world)
  })

  test('prints advice once a step takes unusually long', async () => {
    const { world, services, run } = await start()
    world.startPod()
    const startedAt = world.now
    const advisedAfterMs: number[] = []
    services.print = (line) =>
      void (line.includes('delete pod') && advisedAfterMs.push(world.now - startedAt))
    await run({ ...WAIT, timeoutMs: 120_000 })
    expect(advisedAfterMs.map((ms) => Math.floor(ms / 10_000) * 10)).toEqual([90])
  })

  test('prints advice when it times out during a routine step', async () => {
    const { world, run } = await start()
    world.startPod()
    expect((await run(WAIT)).stdout).toMatch(/to be replaced\nWaitingForPods: .*delete pod.*$/)
  })

  test('keeps waiting after an earlier rotation that has already delivered', async () => {
    const { world, helper, run } = await start()
    world.requestRotation()
    await helper.until('WaitingForPods')
    expect([(await run(WAIT)).code, revision(world)]).toEqual([0, 3])
    checkReady(world)
  })

  test('completes with the rotation of a later request', async () => {
    const { world, helper, hooks, run } = await start()
    hooks.duringPause = async () => {
      world.requestRotation()
      hooks.duringPause = () => helper.reconcile()
    }
    expect([(await run(WAIT)).code, revision(world)]).toEqual([0, 2])
  })

  test('with an invalid schedule, the rotation still finishes', async () => {
    const { world, run } = await start()
    world.edit({ rotation: { schedule: '0 0 31 2 *' } })
    expect(await run(WAIT)).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/Invalid: .*never fires/),
    })
  })

  test('fails with a warning if GitOps reverts the request', async () => {
    const { world, helper, hooks, run } = await start({ spec: { rotation: { request: 1 } } })
    const fieldsV1 = { 'f:spec': { 'f:rotation': { 'f:request': {} } } }
    Object.assign(world.login.metadata, { managedFields: [{ manager: 'kustomize-controller', fieldsV1 }] })
    hooks.duringPause = async () => {
      world.edit({ rotation: { request: 1 } })
      await helper.reconcile()
    }
    expect(await run(WAIT)).toMatchObject(fails(/kustomize-controller has set .*commit a new value/s))
  })

  test('does not blame a manifest for the request of import finish', async () => {
    const { world, run } = await start({ spec: { rotation: { request: 'import-1' } } })
    const fieldsV1 = { 'f:spec': { 'f:rotation': { 'f:request': {} } } }
    Object.assign(world.login.metadata, { managedFields: [{ manager: 'mintonce-import', fieldsV1 }] })
    expect(await run(WAIT)).toMatchObject({ code: 0, stderr: '' })
  })

  test('fails if the rotation is abandoned', async () => {
    const { world, helper, hooks, run } = await start()
    hooks.duringPause = async () => {
      await helper.reconcile()
      world.edit({ credentials: { namespace: 'db', names: ['a'] } })
      await helper.reconcile()
    }
    expect(await run(WAIT)).toMatchObject(fails(/given up/))
  })

  test('fails immediately if the Login requires manual intervention', async () => {
    const { world, run } = await start()
    world.putSecret({ ...(world.secret as Secret), immutable: true })
    expect(await run(WAIT)).toMatchObject({
      ...fails(/requires manual intervention/),
      stdout: expect.stringContaining('SecretUnusable: Secret orders is immutable'),
    })
  })

  test('reports that no Login controller is responding, and times out', async () => {
    const { hooks, run } = await start()
    hooks.duringPause = async () => undefined
    expect(await run(WAIT)).toMatchObject({
      ...fails(/timed out.*mintonce doctor/),
      stdout: expect.stringMatching(/rotation\nthe Login controller has not reported[^\n]*$/),
    })
  })

  test.each([
    [503, 0],
    [undefined, 0],
    [404, 1],
  ])('after a read that fails with %s, it exits with %i', async (status, code) => {
    const { helper, hooks, services, run } = await start()
    const { get } = services.logins
    let pauses = 0
    hooks.duringPause = () => {
      services.logins.get = ++pauses === 1 ? refuse(status) : get
      return helper.reconcile()
    }
    expect((await run(WAIT)).code).toBe(code)
  })

  test('does not follow another Login of the same name', async () => {
    const { world, hooks, run } = await start()
    hooks.duringPause = async () => {
      world.login = { ...world.login, metadata: { ...world.login.metadata, uid: 'other' } }
    }
    expect(await run(WAIT)).toMatchObject(fails(/created again/))
  })
})

describe('--leaked', () => {
  test.each([
    [['a', 'b'], 0],
    [['a', 'b'], 7],
    [['a'], 3],
  ])(
    'with the accounts %j, revokes every earlier password after each call of a rotation, while the Login controller makes %i calls for each call of the command',
    async (accounts, stride) => {
      let isRotating = true
      for (let calls = 1; isRotating; calls += LOOP_STEP) {
        const { world, helper, hooks, run } = await start({ accounts })
        world.requestRotation()
        for (let made = 1; made < calls && isRotating; made += 1) {
          await helper.step()
          if (!helper.isReconciling) helper.letWorldMove()
          isRotating = helper.isReconciling || helper.state?.reason !== 'WaitingForPods'
        }
        // This call has its effect, and the helper learns of it only later.
        await helper.step('late')
        const earlier = [...world.minted]
        hooks.beforeCall = async () => {
          for (let made = 0; made < stride; made += 1) await helper.step()
        }

        const { code, stdout, stderr } = await run(LEAKED)
        const story = [`after call ${calls}`, stdout, stderr, ...world.history].join('\n')
        expect(code, story).toBe(0)
        expect(earlier.filter(world.database.works), story).toEqual([])
        expect(world.database.works(world.pair), story).toBe(true)
      }
    },
  )

  test('revokes an old account that was removed from the spec', async () => {
    const { world, helper, run, old } = await start()
    world.isRolloutStuck = true
    world.edit({ credentials: { namespace: 'db', names: ['b', 'c'] } })
    await helper.until('WaitingForPods')
    const { stdout } = await run(LEAKED)
    expect(stdout).toContain('db/a revoked')
    expect(world.database.works(old)).toBe(false)
  })

  describe('if GitOps reverts the request', () => {
    async function revertAfter(reconciliations: number) {
      const { world, helper, hooks, run, old } = await start({ spec: { rotation: { request: 1 } } })
      const fieldsV1 = { 'f:spec': { 'f:rotation': { 'f:request': {} } } }
      Object.assign(world.login.metadata, { managedFields: [{ manager: 'argocd-controller', fieldsV1 }] })
      let pauses = 0
      hooks.duringPause = () => {
        if (pauses++ === reconciliations) world.edit({ rotation: { request: 1 } })
        return helper.reconcile()
      }
      const result = await run(LEAKED)
      expect(result.stderr).toMatch(/argocd-controller has set .* stays locked out/)
      expect(world.database.works(old)).toBe(false)
      return { world, result }
    }

    test('succeeds with one delivery if that has started', async () => {
      const { world, result } = await revertAfter(1)
      expect(result).toMatchObject({ code: 0, stdout: expect.stringMatching(/\nDelivered: .*db\/b$/) })
      expect(result.stderr).toMatch(/remove the field from your manifest$/)
      expect(revision(world)).toBe(2)
      checkReady(world)
    })

    test('otherwise reports the lockout, which a new value in Git ends', async () => {
      const { world, result } = await revertAfter(0)
      expect(result).toMatchObject(fails(/commit a new value.*may be locked out/s))
      world.edit({ rotation: { request: 2 } })
      await new SimulatedController(world).until('Delivered')
      checkReady(world)
    })
  })

  test('rotates beside an unlisted replica, and then exits 3', async () => {
    const { world, hooks, run, old } = await start()
    hooks.editCredential = ({ status }) => Object.assign(status, { hasUnlistedReplicas: true })
    const { code, stderr } = await run(LEAKED)
    expect([code, world.database.works(old), revision(world)]).toEqual([3, false, 2])
    expect(stderr).toMatch(/Sessions may survive on a replica/)
  })

  test('only warns if the workload is down at the end', async () => {
    const { run } = await startWithoutNewPods()
    expect(await run(LEAKED)).toMatchObject({
      code: 0,
      stderr: expect.stringMatching(/^warning: deployment\/orders has no ready pod/m),
    })
  })

  test('prints the warnings of a revocation', async () => {
    const { run } = await start()
    expect((await run(LEAKED)).stderr).toMatch(/^warning: db\/a: .*the old password works until/)
  })

  const UNREACHABLE = { unreachable: 'The server orders-0:3306 cannot be reached.' }
  const setWith = (engine: string, replicas: object) => ({
    metadata: { namespace: 'db', name: 'orders' },
    spec: { server: { engine } },
    status: { replicas },
  })

  test.each([
    [true, 'mariadb', UNREACHABLE],
    [true, 'mysql', UNREACHABLE],
    [false, 'mariadb', { unlisted: 1 }],
    [false, 'postgresql', UNREACHABLE],
  ])('warns of a lasting lockout (%s) if a %s AccountSet reports %j', async (warns, engine, replicas) => {
    const { services, run } = await start()
    services.logins.findAccountSetsOf = async () => [setWith(engine, replicas)]
    const { code, stderr } = await run(LEAKED)
    expect([code, /stays locked out.*\n.*orders-0:3306/.test(stderr)]).toEqual([0, warns])
  })

  test('revokes without waiting for that warning, but prints the warning first', async () => {
    const { world, hooks, helper, services, run, old } = await start()
    const lookup = Promise.withResolvers<readonly Anything[]>()
    services.logins.findAccountSetsOf = () => lookup.promise
    hooks.duringPause = async () => {
      if (!world.database.works(old)) lookup.resolve([setWith('mariadb', UNREACHABLE)])
      await helper.reconcile()
    }
    services.print = services.printError
    expect((await run(LEAKED)).stderr).toMatch(/^warning: .*stays locked out.*db\/a revoked/s)
  })

  test('does not require permission to list AccountSets', async () => {
    const { services, run } = await start()
    services.logins.findAccountSetsOf = refuse(403)
    expect(await run(LEAKED)).toMatchObject({ code: 0, stderr: expect.not.stringContaining('refused') })
  })

  test('reports a lockout only if no new password was delivered', async () => {
    const blocked = await start()
    blocked.world.putSecret({ ...(blocked.world.secret as Secret), immutable: true })
    expect(await blocked.run(LEAKED)).toMatchObject(fails(/may be locked out.* -n shop"$/))

    const delivered = await start()
    delivered.world.startPod()
    expect((await delivered.run(LEAKED)).stderr).not.toContain('locked out')
  })

  test('shows which pod blocks the rotation', async () => {
    const { world, run, old } = await start()
    world.startPod()
    expect(await run(LEAKED)).toMatchObject({
      ...fails(/timed out. The rotation continues/),
      stdout: expect.stringMatching(/WaitingForPods: .*kubectl -n shop delete pod/),
    })
    expect(world.database.works(old)).toBe(false)
  })

  const inSet = ({ spec }: Anything) => Object.assign(spec, { accountSet: 'orders' })
  test.each<[string, (credential: Anything) => unknown, RegExp]>([
    ['outside an AccountSet', () => undefined, /db\/a: .*open sessions stay/],
    ['in an AccountSet', inSet, /db\/a: the old password is revoked and its sessions are terminated/],
    [
      'behind a pooler',
      (credential) => inSet(credential) && Object.assign(credential.status, { clientHost: 'pooler:6432' }),
      /db\/a: .*sessions on the server are terminated\. If pooler:6432 is a connection pooler, restart it/,
    ],
  ])('reports the state of the sessions %s', async (_name, edit, line) => {
    const { hooks, run } = await start()
    hooks.editCredential = edit
    expect(await run(LEAKED)).toMatchObject({ code: 0, stdout: expect.stringMatching(line) })
  })

  test('exits 3 if allowOpenSessions has left the sessions open', async () => {
    const { hooks, run } = await start()
    hooks.editCredential = (credential) =>
      inSet(credential) && Object.assign(credential.status, { keepsSessions: true })
    expect(await run(LEAKED)).toMatchObject({ code: 3, stderr: expect.stringMatching(/open sessions stay/) })
  })

  test('counts the lock of a deleted AccountSet as a revocation', async () => {
    const { hooks, run } = await start()
    hooks.editCredential = (credential) => {
      inSet(credential)
      if (credential.metadata.name !== 'a') return
      const conditions = [{ type: 'Applied', status: 'False', reason: 'AccountSetMissing', message: 'why' }]
      Object.assign(credential.status, { conditions, lockedAt: '2020-01-01T00:00:00Z' })
    }
    const { stdout, stderr } = await run(LEAKED)
    expect(stdout).toContain('db/a: access has ended')
    expect(stderr).not.toContain('may still work')
  })

  test('fails while a replica is unchecked, even if the account is applied', async () => {
    const { hooks, run } = await start()
    hooks.editCredential = (credential) =>
      inSet(credential) && Object.assign(credential.status, { uncheckedReplicas: ['standby:5432'] })
    const { code, stdout, stderr } = await run(LEAKED)
    expect(code).toBe(1)
    expect(stdout).toMatch(/db\/a: .*on the replica standby:5432/)
    expect(stderr).not.toContain('lock a user manually')
  })

  test.each([
    ['False', 'Pending', 1],
    ['False', 'Failed', 1],
    ['Unknown', 'NotReported', 3],
  ])('fails if a revocation stays %s/%s, even though the Login is ready', async (status, reason, code) => {
    const { world, hooks, run } = await start()
    hooks.editCredential = (credential) => {
      inSet(credential)
      if (credential.metadata.name === 'a')
        credential.status.conditions = [{ type: 'Applied', status, reason, message: 'why' }]
    }
    const result = await run(LEAKED)
    expect(result).toMatchObject({ code, stderr: expect.stringMatching(/db\/a may still work: .*why/) })
    expect(result.stdout).not.toMatch(/db\/a: the old password is revoked/)
    checkReady(world)
  })

  test('notices that a restore has brought the old password back', async () => {
    const { world, hooks, run } = await start()
    const id = world.login.status?.active?.id
    hooks.editCredential = ({ metadata, status }) =>
      metadata.name === 'a' && Object.assign(status.password, { id })
    expect(await run(LEAKED)).toMatchObject(fails(/db\/a may still work: something has restored/))
  })

  test("leaves another Login's account alone", async () => {
    const { hooks, run } = await start()
    hooks.editCredential = ({ metadata, spec }) =>
      metadata.name === 'b' && Object.assign(spec, { deliverTo: 'x/y' })
    const { stdout, stderr } = await run(LEAKED)
    expect(stdout).not.toContain('db/b revoked')
    expect(stderr).toContain('db/b was not revoked, because it does not belong to this Login')
  })

  const withoutConsent = ({ spec }: Anything) => delete spec.deliverTo

  test('does not revoke an account that the Login only lists', async () => {
    const { world, hooks, run } = await start()
    const other: Anything = await world.database.asAdministrator.mint(
      { namespace: 'db', name: 'c' },
      { force: true },
    )
    world.edit({ credentials: { namespace: 'db', names: ['c'] } })
    world.login = { metadata: world.login.metadata, spec: world.login.spec }
    hooks.editCredential = withoutConsent
    expect(await run(LEAKED)).toMatchObject({
      ...fails(/db\/c was not revoked, because it does not belong.*\nnothing was revoked/),
      stdout: '',
    })
    expect(world.database.isStored(other.value.status)).toBe(true)
  })

  test('revokes a delivered account that names no Login, and can be repeated', async () => {
    const { world, hooks, services, run, old } = await start()
    hooks.editCredential = withoutConsent
    const { setRequest } = services.logins
    services.logins.setRequest = refuse(503)
    expect(await run(LEAKED)).toMatchObject({ code: 1, stdout: 'db/a revoked' })
    services.logins.setRequest = setRequest
    expect(await run(LEAKED)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('db/a is already revoked'),
    })
    expect([world.database.works(old), world.database.works(world.pair)]).toEqual([false, true])
  })

  test.each<[string, (login: Anything) => Promise<unknown>, boolean]>([
    ['reports the same password', async (login) => login, false],
    ['cannot be read', refuse(403), false],
    ['has not delivered it', async ({ metadata, spec }) => ({ metadata, spec }), true],
    ['does not exist', refuse(404), true],
  ])(
    'revokes a recorded password only if the Login that the account names cannot own it: it %s',
    async (_name, readOther, isRevoked) => {
      const { world, hooks, services, run, old } = await start()
      hooks.editCredential = ({ metadata, spec }) =>
        metadata.name === 'a' && Object.assign(spec, { deliverTo: 'x/y' })
      services.logins.get = async ({ name }) => (name === 'y' ? readOther(world.login) : world.login)
      const { code, stderr } = await run(LEAKED)
      expect(world.database.isStored(old)).toBe(!isRevoked)
      expect([code, stderr.includes('Login x/y may be using its password')]).toEqual(
        isRevoked ? [0, false] : [1, true],
      )
    },
  )

  test('still requests the rotation after a failed revocation, and then fails', async () => {
    const { services, run } = await start()
    const { revoke } = services.mintonce
    services.mintonce.revoke = async (account) =>
      account.name === 'a' ? { ok: false, failure: { message: 'down' }, warnings: [] } : revoke(account)
    expect(await run(LEAKED)).toMatchObject({
      ...fails(/could not revoke db\/a: down\n.*the passwords of db\/a may still work/s),
      stdout: 'db/b revoked\nasked Login shop/orders for a rotation',
    })
  })

  test('without permission to patch, reports that the application is locked out', async () => {
    const { services, run } = await start()
    services.logins.setRequest = refuse(403)
    expect(await run(LEAKED)).toMatchObject(
      fails(/permission to patch.*runs: mintonce rotate orders -n shop$/s),
    )
  })

  test('without a Login, reports that nothing was revoked', async () => {
    const { services, run } = await start()
    services.logins.get = refuse(404)
    expect(await run(LEAKED)).toMatchObject(fails(/kubectl get logins -A.*nothing was revoked/s))
  })
})

describe("a Login that delivers an AccountSet's admin Secret", () => {
  const PROCEDURE = '"If a Login delivers the admin Secret" in docs/operations/leaked-passwords.md'
  const unreported = ({ status }: Anything) => {
    status.conditions = [{ type: 'Applied', status: 'Unknown', reason: 'NotReported', message: 'no engine' }]
  }

  async function startAdmin() {
    const started = await start({ accounts: ['a'] })
    started.services.logins.findAccountSetsUsing = async () => ['main']
    return started
  }

  test.each([ASK, WAIT, LEAKED])('is rejected before any change with %j', async (options) => {
    const { world, hooks, run, old } = await startAdmin()
    hooks.editCredential = unreported
    const { generation } = world.login.metadata
    const { code, stdout, stderr } = await run(options)
    expect([code, stdout]).toEqual([1, ''])
    expect(stderr).toContain('Secret shop/orders is the admin Secret of AccountSet main')
    expect(stderr).toContain(PROCEDURE)
    expect([world.login.metadata.generation, world.database.isStored(old)]).toEqual([generation, true])
  })

  test('is rejected if that same AccountSet would have to apply the password', async () => {
    const { hooks, run } = await startAdmin()
    hooks.editCredential = ({ metadata, spec }) => {
      metadata.namespace = 'shop'
      spec.accountSet = 'main'
    }
    expect(await run(ASK)).toMatchObject(fails(/nothing was changed/))
  })

  test('rotates with a warning if another operator applies the password', async () => {
    const { run } = await startAdmin()
    expect(await run(WAIT)).toMatchObject({ code: 0, stderr: expect.stringContaining(PROCEDURE) })
  })

  test('rotates with --force', async () => {
    const { world, hooks, run } = await startAdmin()
    hooks.editCredential = unreported
    expect([(await run({ ...WAIT, force: true })).code, revision(world)]).toEqual([0, 2])
  })

  test.each([
    [403, 0, /^warning: cannot check whether Secret shop\/orders .* list accountsets/],
    [503, 1, /^nothing was changed: cannot check .*--force/],
  ])('after a list of AccountSets that fails with %i, it exits with %i', async (status, code, stderr) => {
    const { hooks, services, run } = await startAdmin()
    services.logins.findAccountSetsUsing = refuse(status)
    expect(await run(ASK)).toMatchObject({ code: 0, stderr: '' })
    hooks.editCredential = unreported
    expect(await run(ASK)).toMatchObject({ code, stderr: expect.stringMatching(stderr) })
  })
})
