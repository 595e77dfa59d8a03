/** Definitions common to all account Secrets, regardless of how they are declared. */
import { textAt } from '../../core/json.ts'
import { ACCOUNT_LABEL } from '../../core/labels.ts'
import { decodeData } from '../../core/text.ts'
import type { Secret, StoredSecret } from '../../k8s/objects.ts'
import { mayBeKnown } from './origin.ts'
import type { AccountRecord } from './record.ts'

export const BASIC_AUTH = 'kubernetes.io/basic-auth'

/** The Secret that exists under an account's name, if any. Only `ours` is updated, and only a `leftover` is replaced. */
export type ExistingSecret =
  | { readonly is: 'absent' }
  | { readonly is: 'ours'; readonly secret: StoredSecret; readonly record: AccountRecord }
  | { readonly is: 'leftover'; readonly secret: StoredSecret; readonly record: AccountRecord }
  | { readonly is: 'foreign'; readonly secret: StoredSecret; readonly why: string; readonly advice?: string }

export const hasAccountLabel = ({ metadata }: Secret): boolean =>
  textAt(metadata.labels, ACCOUNT_LABEL) === 'true'

/** Returns the value of the key `username`, or undefined if it is missing or is not UTF-8. */
export const readUsername = (secret: Secret): string | undefined =>
  decodeData(textAt(secret, 'data', 'username'))

/** Whether somebody may know a leftover's password, so that replacing it deserves a warning. */
export const isKnown = (existing: ExistingSecret): boolean =>
  existing.is === 'leftover' && mayBeKnown(existing.secret)
