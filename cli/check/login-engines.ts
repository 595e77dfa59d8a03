/** Warns if the engine of a Login's accounts is slower than the Login expects, or overwrites its Secret. */

import { SETTLE_SECONDS } from '../../controllers/logins/plan/waits.ts'
import { type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { at } from '../../src/core/json.ts'
import { SECRET_SUFFIX } from '../../src/credentials/naming.ts'
import { HTPASSWD_KEY, TEMPLATE } from '../../src/credentials/secret/ownership.ts'
import { keyOf } from '../../src/engines/lookup.ts'
import { KAFKA_USER } from '../../src/engines/strimzi.ts'
import { quote } from '../shared/manifests/sentences.ts'
import type { Located } from './entry.ts'
import type { Input } from './input.ts'
import type { LoginManifest } from './login-manifest.ts'

export const warnOfEngines = (login: LoginManifest, input: Input): readonly Maybe<Finding>[] => [
  warnOfDelay(login, input),
  warnOfKafkaUser(login, input),
]

/**
 * Warns if a password takes longer to reach a server than the Login waits by default. Any explicit `settleSeconds` is
 * accepted, because an administrator can shorten these delays.
 */
function warnOfDelay({ object, accounts, accountNamespace }: LoginManifest, input: Input): Maybe<Finding> {
  if (at(object, 'spec', 'settleSeconds') !== undefined) return undefined
  const servers = accounts.flatMap((name) => findServers(name + SECRET_SUFFIX, accountNamespace, input))
  const slow = servers.find(({ delay }) => delay)
  return (
    slow?.delay &&
    finding(
      'SettleTimeTooShort',
      `it delivers a password after ${SETTLE_SECONDS} seconds, before that reaches ${slow.where}, because ${slow.delay.why}`,
      `set spec.settleSeconds to ${slow.delay.settleSeconds} or more`,
    )
  )
}

/**
 * Returns the references of servers to an account Secret. A pod counts as a server if the Secret holds a whole file of
 * users.
 */
function findServers(secretName: string, namespace: string | undefined, input: Input): readonly Located[] {
  const [secret] = input.secrets(secretName, namespace, 1)
  const isFile = [TEMPLATE, HTPASSWD_KEY].some((key) => at(secret?.object, 'metadata', 'annotations', key))
  return input.references(secretName, namespace).filter(({ client }) => !client || isFile)
}

/** Warns if a KafkaUser has the name of the Login's Secret. Not an error, because Strimzi can give its Secrets a prefix. */
function warnOfKafkaUser({ secretName, namespace }: LoginManifest, input: Input): Maybe<Finding> {
  const hasNamesake = input.objects(keyOf(KAFKA_USER, secretName), namespace, 1).length > 0
  return (
    hasNamesake &&
    finding(
      'SecretConflict',
      `Strimzi overwrites Secret ${quote(secretName)}, because a ${KAFKA_USER} has that name`,
      'choose another spec.secret.name',
    )
  )
}
