/** Finds out whether the revocations of `--person` or `--everyone` have taken effect, and reports those that have not. */

import { findApplied, lacksAccountSet } from '../../../src/client/applied.ts'
import type { Condition, Credential } from '../../../src/client/client.ts'
import type { Verdict } from '../../../src/client/verdict.ts'
import { shortList } from '../../../src/core/lists.ts'
import { sleep } from '../../../src/core/time-limit.ts'
import { describeBlocker } from '../blocker.ts'
import { EXIT, type Exit, type ExitCode, WORTH_RETRYING } from '../exit-codes.ts'
import { describeLock } from '../locked.ts'
import { adviseOnPoolers } from '../open-sessions.ts'
import { judgeSurvivors, judgeUnconfirmed, MAY_STILL_WORK } from '../outcome.ts'
import { isUnapplied, type Waited } from '../wait.ts'
import { passwordStateOf } from './choose.ts'
import { type Context, LIST_TIMEOUT_MS, RETRY_PAUSE_MS } from './context.ts'
import { type Counts, explainNewPasswords, fullName, warnOfUnfinished } from './messages.ts'
import { type Progress, ROUNDS } from './rounds.ts'
import { waitForAll } from './wait-for-all.ts'

/** The results that the engines report for revocations in this run and for earlier ones. */
export interface Confirmation extends Pick<Counts, 'doubtful' | 'hasWarned'> {
  readonly exits: readonly ExitCode[]
}

/** Prints one line for each distinct blocker, because it usually blocks every account of an AccountSet. */
export function reportBlockers(blockers: Iterable<[string, Condition]>, { say }: Context): void {
  for (const blocked of Map.groupBy(blockers, ([, { message }]) => message).values()) {
    const [, blocker] = blocked[0] as [string, Condition]
    say(describeBlocker(shortList(blocked.map(([name]) => name).sort()), blocker))
  }
}

/**
 * Reports the blockers and returns the result without waiting, based on the responses and the list that preceded
 * them. `earlier` has the unfinished revocations of other runs, and `judge` gives their verdicts.
 */
export function judgeWithoutWait(
  { revoked, blockers, locked }: Progress,
  earlier: readonly Credential[],
  judge: (credential: Credential) => Verdict,
  context: Context,
): Confirmation {
  const { search, say } = context
  // A second run must not pass merely because the first one has stored the revocation.
  const orphaned = search.dryRun ? [] : earlier.filter((each) => lacksAccountSet(findApplied(each)))
  const all = new Map(blockers)
  for (const each of earlier) {
    if (orphaned.includes(each)) all.set(fullName(each), findApplied(each) as Condition)
    else say(warnOfUnfinished(each, judge(each)))
  }
  for (const [name, verdict] of locked) say(`${name}: ${describeLock(verdict)}.`)
  reportBlockers(all, context)
  // An engine that was behind before the revocation has not applied the revocation either.
  const doubtful = [...revoked].filter(
    ([name, before]) => blockers.has(name) || (isUnapplied(before) && !locked.has(name)),
  )
  return {
    exits: [...all.values()].some(lacksAccountSet) ? [EXIT.notApplied] : [],
    doubtful: search.dryRun ? 0 : doubtful.length,
    hasWarned: earlier.length > 0,
  }
}

interface Waiting {
  readonly progress: Progress
  /** The revocations of other runs that this one has repeated, or that are unfinished. */
  readonly earlier: readonly Credential[]
  /** The end of the wait, on the clock of `performance.now`. */
  readonly until: number
  /** Revokes the passwords in a new list, and updates `progress`. */
  readonly revokeListed: (listed: readonly Credential[]) => Promise<unknown>
}

/**
 * Waits for the engines, and then lists again, because a mint request may have been under way during the first list.
 * New passwords are revoked and awaited in the same way. One timeout covers all of the waits.
 */
export async function awaitEngines(waiting: Waiting, context: Context): Promise<Confirmation> {
  const { progress, earlier, until, revokeListed } = waiting
  const { search, list, say } = context
  const results = new Map<string, Waited>()
  let pending = [...progress.revoked.values(), ...earlier]
  for (let round = 1; ; round += 1) {
    const leftMs = Math.max(0, until - performance.now())
    for (const [name, result] of await waitForAll(pending, progress, () => list(LIST_TIMEOUT_MS), leftMs))
      results.set(name, result)

    const listed = await listPatiently(context, until)
    if (!listed.ok) {
      const reported = reportResults(results, waiting, context)
      say(`error: cannot tell whether a password was minted during the wait: ${firstLineOf(listed)}`)
      return { ...reported, exits: [...reported.exits, EXIT.notReported], hasWarned: true }
    }
    const minted = listed.value.filter(
      (each) => passwordStateOf(each, search.subject) === 'live' && !progress.failed.has(fullName(each)),
    )
    for (const name of minted.map(fullName)) results.delete(name)
    if (minted.length === 0 || round === ROUNDS) {
      for (const name of minted.map(fullName)) giveUp(name, progress, context)
      return reportResults(results, waiting, context)
    }
    await revokeListed(listed.value)
    pending = listed.value.filter(
      (each) => isStored(fullName(each), progress) && !results.has(fullName(each)),
    )
  }
}

const isStored = (name: string, { revoked, repeated }: Progress): boolean =>
  revoked.has(name) || repeated.has(name)

export const firstLineOf = ({ lines }: Exit): string => lines[0]?.replace(/^error: /, '') ?? ''

/** Repeats a list that may succeed later, until the time is over. */
async function listPatiently({ list }: Context, until: number) {
  for (;;) {
    const listed = await list(LIST_TIMEOUT_MS)
    if (listed.ok || !WORTH_RETRYING.includes(listed.code) || performance.now() >= until) return listed
    await sleep(RETRY_PAUSE_MS)
  }
}

/** Records that an account gets new passwords as fast as they are revoked. */
function giveUp(name: string, { revoked, repeated, failed }: Progress, { search }: Context): void {
  revoked.delete(name)
  repeated.delete(name)
  failed.set(name, { code: EXIT.notApplied, lines: explainNewPasswords(search) })
}

const MAX_LATE_REPEATS = 5

/** Reports many unapplied repeats in one line, because they would hide this run's own revocations. Returns their names. */
function summarizeLateRepeats(
  results: ReadonlyMap<string, Waited>,
  repeated: Progress['repeated'],
  say: Context['say'],
): ReadonlySet<string> {
  const late = [...repeated].filter((name) => results.get(name)?.code === EXIT.notApplied)
  if (late.length <= MAX_LATE_REPEATS) return new Set()
  say(`error: the engine has not applied ${late.length} repeated revocations: ${shortList(late)}`)
  return new Set(late)
}

/** Reports what happened to each user and its sessions. The summary covers the repeated revocations that had no blocker. */
function reportResults(
  results: ReadonlyMap<string, Waited>,
  { progress: { revoked, repeated, blockers, locked }, earlier }: Waiting,
  { search, say }: Context,
): Confirmation {
  const exits: ExitCode[] = []
  let hasWarned = false
  const summarized = summarizeLateRepeats(results, repeated, say)
  for (const [name, waited] of results) {
    const doubt =
      judgeUnconfirmed(`the revocation of ${name}`, waited, search) ??
      judgeSurvivors(waited.survivors, `${name}: `)
    if (!summarized.has(name)) for (const line of doubt?.lines ?? []) say(line)
    if (doubt && doubt.code !== EXIT.done) exits.push(doubt.code)
    if (doubt) hasWarned = true
    else if (!repeated.has(name) || blockers.has(name) || locked.has(name))
      say(`${name}: ${waited.report ?? 'the engine has applied the revocation'}.`)
  }
  const repeats = earlier.filter((each) => repeated.has(fullName(each)))
  for (const line of adviseOnPoolers(repeats.map(({ status }) => status))) say(line)
  if (exits.includes(EXIT.notApplied)) say(MAY_STILL_WORK)
  return {
    exits,
    doubtful: [...revoked.keys()].filter((name) => results.get(name)?.code !== EXIT.done).length,
    hasWarned,
  }
}
