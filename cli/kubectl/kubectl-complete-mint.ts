#!/usr/bin/env node
/** The entry point of `kubectl_complete-mint`, which kubectl runs to complete the arguments of `kubectl mint`. */
import { complaintAboutNode } from '../../src/node/node-version.ts'

// Stay quiet on an old Node: "kubectl mint" explains the problem.
if (complaintAboutNode('kubectl_complete-mint') === undefined) {
  const { mainOfCompletion } = await import('./main.ts')
  await mainOfCompletion('mint')
}
