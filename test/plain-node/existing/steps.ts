/** What the tests of `mintonce import` on the node share. The manifests beside this file are what was there first. */
import { join } from 'node:path'
import { expect } from 'vitest'
import { get, kubectl } from '../../support/node/cluster.ts'
import type { PrintedStep } from '../../support/pages/import-steps.ts'
import { command } from '../../support/processes/command.ts'

/** The printed `helm upgrade` takes the chart's source from this variable. */
const CHART = join(import.meta.dirname, 'chart')

/** Applies one of the manifests, and waits for its workload. */
export async function start(file: string, namespace: string, workload: string): Promise<void> {
  await kubectl('apply -f', join(import.meta.dirname, file))
  await kubectl(`-n ${namespace} rollout status --timeout=5m ${workload}`)
}

/** Runs commands in a shell, and returns what they print, with stderr last. Throws at the first failure. */
export async function paste(folder: string, ...lines: readonly string[]): Promise<string> {
  const script = lines.join('\n')
  const { code, stdout, stderr } = await command('sh', ['-ec', script], { cwd: folder, env: { CHART } })
  if (code !== 0) throw new Error(`ended with ${code}:\n${script}\n${stdout}${stderr}`)
  return `${stdout}${stderr}`
}

/** Returns what the steps print. Fails at a step that is not only commands for a shell. */
export async function followSteps(folder: string, steps: readonly PrintedStep[]): Promise<string> {
  let printed = ''
  for (const { title, language, lines } of steps) {
    expect(language, title).toBe('sh')
    expect(lines, title).not.toEqual([])
    printed += await paste(folder, ...lines)
  }
  return printed
}

export const passwordIn = async (secret: string, key: string): Promise<string> =>
  atob((await get(`-n shop secret ${secret}`)).data[key])
