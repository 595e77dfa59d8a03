import { createHttpsClient } from '../../src/k8s/node-https.ts'
import type { Backend } from '../contract/backend.ts'
import { sendLines } from '../support/backends/send-lines.ts'
import type { Aggregated } from '../support/control-plane/aggregated.ts'

/** Calls the mint service through kube-apiserver. */
export function aggregatedBackend({ plane, api, entry, stop }: Aggregated): Backend {
  const { fetch, close } = createHttpsClient(plane.url, { ca: plane.ca })
  return {
    call: async (path, init) => fetch(new Request(`${plane.url}${path}`, init)),
    callWithLines: sendLines(plane.url),
    joinsHeaders: false,
    admin: api.admin,
    // Of the API server's own audience: it is kube-apiserver that looks at it.
    tokenOf: (namespace, name) => plane.tokenOf(namespace, name),
    logged: entry.output,
    stored: api.stored,
    stop: async () => {
      close()
      await stop()
    },
  }
}
