/** The table mintonce.users, which the operator creates if its login may. */
import type { PeopleFilter, Scope } from '../../database.ts'
import type { NoteRow } from '../connection.ts'
import { Blocked, Denied, Refusal, refusalOf } from '../errors.ts'
import { filterInNote, openNotesIn, ownerInNote } from '../ownership-marker.ts'
import { bytes } from './names.ts'
import { isReadOnly, type Server } from './server.ts'

export const CREATE_TABLE = `CREATE TABLE IF NOT EXISTS mintonce.users
  (username VARBINARY(512) PRIMARY KEY, note TEXT NOT NULL) CHARACTER SET utf8mb4`

/** The operator's user is the account at '%'. An account of that name at another host may be unrelated. */
export async function findOpenNotes(
  server: Server,
  owner: string,
  scope: Scope,
  people: readonly PeopleFilter[] = [],
) {
  const canLogIn = `username IN (SELECT ${bytes('User')} FROM ${server.dialect.unlocked} AND Host = '%')`
  const exists = `username IN (SELECT ${bytes('User')} FROM ${server.dialect.accounts})`
  const isAlsoWanted = ['FALSE', ...people.map(() => 'LOCATE(?, note) > 0')].join(' OR ')
  const sql = `
    SELECT CONVERT(username USING utf8mb4) AS username, note,
      CASE WHEN ${canLogIn} THEN 1 WHEN ${exists} THEN 0 END AS canLogIn FROM mintonce.users
    WHERE LOCATE(?, note) > 0 AND ${openNotesIn(scope, isAlsoWanted, canLogIn)}`
  const rows = await withNotesTable(server, () =>
    server.query<NoteRow>(sql, [ownerInNote(owner), ...people.map(filterInNote)]),
  )
  // A marker outlasts DROP USER.
  return rows.filter((row) => row.canLogIn !== null)
}

/** `read` uses the table. If that fails, it runs once more after the table is created. */
export async function withNotesTable<T>(server: Server, read: () => Promise<T>): Promise<T> {
  try {
    return await read()
  } catch (error) {
    const mayBeMissing = error instanceof Refusal && !(error instanceof Denied || error instanceof Blocked)
    // A replica gets the table from its primary, although root could write there too.
    if (!mayBeMissing || !isPrimary(server) || (await isReadOnly(server))) throw error
    // The login may have rights on the table only.
    await refusalOf(server.query('CREATE DATABASE IF NOT EXISTS mintonce'))
    await refusalOf(server.query(CREATE_TABLE))
    return read()
  }
}

/** A replica has another name, or is one address of a name that stands for several. */
const isPrimary = ({ host, endpoint }: Server): boolean =>
  host.host === endpoint.host && host.port === endpoint.port && host.address === undefined
