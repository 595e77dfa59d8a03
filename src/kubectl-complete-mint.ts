#!/usr/bin/env node
import { complaintAboutNode } from './kubectl/node-version.ts'

// Stay quiet on an old Node: "kubectl mint" explains the problem.
if (complaintAboutNode('kubectl_complete-mint') === undefined) {
  const { mainOfCompletion } = await import('./kubectl/main.ts')
  await mainOfCompletion('mint')
}
