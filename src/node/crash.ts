import { writeSync } from 'node:fs'
import { describeCrash } from '../core/error-code.ts'
import { createLog } from '../core/log.ts'
import { withSources } from './sources.ts'

const STDERR = 2

// Entry points import this. Node itself would print the error's message and properties, which may quote a secret.
// Unhandled rejections arrive here too.
process.on('uncaughtException', (error) => {
  try {
    const log = createLog('error', Date.now, (line) => writeSync(STDERR, `${withSources(line)}\n`))
    log('error', 'crashed', describeCrash(error))
  } finally {
    process.exit(1)
  }
})
