import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'

/** The commands that `.ci/run` runs as steps. */
export function runByCi(): readonly string[] {
  const script = readFileSync(join(ROOT, '.ci/run'), 'utf8')
  return [...script.matchAll(/^ *(?:if )?step (.*?)(?:; then)?$/gm)].map(([, command = '']) => command)
}

/** Whether one of these is the command, maybe with more options. */
export const includesCommand = (commands: readonly string[], wanted: string): boolean =>
  commands.some((command) => command === wanted || command.startsWith(`${wanted} --`))
