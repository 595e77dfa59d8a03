#!/usr/bin/env node
/** The entry point of `kubectl_complete-revoke`, which kubectl runs to complete the arguments of `kubectl revoke`. */
import { complaintAboutNode } from '../../src/node/node-version.ts'

// Stay quiet on an old Node: "kubectl revoke" explains the problem.
if (complaintAboutNode('kubectl_complete-revoke') === undefined) {
  const { mainOfCompletion } = await import('./main.ts')
  await mainOfCompletion('revoke')
}
