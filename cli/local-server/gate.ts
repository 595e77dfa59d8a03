/**
 * A gate that admits only the browser that was given our URL, because other local users and other web pages can also
 * reach loopback.
 */
import { randomBytes } from 'node:crypto'
import { isOneOf } from '../../src/core/same-secret.ts'
import { text } from '../../src/handlers/answer.ts'
import { redirect } from '../../src/handlers/web-ui.ts'
import type { App } from '../../src/node/server.ts'

/**
 * The accepted `Host` headers. Any port is allowed, so that `ssh -L` works. A site that resolves its hostname to
 * 127.0.0.1 still sends that hostname.
 */
const LOOPBACK_HOST = /^(127\.0\.0\.1|localhost)(:\d+)?$/

const newSecret = (): string => randomBytes(24).toString('base64url')

/**
 * Wraps the app, so that it only serves paths whose first segment is a random secret. A cookie would also go to the
 * servers on all other ports.
 */
export function createGate(app: App) {
  const secret = newSecret()
  const uiPath = `/${secret}/ui/`
  const ticket = newSecret()
  let isTicketUsed = false

  const fetch: App['fetch'] = async (request, bindings) => {
    if (!LOOPBACK_HOST.test(request.headers.get('Host') ?? ''))
      return text('mintonce ui answers only as 127.0.0.1 or localhost.\n', 403)
    const url = new URL(request.url)
    const [, first = '', ...rest] = url.pathname.split('/')
    if ((await isOneOf([ticket], first)) && !isTicketUsed) {
      isTicketUsed = true
      return redirect(uiPath)
    }
    if (!(await isOneOf([secret], first)))
      return text('Open the URL that mintonce ui printed. It changes on every start.\n', 403)
    url.pathname = `/${rest.join('/')}`
    const { method, headers, signal } = request
    return app.fetch(new Request(url, { method, headers, signal }), bindings)
  }
  return {
    fetch,
    uiPath,
    /** A single-use redirect to the web UI, for the browser's command line, which other users can read. */
    ticketPath: `/${ticket}`,
  }
}
