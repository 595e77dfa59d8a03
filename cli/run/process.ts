/** Process dependencies of the commands: output streams, settings and signals. */
import { type Config, readConfig } from '../../src/config/config.ts'
import { readText } from '../../src/k8s/node-files.ts'
import { parseSettings } from '../../src/k8s/node-yaml.ts'

/** A mistake in the options that shows only together with the environment. The exit code is 2. */
export class UsageError extends Error {}

export const print = (text: string): void => {
  process.stdout.write(`${text}\n`)
}

export const printError = (text: string): void => {
  process.stderr.write(`mintonce: ${text}\n`)
}

/** Reads the same settings as the mint service does. */
export const readSettings = (): Promise<Config> =>
  readConfig(process.env, { readText, parseYaml: async (text) => parseSettings(text) })

/**
 * Returns a signal that fires on SIGINT or SIGTERM. A second Ctrl-C kills the process, but a repeated SIGTERM lets a
 * write finish.
 */
export function listenForStop(): AbortSignal {
  const stop = new AbortController()
  process.once('SIGINT', () => stop.abort())
  process.on('SIGTERM', () => stop.abort())
  return stop.signal
}

/**
 * Makes SIGINT and SIGTERM exit the process with 130 and 143. The handlers stay installed while it exits, because under
 * npm one Ctrl-C arrives twice.
 */
export function exitOnSignal(): void {
  process.on('SIGINT', () => process.exit(130))
  process.on('SIGTERM', () => process.exit(143))
}
