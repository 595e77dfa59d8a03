/** What happens to the operator, and to the AccountSet and the Login in Git. */
import { expect, vi } from 'vitest'
import { pathOf } from '../../manifests.ts'
import { runDoctor, settle } from '../checker/verdict.ts'
import type { Action, Stage } from './event.ts'
import { pause } from './password-actions.ts'

/** The operator waits ten minutes before it revokes the password of a removed entry. A restart starts that time again. */
const REMOVAL_SECONDS = 30 * 60

export const restartOperator: Action = ({ application }) => application.cluster.restartOperator()

/** Sends SIGTERM as soon as the action has changed a Secret, which is usually before the operator has applied that. */
export const restartOperatorDuring =
  (action: Action): Action =>
  async (stage) => {
    const { id, cluster } = stage.application
    let hasChanged = false
    cluster.cache.listen('Secret', id, () => {
      hasChanged = true
    })
    const changed = vi.waitUntil(() => hasChanged, { timeout: 240_000, interval: 10 })
    await Promise.all([action(stage), changed.then(cluster.restartOperator)])
  }

export const deleteAccountSet: Action = ({ application: { remove, manifestOf } }) =>
  remove(pathOf(manifestOf('AccountSet')))

export async function applyManifests({ application: { apply, manifestOf } }: Stage): Promise<void> {
  await apply(manifestOf('AccountSet'))
  await apply(manifestOf('Login'))
}

/**
 * A wrong commit removes the Login and its entry, while the pods keep running. If Kubernetes accepts that, this waits for
 * whatever the operator does about it.
 */
export const pruneLoginAndEntry: Action = async (stage) => {
  const { apply, remove, manifestOf, cluster } = stage.application
  const set = manifestOf('AccountSet')
  await remove(pathOf(manifestOf('Login')))
  await apply({ ...set, spec: { ...set.spec, accounts: set.spec.accounts.slice(1) } }).catch((error) => {
    expect(error.message).toContain('removing the last entry')
  })
  await stage.checker.waitFor(async () => {
    const { metadata, status } = await cluster.admin.get(pathOf(set))
    const isRemoving = JSON.stringify(status.users).includes('has left the list')
    return status.observedGeneration === metadata.generation && !isRemoving
  }, REMOVAL_SECONDS)
  await pause(4)(stage)
  await settle(stage, 0)
}

/** Does nothing after a violation, whose report says more than a failed assertion. */
export const expectDoctorToReportEntry: Action = async (stage) => {
  if (stage.checker.violations.length > 0) return
  const problems = (await runDoctor(stage)).map(({ problem }) => problem)
  expect(problems).toContainEqual(expect.stringMatching(/the entry "web" .* has no Login/))
}
