/** What the operator asks a server about the two users of an entry, and what the server answers. */
import type { Privilege } from './privilege.ts'
import type { Setting } from './setting.ts'

/** Asks what `holder` has and `other` lacks. An entry with two users has one comparison in each direction. */
export interface Comparison {
  readonly holder: string
  readonly other: string
  /** The roles and database privileges of `other`, as they will be after its next password. */
  readonly otherPrivileges: readonly Privilege[]
  /**
   * The roles and database privileges that somebody has granted manually to `holder`, and that `other` lacks. The operator
   * has already read them, so the driver only has to describe them and look for other differences.
   */
  readonly extraPrivileges: readonly Privilege[]
  /** PostgreSQL: the sessions of both users act as a role, which ignores most of the users' own privileges. */
  readonly actsAsRole: boolean
  /** PostgreSQL: the role that the entry makes both users act as. */
  readonly role: string | undefined
  /** PostgreSQL: the level role of both users. */
  readonly levelRole: string | undefined
  /** PostgreSQL: the settings that both users get from the level role, limited to those that a message may show. */
  readonly levelSettings: readonly Setting[]
  /** The id of the password of `holder`. A cached answer must not be reused after the password has changed. */
  readonly passwordId: string | undefined
  /** PostgreSQL: clients connect through `clientHost`, which may be a pooler on the server's own machine. */
  readonly hasClientHost?: boolean | undefined
}

/** Something that takes effect for `holder`, and that the other user of its entry lacks. */
export interface Difference {
  readonly holder: string
  /** A description that follows "has" in a message, such as "SELECT on the table public.orders". */
  readonly what: string
  /**
   * Whether it is access that only an administrator can have given, so that it blocks a scheduled rotation. What a session
   * could create, such as a setting or an object, must not: a leaked password could then keep itself valid.
   */
  readonly isAccess: boolean
  /** The SQL that removes the difference. Differences may share a statement, which must then run only once. */
  readonly statements: readonly string[]
  /** PostgreSQL: the database in which the statements must run. Absent if any will do. */
  readonly database?: string | undefined
  /** What to do apart from the statements, as a sentence. */
  readonly manualStep?: string | undefined
}
