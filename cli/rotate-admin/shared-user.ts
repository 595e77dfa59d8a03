/** Finds the AccountSets that log in as the same admin user with another Secret, which a rotation would lock out. */
import { CONFIRM_ADVICE } from '../../controllers/core/confirmation.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { RotationError } from './error.ts'

/** A status that predates the spec may describe another server or user, and proves nothing. */
const adminUserIdOf = ({ metadata, status }: AccountSet): string | undefined =>
  status?.observedGeneration === metadata.generation ? status?.adminUserId : undefined

/** Whether the operator has reached the same server, as the same user, for both AccountSets. */
export const sharesAdminUser = (own: AccountSet, other: AccountSet): boolean =>
  adminUserIdOf(own) !== undefined && adminUserIdOf(own) === adminUserIdOf(other)

/** Throws if one of the `neighbors`, which have another Secret, is known to have the same admin user. */
export function requireUnsharedUser(set: AccountSet, neighbors: readonly AccountSet[]): void {
  const names = neighbors
    .filter((other) => sharesAdminUser(set, other))
    .map(({ metadata }) => `"${metadata.name}"`)
  if (names.length === 0) return
  throw new RotationError(
    `nothing was changed: the rotation would lock out AccountSet ${names.join(', ')}, which has the same server and admin user in another Secret. Set its spec.server.adminSecret to ${set.spec.server.adminSecret}, or give it its own admin user. ${CONFIRM_ADVICE}. If you will update that Secret yourself, add --force`,
  )
}
