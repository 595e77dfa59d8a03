/** What the status says about one user. A warning counts only if it is about the way in that was found. */
import type { AccountSetStatus } from '../../../../src/operator/account-set.ts'
import { type Cluster, TEAM } from './cluster.ts'
import { type Holder, isPerson } from './history.ts'

interface Said {
  /** The database has the present version of the holder's Secret, and the entry's rights. */
  readonly isApplied: boolean
  /** It tells the reader that this user may log in with a password that should not work. */
  readonly admitsPassword: boolean
  /** It tells the reader that this user may have more rights than its entry gives. */
  readonly admitsRights: boolean
}

const OTHER_PASSWORD = /can log in with a password that its Secret does not have/
const OTHER_RIGHTS = /also has .*(_write|_owner|DELETE|ALTER).* its entry does not list/

const NOTHING: Said = { isApplied: false, admitsPassword: false, admitsRights: false }
const NOT_APPLIED: Said = { isApplied: false, admitsPassword: true, admitsRights: true }

export function readStatus(cluster: Cluster, holder: Holder, username: string): Said {
  const status = cluster.status()
  const names = cluster.namesOf(holder)
  if (status?.strayUsers?.some((stray) => stray.username === username)) return NOT_APPLIED
  // A row is about the user with the Credential's own name, and not about one that was renamed.
  if (!status || username !== names.username) return NOTHING
  return (isPerson(holder) ? readPerson : readAccount)(status, names.credential, cluster.versionOf(holder))
}

const withWarnings = (isApplied: boolean, warnings: readonly string[]): Said => ({
  isApplied,
  admitsPassword: warnings.some((warning) => OTHER_PASSWORD.test(warning)),
  admitsRights: warnings.some((warning) => OTHER_RIGHTS.test(warning)),
})

function readAccount({ users }: AccountSetStatus, credential: string, version: string | undefined): Said {
  const row = users?.find((user) => user.credential === credential)
  if (!row) return NOTHING
  if (row.state !== 'Applied') return NOT_APPLIED
  return withWarnings(row.secretVersion === version, row.warnings ?? [])
}

function readPerson({ teams }: AccountSetStatus, credential: string, version: string | undefined): Said {
  const team = teams?.find(({ name }) => name === TEAM)
  if (!team) return NOTHING
  if (team.unapplied?.some((row) => row.credential === credential)) return NOT_APPLIED
  // The team's state is about its rights, and not about anybody's password.
  if (team.state !== 'Applied') return { ...NOTHING, admitsRights: true }

  // One warning stands for all people. It names the first, and counts the others.
  const isAboutPerson = (warning: string) =>
    warning.startsWith(credential) || / \(and \d+ more\): /.test(warning)
  const isApplied = version !== undefined && (team.appliedVersions ?? '').split(' ').includes(version)
  return withWarnings(isApplied, team.warnings?.filter(isAboutPerson) ?? [])
}
