/**
 * A revocation on a distant PostgreSQL server, through PgBouncer in transaction mode and directly. It calls the operator's
 * database code, because Kubernetes would add the same time to both sides.
 */
import { randomBytes } from 'node:crypto'
import type { DesiredPassword } from '../../controllers/databases/desired-user.ts'
import { SERVERS } from '../../controllers/databases/index.ts'
import { openDatabase } from '../../controllers/operator/connections/open-database.ts'
import { valueId } from '../../src/credentials/secret/value-location.ts'
import { formats } from '../../src/formats/index.ts'
import { iniIgnoringOptions, startPgbouncer } from '../../test/support/databases/pgbouncer.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import { newPassword } from '../../test/support/databases/server.ts'
import type { Figure } from '../figures.ts'
import { inPairs, type Row, timed } from '../measure.ts'
import { startProxy } from '../neighbors/proxy.ts'

const ROUND_TRIP_MS = 100

export const distantPooler: Row = async (bench) => {
  const server = await startPostgresql('conda-forge')
  bench.atEnd(server.stop)
  const { endpoint } = server
  const pooler = await startPgbouncer(server, {
    users: [{ username: endpoint.username, password: endpoint.password ?? '' }],
    ini: iniIgnoringOptions(server, ['pool_mode = transaction', 'default_pool_size = 1']),
  })
  bench.atEnd(pooler.stop)

  /** Returns a function that mints a password, opens a session, and measures the time until the revocation is applied. */
  async function prepareSide(username: string, port: number, ownsFunction: boolean) {
    const proxy = await startProxy(port)
    bench.atEnd(proxy.stop)
    const database = openDatabase({ ...endpoint, port: proxy.port })
    bench.atEnd(database.close)

    async function apply(password: DesiredPassword): Promise<void> {
      const secret = { password, secretVersion: crypto.randomUUID() }
      const user = { username, ...secret, reread: async () => secret, countsSessions: false }
      const answer = await database.converge('db/orders', [user])
      if ('problem' in answer || answer.results[0]?.state !== 'Applied')
        throw new Error(`unexpected result for ${username}: ${JSON.stringify(answer)}`)
    }
    await apply({ is: 'notIssued' })
    if (ownsFunction)
      await server.asAdmin(
        `CREATE FUNCTION ${username}() RETURNS int RETURN 1; ALTER FUNCTION ${username} OWNER TO ${username}`,
      )

    return async () => {
      const password = newPassword()
      const format = formats.get(SERVERS.postgresql.format)
      const verifier = String(await format?.derive({ username, password }, { randomBytes }))
      await apply({ is: 'live', id: valueId(verifier), verifier })
      const session = await server.connect(username, password)
      using _ = proxy.addLatency(ROUND_TRIP_MS)
      return await timed(() => apply({ is: 'revoked', id: crypto.randomUUID() })).finally(session.close)
    }
  }

  async function measure(name: string, ownsFunction: boolean): Promise<Figure> {
    const sides = {
      ours: await prepareSide(`${name}_pooled`, pooler.port, ownsFunction),
      baseline: await prepareSide(`${name}_direct`, endpoint.port, ownsFunction),
    }
    return {
      what: `a revocation through PgBouncer at ${ROUND_TRIP_MS} ms${ownsFunction ? ', if the user owns a function' : ''}`,
      against: 'a direct connection',
      goal: 1.25,
      ...(await inPairs(bench, { rounds: 7 }, sides)),
    }
  }
  return [await measure('plain', false), await measure('owner', true)]
}
