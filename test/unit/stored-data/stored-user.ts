/** The operator's real planner, on a server in memory that has one user with a stored ownership marker. */
import { expect, onTestFinished } from 'vitest'
import type { DesiredUser } from '../../../controllers/databases/desired-user.ts'
import type { FoundUser } from '../../../controllers/databases/found-user.ts'
import { type OwnershipMarker, readMarker } from '../../../controllers/databases/ownership-marker.ts'
import { openDatabase } from '../../../controllers/operator/connections/open-database.ts'
import { poolOf, serverInMemory } from '../controllers/operator/server.ts'

export const parseMarker = (note: string | undefined): OwnershipMarker =>
  readMarker(note) ?? expect.unreachable(`not a marker: ${note}`)

/** A password that is minted after the upgrade. */
export const NEW_PASSWORD = {
  is: 'live',
  id: '0123456789abcdef',
  verifier: `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`,
} as const

type Desired = Omit<DesiredUser, 'username' | 'secretVersion' | 'countsSessions' | 'reread'>

/** Reconciles the user once, on PostgreSQL. It has the roles that its marker records, and can log in if that has a password. */
export async function convergeStored(
  { username, note }: { readonly username: string; readonly note?: string },
  desired: Desired,
  found: Partial<FoundUser> = {},
) {
  const marker = parseMarker(note)
  const server = serverInMemory()
  server.overrides.findRoles = async (names) => names.map((name) => ({ name, canLogIn: false }))
  server.users.set(username, {
    marker,
    isLocked: marker.passwordId === undefined,
    actsAs: marker.role === undefined ? [] : [{ role: marker.role }],
    privileges: marker.rights ?? [],
    ...found,
  })
  const database = openDatabase(
    {
      engine: 'postgresql',
      host: 'pg.db.svc',
      port: 5432,
      username: 'mintonce',
      password: 'admin-password',
      replicas: [],
      tls: { mode: 'disable' },
    },
    { pool: poolOf(server.connect) },
  )
  onTestFinished(database.close)

  const secret = { password: desired.password, secretVersion: '1' }
  const user = { ...desired, ...secret, username, countsSessions: false, reread: async () => secret }
  const answer = await database.converge(marker.owner, [user])
  if ('problem' in answer) return expect.unreachable(answer.problem.message)
  return { result: answer.results[0], user: server.users.get(username), writes: server.writes }
}
