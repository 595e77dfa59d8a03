import { isObject, own, parseJson, textAt } from '../../core/json.ts'
import { encodeData } from '../../core/text.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import type { Pending, PendingAccount } from './pending.ts'

/**
 * An annotation on the legacy Secret. Maps each rotated username to the pending Secret's UID, or to any text
 * for a manual rotation. It is written together with the password, so no account is rotated twice.
 */
const ROTATED = 'credentials.cozystack.io/rotated'

/** A malformed annotation counts as empty. */
export function rotatedIn({ metadata }: StoredSecret): ReadonlyMap<string, string> {
  const said = parseJson(textAt(metadata.annotations, ROTATED) ?? '')
  const entries = isObject(said) ? Object.entries(said) : []
  return new Map(entries.map(([username, by]) => [username, String(by)]))
}

/** Sets the new passwords, and marks their accounts as rotated. */
export function rotatedSecret(
  secret: StoredSecret,
  changed: readonly { readonly username: string; readonly key: string; readonly data: string }[],
  by: string,
): StoredSecret {
  const marks = new Map([...rotatedIn(secret), ...changed.map(({ username }) => [username, by] as const)])
  return {
    ...secret,
    metadata: {
      ...secret.metadata,
      annotations: {
        ...secret.metadata.annotations,
        [ROTATED]: JSON.stringify(Object.fromEntries([...marks].toSorted())),
      },
    },
    data: { ...secret.data, ...Object.fromEntries(changed.map(({ key, data }) => [key, data])) },
  }
}

/** The pending accounts that no other rotation has changed. */
export function missingIn(
  secret: StoredSecret,
  { secret: { metadata }, accounts }: Pending,
): readonly PendingAccount[] {
  const rotated = rotatedIn(secret)
  return accounts.filter(({ username }) => (rotated.get(username) ?? metadata.uid) === metadata.uid)
}

export const holds = (secret: StoredSecret, { username, key, password }: PendingAccount): boolean =>
  textAt(own(secret, 'data'), key) === encodeData(password) && rotatedIn(secret).has(username)
