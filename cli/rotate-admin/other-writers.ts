/** Finds a tool that would write the old password back into the admin Secret, and so lock the operator out. */

import { LOGIN_LABEL } from '../../controllers/logins/secret/secret.ts'
import { textAt } from '../../src/core/json.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import {
  findKeyManagers,
  findWriterByManager,
  findWriters,
  readLastApplied,
  setsKey,
} from '../../src/k8s/secret-writers.ts'
import { FIELD_MANAGER } from './cluster.ts'
import { RotationError } from './error.ts'

/** The field managers of kubectl's imperative commands, which keep no copy. */
const MANUAL_EDITS = /^kubectl-(create|edit|patch|replace)$/

export function requireNoOtherWriter(secret: Secret, key: string): void {
  const name = `Secret "${secret.metadata.name}"`
  if (secret.immutable) throw new RotationError(`${name} is immutable. Create it again without that field`)
  const writer = findWriter(secret, key)
  if (writer === undefined) return
  throw new RotationError(
    `${name} is managed by ${writer}, which would restore the old password and lock the operator out. Move the admin credentials to a Secret that nothing else writes: see "Prerequisites" in docs/databases/admin-user.md`,
  )
}

/**
 * Returns a warning about the Secret's unknown owners and field managers. They may never write again, so they don't
 * stop a scheduled rotation.
 */
export function warnOfPossibleWriters(secret: Secret, key: string): string | undefined {
  const { metadata } = secret
  const owners = (metadata.ownerReferences ?? []).map(({ kind, name }) => `the ${kind} "${name}"`)
  const managers = findKeyManagers(secret, key)
    .filter(({ manager = '' }) => manager !== FIELD_MANAGER && !MANUAL_EDITS.test(manager))
    .map(({ manager }) => `the field manager "${manager}"`)
  const writers = [...owners, ...managers]
  if (writers.length === 0) return undefined
  return `Secret "${metadata.name}" may be managed by ${writers.join(' or ')}. If the Secret is overwritten or deleted, the only copy of the new password is lost. Back it up after this rotation, and see "Prerequisites" in docs/databases/admin-user.md`
}

function findWriter(secret: Secret, key: string): string | undefined {
  const { metadata } = secret
  const login = textAt(metadata.labels, LOGIN_LABEL)
  if (login !== undefined) return `the Login "${login}"`

  const controller = metadata.ownerReferences?.find((owner) => owner.controller)
  if (controller) return `the ${controller.kind} "${controller.name}"`

  const [tool] = findWriters(secret)
  if (tool) return tool.name
  if (setsKey(readLastApplied(secret), key)) return 'kubectl apply'

  const setter = findKeyManagers(secret, key).find(
    ({ manager, operation }) => operation === 'Apply' || findWriterByManager(manager),
  )
  return setter && `the field manager "${setter.manager}"`
}
