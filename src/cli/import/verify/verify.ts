/** `mintonce import verify`: compares the old and new credentials, and lists what still has the old password. It changes nothing. */
import { commandsFor, pathIn } from '../output/commands.ts'
import { wrap } from '../output/layout.ts'
import { exitCodeOf, type ImportServices } from '../services.ts'
import { oneLine } from '../wording.ts'
import { type Assessment, assess, type FolderOptions } from './assess.ts'
import { describeChecks, WAIVER } from './checklist.ts'
import { readRecord } from './folder.ts'
import { hasOldPassword, keptApplicationOf, type State, type UserState, withState } from './state.ts'

export interface VerifyOptions extends FolderOptions {
  /** Fails unless `finish` would proceed. */
  readonly requiresReady: boolean
}

/** Returns the exit code. */
export function runVerify(options: VerifyOptions, services: ImportServices): Promise<number> {
  async function verify(state: State): Promise<number> {
    const assessment = await assess(state, options, services)
    const lines = [
      ...describeChecks(state, assessment, options.accepted),
      ...describeNextStep(state, assessment, options, services),
    ]
    services.print(lines.join('\n'))
    const hasPassed = options.requiresReady ? assessment.blockers.length === 0 : assessment.isEquivalent
    return hasPassed ? 0 : 1
  }
  const run = async () => withState(options.folder, await readRecord(options.folder), services, verify)
  return exitCodeOf(services, run(), ({ message }) => message)
}

/** A kept user's old password works until the rotation has replaced it. */
function isFinished({ isRetired, applications }: UserState, set: State['set']): boolean {
  const kept = keptApplicationOf(applications)
  return isRetired && !(kept && hasOldPassword(kept.accounts, set))
}

function describeNextStep(
  { users, set }: State,
  { isEquivalent, blockers }: Assessment,
  { folder, accepted }: FolderOptions,
  services: ImportServices,
): readonly string[] {
  const readme = pathIn(folder, 'README.md')
  if (users.length === 0) return ['This import moves no application, so there is nothing to finish.']
  if (users.every((user) => isFinished(user, set))) return ['The import is finished.']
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
