/**
 * The entry point of the web UI. It is a client of the public API, with no state, permissions or credentials of its
 * own.
 */
import { render } from 'hono/jsx/dom'
import { App } from './app.tsx'

const root = document.getElementById('page')
if (root) render(<App settings={JSON.parse(decodeURIComponent(root.dataset.settings ?? ''))} />, root)
