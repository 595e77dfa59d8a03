/** Links between the views of the web UI. A plain click changes the route without loading the page again. */
import type { Child } from 'hono/jsx/dom'
import { useWebUi } from '../context.ts'
import { formatRoute, type Route } from '../route.ts'

interface LinkProps {
  readonly to: Route
  readonly isCurrent?: boolean
  readonly children: Child
}

/** The web UI's only kind of link. It takes a route and not a URL, so no text from a server can become a link's target. */
export function Link({ to, isCurrent, children }: LinkProps) {
  const { navigate } = useWebUi()
  function follow(event: MouseEvent): void {
    const wantsNewTab = event.ctrlKey || event.metaKey || event.shiftKey || event.altKey
    if (wantsNewTab) return
    event.preventDefault()
    navigate(to)
  }
  return (
    <a href={formatRoute(to)} aria-current={isCurrent ? 'page' : undefined} onClick={follow}>
      {children}
    </a>
  )
}

/** Names a Login or an AccountSet, with a link where the web UI can show it. */
export function DeliveryLink({ to, children }: Omit<LinkProps, 'isCurrent'>) {
  return useWebUi().showsDelivery ? <Link to={to}>{children}</Link> : <span>{children}</span>
}
