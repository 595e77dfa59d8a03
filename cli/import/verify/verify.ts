/** `mintonce import verify`: compares the old and new credentials, and lists what still has the old password. It changes nothing. */
import { commandsFor, pathIn } from '../output/commands.ts'
import { wrap } from '../output/layout.ts'
import { exitCodeOf, type ImportServices } from '../services.ts'
import { oneLine } from '../wording.ts'
import { type Assessment, assess, type FolderOptions } from './assess.ts'
import { describeChecks, describeLockouts, describeStop, WAIVER } from './checklist.ts'
import { readPlan } from './folder.ts'
import { hasOldPassword, keptApplicationOf, type State, type UserState, withState } from './state.ts'

export interface VerifyOptions extends FolderOptions {
  /** Whether to fail unless `finish` would proceed. */
  readonly requiresReady: boolean
}

/** Runs the checks, prints the results and the next step, and returns the exit code. */
export function runVerify(options: VerifyOptions, services: ImportServices): Promise<number> {
  async function verify(state: State): Promise<number> {
    const assessment = await assess(state, options, services)
    const notes = assessment.checks.flatMap((check) => check.notes ?? [])
    const lines = [
      ...describeChecks(state, assessment, options.accepted, notes),
      ...(await describeNextStep(state, assessment, options, services)),
    ]
    services.print(lines.join('\n'))
    const hasPassed = options.requiresReady ? assessment.blockers.length === 0 : assessment.isEquivalent
    return hasPassed && assessment.lockouts.length === 0 ? 0 : 1
  }
  const run = async () => withState(options.folder, await readPlan(options.folder), services, verify)
  return exitCodeOf(services, run(), describeStop)
}

/**
 * Whether the user's old password no longer works. A kept user, which the application continues to use with a new
 * password, can always log in. The server is then asked about the old password itself.
 */
async function isFinished(user: UserState, { set, server }: State): Promise<boolean> {
  const { username, isRetired, applications, oldPasswords } = user
  const kept = keptApplicationOf(applications)
  if (!isRetired || !kept) return isRetired
  if (hasOldPassword(kept.accounts, set)) return false
  const checks = oldPasswords.map((password) => server.checkPassword({ username, password }, true))
  return !(await Promise.all(checks)).includes(true)
}

/** Returns the last lines of the report. */
async function describeNextStep(
  state: State,
  assessment: Assessment,
  { folder, accepted }: FolderOptions,
  services: ImportServices,
): Promise<readonly string[]> {
  const { isEquivalent, blockers, lateFindings, lockouts } = assessment
  const readme = pathIn(folder, 'README.md')
  if (state.users.length === 0) return ['This import moves no application, so there is nothing to finish.']
  if (lockouts.length > 0) return describeLockouts(state, assessment, folder)
  if ((await Promise.all(state.users.map((user) => isFinished(user, state)))).every(Boolean))
    return lateFindings.length > 0
      ? ['The old passwords are revoked. Next step: resolve the findings above.']
      : ['The import is finished.']
  if (!isEquivalent)
    return wrap(
      '',
      `Do not deploy the change yet. Fix what has failed, or change the strategy as ${readme} describes. ${WAIVER}`,
    )
  if (blockers.length > 0)
    return wrap(
      '',
      `Next step: deploy the change as ${readme} describes, and resolve what is left to do. ${WAIVER}`,
    )
  const waivers = accepted.map((id) => `--accept=${id}`)
  return [oneLine(`Next step: ${commandsFor(services).mintonce('import', 'finish', folder, ...waivers)}`)]
}
