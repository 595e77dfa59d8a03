/** The calls and the output of `--person`, `--everyone` and `--account-set`. */
import type { Credential, Issued } from '../../../src/client/client.ts'
import { ifUnchanged } from '../../../src/client/guard.ts'
import { TEAM_LABEL } from '../../../src/core/labels.ts'
import { visible } from '../../../src/core/text.ts'
import { sleep } from '../../../src/core/time-limit.ts'
import { isDnsLabel } from '../../../src/k8s/names.ts'
import { type Called, createCalls } from '../calls.ts'
import type { Io } from '../io.ts'
import type { Transport } from '../transport.ts'
import { findNoEffect } from '../wait.ts'
import { fullName, type Search } from './messages.ts'

/** The default timeout of a list request after a change, so that a request that hangs cannot make the wait endless. */
export const LIST_TIMEOUT_MS = 30_000

export const RETRY_PAUSE_MS = 500

export interface Context {
  readonly search: Search
  readonly list: (limitMs?: number) => Promise<Called<readonly Credential[]>>
  readonly revoke: (credential: Credential) => Promise<Called<Issued>>
  /** The responses to the revocations that are stored so far, by full name. */
  readonly stored: ReadonlyMap<string, Issued['status']>
  /** Whether the server has warned about any revocation so far. */
  readonly hasServerWarned: () => boolean
  /** Prints a line for a password that has been revoked. */
  readonly report: (credential: Credential) => Promise<void>
  /** Writes a line to standard error, unless it has been written before. */
  readonly say: (line: string) => void
}

/** Creates the context of one run. `onUnprinted` is called if standard output cannot be written. */
export function createContext(
  search: Search,
  mintService: Transport,
  io: Io,
  onUnprinted: () => void,
): Context {
  const { group, namespace, allNamespaces, dryRun, reason, timeoutMs } = search
  const said = new Set<string>()
  const stored = new Map<string, Issued['status']>()
  let hasServerWarned = false
  const say = (line: string) => {
    if (!said.has(line)) io.say(visible(line))
    said.add(line)
  }
  // `--account-set` ends with its own advice on each Login.
  const hiddenNotices = 'accountSet' in search.subject ? (['LoginLockout'] as const) : []
  const callsFor = (address: { namespace: string; name: string }) =>
    createCalls({ ...address, verb: 'revoke', group, dryRun }, mintService, say, hiddenNotices)

  /** Lists only the teams with the subject's name if that finds it. Otherwise, all are needed to suggest another name. */
  async function list(limitMs?: number) {
    const read = (selector?: string) =>
      callsFor({ namespace, name: '' }).list(allNamespaces, timeoutMs ?? limitMs, selector)
    const team = 'team' in search.subject ? search.subject.team : ''
    const label = team.split('.').at(-1) ?? ''
    if (!isDnsLabel(label)) return read()
    const selected = await read(`${TEAM_LABEL}=${label}`)
    return !selected.ok || selected.value.some(({ spec }) => spec.team === team) ? selected : read()
  }
  return {
    search,
    say,
    stored,
    list,
    hasServerWarned: () => hasServerWarned,
    async revoke(credential) {
      const options = { preconditions: ifUnchanged(credential), dryRun, reason }
      const calls = callsFor(credential.metadata)
      const answer = await calls.issue('revoke', options, timeoutMs)
      hasServerWarned ||= calls.hasWarned()
      if (answer.ok && !dryRun) stored.set(fullName(credential), answer.value.status)
      const noEffect = answer.ok && findNoEffect(answer.value)
      return noEffect
        ? { ok: false, code: noEffect.code, lines: [`the revocation is stored, but ${noEffect.but}`] }
        : answer
    },
    async report(credential) {
      const { person } = credential.spec
      const line = `${fullName(credential)} revoked${person ? ` for ${person}` : ''}`
      // A closed pipe must not leave the other passwords alive.
      await io.print(`${visible(line)}${dryRun ? ' (server dry run)' : ''}\n`).catch(() => {
        say('error: standard output cannot be written')
        onUnprinted()
      })
    },
  }
}

/** Lists again while `isPending` holds, and returns the last list. `until` is on the clock of `performance.now`. */
export async function listWhile(
  isPending: (listed: readonly Credential[]) => boolean,
  first: readonly Credential[],
  until: number | undefined,
  { list }: Context,
): Promise<readonly Credential[]> {
  let last = first
  while (until && performance.now() < until && isPending(last)) {
    await sleep(Math.min(RETRY_PAUSE_MS, until - performance.now()))
    const listed = await list(LIST_TIMEOUT_MS)
    if (listed.ok) last = listed.value
  }
  return last
}
