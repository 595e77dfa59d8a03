/** Stores the search, the filters and the sort order of the account list in the query string, beside the route. */
import { COLUMNS, type ColumnName, FILTERS, type FilterName, NO_SELECTION, type Selection } from './select.ts'

/** Parses the number of days of the filter "Older than", such as 90 or 0.5. */
export function parseDays(text: string | null): number | undefined {
  const days = text?.trim() ? Number(text) : Number.NaN
  return Number.isFinite(days) && days >= 0 ? days : undefined
}

/** Reads the selection from a query string. Whatever is missing or invalid gets its default. */
export function parseSelection(search: string): Selection {
  const query = new URLSearchParams(search)
  const [filters, columns] = [Object.keys(FILTERS) as FilterName[], Object.keys(COLUMNS) as ColumnName[]]
  return {
    search: query.get('search') ?? NO_SELECTION.search,
    filters: filters.filter((name) => query.getAll('filter').includes(name)),
    oldAfterDays: parseDays(query.get('days')) ?? NO_SELECTION.oldAfterDays,
    sortBy: columns.find((name) => name === query.get('sort')) ?? NO_SELECTION.sortBy,
    isDescending: query.get('order') === 'descending',
  }
}

/** Adds the selection to the query string of a route. Defaults are left out. */
export function withSelection(route: string, selection: Selection): string {
  const { search, filters, oldAfterDays, sortBy, isDescending } = selection
  const query = new URLSearchParams(route)
  if (search) query.set('search', search)
  for (const name of filters) query.append('filter', name)
  if (oldAfterDays !== NO_SELECTION.oldAfterDays) query.set('days', String(oldAfterDays))
  if (sortBy !== NO_SELECTION.sortBy) query.set('sort', sortBy)
  if (isDescending) query.set('order', 'descending')
  return `?${query}`
}
