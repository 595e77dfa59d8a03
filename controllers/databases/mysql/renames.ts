/**
 * Copies the ownership marker of a renamed user to its new name. RENAME USER leaves the marker under the old name, but
 * the verifier moves with the user and therefore identifies it. A user without a minted password cannot be followed.
 */
import { valueId } from '../../../src/credentials/secret/value-location.ts'
import { type MarkerRow, passwordIdsOf, readMarker, writeMarker } from '../ownership-marker.ts'
import { storeMarker } from './alter-user.ts'
import { bytes } from './names.ts'
import { findVerifiers } from './read-users.ts'
import type { Server } from './server.ts'

const MARKERS = 'SELECT note FROM mintonce.users WHERE username IN (?)'

const unmarked = ({ dialect }: Server): string =>
  `SELECT DISTINCT User AS username FROM ${dialect.accounts} AND ${bytes('User')} NOT IN (SELECT username FROM mintonce.users)`

/** `usernames` are missing users. Call this before recreating them, which replaces their markers. */
export async function followRenames(
  server: Server,
  owner: string,
  usernames: readonly string[],
): Promise<void> {
  const rows = await server.query<Pick<MarkerRow, 'note'>>(MARKERS, [usernames])
  const markers = rows.flatMap((row) => readMarker(row.note) ?? []).filter((marker) => marker.owner === owner)
  const byPassword = new Map(
    markers.flatMap((marker) => passwordIdsOf(marker).map((id) => [id, marker] as const)),
  )
  if (byPassword.size === 0) return

  const candidates = await server.query<{ username: string }>(unmarked(server))
  if (candidates.length === 0) return
  const names = candidates.map(({ username }) => username)
  for (const { username, verifier } of await findVerifiers(server, names)) {
    // The id of a password is the digest of its verifier.
    const marker = byPassword.get(valueId(verifier))
    if (marker !== undefined) await storeMarker(server, username, writeMarker(marker))
  }
}
