/**
 * The root component of the web UI. It keeps the route in the URL's query, creates the API client, and chooses the
 * view. Only a sandbox has a `token`, which is that of the user selected in the header.
 */
import { useMemo } from 'hono/jsx/dom'
import type { WebUiSettings } from '../core/web-ui.ts'
import { Account } from './accounts/account.tsx'
import { AccountList } from './accounts/list.tsx'
import { createApi } from './api.ts'
import { WebUiContext } from './context.ts'
import { AccountSetDetails, AccountSetList } from './delivery/account-sets.tsx'
import { LoginDetails, LoginList } from './delivery/logins.tsx'
import { Header } from './header.tsx'
import { useNavigation } from './navigation.ts'
import { Empty } from './parts/states.tsx'
import { ListTitle } from './parts/titles.tsx'
import { formatRoute, isValidRoute } from './route.ts'

export function App({ settings }: { readonly settings: WebUiSettings }) {
  const { caller, group } = settings
  const { route, navigate, selection, select, user, chooseUser } = useNavigation(settings.namespace)
  const users = caller.from === 'sandbox' ? caller.users : []
  const token = (users.find((each) => each.token === user) ?? users[0])?.token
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
        <ListTitle
          title={name === undefined ? 'Invalid namespace' : 'Invalid URL'}
          about="Namespaces and names can contain only lowercase letters, digits, “-” and “.”."
          section={section}
          namespace={namespace}
        />
      )
    }
    if (section === 'accounts' && name) return <Account namespace={namespace} name={name} />
    if (section === 'accounts')
      return <AccountList namespace={namespace} selection={selection} onSelect={select} />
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
      <Header route={route} token={token} onToken={chooseUser} />
      <main tabIndex={-1}>
        <div key={`${token} ${formatRoute(route)}`}>{chooseView()}</div>
      </main>
    </WebUiContext.Provider>
  )
}
