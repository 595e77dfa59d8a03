/** The operator puts this sentence in the condition Ready. It tells the mint service that `NotPrepared` is no outage. */
export const ONLY_LACKS_DATABASE = 'A database is missing, but passwords and revocations are still applied.'
