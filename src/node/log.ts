/**
 * Writes the log of the mint service on Node. If a write fails, callers get errors instead of responses, and `node.ts`
 * stops the process. `core/log.ts` formats the lines.
 */
import { writeSync } from 'node:fs'
import { statusResponse } from '../handlers/answer.ts'
import { internal, unavailable } from '../handlers/status.ts'
import type { App } from './server.ts'
import { withSources } from './sources.ts'

interface LogOutput {
  /**
   * Writes a line, and blocks the process until it is written. `process.stdout` would queue it in memory when its pipe
   * is full.
   */
  readonly write: (line: string) => void
  /** Resolves with the error code of the first write that fails. */
  readonly broken: Promise<string>
  /** Once a write has failed, rejects new requests and withholds the responses to those in progress. */
  readonly guard: (app: App) => App
}

const STDOUT = 1
const RETRY_MS = 5
/**
 * The text that identifies the log line of a crash. A caller cannot put it into another line, because JSON escapes the
 * quotes in a value.
 */
const CRASHED = '"level":"error","event":"crashed"'

/**
 * The log on standard output. A log line is the audit record of a minted password, so it must be written before the
 * password is sent.
 */
export function openLogOutput(): LogOutput {
  const { promise: broken, resolve } = Promise.withResolvers<string>()
  let isBroken = false
  return {
    broken,
    write(line) {
      try {
        let rest = Buffer.from(`${line.includes(CRASHED) ? withSources(line) : line}\n`)
        while (rest.length > 0) rest = rest.subarray(writeSome(rest))
      } catch (error) {
        isBroken = true
        resolve(String((error as NodeJS.ErrnoException).code))
      }
    },
    guard: (app) => ({
      async fetch(request, bindings) {
        if (isBroken) return statusResponse(unavailable('the log cannot be written: nothing was stored'))
        const response = await app.fetch(request, bindings)
        return isBroken
          ? statusResponse(internal('the log cannot be written: the call may have taken effect'))
          : response
      },
    }),
  }
}

function writeSome(bytes: Uint8Array): number {
  try {
    return writeSync(STDOUT, bytes)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') throw error
    // The pipe is full and non-blocking: sleep.
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, RETRY_MS)
    return 0
  }
}
