import { afterAll } from 'vitest'

// @hono/node-server replaces both classes when it starts a server. The next file needs the originals.
const { Request, Response } = globalThis
afterAll(() => {
  Object.defineProperties(globalThis, { Request: { value: Request }, Response: { value: Response } })
})
