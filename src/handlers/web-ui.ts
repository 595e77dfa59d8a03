/** Serves the web UI at `/ui/`, in front of an API. An entry point loads this file only if the web UI is enabled. */
import { loadWebUiFiles } from '#web-ui-files'
import type { Log } from '../core/deps.ts'
import type { WebUiSettings } from '../core/web-ui.ts'
import { HEADERS, statusResponse } from './answer.ts'
import type { Bindings } from './context.ts'
import { describeApi } from './middleware.ts'

export interface Api {
  readonly fetch: (request: Request, bindings: Bindings) => Response | Promise<Response>
}

const CONTENT_SECURITY_POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  // The browser then rejects every assignment that would turn text into markup.
  "require-trusted-types-for 'script'",
].join('; ')

const WEB_UI_HEADERS = {
  ...HEADERS,
  'Content-Security-Policy': CONTENT_SECURITY_POLICY,
  'Cross-Origin-Opener-Policy': 'same-origin',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Referrer-Policy': 'no-referrer',
}

export function withWebUi(api: Api, settings: WebUiSettings, log: Log): Api {
  return {
    async fetch(request, bindings) {
      const { pathname: path, search } = new URL(request.url)
      const isRead = request.method === 'GET' || request.method === 'HEAD'
      if (!isRead && isFromAnotherOrigin(request)) {
        log('warn', 'refused', { path, code: 403, failure: { reason: 'cross_origin' } })
        return rejectOtherOrigin()
      }
      if (!isRead) return api.fetch(request, bindings)
      // The redirect is relative, so that it also works below a proxy's path prefix.
      if (path === '/' || path === '/ui')
        return redirect(`ui/${search}`, `The web UI is at /ui/. This server ${describeApi(settings.group)}\n`)
      return (await serveFile(path, settings)) ?? api.fetch(request, bindings)
    },
  }
}

/**
 * Whether a browser sent the request from another origin. An authenticating proxy turns a cookie into a token, and a
 * browser sends that cookie from other sites too. `hono/csrf` does not fit: it rejects programs, which send neither of
 * these headers.
 */
function isFromAnotherOrigin({ headers, url }: Request): boolean {
  const site = headers.get('Sec-Fetch-Site')
  if (site !== null) return site !== 'same-origin'
  // Over plain HTTP, and in old browsers, there is only Origin.
  const origin = headers.get('Origin')
  return origin !== null && !(URL.canParse(origin) && new URL(origin).host === new URL(url).host)
}

const rejectOtherOrigin = (): Response =>
  statusResponse({
    code: 403,
    reason: 'Forbidden',
    message: 'forbidden: a browser sent this request from another origin. Use the mintonce web UI',
  })

/** Responds with a 302 redirect. A browser ignores the text, but curl prints it. */
export const redirect = (location: string, text?: string): Response =>
  new Response(text, { status: 302, headers: { ...WEB_UI_HEADERS, Location: location } })

async function serveFile(path: string, settings: WebUiSettings): Promise<Response | undefined> {
  switch (path) {
    case '/ui/':
      return file('text/html', renderHtml(settings))
    case '/ui/page.js':
      return file('text/javascript', (await loadWebUiFiles()).script)
    case '/ui/page.css':
      return file('text/css', (await loadWebUiFiles()).style)
    case '/ui/icon.svg':
      return file('image/svg+xml', (await loadWebUiFiles()).icon)
    default:
      return undefined
  }
}

const file = (type: string, body: string): Response =>
  new Response(body, { headers: { ...WEB_UI_HEADERS, 'Content-Type': `${type}; charset=utf-8` } })

/**
 * Renders the HTML of the web UI. The settings are percent-encoded, so that a context's name cannot end the attribute.
 */
const renderHtml = (settings: WebUiSettings): string => `<!doctype html>
<html lang="en">
  <head>
    <meta charset="utf-8">
    <meta name="viewport" content="width=device-width, initial-scale=1">
    <meta name="color-scheme" content="light dark">
    <title>mintonce</title>
    <link rel="icon" href="icon.svg">
    <link rel="stylesheet" href="page.css">
    <script type="module" src="page.js"></script>
  </head>
  <body>
    <div id="page" data-settings="${encodeURIComponent(JSON.stringify(settings))}"></div>
    <noscript>This page needs JavaScript. Without it, use kubectl mint.</noscript>
  </body>
</html>
`
