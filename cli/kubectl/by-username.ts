/** Suggests the Credential when `kubectl revoke` is given a database username, which is what a log or a leak shows. */
import type { Credential } from '../../src/client/client.ts'
import { shellWord, visible } from '../../src/core/text.ts'
import { createCalls } from './calls.ts'
import type { Issue } from './command-line.ts'
import { type Connection, openConnection } from './connection.ts'
import { KubectlError } from './exit-codes.ts'
import type { Io } from './io.ts'
import { type Place, revokeCommand } from './revoke-command.ts'

/** The default timeout of a list. The suggestion is optional. */
const TIMEOUT_MS = 10_000

const AFTER_A_LEAK = 'After a leak, use "mintonce rotate --leaked", which also delivers a new password.'

type Given = Pick<Issue, 'name' | 'target' | 'timeoutMs'>

/** Returns a command for each listed Credential whose database user has this name. */
export function suggestByUsername(username: string, listed: readonly Credential[], place: Place): string[] {
  const found = listed.filter(({ spec }) => spec.user === username)
  if (found.length === 0) return []
  const commands = found.flatMap(({ metadata: { name, namespace }, spec: { deliverTo } }) => [
    `  ${revokeCommand([name], { ...place, namespace })}`,
    ...(deliverTo ? [`That locks out the application of Login ${deliverTo}. ${AFTER_A_LEAK}`] : []),
  ])
  const which = found.length === 1 ? 'run' : 'run the command for its account'
  return [`${shellWord(username)} is a database username. To revoke its password, ${which}:`, ...commands]
}

/** Prints the suggestion, if the caller may list Credentials. Without `-n`, it searches all namespaces if it may. */
export async function lookUpUsername(given: Given, connection: Connection, { say }: Io): Promise<void> {
  const { name, target, timeoutMs = TIMEOUT_MS } = given
  const { group, namespace, mintService, server } = connection
  const place = { target, group, namespace, server: server?.options }
  const { list } = createCalls({ ...place, verb: 'revoke', name, dryRun: true }, mintService, () => undefined)
  const everywhere = target.namespace ? undefined : await list(true, timeoutMs)
  const listed = everywhere?.ok ? everywhere : await list(false, timeoutMs)
  if (listed.ok) for (const line of suggestByUsername(name, listed.value, place)) say(visible(line))
}

/** The same for a usage error, which is reported whether or not a cluster can be reached. */
export async function connectAndLookUp(given: Given, io: Io): Promise<void> {
  const connection = await openConnection(given.target, io).catch((error: unknown) => {
    if (!(error instanceof KubectlError)) throw error
  })
  if (connection) await lookUpUsername(given, connection, io).finally(connection.close)
}
