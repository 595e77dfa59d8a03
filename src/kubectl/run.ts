import { isName } from '../client/address.ts'
import { createClient, type Issued } from '../client/client.ts'
import { codeOf } from '../core/error-code.ts'
import { visible } from '../core/text.ts'
import { VERSION } from '../version.ts'
import { type Issue, parseCommandLine } from './command-line.ts'
import {
  type Attempt,
  EXIT,
  type ExitCode,
  KubectlError,
  type Outcome,
  outcomeOf,
  retryAdvice,
} from './exit-codes.ts'
import { DEFAULT_GROUP, type Verb } from './flags.ts'
import { helpOf } from './help.ts'
import { BASE_URL, type Kubectl } from './kubectl.ts'
import { renderText } from './output.ts'
import { waitUntilApplied } from './wait.ts'

/** What a command needs from its process. */
export interface Io {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly open: (flags: readonly string[]) => Promise<Kubectl>
  /** Writes to standard output. Rejects if the write fails. */
  readonly print: (text: string) => Promise<void>
  /** Returns a reason if output would be discarded. */
  readonly whyUnseen: () => string | undefined
  readonly isTerminal: boolean
  /** Writes a line to standard error. */
  readonly say: (line: string) => void
  /** Prints this line if a signal ends the process. Returns a function that cancels this. */
  readonly whenInterrupted: (line: string) => () => void
}

/** Runs `kubectl mint` or `kubectl revoke` and returns the exit code. Never retries. */
export async function run(verb: Verb, args: readonly string[], io: Io): Promise<ExitCode> {
  const misused = (message: string) => {
    io.say(`error: ${visible(message)}`)
    io.say(`See 'kubectl ${verb} --help'.`)
    return EXIT.usage
  }
  const command = parseCommandLine(verb, args)
  if (command.is === 'mistake') return misused(command.message)
  if (command.is !== 'issue') {
    await io.print(command.is === 'help' ? helpOf(verb) : `kubectl-${verb} ${VERSION}\n`)
    return EXIT.done
  }
  const unseen = showsPassword(command) && io.whyUnseen()
  if (unseen) return misused(`${unseen}: the password would be lost. Nothing was sent`)
  const group = command.target.group ?? (io.env.MINTONCE_API_GROUP || DEFAULT_GROUP)
  if (!isName(group)) return misused(`MINTONCE_API_GROUP: ${group} is not a valid API group`)
  let kubectl: Kubectl
  try {
    kubectl = await io.open(command.target.flags)
  } catch (error) {
    if (!(error instanceof KubectlError)) throw error
    io.say(visible(error.message))
    return error.exitCode
  }
  const namespace = command.target.namespace ?? kubectl.namespace
  if (!isName(namespace)) return misused(`the kubeconfig: ${namespace} is not a valid namespace`)
  return issue({ ...command, group, namespace }, kubectl, io)
}

const showsPassword = ({ verb, dryRun }: Issue): boolean => verb === 'mint' && !dryRun

async function issue(command: Issue & Attempt, kubectl: Kubectl, io: Io): Promise<ExitCode> {
  const { verb, group, namespace, name, preconditions, dryRun, force, timeoutMs, waitMs } = command
  // The client discards the messages of errors that it does not know, so keep kubectl's here.
  let kubectlError: KubectlError | undefined
  const fetchWithin = (limitMs?: number) => (request: Request) =>
    kubectl.fetch(request, limitMs).catch((error: unknown) => {
      if (error instanceof KubectlError) kubectlError = error
      throw error
    })
  const client = (limitMs?: number) => createClient({ baseUrl: BASE_URL, fetch: fetchWithin(limitMs), group })
  // An interruption can lose the password until it has been printed.
  const cancelWarning = dryRun ? undefined : io.whenInterrupted(`interrupted. ${retryAdvice(command)}`)
  const before = waitMs ? await client(timeoutMs ?? waitMs).get({ namespace, name }) : undefined
  kubectlError = undefined
  const answer = await client(timeoutMs)[verb]({ namespace, name }, { preconditions, dryRun, force })
  for (const warning of answer.warnings) io.say(`Warning: ${visible(warning)}`)
  const { code, lines } = answer.ok
    ? await printResult(command, answer.value, io)
    : outcomeOf(kubectlError ?? answer.failure, command)
  for (const line of lines) io.say(line)
  cancelWarning?.()
  if (!answer.ok || code !== EXIT.done || dryRun || !waitMs) return code

  const path = `/apis/${group}/v1alpha1/namespaces/${namespace}/credentials?watch=1&fieldSelector=metadata.name=${name}`
  const reader = { get: client().get, watch: kubectl.watch?.bind(kubectl, path) }
  const waited = await waitUntilApplied(reader, answer.value, waitMs, before?.ok ? before.value : undefined)
    // A crash would exit with 1, which means that nothing was changed.
    .catch(() => ({ code: EXIT.notReported, but: "the server's response was not understood" }))
  if (waited.but) io.say(`error: the change is stored, but ${visible(waited.but)}`)
  return waited.code
}

const SCROLL_BACK =
  'warning: the password stays in the scroll-back of your terminal: clear it, or pipe with -o password'
const WHAT_NEXT = {
  mint: 'Shown this once. It works once the engine has applied the change; until then the old one does.',
  revoke: 'Logins stop once the engine has applied the change; open sessions stay open.',
}

/** The change is stored by now, so a password that cannot be printed is lost. */
async function printResult(command: Issue, issued: Issued, io: Io): Promise<Outcome> {
  const { verb, name, render, dryRun, waitMs } = command
  if (showsPassword(command) && io.isTerminal) io.say(SCROLL_BACK)
  try {
    await io.print(`${render ? render(issued) : renderText(issued, verb, name, dryRun)}\n`)
    return { code: EXIT.done, lines: render || dryRun || waitMs ? [] : [WHAT_NEXT[verb]] }
  } catch (error) {
    const line = `error: the request succeeded, but the output could not be written (${codeOf(error) ?? 'no reason'})`
    if (dryRun) return { code: EXIT.failed, lines: [line] }
    const result =
      verb === 'mint' ? `the password is lost. ${retryAdvice(command)}` : 'the password is revoked.'
    return { code: EXIT.unknown, lines: [`${line}: ${result}`] }
  }
}
