/** What the server records about the TLS of an AccountSet's clients. `../reconcile/client-tls.ts` makes the decision. */
import type { Connection } from '../../databases/connection.ts'
import { Rejection } from '../../databases/errors.ts'
import type { FoundUser } from '../../databases/found-user.ts'
import { type OwnershipMarker, readMarker } from '../../databases/ownership-marker.ts'
import type { PlanInput, UserStep } from './plan-types.ts'

/** Implements `Database.findInheritedTls`. It fails for the same reasons as a sweep, and with the same messages. */
export async function findInheritedTls(connection: Connection, owner: string, adopted: readonly string[]) {
  await connection.requireWritable()
  try {
    const marked = await connection.findOpenMarkers(owner, 'all')
    const rows = [
      ...marked.filter(({ note }) => readMarker(note)?.owner === owner),
      ...(adopted.length > 0 ? await connection.findAccounts(adopted) : []),
    ]
    const markers = rows.flatMap(({ note, canLogIn }) => {
      const marker = readMarker(note)
      return canLogIn || marker?.passwordId ? [marker] : []
    })
    return {
      inheritsTls: markers.length > 0 ? markers.some((marker) => marker?.inheritsTls) : undefined,
      // A team member gets the current TLS settings with each password.
      hasPlaintextEntry: markers.some((marker) => !marker?.inheritsTls && !marker?.identity),
    }
  } catch (error) {
    if (error instanceof Rejection) await connection.checkAdminUser()
    throw error
  }
}

/** Returns the steps that record whether the clients inherit TLS, and that remove the operator's own REQUIRE SSL. */
export function planTls(
  { desired }: PlanInput,
  found: FoundUser,
  marker: OwnershipMarker,
): readonly UserStep[] {
  if (desired.tls === undefined) return []
  const inheritsTls = (desired.tls.isInherited ?? marker.inheritsTls) || undefined
  const requiresTls = desired.tls.requirement && marker.requiresTls
  if (inheritsTls === marker.inheritsTls && requiresTls === marker.requiresTls) return []
  // An administrator may have replaced the requirement with a stricter one, which stays.
  const allowsPlaintext = marker.requiresTls && !requiresTls && found.requiresOnlyTls
  return [
    ...(allowsPlaintext ? [{ do: 'allowPlaintext' } as const] : []),
    { do: 'writeMarker', marker: { ...marker, inheritsTls, requiresTls } },
  ]
}
