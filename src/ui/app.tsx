/**
 * The root component of the web UI. It keeps the route in the URL's query, creates the API client, and chooses the
 * view. Only a sandbox has a `token`, which is that of the user selected in the header.
 */
import { useEffect, useMemo, useState } from 'hono/jsx/dom'
import type { WebUiSettings } from '../core/web-ui.ts'
import { Account } from './accounts/account.tsx'
import { AccountList } from './accounts/list.tsx'
import { NO_SELECTION } from './accounts/select.ts'
import { createApi } from './api.ts'
import { WebUiContext } from './context.ts'
import { AccountSetDetails, AccountSetList } from './delivery/account-sets.tsx'
import { LoginDetails, LoginList } from './delivery/logins.tsx'
import { Header } from './header.tsx'
import { Empty } from './parts/states.tsx'
import { formatRoute, isValidRoute, parseRoute, type Route } from './route.ts'

export function App({ settings }: { readonly settings: WebUiSettings }) {
  const { caller, group } = settings
  const [route, navigate] = useRoute(settings.namespace)
  const [token, setToken] = useState(caller.from === 'sandbox' ? caller.users[0]?.token : undefined)
  // Kept here so that the selection survives navigating to an account and back.
  const [selection, setSelection] = useState(NO_SELECTION)
  const webUi = useMemo(() => {
    const baseUrl = new URL('..', location.href).href.replace(/\/$/, '')
    const api = createApi({ baseUrl, group, token, fetch: (request) => fetch(request), now: Date.now })
    const showsDelivery = caller.from === 'server' ? caller.context !== undefined : caller.from !== 'proxy'
    return { api, settings, navigate, showsDelivery }
  }, [token])

  function chooseView() {
    const { section, namespace, name } = route
    if (!isValidRoute(route)) {
      return (
        <Empty title="Invalid URL" level={1}>
          Namespaces and names can contain only lowercase letters, digits, “-” and “.”.
        </Empty>
      )
    }
    if (section === 'accounts' && name) return <Account namespace={namespace} name={name} />
    if (section === 'accounts')
      return <AccountList namespace={namespace} selection={selection} onSelect={setSelection} />
    if (!webUi.showsDelivery) {
      return (
        <Empty title="Logins and AccountSets are not available here" level={1}>
          To view them, run <code>mintonce ui</code> with your kubeconfig.
        </Empty>
      )
    }
    if (section === 'logins')
      return name ? <LoginDetails namespace={namespace} name={name} /> : <LoginList namespace={namespace} />
    return name ? (
      <AccountSetDetails namespace={namespace} name={name} />
    ) : (
      <AccountSetList namespace={namespace} />
    )
  }

  // Changing the key discards the old view and its state, including any password in a dialog.
  return (
    <WebUiContext.Provider value={webUi}>
      <Header route={route} onToken={setToken} />
      <main tabIndex={-1}>
        <div key={`${token} ${formatRoute(route)}`}>{chooseView()}</div>
      </main>
    </WebUiContext.Provider>
  )
}

function useRoute(firstNamespace: string | undefined): readonly [Route, (route: Route) => void] {
  const read = () => parseRoute(location.search, firstNamespace)
  const [route, setRoute] = useState(read)
  useEffect(() => {
    const follow = () => setRoute(read())
    addEventListener('popstate', follow)
    return () => removeEventListener('popstate', follow)
  }, [])
  useEffect(() => {
    document.title = route.name ? `${route.name} · mintonce` : 'mintonce'
  }, [route.name])

  function navigate(next: Route): void {
    if (formatRoute(next) !== location.search) history.pushState(null, '', formatRoute(next))
    setRoute(next)
    scrollTo(0, 0)
    // The link that had the focus is gone.
    document.querySelector('main')?.focus({ preventScroll: true })
  }
  return [route, navigate]
}
