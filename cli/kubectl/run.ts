/**
 * The main flow of both plugins: parse the arguments, connect, prepare the destination of the password, mint or revoke,
 * write the result, and wait for the engine. A *session* is a run with a command or `--hold`, which `session.ts` takes
 * over. Code that only some flags need is imported on demand.
 */
import { findBlocker, lacksAccountSet } from '../../src/client/applied.ts'
import type { Issued } from '../../src/client/client.ts'
import { toClientTls } from '../../src/core/client-tls.ts'
import { codeOf } from '../../src/core/error-code.ts'
import type { NoticeReason } from '../../src/core/notice.ts'
import { parseServerAddress, uriTemplate } from '../../src/core/server-address.ts'
import { fillTemplate } from '../../src/core/template.ts'
import { visible } from '../../src/core/text.ts'
import { VERSION } from '../../src/version.ts'
import { askForLocation } from './address.ts'
import { describeBlocker } from './blocker.ts'
import { type Called, type Calls, createCalls } from './calls.ts'
import { type Issue, parsePluginArguments, type RevokeAll, type Several } from './command-line.ts'
import { type Connection, Misuse, openConnection } from './connection.ts'
import { type Attempt, EXIT, type Exit, KubectlError, retryAdvice } from './exit-codes.ts'
import type { PluginVerb } from './flags.ts'
import { helpOf } from './help.ts'
import type { Io } from './io.ts'
import { confirmLock } from './locked.ts'
import { adviseOnOpenSessions, adviseOnPoolers } from './open-sessions.ts'
import { judgeMint, judgeRevocation, withKnownDoubts } from './outcome.ts'
import { renderText, WHAT_NEXT } from './output.ts'
import type { ClusterCheck } from './server/check-cluster.ts'
import type { Session } from './session.ts'
import type { Started } from './several.ts'
import { findNoEffect, idOfSlot } from './wait.ts'

/** The commands that call the mint service. */
type Connected = Issue | Several | RevokeAll

/** Runs `kubectl mint` or `kubectl revoke` and returns the exit code. Never retries a mint request. */
export async function run(verb: PluginVerb, args: readonly string[], io: Io): Promise<number> {
  const command = parsePluginArguments(verb, args)
  if (command.is === 'mistake') {
    const code = reportMisuse(verb, command.message, io)
    if (command.username) await (await import('./by-username.ts')).connectAndLookUp(command.username, io)
    return code
  }
  const words = ['kubectl', verb, ...args]
  if (command.is === 'unnamed') return (await import('./mintable/show.ts')).showMintable(command, words, io)
  if (command.is !== 'issue' && command.is !== 'several' && command.is !== 'revoke-all')
    return show(command.is === 'help' ? helpOf(verb) : `kubectl-${verb} ${VERSION}\n`, io)
  const code = await connectAndRun(verb, command, words, io)
  // `kubectl mint -- NAME` is valid, so a command without a name looks the same.
  const isNameAfterDashes = command.is === 'issue' && args.at(-2) === '--' && !command.run?.argv.length
  const isUnknown = code === EXIT.forbidden || code === EXIT.notFound
  if (verb === 'mint' && isNameAfterDashes && isUnknown)
    io.say(`If ${command.name} is a command, give a credential's name before "--".`)
  return code
}

function reportMisuse(verb: PluginVerb, message: string, io: Io): number {
  io.say(`error: ${visible(message)}`)
  io.say(`See 'kubectl ${verb} --help'.`)
  return EXIT.usage
}

/**
 * Opens the connection, runs the command, prints any error and returns the exit code. `words` is the command line, for
 * advice that repeats it.
 */
async function connectAndRun(
  verb: PluginVerb,
  command: Connected,
  words: readonly string[],
  io: Io,
): Promise<number> {
  const stdoutProblem = command.is === 'issue' && showsPassword(command) && io.findStdoutProblem()
  if (stdoutProblem)
    return reportMisuse(verb, `${stdoutProblem}: the password would be lost. Nothing was sent`, io)
  const isSession = command.is === 'issue' && command.run !== undefined
  let connection: Connection | undefined
  let code: number
  try {
    const connecting = openConnection(command.target, io, isSession || startsWithProxy(command))
    // This loads while kubectl starts.
    await Promise.all([connecting, isSession && import('./session.ts')])
    connection = await connecting
    code = await runConnected(command, connection, io)
  } catch (error) {
    if (error instanceof Misuse) return reportMisuse(verb, error.problem, io)
    if (!(error instanceof KubectlError)) throw error
    for (const line of error.message.split('\n')) io.say(visible(line))
    code = error.exitCode
  } finally {
    connection?.close()
  }
  if (code !== EXIT.done) for (const line of (await connection?.advise(words)) ?? []) io.say(visible(line))
  return code
}

async function runConnected(command: Connected, connection: Connection, io: Io): Promise<number> {
  const { group, namespace } = connection
  const place = { group, namespace, server: connection.server?.options }
  if (command.is === 'revoke-all') {
    const { revokeAll } = await import('./revoke-all/revoke-all.ts')
    return revokeAll({ ...command, ...place }, connection, io)
  }
  if (command.is === 'several') {
    const { revokeSeveral } = await import('./several.ts')
    return revokeSeveral({ ...command, ...place }, (each, own) => issue(each, connection, own), io)
  }
  const started = await issue({ ...command, ...place }, connection, io)
  return typeof started === 'number' ? started : started()
}

/**
 * Whether the command sends several requests, and the proxy can take the first. With `--request-timeout`, only an ordinary
 * kubectl can tell whether it has reached the server.
 */
function startsWithProxy(command: Connected): boolean {
  if (command.timeoutMs !== undefined) return false
  return command.is !== 'issue' || Boolean(command.waitMs || command.toSecret || command.needsAddress)
}

async function show(text: string, io: Io): Promise<number> {
  try {
    await io.print(text)
    return EXIT.done
  } catch (error) {
    io.say(`error: standard output cannot be written (${codeOf(error) ?? 'no reason'})`)
    return EXIT.failed
  }
}

const isPrinted = ({ toFile, toSecret, run }: Issue): boolean => !(toFile || toSecret || run)
const showsPassword = (command: Issue): boolean =>
  command.verb === 'mint' && !command.dryRun && (isPrinted(command) || command.run?.hold === true)

/** Fetches the address before minting, because the password could not be printed without it. */
async function withAddress(command: Issue & Attempt, calls: Calls): Promise<Issue & Attempt> {
  const address = parseServerAddress((await askForLocation(command, calls)).address)
  if (address) {
    const render = ({ status }: Issued) => fillTemplate(uriTemplate(address, toClientTls(status.tls)), status)
    return { ...command, render }
  }
  const example = "'postgresql://{username}:{password}@host:5432/db'"
  const why = `${command.name} has no annotation credentials.cozystack.io/address`
  throw new KubectlError(
    EXIT.usage,
    `error: -o uri needs --template ${example}, because ${why}. Nothing was minted`,
  )
}

/** The warnings that do not apply to a command or `--hold`, which is meant to revoke only its own password. */
const NOT_FOR_SESSIONS: readonly NoticeReason[] = ['OwnPasswordOnly', 'NoPasswordInTeam', 'SlotsInUse']

/** Returns the exit code, or for a stored change, the function that confirms it and returns that code. */
async function issue(given: Issue & Attempt, connection: Connection, io: Io): Promise<Started> {
  const calls = createCalls(given, connection.mintService, io.say, given.run && NOT_FOR_SESSIONS)
  const command = given.needsAddress ? await withAddress(given, calls) : given
  const { verb, preconditions, dryRun, force, parallel, reason, timeoutMs } = command
  const clusterCheck = connection.server && (await loadClusterCheck(command, connection, calls, io))
  const store = await prepareStore(command, connection, clusterCheck)
  const session: Session | undefined =
    command.run &&
    (await (
      await import('./session.ts')
    ).prepareSession(command.run, { command, connection, calls, clusterCheck, say: io.say, print: io.print }))
  await clusterCheck?.beforeWrite(session?.read)
  // An interruption can lose the password until it has been delivered.
  const cancelWarning = dryRun ? undefined : io.whenInterrupted(`interrupted. ${retryAdvice(command)}`)
  const before = session && (session.read ?? (await readBeforeChange(command, connection, calls)))
  const send = (expirationSeconds = command.expirationSeconds) =>
    calls.issue(verb, { preconditions, dryRun, force, parallel, expirationSeconds, reason }, timeoutMs)
  const answer = await (session && !dryRun ? session.obtain(send) : send())
  if (answer.ok && session && !dryRun) {
    const ended = session.run(answer.value, before)
    // Cancel the warning only after the session listens for signals. Without a listener, a signal would terminate the
    // process before the password is revoked.
    cancelWarning?.()
    return ended
  }
  session?.close()
  if (!answer.ok && answer.failureCode === 'PasswordReplaced') {
    cancelWarning?.()
    return (await import('./replaced-password.ts')).reportReplaced(command, calls, io)
  }
  const { code, lines } = answer.ok
    ? await deliver(
        command,
        answer.value,
        { store: dryRun ? undefined : store, hasWarned: calls.hasWarned() },
        io,
      )
    : answer
  for (const line of lines) io.say(line)
  cancelWarning?.()
  await warnOfReplacement(command, answer, connection, io)
  await suggestCredential(command, answer, connection, io)
  if (!answer.ok || code !== EXIT.done) return code
  return async () => {
    const outcome = await confirm(command, answer.value, { calls, say: io.say })
    for (const line of outcome.lines) io.say(visible(line))
    return outcome.code
  }
}

/**
 * Warns a team member who has replaced a password that a running command uses. Only their commands share a password, so
 * nobody else has to load that code.
 */
async function warnOfReplacement(
  command: Issue & Attempt,
  answer: Called<Issued>,
  connection: Connection,
  io: Io,
) {
  const replaces = command.verb === 'mint' && !command.dryRun && !command.parallel
  if (!replaces || !answer.ok || !answer.value.status.person) return
  const { warnOfRunningCommands } = await import('./sharing/replaced.ts')
  await warnOfRunningCommands(answer.value, command, connection, io.say)
}

/** The name of a revocation that found no Credential may be a database username. */
async function suggestCredential(command: Issue, answer: Called<Issued>, connection: Connection, io: Io) {
  if (command.verb !== 'revoke' || answer.ok || answer.failureCode !== 'CredentialNotFound') return
  await (await import('./by-username.ts')).lookUpUsername(command, connection, io)
}

async function loadClusterCheck(command: Issue, connection: Connection, calls: Calls, { say }: Io) {
  const { createClusterCheck } = await import('./server/check-cluster.ts')
  return createClusterCheck(command, { connection, calls, say })
}

const SUCCESS: Exit = { code: EXIT.done, lines: [] }

/** Finds out whether an accepted request has its outcome. */
async function confirm(
  command: Issue & Attempt,
  issued: Issued,
  { calls, say }: { readonly calls: Calls } & Pick<Io, 'say'>,
): Promise<Exit> {
  const { verb, name, dryRun } = command
  const { unchanged, accountSet } = issued.status
  if (unchanged) return (await import('./without-account.ts')).judgeWithoutAccount(command, issued, calls)
  if (dryRun) return SUCCESS
  const blocker = findBlocker(issued)
  const locked = lacksAccountSet(blocker) && (await confirmLock(calls, command, idOfSlot(issued.status)))
  if (locked) return locked
  // The reader may be able to remove the blocker during the wait.
  if (blocker) say(visible(describeBlocker(name, blocker)))
  if (lacksAccountSet(blocker)) return { code: EXIT.notApplied, lines: [] }
  // Other engines may take minutes to apply a password, or do so only at their next start.
  const waitMs = verb === 'revoke' || accountSet || command.isWaitExplicit ? command.waitMs : undefined
  const waited = findNoEffect(issued) ?? (waitMs ? await calls.wait(issued, waitMs) : undefined)
  if (!waited) return SUCCESS
  return verb === 'mint'
    ? judgeMint(waited, command)
    : judgeRevocation('the change', withKnownDoubts(waited, issued), command)
}

/**
 * Reads the Credential before the change. The read is optional, so it is limited by `--request-timeout`, or else by
 * the timeout of the wait.
 */
function readBeforeChange({ timeoutMs, waitMs }: Issue, { mintService }: Connection, calls: Calls) {
  // A timeout excludes the time that a person needs to log in, but costs another run of the credential plugin.
  if (timeoutMs !== undefined || !waitMs || !mintService.isUnattended) return calls.get(timeoutMs ?? waitMs)
  return calls.get(undefined, { signal: AbortSignal.timeout(waitMs) })
}

/** A place for the password other than standard output. */
interface Store {
  readonly name: string
  readonly write: (issued: Issued) => Promise<void> | void
}

/**
 * Prepares the destination of `--to-file` or `--to-secret`, if there is one. Throws a KubectlError if it cannot be
 * written.
 */
async function prepareStore(
  command: Issue & Attempt,
  connection: Connection,
  clusterCheck: ClusterCheck | undefined,
): Promise<Store | undefined> {
  const { toFile, toSecret, namespace, render, timeoutMs } = command
  if (toFile) {
    const write = (await import('./to-file.ts')).prepareFile(toFile)
    return { name: toFile, write: (issued) => write(`${render?.(issued)}\n`) }
  }
  if (!toSecret) return undefined
  const { prepareSecret } = await import('./to-secret.ts')
  const write = await prepareSecret(connection.cluster, { namespace, name: toSecret }, timeoutMs)
  await clusterCheck?.beforeSecret()
  return { name: `secret/${toSecret}`, write: ({ status }) => write(status) }
}

const SCROLL_BACK =
  'To keep passwords out of the scroll-back of your terminal, pipe the output of -o password.'

const describeHeldSlot = (name: string, { status }: Issued): string =>
  `The password is shown only once. It holds one of your slots in the team until it expires, or until you revoke ${name} with --id ${visible(status.id ?? '')}.`

/** Returns the advice for standard error after the result has been printed. */
function adviceAfter(
  { verb, name, dryRun, waitMs, isWaitExplicit }: Issue,
  issued: Issued,
  { hasFormat, hasWarned }: { readonly hasFormat: boolean; readonly hasWarned: boolean },
): readonly string[] {
  if (dryRun || issued.status.unchanged || findNoEffect(issued)) return []
  const { status } = issued
  if (verb === 'mint') {
    if (hasFormat || (waitMs && isWaitExplicit)) return []
    return [status.slot ? describeHeldSlot(name, issued) : WHAT_NEXT.mint]
  }
  // A warning from the server might mean that the user can still log in.
  const isInDoubt = hasWarned || findBlocker(issued) !== undefined
  const next = hasFormat || waitMs || isInDoubt ? [] : [WHAT_NEXT.revoke]
  if (status.accountSet === undefined) return [...next, ...adviseOnOpenSessions([status])]
  // After a wait, the AccountSet's report mentions the pooler.
  return waitMs ? next : [...next, ...adviseOnPoolers([status]).map(visible)]
}

interface Delivery {
  readonly store: Store | undefined
  /** Whether the server has sent a warning. */
  readonly hasWarned: boolean
}

/**
 * Writes the result to the store or to standard output, and returns the exit code and messages. Except in a dry run,
 * the change is already stored, so a password that cannot be written is lost.
 */
async function deliver(
  command: Issue,
  issued: Issued,
  { store, hasWarned }: Delivery,
  io: Io,
): Promise<Exit> {
  const { verb, name, dryRun } = command
  if (showsPassword(command) && io.isTerminal) io.say(SCROLL_BACK)
  try {
    if (store) {
      await store.write(issued)
      const until = issued.status.expiresAt ? `; it expires at ${issued.status.expiresAt}` : ''
      return { code: EXIT.done, lines: [visible(`The password of ${name} is in ${store.name}${until}.`)] }
    }
    const render = isPrinted(command) ? command.render : undefined
    await io.print(`${render ? render(issued) : renderText(issued, verb, name, dryRun)}\n`)
    const { expiresAt } = issued.status
    if (render && expiresAt && !dryRun) io.say(`The password expires at ${visible(expiresAt)}.`)
    return {
      code: EXIT.done,
      lines: adviceAfter(command, issued, { hasFormat: render !== undefined, hasWarned }),
    }
  } catch (error) {
    const line = `error: the request succeeded, but ${visible(store?.name ?? 'the output')} could not be written (${codeOf(error) ?? 'no reason'})`
    if (dryRun) return { code: EXIT.failed, lines: [line] }
    const result =
      verb === 'mint' ? `the password is lost. ${retryAdvice(command)}` : 'the revocation is stored.'
    return { code: EXIT.unknown, lines: [`${line}: ${result}`] }
  }
}
