/**
 * Advises restarting a connection pooler after a revocation. The server cannot see a pooler's idle clients, so
 * terminating a user's sessions does not disconnect them. They get a server connection again once the user is unlocked.
 * `clientHost` is the AccountSet's `spec.server.clientHost`.
 */
export const adviseOnPooler = (clientHost: string): string =>
  `If ${clientHost} is a connection pooler, restart it: its idle clients stay connected and can regain access when a new password is minted`
