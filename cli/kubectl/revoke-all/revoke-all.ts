/** `kubectl revoke --person`, `--everyone` and `--account-set`: lists the Credentials, and revokes each that matches under its own name. */

import { lacksAccountSet } from '../../../src/client/applied.ts'
import type { Credential } from '../../../src/client/client.ts'
import { judgeAmong, mayHaveAccess } from '../../../src/client/verdict.ts'
import { sleep } from '../../../src/core/time-limit.ts'
import { BLOCK_SETTLES_MS } from '../../../src/credentials/team/block.ts'
import type { Connection } from '../connection.ts'
import { combineExitCodes, EXIT, type ExitCode } from '../exit-codes.ts'
import type { Io } from '../io.ts'
import { adviseOnOpenSessions, adviseOnPoolers } from '../open-sessions.ts'
import { WHAT_NEXT } from '../output.ts'
import { isUnapplied } from '../wait.ts'
import { adviseAfterAccountSet, explainLockouts } from './account-set.ts'
import { blockPerson } from './block.ts'
import { needsRepeat, orderForComparison, passwordStateOf } from './choose.ts'
import { awaitEngines, firstLineOf, judgeWithoutWait, reportBlockers } from './confirm.ts'
import { type Context, createContext, LIST_TIMEOUT_MS } from './context.ts'
import { adviseOnBlock } from './existing-blocks.ts'
import { checkLostMembers } from './lost-members.ts'
import {
  explainUnknownName,
  fullName,
  type Search,
  SUGGEST_WAIT,
  summarize,
  warnOfDoubts,
  warnOfLogin,
} from './messages.ts'
import { createProgress, type Progress, revokeInRounds } from './rounds.ts'
import { awaitReplacements, warnOfSessions } from './sessions.ts'

/**
 * Revokes the passwords of a person, a team or an AccountSet, and returns the exit code. After several failures, that is the lowest of
 * their codes. It throws a KubectlError only before any change.
 */
export async function revokeAll(search: Search, connection: Connection, io: Io): Promise<number> {
  const { subject, dryRun, block } = search
  const { mintService, namedCluster } = connection
  const codes: ExitCode[] = []
  const context = createContext(search, mintService, io, () =>
    codes.push(dryRun ? EXIT.failed : EXIT.unknown),
  )
  const { say } = context
  const listed = await context.list()
  if (!listed.ok) {
    for (const line of [...listed.lines, `Nothing was ${block ? 'blocked or ' : ''}revoked.`]) say(line)
    return listed.code
  }
  // Check the cluster even if nothing matches, because that result would be about the wrong cluster too.
  const doubt = await namedCluster?.check(async () => orderForComparison(listed.value, subject))
  if (doubt) say(doubt)
  const lockouts = explainLockouts(search, listed.value)
  for (const line of lockouts) say(line)
  if (lockouts.length > 0) return EXIT.usage

  const cancelWarning = dryRun
    ? undefined
    : io.whenInterrupted('interrupted. Some passwords may still work: run the command again.')
  const exits =
    block && 'person' in subject && !isMembersUsername(subject.person, listed.value)
      ? await blockAndRevoke(subject.person, listed.value, connection, context)
      : await revokeSubject(listed.value, context)
  cancelWarning?.()
  if ('person' in subject)
    for (const line of await adviseOnBlock(subject.person, listed.value, search, connection)) say(line)
  for (const line of await adviseAfterAccountSet(context, listed.value, connection)) say(line)
  return combineExitCodes([...codes, ...exits])
}

/** Whether the name is that of a team member's database user. Blocking it would leave the member free to mint. */
const isMembersUsername = (name: string, listed: readonly Credential[]): boolean =>
  listed.some(({ spec }) => spec.person !== undefined && spec.user === name) &&
  !listed.some(({ spec }) => spec.person === name)

/** Blocks the person even if no Credential names them, because they may never have minted. Returns the exit codes. */
async function blockAndRevoke(
  person: string,
  first: readonly Credential[],
  connection: Connection,
  context: Context,
): Promise<readonly ExitCode[]> {
  const { search, list, say } = context
  const { blocked, lines, exits } = await blockPerson(person, first, search, connection)
  // Only a later list has the passwords of the requests that were in progress.
  const needsList = blocked.length > 0 && !search.dryRun
  const later = needsList ? await sleep(BLOCK_SETTLES_MS).then(() => list(LIST_TIMEOUT_MS)) : undefined
  const codes = [...exits, ...(await revokeSubject(later?.ok ? later.value : first, context))]
  for (const line of lines) say(line)
  if (!later || later.ok) return codes
  say(`error: cannot tell whether a password was minted just before the block: ${firstLineOf(later)}`)
  return [...codes, EXIT.notReported]
}

/** Revokes the subject's passwords, reports the result, and returns the exit codes of the failures. */
async function revokeSubject(listed: readonly Credential[], context: Context): Promise<readonly ExitCode[]> {
  const { search, say } = context
  const unknownName = explainUnknownName(search, listed)
  if (unknownName) {
    // The name may have dropped out of a history.
    for (const line of [...unknownName, ...warnOfSessions(search, listed)]) say(line)
    const { exits } = await checkLostMembers(listed, endOfWait(search), context)
    return [exits[0] ?? EXIT.notFound]
  }

  const { progress, exits, ...counts } = await revokeAndConfirm(listed, context)
  const { revoked, repeated, failed } = progress
  reportFailures(progress, context)
  say(summarize(search, { ...counts, revoked: revoked.size, repeated: repeated.size, failed: failed.size }))
  return [...exits, ...[...failed.values()].map(({ code }) => code)]
}

/** Returns when a wait that starts now ends. Undefined if the command does not wait. */
const endOfWait = ({ waitMs, dryRun }: Search): number | undefined =>
  waitMs && !dryRun ? performance.now() + waitMs : undefined

async function revokeAndConfirm(first: readonly Credential[], context: Context) {
  const { search, say } = context
  const { subject, dryRun, waitMs } = search
  const progress = createProgress(first, search)
  const { revoked, repeated, failed, blockers } = progress
  const isWaiting = waitMs && !dryRun
  let hasDoubts = false

  async function revokeListed(listed: readonly Credential[]): Promise<void> {
    const latest = await revokeInRounds(listed, progress, context)
    const doubts = [...warnOfDoubts(search, listed), ...warnOfSessions(search, latest)]
    hasDoubts ||= doubts.length > 0
    for (const line of [...doubts, ...(dryRun ? [] : adviceAfter(progress, context))]) say(line)
    // The reader may be able to remove a blocker during the wait. A missing AccountSet ends the wait at once.
    if (isWaiting)
      reportBlockers(
        [...blockers].filter(([, each]) => !lacksAccountSet(each)),
        context,
      )
  }

  await revokeListed(first)
  const revokedBefore = first
    .filter((each) => passwordStateOf(each, subject) === 'revoked')
    .filter((each) => !revoked.has(fullName(each)) && !failed.has(fullName(each)))
  const judge = judgeAmong(first, Date.now())
  const unmanaged = new Set(revokedBefore.filter((each) => judge(each).reason === 'SessionsNotManaged'))
  for (const line of adviseOnUnmanaged([...unmanaged])) say(line)
  const isUnfinished = (each: Credential) => mayHaveAccess(judge(each)) && !unmanaged.has(each)
  const earlier = revokedBefore.filter((each) => repeated.has(fullName(each)) || isUnfinished(each))
  const until = endOfWait(search)
  const lost = await checkLostMembers(first, until, context)
  const result = until
    ? await awaitEngines({ progress, earlier, until, revokeListed }, context)
    : judgeWithoutWait(progress, earlier, judge, context)
  const ofReplaced = await awaitReplacements(first, until, context)
  if (
    !waitMs &&
    revokedBefore.some(
      (each) => needsRepeat(each, subject) && !isUnfinished(each) && !repeated.has(fullName(each)),
    )
  )
    say(SUGGEST_WAIT)
  const hasWarned = result.hasWarned || lost.hasWarned || hasDoubts || context.hasServerWarned()
  return { ...result, exits: [...result.exits, ...lost.exits, ...ofReplaced], progress, hasWarned }
}

function reportFailures({ failed }: Progress, { say }: Context): void {
  for (const [name, failure] of failed) say(`error: ${name} may still work: ${firstLineOf(failure)}`)
  for (const { code, lines } of failed.values())
    if (code !== EXIT.unknown) for (const hint of lines.slice(1)) say(hint)
}

function adviceAfter(progress: Progress, { search, hasServerWarned }: Context): string[] {
  const revoked = [...progress.revoked.values()]
  const advice =
    'accountSet' in search.subject ? [] : revoked.filter(({ spec }) => spec.deliverTo).map(warnOfLogin)
  // After a wait, each engine's own report takes the place of these lines.
  if (!search.waitMs) {
    const isInDoubt =
      hasServerWarned() || progress.failed.size + progress.blockers.size > 0 || revoked.some(isUnapplied)
    if (revoked.length > 0 && !isInDoubt) advice.push(WHAT_NEXT.revoke)
    advice.push(...adviseOnPoolers(revoked.map(({ status }) => status)))
  }
  return [...advice, ...adviseOnUnmanaged(revoked.filter(({ spec }) => spec.accountSet === undefined))]
}

function adviseOnUnmanaged(unmanaged: readonly Credential[]): string[] {
  if (unmanaged.length === 0) return []
  return [
    `No AccountSet keeps ${unmanaged.map(fullName).join(', ')}.`,
    ...adviseOnOpenSessions(unmanaged.map(({ spec }) => spec)),
  ]
}
