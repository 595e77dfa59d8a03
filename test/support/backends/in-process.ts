import { randomBytes } from 'node:crypto'
import { createApp } from '../../../src/app.ts'
import { readConfig } from '../../../src/config/config.ts'
import { noMetrics } from '../../../src/core/deps.ts'
import { linesOf } from '../../../src/core/headers.ts'
import { createWebhookClient } from '../../../src/k8s/node-webhook.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import { createServices, type Runtime } from '../../../src/services.ts'
import type { Backend } from '../../contract/backend.ts'
import type { ApiServer } from './api-server.ts'
import { rawLinesOf } from './send-lines.ts'
import { SETTINGS } from './settings.ts'

/** Runs the app in this process. `getFor` connects to token issuers, if any are configured. */
export async function inProcess(
  api: ApiServer,
  settings: Readonly<Record<string, string>> = {},
  getFor: Runtime['getFor'] = () => () => Promise.reject(new Error('no issuer is configured')),
): Promise<Backend> {
  const lines: string[] = []
  const services = createServices(await readConfig({ ...SETTINGS, ...settings }), {
    deps: {
      now: () => Date.now(),
      randomBytes: (length) => new Uint8Array(randomBytes(length)),
      log: (level, event, fields) => lines.push(JSON.stringify({ level, event, ...fields })),
      metrics: noMetrics,
    },
    kube: sendOver(api.asFunction),
    getFor,
    webhookFetch: createWebhookClient,
    instance: 'contract',
  })
  const app = createApp(services)
  const after: Promise<unknown>[] = []
  const afterResponse = (work: () => Promise<unknown>) => after.push(work())
  return {
    call: async (path, init) => app.request(path, init, { afterResponse }),
    callWithLines: async (method, path, lines) => {
      const raw = rawLinesOf(lines)
      const headers = lines.map(([name], index): [string, string] => [name, raw[2 * index + 1] ?? ''])
      return app.request(path, { method, headers }, { afterResponse, headerLines: linesOf(raw) })
    },
    joinsHeaders: false,
    admin: api.admin,
    tokenOf: api.tokenOf,
    logged: () => lines.join('\n'),
    stored: api.stored,
    stop: async () => {
      await Promise.all(after)
      await api.stop()
    },
  }
}
