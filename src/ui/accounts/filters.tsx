/**
 * The search box and the filter buttons above the accounts table. Each button shows how many accounts match its filter.
 * `select.ts` defines the filters, and the `Selection` that holds the user's search, filters and sort order.
 */
import { useMemo, useState } from 'hono/jsx/dom'
import { SearchField } from '../parts/search.tsx'
import type { Judged } from './judged.ts'
import { FILTERS, type FilterName, type Selection } from './select.ts'
import { parseDays } from './selection-url.ts'

export interface FiltersProps {
  readonly accounts: readonly Judged[]
  readonly selection: Selection
  readonly onSelect: (selection: Selection) => void
}

const NAMES = Object.keys(FILTERS) as readonly FilterName[]

export function Filters({ accounts, selection, onSelect }: FiltersProps) {
  const { search, filters, oldAfterDays } = selection
  const counts = useMemo(
    () => NAMES.map((name) => accounts.filter((each) => FILTERS[name].test(each, oldAfterDays)).length),
    [accounts, oldAfterDays],
  )
  const [isDaysInvalid, setDaysInvalid] = useState(false)

  function toggle(name: FilterName): void {
    const others = filters.filter((each) => each !== name)
    onSelect({ ...selection, filters: filters.includes(name) ? others : [...others, name] })
  }
  function setDays({ target }: Event): void {
    const { value } = target as HTMLInputElement
    const days = parseDays(value)
    setDaysInvalid(value !== '' && days === undefined)
    if (days !== undefined) onSelect({ ...selection, oldAfterDays: days })
  }
  /** Replaces an invalid entry with the number that is in effect. */
  function restoreDays({ target }: Event): void {
    Object.assign(target as HTMLInputElement, { value: oldAfterDays })
    setDaysInvalid(false)
  }

  return (
    <div class="filters">
      <SearchField
        what="accounts"
        value={search}
        onSearch={(text) => onSelect({ ...selection, search: text })}
      />
      <fieldset aria-label="Filters">
        {NAMES.map((name, index) => (
          <button
            key={name}
            type="button"
            class="chip"
            aria-pressed={`${filters.includes(name)}`}
            onClick={() => toggle(name)}
          >
            <span class={counts[index] ? 'count some' : 'count'}>{counts[index]?.toLocaleString('en')}</span>{' '}
            {FILTERS[name].label}
          </button>
        ))}
        <label class="days">
          <input
            type="number"
            min="0"
            step="any"
            aria-label="Minimum age in days"
            value={oldAfterDays}
            aria-invalid={`${isDaysInvalid}`}
            onInput={setDays}
            onBlur={restoreDays}
          />
          days
        </label>
      </fieldset>
      {isDaysInvalid && (
        <p class="notice bad" role="alert">
          The number of days cannot be negative.
        </p>
      )}
    </div>
  )
}
