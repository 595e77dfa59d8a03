/** Recognizes the loopback interface by its name or address. Nothing here resolves a name. */

const AUTHORITY = /^(localhost|127(\.\d+){3}|\[::1\])(:\d+)?$/

/** Whether HOST or HOST:PORT names the loopback interface. */
export const isLoopback = (host = ''): boolean => host === '::1' || AUTHORITY.test(host.toLowerCase())

/** Whether this is `localhost` or one of its two addresses, rather than any address of the loopback interface. */
export const isLocalhost = (host: string): boolean => ['localhost', '127.0.0.1', '::1'].includes(host)

/**
 * Whether a URL uses plain HTTP without leaving this machine, so that it may carry a token. It accepts only the canonical
 * spelling, which every URL parser reads alike.
 */
export const isHttpOnLoopback = (url: string): boolean =>
  AUTHORITY.test(/^http:\/\/([^/]*)/.exec(url)?.[1] ?? '')
