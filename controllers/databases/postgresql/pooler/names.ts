/** The names of the objects behind `spec.server.poolerAuth`. PgBouncer configurations and databases store them. */

/** Owns the schema and everything in it. It cannot log in, and its members are the admin users that share the schema. */
export const POOLER_ROLE = 'mintonce_pooler_admin'
export const POOLER_SCHEMA = 'mintonce_pooler'

export const VERIFIERS = `${POOLER_SCHEMA}.verifiers`
/** The table that records the `poolerAuth.user` of each AccountSet. */
export const LOOKUP_USERS = `${POOLER_SCHEMA}.lookup_users`
export const LOOKUP_FUNCTION = `${POOLER_SCHEMA}.lookup`
