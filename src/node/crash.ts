/**
 * Logs an uncaught exception or unhandled rejection without its message, and exits. Node itself would print the error's
 * message and properties, which may quote a secret. `node.ts` and `cli.ts` import this file for its side effect.
 */
import { writeSync } from 'node:fs'
import { describeCrash } from '../core/error-code.ts'
import { createLog } from '../core/log.ts'
import { withSources } from './sources.ts'

const STDERR = 2

process.on('uncaughtException', (error) => {
  try {
    const log = createLog('error', Date.now, (line) => writeSync(STDERR, `${withSources(line)}\n`))
    log('error', 'crashed', describeCrash(error))
  } finally {
    process.exit(1)
  }
})
