/** Runs every check, and judges the findings. */

import { commandsFor } from '../output/commands.ts'
import type { ImportServices } from '../services.ts'
import type { Check, VerifyFinding } from './check.ts'
import { checkConsumers } from './consumers.ts'
import { checkCredentials, checkReadiness } from './credentials.ts'
import { checkOldPassword, checkStoredConnections } from './old-password-copies.ts'
import { checkNamedSecrets, findOldSecrets } from './old-secrets.ts'
import { checkSearch } from './search-coverage.ts'
import { checkSessions } from './sessions.ts'
import { checkSourceOfTruth } from './source-of-truth.ts'
import type { State } from './state.ts'

export interface FolderOptions {
  readonly folder: string
  /** The ids in `--accept`. */
  readonly accepted: readonly string[]
}

export interface Assessment {
  readonly checks: readonly Check[]
  /** Whether it is safe to deploy the change. */
  readonly isEquivalent: boolean
  /** The findings that stop `finish`. */
  readonly blockers: readonly VerifyFinding[]
  /** The findings that it is too late to stop for, because the old password is revoked. */
  readonly lateFindings: readonly VerifyFinding[]
  /** The late findings that are about a client that can no longer log in. */
  readonly lockouts: readonly VerifyFinding[]
}

const ABOUT_PASSWORD = /^(old|saved|stored)-password:/

export async function assess(
  state: State,
  { folder, accepted }: FolderOptions,
  services: ImportServices,
): Promise<Assessment> {
  const prepare = commandsFor(services).mintonce('import', 'prepare', folder)
  const ofCredentials: Check[] = []
  const ofClients: Check[] = []
  services.progress("Reading the server's own connections")
  const storedConnections = await state.server.readStoredConnections()
  const oldSecrets = await findOldSecrets(state)
  for (const user of state.users) {
    services.progress(`Comparing the credentials of ${user.username}`)
    for (const application of user.applications)
      ofCredentials.push(await checkCredentials(state, user, application, prepare))

    services.progress(`Looking for the old password of ${user.username}`)
    const { reported, ...oldPassword } = checkOldPassword(state, user)
    ofClients.push(
      oldPassword,
      ...(await checkNamedSecrets(state, user, oldSecrets)),
      ...checkStoredConnections(storedConnections, user),
    )
    for (const application of user.applications) {
      ofClients.push(checkConsumers(state, application, reported))
      ofClients.push(...(await checkSourceOfTruth(state, user, application, reported)))
    }
    ofClients.push(...checkSessions(state, user))
  }

  const checks = [checkReadiness(state), ...ofCredentials, ...ofClients, checkSearch(state, oldSecrets)]
  const openIn = (some: readonly Check[]) =>
    some.flatMap(({ findings }) => findings).filter(({ id }) => !accepted.includes(id))
  // Nothing can protect a password that is revoked already.
  const pending = state.users.filter(({ isRetired }) => !isRetired).map(({ username }) => username)
  const matters = ({ username }: VerifyFinding) =>
    username === undefined ? pending.length > 0 : pending.includes(username)
  const lateFindings = openIn(checks).filter((finding) => !matters(finding))
  return {
    checks,
    isEquivalent: openIn(checks.filter(({ subject }) => subject === 'credentials')).length === 0,
    blockers: openIn(checks).filter(matters),
    lateFindings,
    lockouts: lateFindings.filter(
      ({ id, hasOldCredentials }) => hasOldCredentials || ABOUT_PASSWORD.test(id),
    ),
  }
}
