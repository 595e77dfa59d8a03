/** Explains what an admin Secret lacks, or why the server may have rejected its password. No message quotes a value. */

import { parseJson } from '../../../src/core/json.ts'
import type { ServerSpec } from '../../../src/k8s/crds/account-set.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { fieldAt, type Message, message } from '../../core/message.ts'
import { specField } from './endpoint-error.ts'
import {
  type Found,
  findUri,
  isEmpty,
  OTHER_KEYS,
  PASSWORD_KEYS,
  parseJsonCredentials,
  USUAL_KEYS,
  type Values,
} from './keys.ts'
import { readLenientUri } from './uri.ts'

/** The fields that a connection requires, and how to supply each one. */
export const REQUIRED = [
  { field: 'username', what: 'username', otherWay: message`set ${specField('adminUser')}` },
  { field: 'password', what: 'password', otherWay: 'add a client certificate in tls.crt and tls.key' },
  { field: 'host', what: 'host', otherWay: message`set ${specField('host')}` },
] as const
type Requirement = (typeof REQUIRED)[number]

export function describeTriedKeys(first: Found | undefined, others: readonly Found[]): Message | undefined {
  if (!first || others.length === 0) return undefined
  const subject = { inStatus: 'The operator', inCommand: 'It' }
  return message`${subject} has tried the keys ${[first, ...others].map(({ key }) => key).join(' and ')}.`
}

export function describeMissing(
  { adminSecret }: ServerSpec,
  admin: Secret,
  values: Values,
  requirement: Requirement,
): Message {
  const { field, what, otherWay } = requirement
  const lack = `Secret "${adminSecret}" has no ${what}`

  const uri = findUri(values)
  const problem = uri && readLenientUri(uri.value).problem
  if (problem)
    return `${lack}, and its key ${uri.key} ${problem}: percent-encode the password and any other "@", or use the keys username, password and host`

  const unreadable = USUAL_KEYS[field].find(
    (key) => key in (admin.data ?? {}) && isEmpty(field, values.get(key)),
  )
  if (unreadable) return `${lack}: its key ${unreadable} is empty or is not UTF-8 text, so correct that value`

  const [brokenJson] = [...values].find(([key, value]) => isBrokenJson(key, value)) ?? []
  if (brokenJson) return `${lack}: its key ${brokenJson} is not valid JSON, so correct that value`

  return message`${lack}: add the key ${field}, name another key in ${specField(`adminSecretKeys.${field}`)}, or ${otherWay}`
}

const isBrokenJson = (key: string, value: string): boolean =>
  !PASSWORD_KEYS.includes(key) && /^\s*\{\s*["'\\]/.test(value) && parseJson(value) === undefined

/**
 * Returns a likely reason why the server would reject this password. Any text can be a password, so the operator sends it
 * unchanged, and shows the hint only after a rejection.
 */
export function findPasswordHint({ adminSecretKeys }: ServerSpec, found: Found): Message | undefined {
  const { key, value, isFromUri } = found
  if (isFromUri) return `The password comes from the key ${key}, where it must be percent-encoded.`
  if (/[\r\n]$/.test(value))
    return `The key ${key} ends with a newline, which counts as part of the password: write it with "printf %s" in place of "echo".`
  if (value !== value.trim())
    return `The key ${key} starts or ends with white space, which counts as part of the password.`
  if (parseJsonCredentials(value)) return `The key ${key} holds JSON, and all of it counts as the password.`
  const isGuess = !adminSecretKeys?.password && OTHER_KEYS.password.includes(key)
  if (isGuess)
    return message`The password comes from the key ${key}: ${fieldAt('server.adminSecretKeys.password')} can name another.`
  return undefined
}
