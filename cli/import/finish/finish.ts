/** `mintonce import finish`: verifies again, and revokes the old passwords only if nothing needs them. */

import { wrap } from '../output/layout.ts'
import { exitCodeOf, type ImportServices } from '../services.ts'
import { assess, type FolderOptions } from '../verify/assess.ts'
import { describeChecks, describeLockouts, describeStop, WAIVER } from '../verify/checklist.ts'
import { readPlan } from '../verify/folder.ts'
import { type State, withState } from '../verify/state.ts'
import { requireRetirable, retire } from './retire.ts'
import { describeMissingSchedules } from './schedule.ts'

export interface FinishOptions extends FolderOptions {
  /** How long to wait for the findings that go away by themselves, and then again for each revocation. */
  readonly timeoutMs: number
}

/** The pause between two attempts. It grows, because each attempt reads the whole cluster. */
const PAUSE = { firstMs: 1000, longestMs: 15_000, growth: 1.5 }

/** Runs `mintonce import finish`, and returns the exit code. */
export function runFinish(options: FinishOptions, services: ImportServices): Promise<number> {
  const { folder, accepted, timeoutMs } = options
  const deadline = services.now() + timeoutMs

  /**
   * Verifies the import and, if nothing blocks it, revokes the old passwords. Returns the exit code, or undefined if it
   * is worth another try.
   */
  async function tryToFinish(state: State): Promise<number | undefined> {
    const assessment = await assess(state, options, services)
    const { blockers } = assessment
    const [first] = blockers
    if (first && blockers.every(({ isTransient }) => isTransient) && services.now() < deadline) {
      services.progress(`Waiting: ${first.message}`)
      return undefined
    }
    services.print(describeChecks(state, assessment, accepted).join('\n'))
    if (first) {
      services.printError(
        `nothing was changed, because ${blockers.length === 1 ? 'a finding is' : `${blockers.length} findings are`} unresolved. Follow the advice above, and run this command again. ${WAIVER}`,
      )
      return 1
    }
    if (state.users.length === 0)
      services.print('This import moves no application, so there is nothing to revoke.')
    const context = { folder, state, services }
    for (const user of state.users) await requireRetirable(user, context)
    for (const user of state.users) {
      const sentences = await retire(user, { ...context, deadline: services.now() + timeoutMs })
      services.print(sentences.flatMap((sentence) => wrap('', sentence)).join('\n'))
    }
    const applications = state.users.flatMap((user) => user.applications)
    const closing =
      assessment.lockouts.length > 0
        ? describeLockouts(state, assessment, folder)
        : await describeMissingSchedules(folder, applications)
    if (closing.length > 0) services.print(closing.join('\n'))
    return assessment.lockouts.length > 0 ? 1 : 0
  }

  async function run(): Promise<number> {
    const plan = await readPlan(folder)
    for (let pause = PAUSE.firstMs; ; pause = Math.min(pause * PAUSE.growth, PAUSE.longestMs)) {
      const code = await withState(folder, plan, services, tryToFinish)
      if (code !== undefined) return code
      await services.sleep(Math.min(pause, Math.max(deadline - services.now(), 0)))
    }
  }
  return exitCodeOf(services, run(), describeStop)
}
