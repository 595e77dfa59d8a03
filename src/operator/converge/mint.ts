/** The usual mint, which needs one statement and nothing else. */
import type { WantedUser } from '../database.ts'
import { refusalOf } from '../servers/errors.ts'
import { type Pass, reread } from './context.ts'
import { withMutexIfFree } from './mutex.ts'
import { type Plan, plan } from './plan.ts'
import type { Visited } from './user.ts'

/** After this time, the rest of the pass takes over. */
const REREAD_MS = 1000

/**
 * Takes the mutex first, so that the pass can look at the server while Kubernetes reads the Secret again. It writes only
 * if the new password is all that any user needs, so it never overtakes a revoke. It reports nothing: the rest of the pass
 * checks the write, and does whatever is left.
 */
export async function setPasswordAtOnce(
  pass: Pass,
  watched: WantedUser,
  planAll: () => Promise<readonly Visited[]>,
): Promise<void> {
  const { server, owner, primary } = pass
  const { username } = watched
  const setting = withMutexIfFree(primary, username, async (hasMutex) => {
    if (!hasMutex) return
    const rereading = reread(watched, REREAD_MS).catch(() => undefined)
    const [only, ...others] = (await planAll()).filter((outcome) => outcome.plan?.steps.length)
    if (only?.wanted !== watched || others.length > 0 || !findPasswordStep(only.plan)) return
    // No password is set that the login could not revoke.
    await pass.checkLogin()

    const wanted = await rereading
    const step =
      wanted && findPasswordStep(plan({ server, owner, wanted, found: only.found, hasSessions: false }))
    if (step) await primary.change(username, step)
  })
  await refusalOf(setting)
}

function findPasswordStep(planned: Plan | undefined) {
  const step = planned?.steps[0]
  return step?.do === 'setPassword' ? step : undefined
}
