/** The JSON logger of the mint service and the controllers. `log-events.ts` lists the events. */
import type { Log, LogLevel } from './deps.ts'

export const LOG_LEVELS: readonly LogLevel[] = ['debug', 'info', 'warn', 'error']

/** Writes one line of JSON for each event at `level` or above. */
export function createLog(level: LogLevel, now: () => number, write: (line: string) => void): Log {
  const from = LOG_LEVELS.indexOf(level)
  return (at, event, fields) => {
    if (LOG_LEVELS.indexOf(at) < from) return
    // biome-ignore lint/style/noRestrictedGlobals: formats a given time, reads no clock
    write(JSON.stringify({ time: new Date(now()).toISOString(), level: at, event, ...fields }))
  }
}
