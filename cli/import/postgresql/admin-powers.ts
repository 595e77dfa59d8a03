/**
 * Summarizes the privileges that an application loses when it stops using an admin user. There can be hundreds, of
 * which few matter.
 */
import type { Difference } from '../server.ts'
import { distinct, listOf } from '../wording.ts'

/** The clause for each kind of admin power. What an application is most likely to miss comes first. */
const CLAUSES = {
  attributes: (names: string) => `it lacks ${names}`,
  views: (names: string) =>
    `it cannot use these views, which read the catalog or an extension's table: ${names}`,
  databases: (names: string) => `it loses its privileges in other databases: ${names}`,
  ownership: (names: string) => `it cannot alter or drop ${names}`,
  extensions: (names: string) => `it has only a user's privileges on these extensions: ${names}`,
  roles: (names: string) => `it is not a member of ${names}`,
  'own privileges': (names: string) => `SET ROLE NONE no longer gives it privileges on ${names}`,
  'future objects': (names: string) => `it gets no privileges on the future objects of ${names}`,
  'server functions': () => "it cannot call the server's restricted functions",
  identity: (names: string) => `its current_user is ${names}`,
}

export interface AdminPower {
  readonly kind: keyof typeof CLAUSES
  /** The name to list. */
  readonly subject: string
}

const isPredefined = (name: string): boolean => name.startsWith('pg_')

const byRelevance = (a: string, b: string): number =>
  Number(isPredefined(a)) - Number(isPredefined(b)) || a.localeCompare(b, 'en')

export function describeAdminPowers(powers: readonly AdminPower[]): readonly Difference[] {
  return Object.entries(CLAUSES).flatMap(([kind, toClause]) => {
    const names = distinct(powers.filter((each) => each.kind === kind).map(({ subject }) => subject))
    const inOrder = kind === 'attributes' ? names : names.toSorted(byRelevance)
    return names.length > 0 ? { topic: 'privileges', text: toClause(listOf(inOrder)), isIntended: true } : []
  })
}
