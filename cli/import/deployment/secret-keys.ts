/** Maps the environment variables and files of an application to keys in the Secret of its Login. */
import { posix } from 'node:path'
import type { Redirection } from '../evidence/changes.ts'
import type { Client } from '../evidence/clients.ts'
import { type Application, changesUsername } from '../plan.ts'

/** Why a person must move this client, as clauses. Empty if a patch can. */
export function findManualReasons(
  { strategy }: Application,
  { workload, changes }: Client,
): readonly string[] {
  const fixedUsername = changesUsername(strategy) ? changes.fixedUsername : undefined
  return [workload.patchProblem, ...changes.manual, fixedUsername].filter((reason) => reason !== undefined)
}

/**
 * Returns the variables and files that a patch redirects in this client. A partial patch could pair the new password
 * with the old username, so a client gets all of its changes or none.
 */
export function redirectionsOf(application: Application, client: Client): readonly Redirection[] {
  if (findManualReasons(application, client).length > 0) return []
  const { ofUsername, ofPassword } = client.changes
  return changesUsername(application.strategy) ? [...ofUsername, ...ofPassword] : ofPassword
}

/** The keys that every Login writes. */
const USUAL_KEYS: ReadonlyMap<string, string> = new Map([
  ['{username}', 'username'],
  ['{password}', 'password'],
])

/**
 * Returns the keys of the Login's Secret, by template. They include the keys for the clients that must be moved
 * manually.
 */
export function keysOf({ clients }: Application): ReadonlyMap<string, string> {
  const keys = new Map(USUAL_KEYS)
  for (const { place, template } of clients.flatMap(({ changes }) => changes.ofPassword)) {
    if (keys.has(template)) continue
    const name = place.type === 'variable' ? place.name : posix.basename(place.pathInVolume)
    const key = name.replace(/\W/g, '_').toUpperCase()
    keys.set(template, [...keys.values()].includes(key) ? `${key}_${keys.size}` : key)
  }
  return keys
}

export interface DeployedApplication extends Application {
  /** The additional keys that its charts' values need. */
  readonly chartKeys?: Readonly<Record<string, string>>
}

/** The Login's `spec.secret.data`. */
export function secretDataOf(application: DeployedApplication): Readonly<Record<string, string>> {
  const additional = [...keysOf(application)].filter(([template]) => !USUAL_KEYS.has(template))
  return {
    ...Object.fromEntries(additional.map(([template, key]) => [key, template])),
    ...application.chartKeys,
  }
}
