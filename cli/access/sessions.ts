/** Says once for each setup that it cannot terminate sessions, rather than for each ended password. */
import { shortList } from '../../src/core/lists.ts'
import { UNLISTED_REPLICAS } from '../../src/core/unchecked-replicas.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { fullName } from '../../src/k8s/crds/login.ts'
import type { Report } from './report.ts'
import type { Accounts } from './targets.ts'

/** Replaces those rows with one note for each AccountSet, and one for all other accounts. */
export function summarizeSessions(report: Report, { credentials, sets }: Accounts): Report {
  const ofSetups = report.sessions.filter(({ neverEndsSessions }) => neverEndsSessions)
  const owners = new Map(credentials.map(({ metadata, spec }) => [fullName(metadata), spec.accountSet]))
  const bySetup = Map.groupBy(ofSetups, ({ namespace, credential }) => {
    const set = owners.get(`${namespace}/${credential}`)
    return set ? `in AccountSet ${namespace}/${set}` : 'outside an AccountSet'
  })
  const notes = [...bySetup].map(([setup, ended]) => {
    const names = ended.map(({ namespace, credential }) => `${namespace}/${credential}`)
    const causes = [...new Set(ended.map(({ message }) => message))].join('; ')
    return `Sessions may remain for the ended passwords ${setup} (${shortList(names, 3)}): ${causes}.`
  })
  const unnamed = sets.filter(({ metadata }) => !bySetup.has(`in AccountSet ${fullName(metadata)}`))
  const sessions = report.sessions.filter(({ neverEndsSessions }) => !neverEndsSessions)
  return { ...report, sessions, notes: [...notes, ...noteOpenSetups(unnamed), ...report.notes] }
}

/** The removal of an entry or a team deletes its Credentials, so only the AccountSet shows that their sessions may remain. */
export const noteOpenSetups = (sets: readonly AccountSet[]): readonly string[] =>
  sets.flatMap((set) => {
    const cause = explainOpenSetup(set)
    return cause
      ? `Sessions may remain for the removed accounts of AccountSet ${fullName(set.metadata)}. ${cause}.`
      : []
  })

function explainOpenSetup({ spec: { server }, status }: AccountSet): string | undefined {
  // With `allowOpenSessions`, the admin user may be able to terminate sessions after all, which only a row shows.
  const rows = [...(status?.users ?? []), ...(status?.teams ?? [])]
  if (server.allowOpenSessions && (rows.length === 0 || rows.some(({ keepsSessions }) => keepsSessions)))
    return 'See allowOpenSessions in docs/databases/admin-user.md'
  return status?.replicas?.unlisted ? UNLISTED_REPLICAS : undefined
}
