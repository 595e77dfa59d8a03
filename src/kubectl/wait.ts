import type { Client, Credential, Issued } from '../client/client.ts'
import { sleep } from '../core/time-limit.ts'
import { EXIT, type ExitCode } from './exit-codes.ts'

const FIRST_PAUSE_MS = 100
const LONGEST_PAUSE_MS = 1000

interface Waited {
  readonly code: ExitCode
  /** Continues the sentence "the change is stored, but". */
  readonly but?: string
}

const cannotTell = (why: string): Waited => ({
  code: EXIT.notReported,
  but: `mintonce cannot tell when the engine applies it: ${why}`,
})

/** `--wait`: reads the Credential until the engine has applied the change. The password is already printed, so nothing can be lost. */
export async function waitUntilApplied(
  client: Pick<Client, 'get'>,
  { metadata, status }: Issued,
  waitMs: number,
  before: Credential | undefined,
): Promise<Waited> {
  const signal = AbortSignal.timeout(waitMs)
  let why = 'the credential could not be read'
  for (let pause = FIRST_PAUSE_MS; !signal.aborted; pause = Math.min(pause * 1.3, LONGEST_PAUSE_MS)) {
    const read = await client.get(metadata, { signal })
    if (read.ok) {
      const outcome = outcomeOf(read.value, before, status)
      if (typeof outcome !== 'string') return outcome
      why = outcome
    } else if (read.failure.kind === 'status' && [401, 403, 404].includes(read.failure.code))
      return cannotTell(read.failure.message)
    await sleep(pause)
  }
  return { code: EXIT.notApplied, but: `the engine has not applied it yet: ${why}` }
}

/** How the wait ends, or why it goes on. */
function outcomeOf(
  now: Credential,
  before: Credential | undefined,
  { id, issuedAt }: Issued['status'],
): Waited | string {
  const { password, conditions } = now.status
  // An older server gives no id. Its times are to the second, so count the writes of that second.
  const writesIn = (credential?: Credential) =>
    credential?.status.history.filter(({ at, operation }) => at === issuedAt && operation !== 'Create')
      .length ?? 0
  const hasIds = id !== undefined && password.id !== undefined
  if (password.at !== issuedAt || (hasIds && password.id !== id))
    return { code: EXIT.notApplied, but: `${password.by ?? 'somebody'} has replaced it since` }
  if (!hasIds && writesIn(now) > writesIn(before) + 1)
    return { code: EXIT.notApplied, but: 'another call in the same second may have replaced it' }
  const applied = conditions?.find(({ type }) => type === 'Applied')
  if (applied === undefined) return cannotTell('the server is older than this plug-in')
  if (applied.status === 'True') return { code: EXIT.done }
  return applied.status === 'Unknown' && applied.reason !== 'Unreadable'
    ? cannotTell(applied.message)
    : applied.message
}
