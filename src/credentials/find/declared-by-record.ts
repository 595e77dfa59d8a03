/**
 * Reconstructs an account from the record in its Secret. A password can outlive its declaration, so revocation uses the
 * record if the declaration is invalid or missing.
 */
import { textAt } from '../../core/json.ts'
import { encodeData } from '../../core/text.ts'
import { usernameProblem } from '../../definitions/rules.ts'
import { formats } from '../../formats/index.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import type { Account } from '../account.ts'
import { hasAccountLabel } from '../secret/account-secret.ts'
import { declaredLocation, lastWrite } from '../secret/origin.ts'
import { FORMAT, identifyDeclarer } from '../secret/ownership.ts'
import { readRecord, writeRecord, writeTemplateRecord } from '../secret/record.ts'
import { valueId, valuesAt } from '../secret/value-location.ts'
import { accountInPlace } from './declared-by-secret.ts'

/**
 * Returns the account as it was last written, or undefined if the record does not specify what to replace. If a
 * platform claims the name, or the Secret lacks the account label, mintonce revokes only a password that it has
 * demonstrably minted.
 */
export function declaredByRecord(secret: StoredSecret, isClaimed: boolean): Account | undefined {
  const last = lastWrite(secret)
  const format = last && formats.get(last.format)
  if (!last || !format || usernameProblem(last.username)) return undefined
  // A template's record does not say what was written, so `last.format` is a guess from the looks of the value.
  const isOfTemplate = identifyDeclarer(secret) === 'template'
  if (isOfTemplate && textAt(secret.metadata.annotations, FORMAT) !== format.name) return undefined
  const needsProofOfMint = isClaimed || !hasAccountLabel(secret)
  if (needsProofOfMint && !hasMintedPassword(secret)) return undefined
  // The record lacks the template, so it can only replace a value that is still in the text.
  if (last.isTemplated && !valuesAt(secret.data, last)[0]?.isTemplated) return undefined

  // CloudNativePG ignores a Secret without its role's name.
  const lacksUsername =
    !last.isHtpasswd && !last.isTemplated && usernameProblem(declaredLocation(secret).username)
  const data = { ...secret.data, ...(lacksUsername && { username: encodeData(last.username) }) }
  const account = accountInPlace(
    { ...secret, data },
    { ...last, format, isHtpasswd: last.isHtpasswd ?? false },
    isOfTemplate ? writeTemplateRecord : writeRecord,
  )
  const warning = `the account's declaration is invalid or has changed, so this replaces what was last written, a ${format.name} value in the key ${last.key}: check that the old password is rejected`
  return { ...account, warnings: [warning, ...account.warnings] }
}

/**
 * Whether the Secret still holds the password that the newest history entry minted. Also true if the value was removed,
 * because a database then keeps it.
 */
function hasMintedPassword({ metadata, data }: StoredSecret): boolean {
  const { operation, wrote } = readRecord(metadata.annotations)?.history[0] ?? {}
  return (
    operation === 'Mint' && !!wrote && valuesAt(data, wrote).every(({ text }) => valueId(text) === wrote.id)
  )
}
