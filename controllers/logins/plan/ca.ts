/** The key `ca.crt` of a Login's Secret: when it is removed, and whether the URIs can use it. */
import { CA_KEY } from '../../../src/core/client-tls.ts'
import { addressTemplates } from '../../../src/core/server-address.ts'
import type { Login } from '../../../src/k8s/crds/login.ts'
import type { LoginAccount } from '../accounts.ts'
import type { Consumer } from '../consumers/consumers.ts'
import { ALL_KEYS, allKeys } from '../consumers/uses.ts'
import { readOwnCa, render } from '../secret/secret.ts'
import type { IntactDelivery, LoginStep, ObservedState } from './step.ts'

/**
 * Removes a CA that the account no longer has, once no consumer may need it. A running pod still has the URI that names the
 * file, and a new one cannot start without a key that it lists.
 */
export function dropFormerCa(
  { login, consumers, hasRendered }: ObservedState,
  { last, secret, credentials, active }: IntactDelivery,
): LoginStep | undefined {
  const isDefinedByLogin = login.spec.secret?.data?.[CA_KEY] !== undefined
  if (!active.consents || active.tls?.ca || isDefinedByLogin || !readOwnCa(secret) || hasRendered)
    return undefined
  if (!consumers) return { do: 'find-consumers' }
  if (consumers.some(mayNeedCa)) return undefined
  return { do: 'render', secret: render(login, secret, credentials, { ...last, tls: active.tls }, true) }
}

const mayNeedCa = ({ uses }: Consumer): boolean =>
  allKeys(uses).includes(CA_KEY) || [...uses.files, ...uses.fixedFiles].includes(ALL_KEYS)

/** A sentence for the condition Ready if a URI would name the CA, but the Login lacks `caFile`. Otherwise empty. */
export function describeMissingCaFile({ spec }: Login, { address, tls }: LoginAccount): string {
  const { caFile, data = {} } = spec.secret ?? {}
  if (!tls?.ca || caFile) return ''
  const [without, withFile] = [
    addressTemplates(address, tls),
    addressTemplates(address, { ...tls, caFile: CA_KEY }),
  ]
  const keys = Object.keys(withFile).filter((key) => withFile[key] !== without[key] && !(key in data))
  if (keys.length === 0) return ''
  return `. With its ${keys.join(' or ')}, a client cannot verify the server unless it has the CA already: mount the key ${CA_KEY}, and set spec.secret.caFile to its path`
}
