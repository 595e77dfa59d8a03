/** Keeps the table from which PgBouncer reads verifiers in sync with the users' passwords. */
import type { PoolerRequest, PoolerRow } from '../../connection.ts'
import { rejectionOf } from '../../errors.ts'
import { literal, type Query } from '../client.ts'
import { VERIFIERS } from './names.ts'
import { IS_CURRENT } from './schema.ts'

const upsert = (source: string): string => `
  INSERT INTO ${VERIFIERS} (username, password_id, verifier, account_set) ${source}
  ON CONFLICT (username, password_id) DO UPDATE SET verifier = excluded.verifier, account_set = excluded.account_set`

/**
 * The statement that stores one verifier. It uses literals, because the transaction that sets the password cannot have
 * parameters.
 */
export const toUpsert = (owner: string, { username, passwordId, verifier }: PoolerRow): string =>
  upsert(`VALUES (${[username, passwordId, verifier, owner].map(literal).join(', ')})`)

const UPSERT_ROWS = upsert('SELECT *, $4::text FROM unnest($1::name[], $2::text[], $3::text[])')

/** A condition on the row `v`: its user cannot log in, is gone, or has another password. */
const IS_STALE = `NOT EXISTS (SELECT FROM pg_roles r WHERE ${IS_CURRENT})`

const ROWS = `
  SELECT username, password_id AS "passwordId", verifier, ${IS_STALE} AS "isStale"
  FROM ${VERIFIERS} v WHERE account_set = $1 AND username = ANY($2::name[])`

const HAS_STALE = `SELECT FROM ${VERIFIERS} v WHERE account_set = $1 AND ${IS_STALE} LIMIT 1`
const DELETE_STALE = `DELETE FROM ${VERIFIERS} v WHERE account_set = $1 AND ${IS_STALE}`
const DELETE_STALE_OF_USERS = `${DELETE_STALE} AND username = ANY($2::name[])`

const keyOf = ({ username, passwordId, verifier }: PoolerRow): string =>
  JSON.stringify([username, passwordId, verifier])

/**
 * Stores the missing verifiers of the sweep's users, and deletes their stale rows. With `isThorough`, it deletes all stale
 * rows of the AccountSet, which `owner` identifies.
 */
export async function syncVerifiers(query: Query, request: PoolerRequest): Promise<void> {
  const { owner, usernames, rows, isThorough } = request
  const found = await query<PoolerRow & { isStale: boolean }>(ROWS, [owner, usernames])
  const stored = new Set(found.map(keyOf))
  const missing = rows.filter((row) => !stored.has(keyOf(row)))
  if (missing.length > 0) {
    const verifiers = missing.map((row) => row.verifier)
    const values = [
      missing.map((row) => row.username),
      missing.map((row) => row.passwordId),
      verifiers,
      owner,
    ]
    await query(UPSERT_ROWS, values, verifiers.join())
  }

  // The lookup function ignores stale rows, so a failed deletion can wait for the next sweep.
  if (found.some(({ isStale }) => isStale))
    await rejectionOf(query(DELETE_STALE_OF_USERS, [owner, usernames]))
  if (isThorough && (await query(HAS_STALE, [owner])).length > 0)
    await rejectionOf(query(DELETE_STALE, [owner]))
}

export async function deleteVerifiers(query: Query, owner: string): Promise<void> {
  await query(`DELETE FROM ${VERIFIERS} WHERE account_set = $1`, [owner])
}
