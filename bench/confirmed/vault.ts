/** Vault's side of the work. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import type { Login } from '../../test/support/databases/server.ts'
import { succeed } from '../../test/support/processes/command.ts'
import type { Bench } from '../measure.ts'
import { configureDatabase } from '../vault-database.ts'
import type { Site } from './site.ts'
import { startVaultServer } from './vault-server.ts'
import { CALLERS, type System } from './work.ts'

/** Vault gets a PostgreSQL server of its own, because it leaves a user behind for every password. */
async function startDatabase(bench: Bench, folder: string) {
  const server = await startPostgresql('debian', { settings: { shared_buffers: '32MB' } })
  bench.atEnd(server.stop)
  const { username, password, host, port, database, tls } = server.endpoint
  const caFile = join(folder, 'vault-database-ca.crt')
  await writeFile(caFile, tls.ca ?? '')
  const options = `sslmode=verify-full&sslrootcert=${caFile}`
  return { server, url: `postgresql://${username}:${password}@${host}:${port}/${database}?${options}` }
}

export async function prepareVault(bench: Bench, { cluster, token: jwt }: Site): Promise<System> {
  bench.doing('starting Vault')
  const { anonymous: send, root, vault, env } = await startVaultServer(bench, cluster)
  const { server, url } = await startDatabase(bench, cluster.plane.folder)
  await root('POST', '/v1/sys/mounts/database', { type: 'database' })
  // With a role of their own, the passwords of a batch have a common prefix.
  await configureDatabase(root, url, ['single', 'batch'])

  const logIn = async (): Promise<string> =>
    (await send('POST', '/v1/auth/kubernetes/login', { role: 'caller', jwt })).auth.client_token
  const read = (role: string, token: string) => send('GET', `/v1/database/creds/${role}`, undefined, token)
  const revoke = async (path: string, body = {}) =>
    send('PUT', `/v1/sys/leases/${path}`, { ...body, sync: true }, await logIn())

  return {
    server,
    async mint() {
      const { data, lease_id } = await read('single', await logIn())
      return { ...data, revoke: () => revoke('revoke', { lease_id }) }
    },
    async mintWithCommand() {
      const login = ['write', '-field=token', 'auth/kubernetes/login', 'role=caller', 'jwt=-']
      const VAULT_TOKEN = await succeed(vault, login, { env, stdin: jwt })
      const args = ['read', '-format=json', 'database/creds/single']
      return JSON.parse(await succeed(vault, args, { env: { ...env, VAULT_TOKEN } })).data
    },
    async mintMany(count) {
      const logins: Login[] = []
      let left = count
      async function call(): Promise<void> {
        const token = await logIn()
        while (left-- > 0) logins.push((await read('batch', token)).data)
      }
      await Promise.all(Array.from({ length: CALLERS }, call))
      return { logins, revokeAll: () => revoke('revoke-prefix/database/creds/batch') }
    },
  }
}
