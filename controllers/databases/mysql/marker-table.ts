/** The table mintonce.users, which holds the ownership markers. The operator creates it if the admin user may. */

import type { PeopleFilter } from '../database.ts'
import { Blocked, Denied, Missing, Rejection, rejectionOf } from '../errors.ts'
import {
  filterInMarker,
  type MarkerRow,
  type MarkerScope,
  openMarkersIn,
  ownerInMarker,
} from '../ownership-marker.ts'
import type { Query } from './client.ts'
import { bytes } from './names.ts'
import { isReadOnly, type Server } from './server.ts'

export const CREATE_TABLE = `CREATE TABLE IF NOT EXISTS mintonce.users
  (username VARBINARY(512) PRIMARY KEY, note TEXT NOT NULL) CHARACTER SET utf8mb4`

/**
 * A condition that selects one owner's markers. It runs for every row, because no index covers the markers. Searching
 * bytes is several times faster than using a collation.
 */
const IS_OF_OWNER = 'LOCATE(CAST(? AS BINARY), CAST(note AS BINARY)) > 0'

/**
 * Builds a condition that `accounts` includes `username` at the host '%'. The name is converted because the server uses
 * its index of accounts only for a name in the character set of `User`.
 */
const isOwnAccountIn = (accounts: string): string => `(
  SELECT COUNT(*) FROM ${accounts} AND Host = '%' AND User = CONVERT(username USING utf8) AND ${bytes('User')} = username) > 0`

/**
 * Implements `Connection.findOpenMarkers`, omitting the names that exist at no host. `canLogIn` refers only to the account
 * at '%', which is the operator's user. An account with that name at another host may be unrelated.
 */
export async function findOpenMarkers(
  server: Server,
  owner: string,
  scope: MarkerScope,
  people: readonly PeopleFilter[] = [],
) {
  const { unlocked, accounts } = server.dialect
  const canLogIn = isOwnAccountIn(unlocked)
  // The second condition reads all accounts, and is reached only for a user that was dropped or renamed.
  const exists = `${isOwnAccountIn(accounts)} OR username IN (SELECT ${bytes('User')} FROM ${accounts})`
  const isAlsoIncluded = ['FALSE', ...people.map(() => 'LOCATE(?, note) > 0')].join(' OR ')
  const sql = `
    SELECT CONVERT(username USING utf8mb4) AS username, note,
      CASE WHEN ${canLogIn} THEN 1 WHEN ${exists} THEN 0 END AS canLogIn FROM mintonce.users
    WHERE ${IS_OF_OWNER} AND ${openMarkersIn(scope, isAlsoIncluded, canLogIn)}`
  const rows = await withMarkerTable(server, () =>
    server.query<MarkerRow>(sql, [ownerInMarker(owner), ...people.map(filterInMarker)]),
  )
  // A marker outlasts DROP USER. Null means that the user does not exist.
  return rows.filter((row) => row.canLogIn !== null)
}

/** Reads the markers of the owner's existing users on any connection. Empty if no operator has created the table yet. */
export async function findAllMarkers(query: Query, owner: string) {
  const sql = `
    SELECT CONVERT(username USING utf8mb4) AS username, note FROM mintonce.users
    WHERE ${IS_OF_OWNER} AND username IN (SELECT ${bytes('User')} FROM mysql.user)`
  return query<Omit<MarkerRow, 'canLogIn'>>(sql, [ownerInMarker(owner)]).catch((error: unknown) => {
    if (error instanceof Missing) return []
    throw error
  })
}

/**
 * Runs `read`, which uses the marker table. If the table may be missing on a writable primary, tries to create it and
 * runs `read` once more.
 */
export async function withMarkerTable<T>(server: Server, read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    const mayBeMissing = error instanceof Rejection && !(error instanceof Denied || error instanceof Blocked)
    // Never create the table on a replica, even if the admin user could. The replica gets it from its primary.
    if (!mayBeMissing || !isPrimary(server) || (await isReadOnly(server))) throw error
    // Ignore rejections: an admin user that may not create the database may still create the table, and `read` fails again
    // if the table is still missing.
    await rejectionOf(server.query('CREATE DATABASE IF NOT EXISTS mintonce'))
    await rejectionOf(server.query(CREATE_TABLE))
    return read()
  }
}

/**
 * Handles an error from the marker table. A replica may filter out the table and the admin user's privileges on it, in
 * which case this returns the fallback `read()`. Any other error is rethrown.
 */
export async function onReplicaWithoutTable<T>(server: Server, error: unknown, read: () => T): Promise<T> {
  if (isPrimary(server) || !(error instanceof Denied || error instanceof Missing)) throw error
  return read()
}

export const hasMarkers = (server: Server): Promise<boolean> =>
  server.query('SELECT 1 FROM mintonce.users LIMIT 1').then(
    (rows) => rows.length > 0,
    (error: unknown) => onReplicaWithoutTable(server, error, () => false),
  )

/**
 * Whether this connection goes to the AccountSet's primary. A replica has another host or port, or is one IP address of a
 * hostname that resolves to several.
 */
export const isPrimary = ({ host, endpoint }: Server): boolean =>
  host.host === endpoint.host && host.port === endpoint.port && host.address === undefined
