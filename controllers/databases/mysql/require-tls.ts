/** Decides whether a new user gets REQUIRE SSL. Many MySQL libraries ignore the TLS option of a URI. */
import type { TlsRequirement } from '../desired-user.ts'
import { type MarkerRow, type OwnershipMarker, readMarker } from '../ownership-marker.ts'
import type { Server } from './server.ts'

const MARKERS =
  'SELECT CONVERT(username USING utf8mb4) AS username, note FROM mintonce.users WHERE username IN (?)'

/**
 * Returns the first marker of a user, with the decision. A marker outlasts DROP USER, so a user that is created again
 * finds its own earlier decision.
 */
export async function withTlsRequirement(
  server: Server,
  marker: OwnershipMarker,
  { like, byDefault }: TlsRequirement,
): Promise<OwnershipMarker> {
  const rows = await server.query<Omit<MarkerRow, 'canLogIn'>>(MARKERS, [like])
  const markers = new Map(rows.map(({ username, note }) => [username, readMarker(note)]))
  const model = like.map((username) => markers.get(username)).find((each) => each?.owner === marker.owner)
  return (model ? model.requiresTls : byDefault) ? { ...marker, requiresTls: true } : marker
}
