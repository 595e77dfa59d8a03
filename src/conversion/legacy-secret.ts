import { own, textAt } from '../core/json.ts'
import { ok, type Result } from '../core/result.ts'
import { encodeData, fromBase64, fromUtf8 } from '../core/text.ts'
import { matches } from '../formats/matches.ts'
import { isDnsSubdomain } from '../k8s/names.ts'
import type { StoredSecret } from '../k8s/objects.ts'
import { writtenIn } from './find-plaintext.ts'
import type { Convertible, ConvertOptions, ConvertServices } from './releases.ts'

/**
 * Reads the legacy Secret, in which the old chart kept plaintext passwords. Undefined if it does not exist.
 */
export async function readLegacySecret(
  { kube }: Pick<ConvertServices, 'kube'>,
  { release, rules }: Pick<Convertible, 'release' | 'rules'>,
  { signal }: Pick<ConvertOptions, 'signal'>,
): Promise<Result<StoredSecret | undefined>> {
  const { namespace = '', name } = release.metadata
  const secretName = rules.legacy.secretName(name)
  if (!isDnsSubdomain(secretName)) return ok(undefined)
  return kube.getSecret(namespace, secretName, signal === undefined ? {} : { signal })
}

/** A user's password in the legacy Secret, still in base64. Empty if there is none. */
export const encodedIn = (
  { rules }: Pick<Convertible, 'rules'>,
  legacy: StoredSecret | undefined,
  username: string,
): string => textAt(own(legacy, 'data'), rules.legacy.key(username)) ?? ''

/** Whether the release's values hold a plaintext password for this user. */
export const isInValues = ({ rules, release }: Convertible, username: string): boolean =>
  writtenIn(rules, release).some((each) => each.username === username)

/**
 * Says where the account has a password that does not match `stored`: in the legacy Secret or, if that has
 * none, in the values. Undefined if the password matches or there is none.
 */
export async function otherPasswordIn(
  of: Convertible,
  legacy: StoredSecret | undefined,
  { username, stored }: { readonly username: string; readonly stored: string },
): Promise<'Secret' | 'values' | undefined> {
  const encoded = encodedIn(of, legacy, username)
  const inValues = writtenIn(of.rules, of.release).find((each) => each.username === username)
  const plain = encoded === '' ? encodeData(inValues?.password ?? '') : encoded
  if (plain === '') return undefined
  const bytes = fromBase64(plain)
  const password = bytes === undefined ? undefined : fromUtf8(bytes)
  const isSame = password !== undefined && (await matches(of.rules.format, stored, { username, password }))
  if (isSame) return undefined
  return encoded === '' ? 'values' : 'Secret'
}
