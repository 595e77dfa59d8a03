/** Brings Logins and accounts into the states that must survive an upgrade or a rollback, and checks them afterward. */
import { expect } from 'vitest'
import type { Login } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import { credentialsIn } from '../operator.ts'
import { SOON } from '../stored-server.ts'
import {
  type Application,
  admits,
  delivered,
  expectRotated,
  loginPathOf,
  mint,
  readLoginReady,
  readLoginSecret,
  requestRotation,
  type Site,
} from './site.ts'

const CLAIM = 'delivery.credentials.cozystack.io/claim'

/** The passwords that were revoked, which must never work again. */
const revoked = new Map<Application, Login>()
export const revokedOf = (application: Application) => revoked.get(application) as Login

const readLoginStatus = async (application: Application) =>
  (await application.cluster.admin.get(loginPathOf(application))).status

export const untilReason = (application: Application, type: string, reason: string | undefined) =>
  expect
    .poll(
      async () =>
        (await readLoginStatus(application)).conditions.find((each: Anything) => each.type === type)?.reason,
      { ...SOON, message: `${type} of ${application.name}` },
    )
    .toBe(reason)

/** A new generation proves that the running controller has written the status, and not the one before it. */
export async function reconcile(application: Application): Promise<void> {
  await application.cluster.admin.change(loginPathOf(application), ({ spec }) => {
    spec.rotation = { ...spec.rotation, suspend: !spec.rotation?.suspend }
  })
  await expect.poll(() => readLoginReady(application), SOON).toBeDefined()
}

export async function expectLockedOut(application: Application): Promise<void> {
  await reconcile(application)
  expect(await readLoginReady(application), application.name).toMatchObject({ reason: 'Revoked' })
  expect(await readLoginSecret(application)).toEqual(revoked.get(application))
  await expect.poll(() => admits(application, revokedOf(application)), SOON).toBe(false)
}

export async function expectNewRequestRestores(application: Application): Promise<void> {
  await requestRotation(application)
  await expectRotated(application, revokedOf(application))
}

/** The command gives up before the end of the rotation, which goes on without it. */
async function reportLeak(application: Application): Promise<void> {
  revoked.set(application, await delivered(application))
  const line = `mintonce rotate -n shop ${application.name} --leaked --timeout=1s || true`
  expect(await application.cluster.run(line)).toContain('for a rotation')
}

/** Returns the name of the minted account. Without an operator, the delivery cannot get any further. */
async function startDelivery(application: Application): Promise<string> {
  const { cluster } = application
  await reportLeak(application)
  await untilReason(application, 'Ready', 'WaitingForEngine')
  const { metadata } = await cluster.admin.get(`/api/v1/namespaces/shop/secrets/${application.name}`)
  const { name, answers } = JSON.parse(metadata.annotations[CLAIM])
  expect(answers.revocations).not.toEqual([])
  const { status } = await cluster.admin.get(`${credentialsIn('db')}/${name}`)
  expect(status.password.origin).toBe('Minted')
  return name
}

const readGuest = ({ cluster, name }: Site) => cluster.admin.get(`${credentialsIn('db')}/${name}.guest`)

/** Revokes a password, and then restores its Secret from before that. */
export async function restoreRevoked(site: Site): Promise<void> {
  const { cluster } = site
  const path = `/api/v1/namespaces/db/secrets/${site.name}.guest.account`
  revoked.set(site, await mint(site, 'guest'))
  const { data, metadata } = await cluster.admin.get(path)
  await cluster.run(`kubectl revoke -n db ${site.name}.guest --wait`)
  await cluster.admin.change(path, (secret) => {
    secret.data = data
    secret.metadata.annotations = metadata.annotations
  })
  await expectStale(site)
}

/** The Secret gets a new version first, so that the result is that of the running operator. */
export async function expectStale(site: Site): Promise<void> {
  const { cluster } = site
  await cluster.admin.change(`/api/v1/namespaces/db/secrets/${site.name}.guest.account`, ({ metadata }) => {
    metadata.annotations['example.org/checked'] = crypto.randomUUID()
  })
  await expect
    .poll(() => readGuest(site), SOON)
    .toMatchObject({ status: { conditions: [{ reason: 'Stale' }] } })
  expect(await admits(site, revokedOf(site)), site.name).toBe(false)
}

/** Revokes the active account, as an administrator does to lock the application out. */
export async function lockOut(application: Application): Promise<void> {
  const { cluster } = application
  revoked.set(application, await delivered(application))
  const { name } = (await readLoginStatus(application)).active
  await cluster.run(`kubectl revoke -n db ${name} --wait`)
  const { status } = await cluster.admin.get(`${credentialsIn('db')}/${name}`)
  expect(status.history[0]).toMatchObject({ operation: 'Revoke', isRetirement: false })
  await expectLockedOut(application)
}

/**
 * Stops the operator, and leaves three deliveries after a leak unfinished. A GitOps tool reverts the request of
 * `reverted`, and an administrator revokes the new password of `overruled`.
 */
export async function interruptDeliveries({
  leaked,
  reverted,
  overruled,
}: Record<'leaked' | 'reverted' | 'overruled', Application>): Promise<void> {
  const { cluster } = leaked
  await requestRotation(reverted, 'from-git')
  await delivered(reverted)
  await cluster.stopOperator()

  const [, , minted] = await Promise.all([leaked, reverted, overruled].map(startDelivery))

  await requestRotation(reverted, 'from-git')
  await expect.poll(() => readLoginReady(reverted), SOON).toMatchObject({ reason: 'WaitingForEngine' })
  await cluster.run(`kubectl revoke -n db ${minted} --wait=0`)
  await untilReason(overruled, 'Ready', 'Revoked')
}
