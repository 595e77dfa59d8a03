import { readBytes } from './bytes.ts'
import type { Fetch } from './deps.ts'
import type { Get } from './http.ts'
import { releasable } from './time-limit.ts'

/** Implements `Get` with the Fetch API. */
export const getOver =
  (fetch: Fetch): Get =>
  async (url, { signal: asked, maxBytes }) => {
    const { signal, release } = releasable(asked)
    try {
      // workerd does not support `redirect: 'error'`.
      const init = { headers: { Accept: 'application/json' }, redirect: 'manual', signal } as const
      const { status, body } = await fetch(new Request(url, init))
      if (status === 200) return { status, bytes: await readBytes(body, maxBytes) }
      await body?.cancel()
      return { status, bytes: undefined }
    } finally {
      release()
    }
  }
