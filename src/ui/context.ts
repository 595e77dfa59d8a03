/**
 * The context through which `app.tsx` gives every component the API client, the settings and navigation. In the web UI,
 * *delivery* means Logins and AccountSets, after the API group that they share.
 */
import { createContext, useContext } from 'hono/jsx/dom'
import type { WebUiSettings } from '../core/web-ui.ts'
import type { Api } from './api.ts'
import type { Route } from './route.ts'

/** What every view can use. */
export interface WebUi {
  readonly api: Api
  readonly settings: WebUiSettings
  /** Whether the server forwards requests for Logins and AccountSets. */
  readonly showsDelivery: boolean
  readonly navigate: (route: Route) => void
}

export const WebUiContext = createContext<WebUi | undefined>(undefined)

export function useWebUi(): WebUi {
  const webUi = useContext(WebUiContext)
  if (!webUi) throw new Error('useWebUi needs a WebUiContext')
  return webUi
}
