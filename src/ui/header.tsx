/**
 * The top bar of the web UI. It links to the sections, and shows the kubeconfig context or the server in use. In a
 * sandbox, it has a menu for switching between the example users.
 */
import { isName } from '../client/address.ts'
import { useWebUi } from './context.ts'
import { Link } from './parts/link.tsx'
import type { Route } from './route.ts'

const SECTIONS = [
  { section: 'accounts', label: 'Accounts' },
  { section: 'logins', label: 'Logins' },
  { section: 'account-sets', label: 'AccountSets' },
] as const

interface HeaderProps {
  readonly route: Route
  /** The token of the chosen sandbox user. */
  readonly token: string | undefined
  readonly onToken: (token: string) => void
}

export function Header({ route, token: chosen, onToken }: HeaderProps) {
  const { settings, showsDelivery } = useWebUi()
  const { caller } = settings
  const isValid = route.namespace === '' || isName(route.namespace)
  const namespace = isValid ? route.namespace : (settings.namespace ?? '')
  return (
    <header class="top">
      <span class="brand">
        <img src="icon.svg" alt="" width="24" height="24" />
        mintonce
      </span>
      <nav aria-label="Sections">
        {SECTIONS.filter(({ section }) => showsDelivery || section === 'accounts').map(
          ({ section, label }) => (
            <Link key={section} to={{ section, namespace }} isCurrent={section === route.section}>
              {label}
            </Link>
          ),
        )}
      </nav>
      {caller.from === 'kubeconfig' && (
        <span class="caller">
          Context <strong>{caller.context}</strong>
        </span>
      )}
      {caller.from === 'server' && (
        <span class="caller">
          {route.section === 'accounts' ? 'Server' : 'Context'}{' '}
          <strong>{route.section === 'accounts' ? new URL(caller.url).host : caller.context}</strong>
        </span>
      )}
      {caller.from === 'sandbox' && (
        <label class="caller">
          Sandbox user
          <select onChange={({ target }) => onToken((target as HTMLSelectElement).value)}>
            {caller.users.map(({ token, label }) => (
              <option key={token} value={token} selected={token === chosen}>
                {label}
              </option>
            ))}
          </select>
        </label>
      )}
    </header>
  )
}
