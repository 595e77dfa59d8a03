/** Vault's database engine, as the baseline of the rows on the test node. */
import { randomUUID } from 'node:crypto'
import { mkdtemp, readFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { get, kubectl, retry } from '../../test/support/node/cluster.ts'
import { succeed } from '../../test/support/processes/command.ts'
import { startDaemon } from '../../test/support/processes/daemon.ts'
import { installEngines } from '../../test/support/tools/debian.ts'
import { program } from '../../test/support/tools/programs.ts'
import { createBareClient } from '../bare-client.ts'
import { type Bench, inPairs } from '../measure.ts'
import { configureDatabase } from '../vault-database.ts'

export interface Login {
  readonly username: string
  readonly password: string
  /** The milliseconds that a bare mint spent on its empty request. */
  readonly hop?: number
}

export interface Sample extends Record<'hop' | 'answer' | 'login', number> {
  readonly username: string
  /** When the request was sent, in milliseconds since 1970. */
  readonly sentAt: number
}

export const LOGIN_PLAN = { rounds: 27, warmUp: 9, pauseMs: 300 }

export const addressOf = async (namespace: string, service: string): Promise<string> =>
  (await retry(() => get(`-n ${namespace} service ${service}`))).spec.clusterIP

interface Database {
  readonly namespace: string
  readonly cluster: string
}

/** Times a mint and Vault to the answer, and to the end of the first psql that logs in to the same PostgreSQL. */
export async function compareWithVault(bench: Bench, database: Database, scheme: 'http' | 'https') {
  const host = await addressOf(database.namespace, `${database.cluster}-rw`)
  const { psql } = await installEngines()
  const measure = (issue: () => Promise<Login>) => async (): Promise<Sample> => {
    const start = performance.now()
    const { username, password, hop = 0 } = await issue()
    const answer = performance.now() - start
    const args = ['-h', host, '-U', username, 'app', '-c', 'select 1']
    await retry(() => succeed(psql, args, { env: { PGPASSWORD: password } }), 10)
    return { hop, answer, login: performance.now() - start, username, sentAt: performance.timeOrigin + start }
  }
  const vault = await startVault(bench, { ...database, host }, scheme)
  const baseline = measure(vault.issue)
  const compare = (mint: () => Promise<Login>) =>
    inPairs(bench, LOGIN_PLAN, { ours: measure(mint), baseline })
  return { compare, measure, vault, host }
}

/** Vault's database engine in dev mode: a process on the node, with its storage in memory. Each call creates a role. */
async function startVault(
  bench: Bench,
  { namespace, cluster, host }: Database & { host: string },
  scheme: string,
) {
  const [token, folder] = [randomUUID(), await mkdtemp(join(tmpdir(), 'vault.'))]
  // Several rows use the same database.
  const admin = `vault_${token.slice(0, 8)}`
  const mode = scheme === 'https' ? ['-dev-tls', `-dev-tls-cert-dir=${folder}`] : ['-dev']
  const flags = ['server', ...mode, '-dev-no-store-token', `-dev-root-token-id=${token}`]
  bench.atEnd((await startDaemon('vault', await program('vault'), flags, join(folder, 'log'))).end)
  await kubectl(
    `-n ${namespace} exec ${cluster}-1 -c postgres -- psql -c`,
    `create user ${admin} createrole password '${token}' in role pg_signal_backend`,
  )
  const vault = await retry(async () => {
    const tls = scheme === 'https' ? { ca: await readFile(join(folder, 'vault-ca.pem'), 'utf8') } : {}
    const send = createBareClient({ url: `${scheme}://127.0.0.1:8200`, token, ...tls })
    await send('POST', '/v1/sys/mounts/database', { type: 'database' })
    return send
  })
  await configureDatabase(vault, `postgresql://${admin}:${token}@${host}/app`, ['web'])
  return {
    async issue(): Promise<Login & { readonly revoke: () => Promise<unknown> }> {
      const { data, lease_id } = await vault('GET', '/v1/database/creds/web')
      return { ...data, revoke: () => vault('PUT', '/v1/sys/leases/revoke', { lease_id, sync: true }) }
    },
  }
}
