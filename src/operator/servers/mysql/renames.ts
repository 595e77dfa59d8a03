/** RENAME USER leaves the ownership marker under the old name. The verifier moves with the user, and so identifies it. */
import { valueId } from '../../../credentials/secret/value-location.ts'
import type { Note, NoteRow } from '../connection.ts'
import { readNote, writeNote } from '../ownership-marker.ts'
import { WRITE_NOTE } from './alter-user.ts'
import { bytes } from './names.ts'
import { findVerifiers } from './read-users.ts'
import type { Server } from './server.ts'

const NOTES = 'SELECT note FROM mintonce.users WHERE username IN (?)'

const unmarked = ({ dialect }: Server): string =>
  `SELECT DISTINCT User AS username FROM ${dialect.accounts} AND ${bytes('User')} NOT IN (SELECT username FROM mintonce.users)`

const passwordIdsOf = ({ passwordId, passwords = [] }: Note): readonly string[] =>
  passwordId === undefined ? passwords.map(({ id }) => id) : [passwordId]

export async function followRenames(
  server: Server,
  owner: string,
  usernames: readonly string[],
): Promise<void> {
  const rows = await server.query<Pick<NoteRow, 'note'>>(NOTES, [usernames])
  const notes = rows.flatMap((row) => readNote(row.note) ?? []).filter((note) => note.owner === owner)
  const byPassword = new Map(notes.flatMap((note) => passwordIdsOf(note).map((id) => [id, note] as const)))
  if (byPassword.size === 0) return

  const candidates = await server.query<{ username: string }>(unmarked(server))
  if (candidates.length === 0) return
  const names = candidates.map(({ username }) => username)
  for (const { username, verifier } of await findVerifiers(server, names)) {
    const note = byPassword.get(valueId(verifier))
    if (note === undefined) continue
    const text = writeNote(note)
    await server.query(WRITE_NOTE, [username, text, text])
  }
}
