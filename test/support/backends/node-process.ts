import type { Backend } from '../../contract/backend.ts'
import { type RunningEntry, startEntry } from '../processes/entry.ts'
import type { ApiServer } from './api-server.ts'
import { sendLines } from './send-lines.ts'
import { SETTINGS } from './settings.ts'

/** Runs the Node entry as a separate process. */
export async function nodeProcess(
  api: ApiServer,
  settings: Readonly<Record<string, string>> = {},
): Promise<Backend> {
  return backendOf(api, await startEntry(api, { ...SETTINGS, ...settings }))
}

/** Wraps a running entry. Stopping the backend also stops the API server. */
export function backendOf(api: ApiServer, entry: RunningEntry): Backend {
  const origin = `http://127.0.0.1:${entry.port}`
  return {
    call: (path, init) => fetch(`${origin}${path}`, init),
    callWithLines: sendLines(origin),
    joinsHeaders: false,
    admin: api.admin,
    tokenOf: api.tokenOf,
    logged: entry.output,
    stored: api.stored,
    stop: async () => {
      await entry.stop().finally(api.stop)
    },
  }
}
