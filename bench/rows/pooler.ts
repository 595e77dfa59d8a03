/** The cost of `spec.server.poolerAuth`: one operator serves two AccountSets on one server, and only one has the field. */
import { setTimeout as sleep } from 'node:timers/promises'
import { readyCondition } from '../../controllers/operator/reconcile/status.ts'
import { setsIn, startAccountSetPlace } from '../../test/support/control-plane/account-set-place.ts'
import { asAdministrator, createLookupUser } from '../../test/support/databases/pgbouncer.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import { codeOf } from '../../test/support/pages/code.ts'
import { inPairs, numbered, type Row, timed, until } from '../measure.ts'
import { startLimitedController } from './logins-controller.ts'

const NAMESPACE = 'pooler'
const ACCOUNTS = numbered('u', 10)
/** A tenth is a small difference, so this needs many rounds. */
const PLAN = { rounds: 100, warmUp: ACCOUNTS.length, pauseMs: 300 }

export const pooler: Row = async (bench) => {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const server = await startPostgresql('debian')
  bench.atEnd(server.stop)
  const lookupUser = await createLookupUser(server)
  await asAdministrator(server, codeOf('#pgbouncer-schema'))
  await place.createNamespace(NAMESPACE, server.endpoint)
  const program = await startLimitedController(bench, place.kubeconfig, 'operator')

  /** Returns a function that mints the next account's password, and measures the time until the server accepts it. */
  async function prepareSet(set: string, fields: object): Promise<() => Promise<number>> {
    const accounts = ACCOUNTS.map((name) => ({ name, username: `${set}-${name}`, role: 'app' }))
    await place.createSet(NAMESPACE, set, accounts, fields)
    await until(`${set} is ready`, async () => {
      const { status } = await place.admin.get(`${setsIn(NAMESPACE)}/${set}`)
      return readyCondition(status)?.status === 'True'
    })
    let mints = 0
    return async () => {
      const name = ACCOUNTS[mints++ % ACCOUNTS.length]
      const username = `${set}-${name}`
      // A rejected login costs the server as much as a successful one, so this polls the catalog instead.
      const readVerifier = async () =>
        (await server.asAdmin(`SELECT rolpassword FROM pg_authid WHERE rolname = '${username}'`))[0]
          ?.rolpassword
      const before = await readVerifier()
      return timed(async () => {
        const minted = await place.mintonce.mint({ namespace: NAMESPACE, name: `${set}.${name}` })
        if (!minted.ok) throw new Error(minted.failure.message)
        while ((await readVerifier()) === before) await sleep(1)
        const session = await server.connect(username, minted.value.status.password)
        session.close()
      })
    }
  }

  const sides = {
    ours: await prepareSet('pooled', { poolerAuth: { user: lookupUser.username } }),
    baseline: await prepareSet('direct', {}),
  }
  const logins = await Promise.race([inPairs(bench, PLAN, sides), program.death])
  const rows = await server.asAdmin('SELECT FROM mintonce_pooler.verifiers')
  if (rows.length === 0) throw new Error('the operator has written no verifier for PgBouncer')
  return [
    { what: 'with poolerAuth, from a mint to the first login', against: 'without it', goal: 1.1, ...logins },
  ]
}
