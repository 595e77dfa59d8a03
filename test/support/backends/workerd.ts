import { Miniflare } from 'miniflare'
import { bundleWorker, RUNTIME } from '../../../dev/bundle-worker.ts'
import { fireCron } from '../../../dev/cron.ts'
import { bindingTo } from '../../../dev/kube-binding.ts'
import { ISOLATED, workerConfig } from '../../../dev/worker-config.ts'
import type { Fetch } from '../../../src/core/deps.ts'
import type { Backend } from '../../contract/backend.ts'
import type { ApiServer } from './api-server.ts'
import { sendLines } from './send-lines.ts'
import { SETTINGS } from './settings.ts'

export interface Workerd extends Backend {
  readonly origin: string
  /** Fires the cron trigger and returns its outcome: `ok` or `exception`. */
  readonly cron: () => Promise<string>
}

/** Runs the bundled worker in workerd, with `KUBE` bound to a function in this process. `internet` answers its other calls. */
export async function workerd(
  api: ApiServer,
  settings: Readonly<Record<string, string>> = {},
  internet?: Fetch,
  /** The text of another build of the worker. */
  script?: string,
): Promise<Workerd> {
  let output = ''
  const config = workerConfig({
    name: 'mintonce',
    script: script ?? (await bundleWorker()),
    compatibilityFlags: RUNTIME.compatibilityFlags,
    variables: { ...SETTINGS, ...settings },
    services: { KUBE: { type: 'fetcher', handler: bindingTo(api.asFunction) } },
  })
  const worker = new Miniflare({
    workers: [
      { config, dev: internet && { outboundService: { type: 'fetcher', handler: bindingTo(internet) } } },
    ],
    ...ISOLATED,
    handleStructuredLogs: ({ message }) => {
      output += `${message}\n`
    },
  })
  const origin = (await worker.ready).origin
  return {
    origin,
    // Uses HTTP, because `dispatchFetch` requires Miniflare's own Request class.
    call: (path, init = {}) => fetch(`${origin}${path}`, isLarge(init) ? lastOfItsConnection(init) : init),
    callWithLines: sendLines(origin),
    joinsHeaders: true,
    admin: api.admin,
    tokenOf: api.tokenOf,
    logged: () => output,
    stored: api.stored,
    cron: () => fireCron(worker, '*/5 * * * *'),
    stop: async () => {
      await worker.dispose()
      await api.stop()
    },
  }
}

/** workerd answers a large request early and then closes the connection, which would break the next request on it. */
const isLarge = ({ body }: RequestInit): boolean => typeof body === 'string' && body.length > 60_000

function lastOfItsConnection(init: RequestInit): RequestInit {
  const headers = new Headers(init.headers)
  headers.set('connection', 'close')
  return { ...init, headers }
}
