/** The warning about an applied revocation whose AccountSet cannot terminate sessions. */
export const SESSIONS_STAY =
  'the user is locked, but its open sessions stay: see allowOpenSessions in docs/databases/admin-user.md'

/** How the condition `Applied` describes the retirement of a dual password. No field shows it, so clients look for this. */
export const LEFT_SESSIONS_OPEN = 'has removed the password and left the sessions open'
