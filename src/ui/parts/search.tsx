/** The search box above a table of accounts. */

interface SearchProps {
  /** What is searched, such as "members". */
  readonly what: string
  readonly value: string
  readonly onSearch: (text: string) => void
}

export const SearchField = ({ what, value, onSearch }: SearchProps) => (
  <input
    type="search"
    aria-label={`Search ${what}`}
    placeholder="Search by name, person or reason"
    autocomplete="off"
    spellcheck={false}
    value={value}
    onInput={({ target }) => onSearch((target as HTMLInputElement).value)}
  />
)
