import { fstatSync, statSync, writeSync } from 'node:fs'
import { codeOf } from '../core/error-code.ts'
import { completionsOf } from './complete.ts'
import type { Verb } from './flags.ts'
import { openKubectl } from './kubectl.ts'
import { run } from './run.ts'

/** How long completion waits for the cluster. */
const PATIENCE_MS = 3000

export async function main(verb: Verb): Promise<void> {
  // The write's callback reports errors. Without a listener, the process would crash first.
  process.stdout.on('error', () => undefined)
  process.stderr.on('error', () => undefined)
  process.exitCode = await run(verb, process.argv.slice(2), {
    env: process.env,
    open: (flags) => openKubectl(flags, (text) => process.stderr.write(text)),
    print,
    whyUnseen,
    isTerminal: process.stdout.isTTY === true,
    say,
    whenInterrupted,
  })
}

export async function mainOfCompletion(verb: Verb): Promise<void> {
  const output = await completionsOf(verb, process.argv.slice(2), {
    env: process.env,
    open: openKubectl,
    signal: AbortSignal.timeout(PATIENCE_MS),
  })
  await print(output).catch(() => undefined)
  // Do not wait for a hanging login or server.
  process.exit(0)
}

const say = (line: string): void => {
  process.stderr.write(`${line}\n`)
}

const print = (text: string): Promise<void> =>
  new Promise((resolve, reject) => {
    process.stdout.write(text, (error) => (error ? reject(error) : resolve()))
  })

/** Node replaces a closed standard output with `/dev/null`, so both cases look the same. */
function whyUnseen(): string | undefined {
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

/** The exit code is 128 plus the signal's number, as in a shell. */
const SIGNALS = [
  ['SIGHUP', 129],
  ['SIGINT', 130],
  ['SIGQUIT', 131],
  ['SIGTERM', 143],
] as const

function whenInterrupted(line: string): () => void {
  const listeners = SIGNALS.map(([signal, code]) => {
    const listener = () => {
      say(line)
      process.exit(code)
    }
    process.once(signal, listener)
    return () => process.off(signal, listener)
  })
  return () => {
    for (const forget of listeners) forget()
  }
}
