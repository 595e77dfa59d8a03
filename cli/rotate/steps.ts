/** Prints one short line for each step of a rotation, and the Login's full message when a step needs attention. */
import type { Progress } from './progress.ts'

/**
 * How long to wait before printing `NO_CONTROLLER`. A running Login controller has usually written the status by then.
 */
const SILENCE_MS = 15_000
export const NO_CONTROLLER =
  'the Login controller has not reported on the request yet. If this persists, run: mintonce doctor'

/**
 * Returns a function to call after each poll, which prints the current step if its line has changed. `inFull` prints
 * the Login's message even for a routine step.
 */
export function createStepPrinter(print: (line: string) => void) {
  let lastLine: string | undefined
  let current: { readonly summary: string; readonly startedMs: number } | undefined

  function describe(progress: Progress, elapsedMs: number, inFull: boolean): string | undefined {
    if (progress.is === 'unseen')
      return lastLine === undefined && elapsedMs >= SILENCE_MS ? NO_CONTROLLER : undefined
    if (inFull || progress.is !== 'running' || !progress.routine) return progress.step
    const { summary, usualMs } = progress.routine
    if (current?.summary !== summary) current = { summary, startedMs: elapsedMs }
    return elapsedMs - current.startedMs < usualMs ? summary : progress.step
  }

  return (progress: Progress, elapsedMs: number, { inFull }: { inFull: boolean }): void => {
    const line = describe(progress, elapsedMs, inFull)
    if (line === undefined || line === lastLine) return
    print(line)
    lastLine = line
  }
}
