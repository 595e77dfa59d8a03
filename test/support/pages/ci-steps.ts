/** Reads the jobs of `.ci/run`. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { ROOT } from '../root.ts'

type Size = 'usual' | 'full'

function stepsOf(size: Size) {
  const lines = readFileSync(join(ROOT, '.ci/jobs', size), 'utf8').matchAll(/^([a-z]\S*)[ \t]+(.*)$/gm)
  return [...lines].map(([, job = '', step = '']) => ({ job, step }))
}

export const jobsOf = (size: Size): readonly string[] => [...new Set(stepsOf(size).map(({ job }) => job))]

/** The commands that `.ci/run` runs at this size, also on a node, without their variables. */
export const runByCi = (size: Size = 'full'): readonly string[] => [
  'npm ci',
  ...stepsOf(size).flatMap(({ step }) => {
    const [, script] = / sh -c '(.*)'$/.exec(step) ?? []
    return [step.replace(/^(\w+=\S+ )+/, ''), ...(script?.split(' && ') ?? [])]
  }),
]

/** Whether one of these is the command, maybe with more options. */
export const includesCommand = (commands: readonly string[], wanted: string): boolean =>
  commands.some((command) => command === wanted || command.startsWith(`${wanted} --`))
