/** The statements for a session's advisory locks. Use no others, because `behind-pooler.ts` counts the locks by these. */

/** Takes the lock with the key ($1, $2) if it is free. Returns a row if it did. */
export const TRY_LOCK = 'SELECT WHERE pg_try_advisory_lock($1, $2)'

/** Releases the lock with the key ($1, $2). Returns a row if the session had it. */
export const UNLOCK = 'SELECT WHERE pg_advisory_unlock($1, $2)'
