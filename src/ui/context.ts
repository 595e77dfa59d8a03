import { createContext, useContext } from 'hono/jsx/dom'
import type { PageSettings } from '../core/web-ui.ts'
import type { Api } from './api.ts'
import type { Route } from './route.ts'

/** What every view can use. */
export interface Page {
  readonly api: Api
  readonly settings: PageSettings
  /** Whether the server passes on calls for Logins and AccountSets. */
  readonly showsDelivery: boolean
  readonly navigate: (route: Route) => void
}

export const PageContext = createContext<Page | undefined>(undefined)

export function usePage(): Page {
  const page = useContext(PageContext)
  if (!page) throw new Error('usePage needs a PageContext')
  return page
}
