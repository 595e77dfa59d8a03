/** Searching, filtering and sorting for the accounts table. */
import { findApplied } from '../../client/applied.ts'
import type { Credential } from '../../client/client.ts'
import { findBirth, findMinter, findReason, hasPassword, isPlaintext } from '../../client/password-state.ts'
import { DAY, secondsUntil } from '../time.ts'
import { describeState, describeWorks, findEnd } from './summary.ts'

export interface Selection {
  readonly search: string
  /** The selected filters. An account is shown if it matches any of them. An empty list shows all accounts. */
  readonly filters: readonly FilterName[]
  readonly oldAfterDays: number
  readonly sortBy: ColumnName
  readonly isDescending: boolean
}

export const NO_SELECTION: Selection = {
  search: '',
  filters: [],
  oldAfterDays: 90,
  sortBy: 'name',
  isDescending: false,
}

interface Limits {
  readonly oldAfterDays: number
  readonly now: number
}

/** Whether the password is older than `oldAfterDays`. One of unknown age counts too, because it is at least as suspect. */
function isOld(credential: Credential, { oldAfterDays, now }: Limits): boolean {
  const birth = findBirth(credential)
  return birth === undefined ? hasPassword(credential) : -secondsUntil(birth, now) > oldAfterDays * DAY
}

export const FILTERS = {
  overdue: { label: 'Overdue', test: ({ status }) => status.password.overdue === true },
  notApplied: { label: 'Not applied', test: (credential) => findApplied(credential)?.status === 'False' },
  changedOutside: { label: 'Changed outside', test: ({ status }) => status.password.changedOutside === true },
  plaintext: { label: 'Plaintext', test: isPlaintext },
  old: { label: 'Older than', test: isOld },
} satisfies Record<string, { label: string; test: (credential: Credential, limits: Limits) => boolean }>

export type FilterName = keyof typeof FILTERS

/**
 * The sortable columns, each with its sort key. Keys sort as text, which also works for timestamps, because they are in
 * UTC.
 */
export const COLUMNS = {
  name: { label: 'Account', key: ({ metadata }) => `${metadata.namespace} ${metadata.name}` },
  user: { label: 'User', key: ({ spec }) => spec.user },
  state: { label: 'State', key: (credential) => describeState(credential).label },
  works: { label: 'Password', key: (credential) => describeWorks(credential).label },
  age: { label: 'Age', key: findBirth },
  by: { label: 'Minted by', key: findMinter },
  ends: { label: 'Expires', key: findEnd },
  login: { label: 'Login', key: ({ spec }) => spec.deliverTo },
} satisfies Record<string, { label: string; key: (credential: Credential) => string | undefined }>

export type ColumnName = keyof typeof COLUMNS

export interface Row {
  readonly credential: Credential
  /** The searchable text, in lowercase. */
  readonly text: string
}

function toRow(credential: Credential): Row {
  const { metadata, spec } = credential
  const words = [
    `${metadata.namespace}/${metadata.name}`,
    spec.user,
    describeState(credential).label,
    describeWorks(credential).label,
    findMinter(credential),
    spec.person,
    findReason(credential),
    spec.deliverTo,
    spec.address,
  ]
  return { credential, text: words.join(' ').toLowerCase() }
}

const { compare } = new Intl.Collator('en', { numeric: true })

/**
 * Sorts the accounts. Those without a value come last in both directions. Sorting is slow, so it is kept apart from
 * searching.
 */
export function sortRows(
  credentials: readonly Credential[],
  { sortBy, isDescending }: Pick<Selection, 'sortBy' | 'isDescending'>,
): readonly Row[] {
  const keyed = credentials.map((credential) => ({ credential, key: COLUMNS[sortBy].key(credential) ?? '' }))
  // The smallest age has the latest timestamp.
  const isReversed = sortBy === 'age' ? !isDescending : isDescending
  const filled = keyed.filter(({ key }) => key !== '')
  filled.sort((a, b) => (isReversed ? compare(b.key, a.key) : compare(a.key, b.key)))
  return [...filled, ...keyed.filter(({ key }) => key === '')].map(({ credential }) => toRow(credential))
}

export function selectRows(rows: readonly Row[], selection: Selection, now: number): readonly Credential[] {
  const { search, filters, oldAfterDays } = selection
  const words = search.toLowerCase().split(/\s+/)
  const passes = (credential: Credential) =>
    filters.length === 0 || filters.some((name) => FILTERS[name].test(credential, { oldAfterDays, now }))
  return rows
    .filter(({ text }) => words.every((word) => text.includes(word)))
    .map(({ credential }) => credential)
    .filter(passes)
}
