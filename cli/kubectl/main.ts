/**
 * Connects the plugins and their completion to the process: its arguments, output, signals and exit code. The four
 * `kubectl-*.ts` entry points call it, and so does `mintonce`.
 */
import { fstatSync, statSync, writeSync } from 'node:fs'
import { codeOf } from '../../src/core/error-code.ts'
import { completionsOf } from './complete.ts'
import { SIGNALS, signalExitCode } from './exit-codes.ts'
import type { PluginVerb } from './flags.ts'
import { openKubectlOrDirect } from './open.ts'
import { run } from './run.ts'

const COMPLETION_TIMEOUT_MS = 3000

export async function main(verb: PluginVerb, args: readonly string[] = process.argv.slice(2)): Promise<void> {
  // The write's callback reports errors. Without a listener, the process would crash first.
  process.stdout.on('error', () => undefined)
  process.stderr.on('error', () => undefined)
  process.exitCode = await run(verb, args, {
    env: process.env,
    open: (flags, needsProxy, options) =>
      openKubectlOrDirect(flags, options?.isUnattended ? undefined : showPrompt, needsProxy),
    print,
    findStdoutProblem,
    isTerminal: process.stdout.isTTY === true,
    say,
    whenInterrupted,
  })
}

export async function mainOfCompletion(verb: PluginVerb): Promise<void> {
  const output = await completionsOf(verb, process.argv.slice(2), {
    env: process.env,
    open: (flags) => openKubectlOrDirect(flags),
    signal: AbortSignal.timeout(COMPLETION_TIMEOUT_MS),
  })
  await print(output).catch(() => undefined)
  // Do not wait for a credential plugin or server that hangs.
  process.exit(0)
}

const showPrompt = (text: string): void => {
  process.stderr.write(text)
}

const say = (line: string): void => {
  process.stderr.write(`${line}\n`)
}

const print = (text: string): Promise<void> =>
  new Promise((resolve, reject) => {
    process.stdout.write(text, (error) => (error ? reject(error) : resolve()))
  })

/**
 * Returns the reason why standard output would be lost, if there is one. Node replaces a closed standard output with
 * `/dev/null`, so those two cases look the same.
 */
function findStdoutProblem(): string | undefined {
  try {
    // An empty write checks that the descriptor is writable.
    writeSync(1, '')
    const { rdev } = fstatSync(1)
    const isNowhere = rdev !== 0 && rdev === statSync('/dev/null', { throwIfNoEntry: false })?.rdev
    return isNowhere ? 'standard output is closed, or /dev/null' : undefined
  } catch (error) {
    return `standard output cannot be written (${codeOf(error) ?? 'no reason'})`
  }
}

function whenInterrupted(line: string): () => void {
  const listener = (signal: NodeJS.Signals) => {
    say(line)
    process.exit(signalExitCode(signal))
  }
  for (const signal of SIGNALS) process.once(signal, listener)
  return () => {
    for (const signal of SIGNALS) process.off(signal, listener)
  }
}
