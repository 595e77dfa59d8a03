/** What people do with passwords: minting, revoking, rotating, and restoring a backup. */
import { expect, vi } from 'vitest'
import type { Anything } from '../../../../support/kube.ts'
import { pathOf } from '../../manifests.ts'
import type { Password } from '../checker/passwords.ts'
import { accountsOf, LOGIN } from '../shape.ts'
import type { Action, Stage } from './event.ts'

export const PERSON = 'orders.jane'
export const TEAM = 'orders.analysts'

/** The command stops following a stalled rotation after this time. The rotation goes on. */
const TIMEOUT = '--timeout=25s'
/** The command cannot know about an outage that began just before it exited. */
const NOTICE_MS = 8000

export const pause =
  (seconds: number): Action =>
  ({ checker }) =>
    checker.waitFor(() => false, seconds)

async function isApplied({ application: { cluster, id } }: Stage, name: string): Promise<boolean> {
  const read = await cluster.mintonce.get({ namespace: id, name })
  return read.ok && read.value.status.conditions?.[0]?.reason === 'Applied'
}

/** Returns false if the change stays pending, as it does while the operator cannot reach the database. */
async function awaitApplied(stage: Stage, names: readonly string[]): Promise<boolean> {
  const areApplied = async () =>
    (await Promise.all(names.map((name) => isApplied(stage, name)))).every(Boolean)
  if (await areApplied()) return true
  return !stage.application.isOperatorCutOff() && stage.checker.waitFor(areApplied)
}

export const mint =
  (name: string, expirationSeconds?: number): Action =>
  async (stage) => {
    const { application, checker } = stage
    const minted = await application.cluster.mintonce.mint(
      { namespace: application.id, name },
      { expirationSeconds },
    )
    if (!minted.ok) throw new Error(minted.failure.message)
    const { username, password } = minted.value.status
    checker.passwords.add({ username, password, person: name })
    await awaitApplied(stage, [name])
  }

async function revokeAccount(stage: Stage, name: string, isCovered: (password: Password) => boolean) {
  const { application, checker } = stage
  const markApplied = await checker.passwords.beforeRevocation(isCovered)
  const revoked = await application.cluster.mintonce.revoke({ namespace: application.id, name })
  if (!revoked.ok) throw new Error(revoked.failure.message)
  if (await awaitApplied(stage, [name])) markApplied()
}

export const revoke =
  (name: string): Action =>
  (stage) =>
    revokeAccount(stage, name, ({ person }) => person === name)

/** Revokes the passwords of these people and of the application at once, and asserts that the operator applies all of it. */
export const revokeAll =
  (...people: readonly string[]): Action =>
  async (stage) => {
    await Promise.all([rotateLeaked, ...people.map(revoke)].map((action) => action(stage)))
    expect(await awaitApplied(stage, [...people, ...accountsOf(stage.application.shape)])).toBe(true)
  }

/** As `kubectl revoke` does. It needs users with one password each. */
export const revokeActiveAccount: Action = (stage) => {
  const { username } = new URL(stage.application.readUri())
  const name = username.replace(`${stage.application.id}-`, 'orders.')
  return revokeAccount(stage, name, (password) => password.username === username)
}

/** Waits until the mint service has revoked an expired password, and the operator has applied that. */
export const awaitExpiry =
  (name: string): Action =>
  async (stage) => {
    const { application, checker } = stage
    const markApplied = await checker.passwords.beforeRevocation(({ person }) => person === name)
    const hasExpired = await checker.waitFor(async () => {
      const read = await application.cluster.mintonce.get({ namespace: application.id, name })
      return read.ok && read.value.status.password.origin !== 'Minted'
    })
    expect(hasExpired).toBe(true)
    if (await awaitApplied(stage, [name])) markApplied()
  }

/** On a busy machine, the command can time out before the delivery, which the next action may depend on. */
async function awaitDelivery({ application, checker }: Stage): Promise<void> {
  if (application.isOperatorCutOff()) return
  await checker.waitFor(() => {
    const { reason, observedGeneration } = application.findCondition('Ready')
    const isCurrent = observedGeneration === application.findLogin().metadata.generation
    return isCurrent && !['WaitingForEngine', 'Revoked'].includes(reason)
  })
}

/** Runs `mintonce rotate`, whose last line must name a restarted workload that has no ready pod. */
async function runRotate(stage: Stage, flag: string): Promise<string> {
  const { application, checker, printed } = stage
  const downSince = new Map<string, number>()
  let hasExited = false
  const running = application.mintonce(`rotate ${LOGIN} ${flag} ${TIMEOUT}`).finally(() => {
    hasExited = true
  })
  const watching = checker.waitFor(() => {
    for (const { name, isRestarting, pods } of hasExited ? [] : checker.readTruths()) {
      if (!isRestarting || pods.some(({ isReady }) => isReady)) downSince.delete(name)
      else downSince.set(name, downSince.get(name) ?? Date.now())
    }
    return hasExited
  }, Number.POSITIVE_INFINITY)
  const exiting = running.then((finished) => ({
    ...finished,
    exitedAt: Date.now(),
    pods: application.kubelet.describePods(),
  }))
  const [{ code, stdout, stderr, exitedAt, pods }] = await Promise.all([exiting, watching])

  printed.push(stdout, stderr)
  const lastLine = stderr.trim().split('\n').at(-1) ?? ''
  checker.note(`rotate ${flag} has exited with ${code}: ${lastLine}`)
  // On a busy machine, the command may time out before the delivery. It then warns of a lockout without naming a workload.
  const warnsOfLockout = code !== 0 && lastLine.includes('the application may be locked out')
  for (const [name, since] of warnsOfLockout ? [] : downSince) {
    const isDown = exitedAt - since > NOTICE_MS && !pods.some((pod) => pod.workload === name && pod.isReady)
    if (isDown && !(lastLine.includes(name) && /(has|have) no ready pod/.test(lastLine)))
      checker.violate(2, `the last line of rotate ${flag} does not report that ${name} is down: ${lastLine}`)
  }
  if (code !== 0) await awaitDelivery(stage)
  return stdout
}

export const rotate: Action = (stage) => runRotate(stage, '--wait')

export const rotateLeaked: Action = async (stage) => {
  const accounts = accountsOf(stage.application.shape)
  const markApplied = await stage.checker.passwords.beforeRevocation(({ person }) => !person)
  const output = await runRotate(stage, '--leaked')
  for (const name of accounts) expect(output).toMatch(new RegExp(`${name} (is already )?revoked`))
  if (await awaitApplied(stage, accounts)) markApplied()
}

const BACKED_UP = ['credentials.cozystack.io/account', 'delivery.credentials.cozystack.io/login']

/** Backs up the Secrets, takes the actions, and returns the backup. */
async function backUpBefore(stage: Stage, actions: readonly Action[]): Promise<readonly Anything[]> {
  const { id, cluster } = stage.application
  const { items } = await cluster.admin.get(`/api/v1/namespaces/${id}/secrets`)
  for (const action of actions) await action(stage)
  return items.filter(({ metadata }: Anything) => BACKED_UP.some((label) => metadata.labels?.[label]))
}

/** As the manual does. */
async function restore({ application, checker }: Stage, secrets: readonly Anything[]): Promise<void> {
  checker.note(`restoring the Secrets ${secrets.map(({ metadata }) => metadata.name).join(', ')}`)
  for (const { metadata, type, data } of secrets) {
    const { uid: _uid, resourceVersion: _version, managedFields: _fields, ...kept } = metadata
    await application.apply({ apiVersion: 'v1', kind: 'Secret', metadata: kept, type, data }, 'restore')
  }
}

export const restoreAcross =
  (...actions: readonly Action[]): Action =>
  async (stage) => {
    await restore(stage, await backUpBefore(stage, actions))
    await pause(10)(stage)
  }

const isLoginSecret = ({ metadata }: Anything): boolean => metadata.name === LOGIN

export const restoreOnlyAccountsAcross =
  (...actions: readonly Action[]): Action =>
  async (stage) => {
    const backup = await backUpBefore(stage, actions)
    await restore(
      stage,
      backup.filter((secret) => !isLoginSecret(secret)),
    )
    await pause(10)(stage)
  }

/** The Login controller reacts to the restored accounts before its own Secret is restored. */
export const restoreAccountsFirstAcross =
  (...actions: readonly Action[]): Action =>
  async (stage) => {
    const backup = await backUpBefore(stage, actions)
    await restore(
      stage,
      backup.filter((secret) => !isLoginSecret(secret)),
    )
    await vi.waitUntil(() => !stage.application.isDelivered(), { timeout: 120_000, interval: 20 })
    await restore(stage, backup.filter(isLoginSecret))
    await pause(10)(stage)
  }

/** Asserts that the Login finishes a rotation or a repair without a request. */
export const awaitDelivered: Action = async ({ application, checker }) =>
  expect(await checker.waitFor(application.isDelivered, 120)).toBe(true)

/** Waits until every workload has served with the new password for long enough. */
export const awaitServed: Action = async ({ application, checker }) =>
  expect(await checker.waitFor(() => application.findLogin().status.restarts === undefined, 120)).toBe(true)

/** Asserts a reason of `Degraded` that the four rules allow, but do not require. */
export const awaitDegraded =
  (reason: string): Action =>
  async ({ application, checker }) =>
    expect(
      await checker.waitFor(() => application.findCondition('Degraded')?.reason === reason, 120),
      reason,
    ).toBe(true)

/** Makes the controller review the pods, as its next resync would. */
export const resyncLogin: Action = ({ application: { patch, findLogin } }) =>
  patch(pathOf(findLogin()), { spec: { rotation: { suspend: true } } }, 'merge')

/** On a busy machine, `rotate` alone can return while the old password is still in use. */
export const completeRotation: Action = async (stage) => {
  await rotate(stage)
  await awaitDelivered(stage)
}

export const deleteAccountSecrets: Action = ({ application: { id, remove } }) =>
  remove(`/api/v1/namespaces/${id}/secrets?labelSelector=${BACKED_UP[0]}`)

export const deleteLoginSecret: Action = async ({ application: { id, remove, readUri }, checker }) => {
  const before = readUri()
  await remove(`/api/v1/namespaces/${id}/secrets/${LOGIN}`)
  await checker.waitFor(() => ![before, ''].includes(readUri()), 30)
}
