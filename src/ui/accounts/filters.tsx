/**
 * The search box and the filter buttons above the accounts table. Each button shows how many accounts match its filter.
 * `select.ts` defines the filters, and the `Selection` that holds the user's search, filters and sort order.
 */
import { useMemo } from 'hono/jsx/dom'
import type { Credential } from '../../client/client.ts'
import { useWebUi } from '../context.ts'
import { FILTERS, type FilterName, type Selection } from './select.ts'
import { parseDays } from './selection-url.ts'

export interface FiltersProps {
  readonly credentials: readonly Credential[]
  readonly selection: Selection
  readonly onSelect: (selection: Selection) => void
}

const NAMES = Object.keys(FILTERS) as readonly FilterName[]

const typed = ({ target }: Event): string => (target as HTMLInputElement).value

export function Filters({ credentials, selection, onSelect }: FiltersProps) {
  const { api } = useWebUi()
  const { search, filters, oldAfterDays } = selection
  const counts = useMemo(() => {
    const limits = { oldAfterDays, now: api.now() }
    return NAMES.map((name) => credentials.filter((each) => FILTERS[name].test(each, limits)).length)
  }, [credentials, oldAfterDays])

  function toggle(name: FilterName): void {
    const others = filters.filter((each) => each !== name)
    onSelect({ ...selection, filters: filters.includes(name) ? others : [...others, name] })
  }
  function setDays(text: string): void {
    const days = parseDays(text)
    if (days !== undefined) onSelect({ ...selection, oldAfterDays: days })
  }

  return (
    <div class="filters">
      <input
        type="search"
        aria-label="Search accounts"
        placeholder="Search by name, person or reason"
        autocomplete="off"
        spellcheck={false}
        value={search}
        onInput={(event) => onSelect({ ...selection, search: typed(event) })}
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
            onInput={(event) => setDays(typed(event))}
          />
          days
        </label>
      </fieldset>
    </div>
  )
}
