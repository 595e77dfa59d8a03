import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, openSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { command } from './command.ts'

export interface Daemon {
  readonly name: string
  readonly isRunning: () => boolean
  readonly signal: (signal: NodeJS.Signals) => void
  /** Resolves to the exit code, or to null if a signal killed it. */
  readonly exited: Promise<number | null>
  /** The last lines that it wrote. */
  readonly lastLines: () => Promise<string>
  /** Kills it without waiting. */
  readonly kill: () => void
  /** Kills it and waits for the exit. Its data is discarded, so it needs no graceful shutdown. */
  readonly end: () => Promise<void>
}

const LAST_LINES = 15

/** Starts a program that runs until it is stopped or this process dies. */
export async function startDaemon(
  name: string,
  program: string,
  args: readonly string[],
  logFile: string,
  env: Readonly<Record<string, string | undefined>> = process.env,
): Promise<Daemon> {
  const [first = program, ...rest] = [...(await dieWithParent()), program, ...args]
  const log = openSync(logFile, 'a')
  const child = spawn(first, rest, { stdio: ['ignore', log, log], env })
  closeSync(log)
  const exited = once(child, 'exit').then(([code]): number | null => code)
  await once(child, 'spawn')
  const isRunning = () => child.exitCode === null && child.signalCode === null
  const kill = () => {
    if (isRunning()) child.kill('SIGKILL')
  }
  return {
    name,
    isRunning,
    signal: (signal) => void child.kill(signal),
    exited,
    lastLines: async () =>
      (await readFile(logFile, 'utf8')).trimEnd().split('\n').slice(-LAST_LINES).join('\n'),
    kill,
    async end() {
      kill()
      await exited
    },
  }
}

/** On Linux, makes a child die with its parent, even after a SIGKILL. */
async function dieWithParent(): Promise<readonly string[]> {
  const prefix = ['setpriv', '--pdeathsig', 'KILL', '--']
  const { code } = await command('setpriv', ['--pdeathsig', 'KILL', '--', 'true']).catch(() => ({ code: -1 }))
  return code === 0 ? prefix : []
}

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const
// Each running server adds its own listeners, and Node warns of a leak above ten.
process.setMaxListeners(50)

/** Calls `clean`, which must be synchronous, when this process ends. Returns a function that unregisters it. */
export function onProcessEnd(clean: () => void): () => void {
  const onSignal = (signal: NodeJS.Signals) => {
    forget()
    clean()
    // If no other listener remains, raise the signal again to get its default action.
    if (process.listenerCount(signal) === 0) process.kill(process.pid, signal)
  }
  const forget = () => {
    process.off('exit', clean)
    for (const signal of SIGNALS) process.off(signal, onSignal)
  }
  process.once('exit', clean)
  for (const signal of SIGNALS) process.on(signal, onSignal)
  return forget
}
