/** The keys and annotations that `mintonce rotate-admin` stores in an admin Secret. Existing Secrets depend on these names. */
import { textAt } from '../../../src/core/json.ts'
import { ACCOUNT_SETS } from '../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../src/k8s/objects.ts'

/** When the last rotation finished. */
export const ROTATED_AT = `${ACCOUNT_SETS.group}/admin-rotated-at`
/** Present only while a rotation is unfinished, so that `doctor` can report one without reading any password. */
export const ROTATION_STARTED_AT = `${ACCOUNT_SETS.group}/admin-rotation-started-at`

/** How many earlier passwords the Secret keeps. With a weekly rotation, they cover backups that are up to 35 days old. */
const KEPT_PASSWORDS = 5

/**
 * Names a key that accompanies a password key: `NAME` for the key `password`, and `KEY.NAME` for any other. The prefix is
 * needed because one Secret can hold the passwords of several users.
 */
const companionOf = (key: string, name: string): string => (key === 'password' ? name : `${key}.${name}`)

/** The key that holds the new password until it replaces the one in `key`. */
export const nextKeyOf = (key: string): string => companionOf(key, 'next')

/** The keys for the earlier passwords, newest first. The operator never tries them. */
export const previousKeysOf = (key: string): readonly string[] =>
  Array.from({ length: KEPT_PASSWORDS }, (_, index) => companionOf(key, `previous-${index + 1}`))

export interface PasswordTime {
  /** In milliseconds. */
  readonly at: number
  readonly source: 'rotation' | 'creation'
}

/** The time of the last rotation, or else that of the Secret's creation. */
export function readPasswordTime({ metadata }: Secret): PasswordTime | undefined {
  const rotatedAt = Date.parse(textAt(metadata.annotations, ROTATED_AT) ?? '')
  if (!Number.isNaN(rotatedAt)) return { at: rotatedAt, source: 'rotation' }
  const createdAt = new Date(metadata.creationTimestamp ?? '').getTime()
  return Number.isNaN(createdAt) ? undefined : { at: createdAt, source: 'creation' }
}
