/**
 * Grants on many objects without disturbing the application. One transaction for all of them would fill the server's lock
 * table. And while a GRANT is open, a TRUNCATE or an ALTER of the same object fails, unless a lock makes it wait.
 */
import { Blocked, refusalOf } from '../errors.ts'
import { type Actor, runAs } from './acting.ts'
import { literal, type Query } from './client.ts'
import type { Grant } from './grant-statements.ts'
import { runTogether } from './level-roles.ts'

const BATCH_SIZE = 250
/** Far below the server's deadlock_timeout, so that the operator gives way, and never the application. */
const LOCK_TIMEOUT = '100ms'
/** After this many objects have failed, the cause is probably common to all of them. */
const MAX_FAILURES = 25

export interface DatabaseObject {
  /** Quoted, and with its schema. */
  readonly name: string
  /** Its `relkind`. A schema has none. */
  readonly relkind?: string
}

function toLock(objects: readonly DatabaseObject[]): readonly string[] {
  const namesOf = (...kinds: string[]) =>
    objects.filter(({ relkind = '' }) => kinds.includes(relkind)).map(({ name }) => name)
  const [tables, sequences, others] = [namesOf('r', 'p'), namesOf('S'), namesOf('v', 'm', 'f')]
  const statements: string[] = []
  // This mode lets queries, writes and VACUUM go on.
  if (tables.length > 0) statements.push(`LOCK ONLY ${tables.join(', ONLY ')} IN ROW EXCLUSIVE MODE NOWAIT`)
  // LOCK refuses a sequence. This function takes the same lock, and changes nothing.
  if (sequences.length > 0)
    statements.push(
      `SELECT count(pg_sequence_last_value(id)) FROM unnest(ARRAY[${sequences.map(literal)}]::regclass[]) id`,
    )
  // PREPARE locks the other kinds. Unlike a query, it runs none of their owner's functions.
  if (others.length > 0)
    statements.push(`PREPARE locking AS SELECT FROM ${others.join(', ')}`, 'DEALLOCATE locking')
  return statements
}

/** Makes the grants as `owner`. Resolves to the objects that another transaction has held, so that they are still to do. */
export async function grantInBatches(
  query: Query,
  owner: Actor,
  objects: readonly DatabaseObject[],
  grants: readonly Grant[],
): Promise<readonly DatabaseObject[]> {
  const busy: DatabaseObject[] = []
  let failures = 0

  /** One object that fails must not fail the others, so a batch that fails is halved. */
  async function run(batch: readonly DatabaseObject[]): Promise<void> {
    if (failures >= MAX_FAILURES) return
    const names = batch.map(({ name }) => name).join(', ')
    const statements = [...toLock(batch), ...grants.map(([before, after]) => `${before} ${names} ${after}`)]
    const refusal = await refusalOf(
      runTogether(query, [`SET LOCAL lock_timeout = '${LOCK_TIMEOUT}'`, ...runAs(owner, statements)]),
    )
    if (refusal === undefined) return
    if (batch.length > 1) {
      await run(batch.slice(0, batch.length / 2))
      return run(batch.slice(batch.length / 2))
    }
    failures++
    if (refusal instanceof Blocked) busy.push(...batch)
  }

  for (let start = 0; start < objects.length; start += BATCH_SIZE)
    await run(objects.slice(start, start + BATCH_SIZE))
  return busy
}
