/** Serves the web UI on a sandbox, with a menu of example users. */
import type { Log } from '../../src/core/deps.ts'
import { DELIVERY_API } from '../../src/core/web-ui.ts'
import { withWebUi } from '../../src/handlers/web-ui.ts'
import type { App } from '../../src/node/server.ts'
import { exampleUsers } from '../sandbox/example.ts'
import type { Sandbox } from '../sandbox/sandbox.ts'
import { analyst, member } from '../sandbox/showcase.ts'

export const MENU = {
  jane: { token: 'tenant-admin', label: 'jane, who may mint' },
  victor: { token: 'tenant-viewer', label: 'victor, who may only read' },
  ana: { token: analyst.token, label: 'ana, who has only orders.ana' },
  mia: { token: member.token, label: 'mia, who is in the team orders.analysts' },
  mallory: { token: 'stranger', label: 'mallory, who has no permissions' },
}

interface Options {
  readonly group: string
  /** The namespace to show if the URL has none. It can change between page loads. */
  readonly namespace: () => string
  readonly users: readonly { readonly token: string; readonly label: string }[]
  readonly log: Log
}

export function withSandboxWebUi(app: App, sandbox: Sandbox, { group, namespace, users, log }: Options): App {
  const api = withDelivery(app, sandbox)
  const caller = { from: 'sandbox', users } as const
  return {
    fetch: (request, bindings) =>
      withWebUi(api, { group, namespace: namespace(), caller }, log).fetch(request, bindings),
  }
}

/**
 * Sends the example users' reads of Logins and AccountSets to the sandbox, because the mint service does not serve
 * them.
 */
const withDelivery = (app: App, sandbox: Sandbox): App => ({
  fetch(request, bindings) {
    const isDeliveryRead =
      request.method === 'GET' && new URL(request.url).pathname.startsWith(`/apis/${DELIVERY_API}/`)
    const authorization = request.headers.get('Authorization')
    const user = [...exampleUsers, analyst, member].find(({ token }) => authorization === `Bearer ${token}`)
    return isDeliveryRead && user
      ? sandbox.fetchAs(user)(new Request(request.url))
      : app.fetch(request, bindings)
  },
})
