/** What the tests of `mintonce import` on the node share. The manifests beside this file are what was there first. */
import { join } from 'node:path'
import { expect } from 'vitest'
import { get, kubectl } from '../../support/node/cluster.ts'
import type { PrintedStep } from '../../support/pages/import-steps.ts'
import { succeed } from '../../support/processes/command.ts'

/** Applies one of the manifests, and waits for its workload. */
export async function start(file: string, namespace: string, workload: string): Promise<void> {
  await kubectl('apply -f', join(import.meta.dirname, file))
  await kubectl(`-n ${namespace} rollout status --timeout=5m ${workload}`)
}

/** Runs commands in a shell, and returns what they print. Throws at the first failure. */
export const paste = (folder: string, ...lines: readonly string[]): Promise<string> =>
  succeed('sh', ['-ec', lines.join('\n')], { cwd: folder })

/** Fails at a step that is not only commands for a shell. */
export async function followSteps(folder: string, steps: readonly PrintedStep[]): Promise<void> {
  for (const { title, language, lines } of steps) {
    expect(language, title).toBe('sh')
    expect(lines, title).not.toEqual([])
    await paste(folder, ...lines)
  }
}

export const passwordIn = async (secret: string, key: string): Promise<string> =>
  atob((await get(`-n shop secret ${secret}`)).data[key])
