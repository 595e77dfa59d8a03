/** Keeps a full report from repeating, for each ended password, that its setup cannot terminate sessions. */
import { shortList } from '../../core/lists.ts'
import { fullName } from '../../k8s/crds/login.ts'
import type { Report } from './report.ts'
import type { Accounts } from './targets.ts'

/** Replaces those rows with one note for each AccountSet, and one for all other accounts. */
export function summarizeSessions(report: Report, { credentials }: Accounts): Report {
  const ofSetups = report.sessions.filter(({ neverEndsSessions }) => neverEndsSessions)
  if (ofSetups.length === 0) return report
  const sets = new Map(credentials.map(({ metadata, spec }) => [fullName(metadata), spec.accountSet]))
  const bySetup = Map.groupBy(ofSetups, ({ namespace, credential }) => {
    const set = sets.get(`${namespace}/${credential}`)
    return set ? `in AccountSet ${namespace}/${set}` : 'outside an AccountSet'
  })
  const notes = [...bySetup].map(([setup, ended]) => {
    const names = ended.map(({ namespace, credential }) => `${namespace}/${credential}`)
    const causes = [...new Set(ended.map(({ message }) => message))].join('; ')
    return `Sessions may remain for the ended passwords ${setup} (${shortList(names, 3)}): ${causes}.`
  })
  const sessions = report.sessions.filter(({ neverEndsSessions }) => !neverEndsSessions)
  return { ...report, sessions, notes: [...notes, ...report.notes] }
}
