/** The released version, as in package.json. Importing that file would add 3 KiB to each bundle. */
export const VERSION = '0.13.0'

/** The `User-Agent` for token issuers and webhooks. Some firewalls reject a request without one. */
export const USER_AGENT = `mintonce/${VERSION}`
