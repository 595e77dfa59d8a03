/** The table for long lists, which the accounts and the members of a team use. */
import { type Child, useState } from 'hono/jsx/dom'

/**
 * How many rows are drawn at a time, because thousands would slow down every keystroke. Searching, sorting and the CSV
 * export still cover all rows.
 */
const ROWS_AT_ONCE = 50

interface SheetProps<T> {
  /** The cells of the first row. */
  readonly headings: Child
  readonly items: readonly T[]
  readonly toRow: (item: T) => Child
}

/** A table that draws its first rows, and more on request. */
export function Sheet<T>({ headings, items, toRow }: SheetProps<T>) {
  const [shown, setShown] = useState(ROWS_AT_ONCE)
  return (
    <div class="sheet">
      <table>
        <thead>
          <tr>{headings}</tr>
        </thead>
        <tbody>{items.slice(0, shown).map(toRow)}</tbody>
      </table>
      {items.length > shown && (
        <button type="button" class="more" onClick={() => setShown(shown * 2)}>
          Show more
        </button>
      )}
    </div>
  )
}
