#!/usr/bin/env node
/** The entry point of `kubectl revoke`. It checks the version of Node before it loads code that needs a recent one. */
import { complaintAboutNode } from '../../src/node/node-version.ts'

const complaint = complaintAboutNode('kubectl-revoke')
if (complaint === undefined) {
  const { main } = await import('./main.ts')
  await main('revoke')
} else {
  process.stderr.write(complaint)
  process.exitCode = 1
}
