/**
 * PostgreSQL: one setting from ALTER ROLE … SET or ALTER DATABASE … SET. A role's `role` and `session_authorization` are
 * left out. The value may be a secret.
 */
export interface Setting {
  readonly name: string
  readonly value: string
  /** Absent if it holds in all databases. */
  readonly database?: string | undefined
}
