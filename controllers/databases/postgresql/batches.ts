/**
 * Grants privileges on many objects in batches, without disturbing the application. A single transaction would fill the
 * server's lock table. Each batch first locks its relations, because a TRUNCATE or an ALTER of one with an
 * uncommitted GRANT fails unless a lock makes it wait.
 */
import { type Rejection, rejectionOf } from '../errors.ts'
import { literal } from './client.ts'
import type { DatabaseContext } from './database-context.ts'
import type { Grant } from './level-privileges.ts'
import { runInTransaction } from './level-roles.ts'
import { type Actor, runAs } from './set-role.ts'

const BATCH_SIZE = 250
/** Far below the server's deadlock_timeout, so that the operator gives way, and never the application. */
const LOCK_TIMEOUT = '100ms'
/** After this many objects have failed in a row, the cause is probably common to all of them. */
const MAX_FAILURES = 100

export interface DatabaseObject {
  /** Quoted, and with its schema. */
  readonly name: string
  /** The value of `pg_class.relkind`. Absent for a schema or a routine. */
  readonly relkind?: string
  /** False if the object's owner has revoked from itself the privileges that the usual lock requires. */
  readonly isLockable?: boolean
}

/** The column `isLockable` for the relation `c`. */
export const IS_LOCKABLE = `has_table_privilege(relowner, c.oid, CASE relkind WHEN 'S' THEN 'SELECT' ELSE 'UPDATE, DELETE, TRUNCATE' END) AS "isLockable"`

/** The statements that lock the objects until the transaction ends. Schemas and routines are not locked. */
function toLock(objects: readonly DatabaseObject[]): readonly string[] {
  const { tables, sequences, others } = Object.groupBy(objects, lockKindOf)
  const namesOf = (group: readonly DatabaseObject[]) => group.map(({ name }) => name)
  const statements: string[] = []
  // This mode lets queries, writes and VACUUM go on.
  if (tables) statements.push(`LOCK ONLY ${namesOf(tables).join(', ONLY ')} IN ROW EXCLUSIVE MODE NOWAIT`)
  // LOCK does not accept a sequence. This function takes the same lock, and changes nothing.
  if (sequences)
    statements.push(
      `SELECT count(pg_sequence_last_value(id)) FROM unnest(ARRAY[${namesOf(sequences).map(literal)}]::regclass[]) id`,
    )
  // PREPARE takes a weaker lock, and needs no privilege. Unlike a query, it runs none of the owner's functions.
  if (others)
    statements.push(`PREPARE locking AS SELECT FROM ${namesOf(others).join(', ')}`, 'DEALLOCATE locking')
  return statements
}

function lockKindOf({ relkind, isLockable }: DatabaseObject) {
  if (relkind === undefined) return 'unlocked'
  if (isLockable && (relkind === 'r' || relkind === 'p')) return 'tables'
  return isLockable && relkind === 'S' ? 'sequences' : 'others'
}

/** An object whose grants have failed, and are still due. */
export interface Ungranted {
  readonly name: string
  /** Why the grants failed. This is `Blocked` if another transaction held a lock on the object. */
  readonly rejection: Rejection
}

/**
 * Makes the grants as `owner`, and resolves to the objects whose grants have failed. After `MAX_FAILURES` in a row, it
 * skips the remaining objects without listing them.
 */
export async function grantInBatches(
  { query, adminUser }: DatabaseContext,
  owner: Actor,
  objects: readonly DatabaseObject[],
  grants: readonly Grant[],
): Promise<readonly Ungranted[]> {
  const ungranted: Ungranted[] = []
  let failuresInARow = 0

  /** Grants one batch in one transaction. A failed batch is split in half, so that one object cannot fail the others. */
  async function run(batch: readonly DatabaseObject[]): Promise<void> {
    if (failuresInARow >= MAX_FAILURES) return
    const names = batch.map(({ name }) => name).join(', ')
    const statements = [...toLock(batch), ...grants.map(([before, after]) => `${before} ${names} ${after}`)]
    const rejection = await rejectionOf(
      runInTransaction(query, [
        `SET LOCAL lock_timeout = '${LOCK_TIMEOUT}'`,
        ...runAs(adminUser, owner, statements),
      ]),
    )
    if (rejection === undefined) {
      failuresInARow = 0
    } else if (batch.length > 1) {
      await run(batch.slice(0, batch.length / 2))
      await run(batch.slice(batch.length / 2))
    } else {
      failuresInARow++
      ungranted.push({ name: names, rejection })
    }
  }

  for (let start = 0; start < objects.length; start += BATCH_SIZE)
    await run(objects.slice(start, start + BATCH_SIZE))
  return ungranted
}
