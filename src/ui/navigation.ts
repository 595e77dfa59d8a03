/** Keeps what the user has chosen in the URL: the route, the selection of the account list, and a sandbox's user. */
import { useEffect, useRef, useState } from 'hono/jsx/dom'
import type { Selection } from './accounts/select.ts'
import { parseSelection, withSelection } from './accounts/selection-url.ts'
import { formatRoute, parseRoute, type Route } from './route.ts'

interface Place {
  readonly route: Route
  /** It outlasts the list, so that it survives following links to an account and back. */
  readonly selection: Selection
  /** The token of one of the sandbox's example users, which is public. It is ignored anywhere else. */
  readonly user: string | null
}

const isAccountList = ({ section, name }: Route): boolean => section === 'accounts' && name === undefined

function formatPlace({ route, selection, user }: Place): string {
  const url = isAccountList(route) ? withSelection(formatRoute(route), selection) : formatRoute(route)
  return user === null ? url : `${url}&${new URLSearchParams({ user })}`
}

/** Keeps keyboard users in the view after the element that had the focus is gone. */
export const focusView = (): void => document.querySelector('main')?.focus({ preventScroll: true })

export function useNavigation(firstNamespace: string | undefined) {
  const read = (): Place => ({
    route: parseRoute(location.search, firstNamespace),
    selection: parseSelection(location.search),
    user: new URLSearchParams(location.search).get('user'),
  })
  const [place, setPlace] = useState(read)
  // The context and the listener keep the functions of an earlier render.
  const latest = useRef(place)

  function change(changes: Partial<Place>, write: 'pushState' | 'replaceState' = 'replaceState'): void {
    const next = { ...(latest.current ?? place), ...changes }
    latest.current = next
    setPlace(next)
    if (formatPlace(next) !== location.search) history[write](null, '', formatPlace(next))
  }

  useEffect(() => {
    function follow(): void {
      const { route, selection } = read()
      change(isAccountList(route) ? { route, selection } : { route })
    }
    addEventListener('popstate', follow)
    return () => removeEventListener('popstate', follow)
  }, [])
  useEffect(() => {
    document.title = place.route.name ? `${place.route.name} · mintonce` : 'mintonce'
  }, [place.route.name])

  return {
    ...place,
    navigate(route: Route): void {
      change({ route }, 'pushState')
      scrollTo(0, 0)
      focusView()
    },
    select: (selection: Selection) => change({ selection }),
    chooseUser: (user: string) => change({ user }),
  }
}
