import { isName } from '../client/address.ts'
import { createClient, type Issued } from '../client/client.ts'
import { codeOf } from '../core/error-code.ts'
import { visible } from '../core/visible.ts'
import { VERSION } from '../version.ts'
import { type Issue, parseCommandLine } from './command-line.ts'
import { EXIT, type ExitCode, KubectlError, outcomeOf, whatNow } from './exit-codes.ts'
import { DEFAULT_GROUP, type Verb } from './flags.ts'
import { helpOf } from './help.ts'
import { BASE_URL, type Kubectl } from './kubectl.ts'
import { afterwards, ON_A_TERMINAL, render } from './output.ts'
import { waitUntilApplied } from './wait.ts'

/** What a command needs from its process. */
export interface Surroundings {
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
export async function run(verb: Verb, args: readonly string[], around: Surroundings): Promise<ExitCode> {
  const command = parseCommandLine(verb, args)
  switch (command.is) {
    case 'help':
      await around.print(helpOf(verb))
      return EXIT.done
    case 'version':
      await around.print(`kubectl-${verb} ${VERSION}\n`)
      return EXIT.done
    case 'mistake':
      return misused(verb, command.message, around)
    case 'issue':
      return issue(verb, command, around)
  }
}

function misused(verb: Verb, message: string, { say }: Surroundings): ExitCode {
  say(`error: ${visible(message)}`)
  say(`See 'kubectl ${verb} --help'.`)
  return EXIT.usage
}

async function issue(verb: Verb, asked: Issue, around: Surroundings): Promise<ExitCode> {
  const { say } = around
  const unseen = showsPassword(verb, asked) ? around.whyUnseen() : undefined
  if (unseen !== undefined)
    return misused(verb, `${unseen}: the password would be lost. Nothing was sent`, around)
  const group = asked.target.group ?? (around.env.MINTONCE_API_GROUP || DEFAULT_GROUP)
  if (!isName(group)) return misused(verb, `MINTONCE_API_GROUP: ${group} is not a valid API group`, around)
  let kubectl: Kubectl
  try {
    kubectl = await around.open(asked.target.flags)
  } catch (error) {
    if (!(error instanceof KubectlError)) throw error
    say(visible(error.message))
    return error.exitCode
  }
  const namespace = asked.target.namespace ?? kubectl.namespace
  if (!isName(namespace))
    return misused(verb, `the kubeconfig: ${namespace} is not a valid namespace`, around)
  // An interruption can lose the password until it has been printed.
  const relax = asked.dryRun
    ? undefined
    : around.whenInterrupted(`interrupted. ${whatNow({ verb, name: asked.name })}`)
  try {
    return await callAndTell(verb, asked, { kubectl, group, namespace, around, relax })
  } finally {
    relax?.()
  }
}

const showsPassword = (verb: Verb, { dryRun }: Issue): boolean => verb === 'mint' && !dryRun

interface Call {
  readonly kubectl: Kubectl
  readonly group: string
  readonly namespace: string
  readonly around: Surroundings
  /** Call this once an interruption can no longer lose the password. */
  readonly relax: (() => void) | undefined
}

async function callAndTell(
  verb: Verb,
  asked: Issue,
  { kubectl, group, namespace, around, relax }: Call,
): Promise<ExitCode> {
  const { name, preconditions, dryRun, timeoutMs } = asked
  // The client discards the messages of errors that it does not know, so keep kubectl's here.
  let kubectlError: KubectlError | undefined
  const fetch = (request: Request) =>
    kubectl.fetch(request).catch((error: unknown) => {
      if (error instanceof KubectlError) kubectlError = error
      throw error
    })
  const client = createClient({ baseUrl: BASE_URL, fetch, group })
  const before =
    asked.waitMs === undefined
      ? undefined
      : await client.get({ namespace, name }, { signal: AbortSignal.timeout(timeoutMs ?? asked.waitMs) })
  kubectlError = undefined
  const signal = timeoutMs === undefined ? undefined : AbortSignal.timeout(timeoutMs)
  const answer = await client[verb]({ namespace, name }, { preconditions, dryRun, signal })
  if (answer.ok) {
    const delivered = await deliver(verb, asked, answer.value, around)
    if (delivered !== EXIT.done || dryRun || asked.waitMs === undefined) return delivered
    relax?.()
    const waited = await waitUntilApplied(
      client,
      answer.value,
      asked.waitMs,
      before?.ok ? before.value : undefined,
    )
    if (waited.but) around.say(`error: the change is stored, but ${visible(waited.but)}`)
    return waited.code
  }
  const { code, lines } = outcomeOf(kubectlError ?? answer.failure, { verb, name, namespace, group, dryRun })
  for (const line of lines) around.say(line)
  return code
}

/** The change is stored by now, so a password that cannot be printed is lost. */
async function deliver(
  verb: Verb,
  asked: Issue,
  value: Issued,
  { print, say, isTerminal }: Surroundings,
): Promise<ExitCode> {
  const shows = showsPassword(verb, asked)
  if (shows && isTerminal) say(ON_A_TERMINAL)
  try {
    await print(render(value, verb, asked))
  } catch (error) {
    const lost = shows ? `: the password is lost. ${whatNow({ verb, name: asked.name })}` : ''
    say(
      `error: the request succeeded, but the output could not be written (${codeOf(error) ?? 'no reason'})${lost}`,
    )
    return shows ? EXIT.unknown : EXIT.failed
  }
  if (asked.output.as === 'text' && !asked.dryRun && !asked.waitMs) say(afterwards(verb))
  return EXIT.done
}
