/** Searching, filtering and sorting for the accounts table. */
import { findBirth, findMinter, findReason, isPlaintext } from '../../client/password-state.ts'
import { DAY, secondsUntil } from '../time.ts'
import { isUnapplied, type Judged } from './judged.ts'
import { describeState, describeWorks, findEnd, hasLivePassword } from './summary.ts'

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

/** Whether the password is older than `oldAfterDays`. One of unknown age counts too, because it is at least as suspect. */
function isOld(account: Judged, oldAfterDays: number): boolean {
  const birth = findBirth(account.credential)
  return hasLivePassword(account) && (!birth || -secondsUntil(birth, account.now) > oldAfterDays * DAY)
}

export const FILTERS = {
  overdue: { label: 'Overdue', test: ({ verdict }) => verdict.reason === 'Overdue' },
  notApplied: { label: 'Not applied', test: isUnapplied },
  changedOutside: {
    label: 'Changed outside',
    test: ({ credential }) => credential.status.password.changedOutside === true,
  },
  plaintext: { label: 'Plaintext', test: ({ credential }) => isPlaintext(credential) },
  old: { label: 'Older than', test: isOld },
} satisfies Record<string, { label: string; test: (account: Judged, oldAfterDays: number) => boolean }>

export type FilterName = keyof typeof FILTERS

/**
 * The sortable columns, each with its sort key. Keys sort as text, which also works for timestamps, because they are in
 * UTC.
 */
export const COLUMNS = {
  name: { label: 'Account', key: ({ credential: { metadata } }) => `${metadata.namespace} ${metadata.name}` },
  user: { label: 'User', key: ({ credential }) => credential.spec.user },
  state: { label: 'State', key: (account) => describeState(account).label },
  works: { label: 'Password', key: (account) => describeWorks(account).label },
  age: { label: 'Age', key: ({ credential }) => findBirth(credential) },
  by: { label: 'Minted by', key: ({ credential }) => findMinter(credential) },
  ends: { label: 'Ends', key: findEnd },
  login: { label: 'Login', key: ({ credential }) => credential.spec.deliverTo },
} satisfies Record<string, { label: string; key: (account: Judged) => string | undefined }>

export type ColumnName = keyof typeof COLUMNS

export interface Row {
  readonly account: Judged
  /** The searchable text, in lowercase. */
  readonly text: string
}

export function toRow(account: Judged, ...more: readonly string[]): Row {
  const { credential } = account
  const { metadata, spec } = credential
  const words = [
    `${metadata.namespace}/${metadata.name}`,
    spec.user,
    describeState(account).label,
    describeWorks(account).label,
    findMinter(credential),
    spec.person,
    findReason(credential),
    spec.deliverTo,
    spec.address,
    ...more,
  ]
  return { account, text: words.join(' ').toLowerCase() }
}

const { compare } = new Intl.Collator('en', { numeric: true })

/**
 * Sorts the accounts. Those without a value come last in both directions. Sorting is slow, so it is kept apart from
 * searching.
 */
export function sortRows(
  accounts: readonly Judged[],
  { sortBy, isDescending }: Pick<Selection, 'sortBy' | 'isDescending'>,
): readonly Row[] {
  const keyed = accounts.map((account) => ({ account, key: COLUMNS[sortBy].key(account) ?? '' }))
  // The smallest age has the latest timestamp.
  const isReversed = sortBy === 'age' ? !isDescending : isDescending
  const filled = keyed.filter(({ key }) => key !== '')
  filled.sort((a, b) => (isReversed ? compare(b.key, a.key) : compare(a.key, b.key)))
  return [...filled, ...keyed.filter(({ key }) => key === '')].map(({ account }) => toRow(account))
}

/** Returns the accounts whose text contains every word of the search. */
export function searchRows(rows: readonly Row[], search: string): readonly Judged[] {
  const words = search.toLowerCase().split(/\s+/)
  return rows.filter(({ text }) => words.every((word) => text.includes(word))).map(({ account }) => account)
}

export const selectRows = (
  rows: readonly Row[],
  { search, filters, oldAfterDays }: Selection,
): readonly Judged[] =>
  searchRows(rows, search).filter(
    (account) => filters.length === 0 || filters.some((name) => FILTERS[name].test(account, oldAfterDays)),
  )
