/** Reads the annotation in which an account Secret specifies the address of its server. */
import { textAt } from '../../core/json.ts'
import { ADDRESS_FORM, parseServerAddress } from '../../core/server-address.ts'
import { rememberLast } from '../../core/shape.ts'
import type { Secret } from '../../k8s/objects.ts'

export const ADDRESS = 'credentials.cozystack.io/address'

/**
 * Returns the address without any password option, or undefined if the annotation is missing or invalid. An invalid one
 * is never shown, because it may hold a password.
 */
export function readAddress({ metadata }: Secret, annotation = ADDRESS): string | undefined {
  const text = textAt(metadata.annotations, annotation)
  return text === undefined ? undefined : normalize(text)
}

const normalize = rememberLast((text) => {
  const address = parseServerAddress(text)
  return address && `${address.scheme}://${address.rest}`
})

export function warnOfPasswordOption(secret: Secret): string | undefined {
  const address = readAddress(secret)
  if (address === undefined || address === textAt(secret.metadata.annotations, ADDRESS)) return undefined
  return `the annotation ${ADDRESS} has the option password or pwd, which is left out: remove that option, and change the password that it holds`
}

export function findAddressProblem(secret: Secret): string | undefined {
  const isInvalid = textAt(secret.metadata.annotations, ADDRESS) && !readAddress(secret)
  return isInvalid ? `the annotation ${ADDRESS} is ignored: it must be ${ADDRESS_FORM}` : undefined
}
