/** With `adminAuth: token`, a CronJob writes the password of the admin Secret. Nothing else may write it. */
import { at } from '../core/json.ts'
import type { Sentence } from '../engines/engine.ts'
import { quote } from '../manifests/sentences.ts'
import type { AccountSetManifest } from './account-set-manifest.ts'
import { FEW, type Input } from './input.ts'

export function warnOfOverwrittenToken({ spec, namespace }: AccountSetManifest, input: Input): Sentence {
  const { adminAuth, adminSecret, adminSecretKeys } = spec.server
  if (adminAuth !== 'token') return undefined
  const key = adminSecretKeys.password || 'password'
  const setsToken = input
    .secrets(adminSecret, namespace, FEW)
    // A Secret with a UID was read from a cluster.
    .filter(({ object }) => !at(object, 'metadata', 'uid'))
    .some(({ object }) => (at(object, 'data', key) ?? at(object, 'stringData', key)) !== undefined)
  return (
    setsToken &&
    `adminAuth is token, but the manifest of Secret ${quote(adminSecret)} has the key ${key}, so applying it overwrites the current token: remove that key (see docs/admin-tokens.md)`
  )
}
