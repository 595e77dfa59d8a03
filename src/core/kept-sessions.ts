/** The warning about an applied revocation whose AccountSet cannot terminate sessions. */
export const SESSIONS_STAY =
  'the user is locked, but its open sessions stay: see allowOpenSessions in docs/databases/admin-user.md'
