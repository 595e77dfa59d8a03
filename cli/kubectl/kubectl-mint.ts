#!/usr/bin/env node
/** The entry point of `kubectl mint`. It checks the version of Node before it loads code that needs a recent one. */
import { complaintAboutNode } from '../../src/node/node-version.ts'

const complaint = complaintAboutNode('kubectl-mint')
if (complaint === undefined) {
  const { main } = await import('./main.ts')
  await main('mint')
} else {
  process.stderr.write(complaint)
  process.exitCode = 1
}
