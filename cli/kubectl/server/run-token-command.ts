/** Runs the command of `--token-command` in a shell, with limits on its time and its output. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { isatty } from 'node:tty'
import { codeOf } from '../../../src/core/error-code.ts'
import { decodeText, type Env } from '../../../src/k8s/node-files.ts'
import { EXIT, SIGNALS } from '../exit-codes.ts'
import { ServerError } from './error.ts'
import { killTree } from './kill-tree.ts'

/**
 * Which run of the token command this is. The `first` run may use the terminal. A `later` one may precede a revocation,
 * for which a canceled job has only seconds. It has its own process group, so the signal that cancels the job does not
 * end it. If the caller is unattended, even its first run counts as `later`. An `attended` run is a later one
 * that may use the terminal, because its user has just ended a session.
 */
export type Run = 'first' | 'later' | 'attended'

/** The time limit for each kind of run. It is long in a terminal, because a person may have to sign in with a browser. */
const LIMIT_SECONDS = { inTerminal: 300, first: 30, later: 5, attended: 5 }
const MAX_OUTPUT_KIB = 64
/** How long to keep reading after the shell has exited. A background process may keep the pipe open forever. */
const LINGER_MS = 500

/**
 * Runs the command and returns its standard output. If it fails, throws a ServerError that quotes neither the command
 * nor its output.
 */
export async function runTokenCommand(command: string, env: Env, run: Run): Promise<string> {
  const usesTerminal = run !== 'later' && (isatty(0) || isatty(2))
  // On Windows, a detached process gets its own console window.
  const detached = !usesTerminal && process.platform !== 'win32'
  // Standard input may be meant for the user's own command, and standard error may lead to a log.
  const ifTerminal = (descriptor: number) => (usesTerminal && isatty(descriptor) ? 'inherit' : 'ignore')
  // This comes first, because a signal right after the spawn would otherwise leave the command running.
  for (const signal of SIGNALS) process.prependListener(signal, onSignal)
  const child = spawn(command, { shell: true, env, detached, stdio: [ifTerminal(0), 'pipe', ifTerminal(2)] })

  let output = Buffer.alloc(0)
  let problem: string | undefined
  function kill(): void {
    child.stdout.destroy()
    // The id of a process that has exited may be reused, unless its group still exists.
    const isRunning = child.exitCode === null && child.signalCode === null
    if (child.pid !== undefined && (detached || isRunning)) killTree(child.pid, detached)
  }
  function abandon(why: string): void {
    problem ??= why
    kill()
  }
  function onSignal(signal: NodeJS.Signals): void {
    const isFatal = process.listenerCount(signal) === 1
    // A session that outlives the signal still needs the token of an unattended run, to revoke.
    if (isFatal || usesTerminal) abandon(`was interrupted (${signal})`)
    if (!isFatal) return
    // Let the signal end this process, as it would have without a listener.
    process.off(signal, onSignal)
    process.kill(process.pid, signal)
  }
  child.stdout.on('data', (chunk: Buffer) => {
    output = Buffer.concat([output, chunk])
    if (output.length > MAX_OUTPUT_KIB * 1024)
      abandon(`printed more than ${MAX_OUTPUT_KIB} KiB. It must print only the token`)
  })
  const seconds = LIMIT_SECONDS[usesTerminal ? 'inTerminal' : run]
  const advice = usesTerminal
    ? ''
    : '. Make it faster, and check that it does not wait for a login, because it had no terminal'
  const timer = setTimeout(abandon, seconds * 1000, `did not finish within ${seconds} seconds${advice}`)
  child.once('exit', () => setTimeout(() => child.stdout.destroy(), LINGER_MS).unref())
  process.once('exit', kill)

  try {
    const [code, signal] = await once(child, 'close')
    if (code !== 0) problem ??= `failed (${signal ?? `exit code ${code}`}). Run it yourself to see why`
  } catch (error) {
    problem ??= `cannot be run (${codeOf(error) ?? 'no reason'})`
  } finally {
    clearTimeout(timer)
    process.off('exit', kill)
    for (const signal of SIGNALS) process.off(signal, onSignal)
  }
  if (problem !== undefined) throw new ServerError(EXIT.forbidden, `the token command ${problem}`)
  return decodeText(output)
}
