import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'

const script = readFileSync(join(ROOT, '.ci/run'), 'utf8')

/** The commands that a function of the script runs as steps, also on a node. */
function stepsOf(job: string): readonly string[] {
  const [, body = ''] = new RegExp(`^${job}\\(\\) \\{$([^]*?)^\\}$`, 'm').exec(script) ?? []
  const steps = [...body.matchAll(/\bstep (.*)$/gm)].map(([, command = '']) => command)
  const [, onNode] = /\.ci\/run (\w+)/.exec(body) ?? []
  return onNode ? [...steps, ...stepsOf(onNode)] : steps
}

/** The steps of the jobs that `.ci/run` starts at this size. */
export function runByCi(size: 'usual' | 'full' = 'full'): readonly string[] {
  const [, jobs = ''] = new RegExp(`^${size.toUpperCase()}_JOBS=\\((.*)\\)$`, 'm').exec(script) ?? []
  return ['install', 'readme', ...jobs.split(' ')].flatMap(stepsOf)
}

/** Whether one of these is the command, maybe with more options. */
export const includesCommand = (commands: readonly string[], wanted: string): boolean =>
  commands.some((command) => command === wanted || command.startsWith(`${wanted} --`))
