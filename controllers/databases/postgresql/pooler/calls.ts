/**
 * The calls of a connection that depend on `spec.server.poolerAuth`. With that field, the operator copies each verifier
 * into a table, from which PgBouncer reads it by logging in as the *lookup user* (`poolerAuth.user`).
 */

import type { Change } from '../../change.ts'
import type { Connection, PoolerRequest } from '../../connection.ts'
import type { Endpoint } from '../../endpoint.ts'
import { rejectionOf } from '../../errors.ts'
import type { AdminUser } from '../admin-user.ts'
import { applyChange } from '../alter-user.ts'
import type { Query } from '../client.ts'
import { requireLookupUser, syncLookupUsers } from './lookup-users.ts'
import { isUsable, prepareSchema, REQUIRE_OWN_SCHEMA, readSchema } from './schema.ts'
import { deleteVerifiers, syncVerifiers, toUpsert } from './verifiers.ts'

type Calls = Pick<Connection, 'change' | 'syncPoolerAuth'>

export function poolerAwareCalls(query: Query, adminUser: AdminUser, { poolerAuth }: Endpoint): Calls {
  return poolerAuth ? withPoolerAuth(query, adminUser, poolerAuth.user) : withoutPoolerAuth(query, adminUser)
}

function withPoolerAuth(query: Query, adminUser: AdminUser, lookupUser: string): Calls {
  /**
   * Whether the schema was usable when this connection last used it. Cached, so that applying a password needs no extra
   * round trip.
   */
  let isSchemaUsable: boolean | undefined

  async function change(username: string, step: Change): Promise<void> {
    if (step.do === 'setPassword') {
      isSchemaUsable ??= isUsable(await readSchema(query, lookupUser))
      if (isSchemaUsable && (await setPasswordWithRow(username, step))) return
      // Set the password without PgBouncer's row, because the old one may have leaked and must stop working.
      // `syncPoolerAuth` then adds the row or reports the problem.
      isSchemaUsable = false
    }
    await applyChange(query, adminUser, username, step, { lookupUser })
  }

  /** Sets the password and stores its verifier for PgBouncer in one transaction. Resolves to whether that succeeded. */
  async function setPasswordWithRow(username: string, step: Extract<Change, { do: 'setPassword' }>) {
    const { owner, passwordId = '' } = step.marker
    const alsoRuns = [REQUIRE_OWN_SCHEMA, toUpsert(owner, { username, passwordId, verifier: step.verifier })]
    return (await rejectionOf(applyChange(query, adminUser, username, step, { alsoRuns }))) === undefined
  }

  async function syncPoolerAuth(request: PoolerRequest): Promise<void> {
    isSchemaUsable = false
    let state = await readSchema(query, lookupUser)
    if (!isUsable(state)) {
      await prepareSchema(query, adminUser, state)
      state = await readSchema(query, lookupUser)
    }
    await syncVerifiers(query, request)
    isSchemaUsable = true
    // This check comes before the sync, so that the previous lookup user keeps working if `poolerAuth.user` is misspelled.
    requireLookupUser(lookupUser, adminUser, state)
    await syncLookupUsers(query, state, request.owner, lookupUser)
  }

  return { change, syncPoolerAuth }
}

/**
 * The calls for an AccountSet without `poolerAuth`. Once for each connection, they remove any rows and grants that remain
 * from when it had that field.
 */
function withoutPoolerAuth(query: Query, adminUser: AdminUser): Calls {
  let isClean = false
  return {
    change: (username, step) => applyChange(query, adminUser, username, step),
    async syncPoolerAuth({ owner, isThorough }) {
      // The cleanup waits for a thorough sweep, so that it does not delay a new password. `owner` is the AccountSet.
      if (isClean || !isThorough) return
      const state = await readSchema(query, undefined)
      if (isUsable(state)) {
        await syncLookupUsers(query, state, owner, undefined)
        await deleteVerifiers(query, owner)
      }
      isClean = true
    },
  }
}
