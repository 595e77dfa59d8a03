/**
 * The input of the search for obstacles (`obstacles.ts`). It is independent of its source, because the Login controller
 * and `mintonce check` run the same search.
 */
import { addressTemplates } from '../../../src/core/server-address.ts'
import type { LoginSpec } from '../../../src/k8s/crds/login.ts'
import type { Consumer } from '../consumers/consumers.ts'
import { ALL_KEYS } from '../consumers/uses.ts'
import { hasUsername } from '../secret/placeholders.ts'
import type { LastRotation } from './last-rotation.ts'

/** The input of the checks: a Login, its accounts and the consumers of its Secret. */
export interface RotationSetup {
  /** The namespace of the Login. Undefined if its manifest has none. */
  readonly namespace: string | undefined
  readonly secretName: string
  readonly spec: Pick<LoginSpec, 'secret' | 'restart' | 'overlapSeconds' | 'rotation'>
  /** The accounts in the spec. One without a `format` is assumed to need a username, unless `isUnknown` is set. */
  readonly accounts: readonly {
    readonly username: string
    readonly format?: string | undefined
    readonly address?: string | undefined
    /** The input of `check` or `doctor` does not declare the account, so it may share the other's username, or need none. */
    readonly isUnknown?: boolean
  }[]
  readonly consumers: readonly Consumer[]
  /** Keys that others have put into the Secret, and that contain the current password. */
  readonly staleKeys?: readonly string[]
  /** The `metadata` of the Secret, if it exists. */
  readonly secretMetadata?: unknown
  readonly lastRotation?: LastRotation | undefined
}

interface Templates extends Pick<RotationSetup, 'spec'> {
  readonly accounts: readonly { readonly address?: string | undefined }[]
}

/** The keys of the Secret whose values contain this field. Includes `ALL_KEYS`, to match a pod that takes every key. */
export function findKeysWith(
  field: 'username' | 'password',
  { spec, accounts }: Templates,
): ReadonlySet<string> {
  const templates = Object.entries({ ...addressTemplates(accounts[0]?.address), ...spec.secret?.data })
  const hasField = (text: string) => (field === 'username' ? hasUsername(text) : text.includes('{password}'))
  const rendered = templates.filter(([, text]) => hasField(text)).map(([key]) => key)
  return new Set([ALL_KEYS, field, ...rendered])
}
