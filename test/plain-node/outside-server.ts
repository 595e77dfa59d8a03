/** A PostgreSQL server that is not a pod. It listens on the test node's bridge, under a name that only pods can resolve. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { installPostgresql } from '../support/databases/postgresql.ts'
import { createCa, newPassword } from '../support/databases/server.ts'

function fromTestNode(variable: string): string {
  const value = process.env[variable]
  if (!value) throw new Error(`${variable} is not set: this test needs the test node`)
  return value
}

export const nodeAddress = (): string => fromTestNode('TEST_NODE_ADDRESS')

/** Replaces the record that the cluster's DNS serves. */
export const publishHost = (hostname: string, address: string): Promise<void> =>
  writeFile(fromTestNode('TEST_NODE_HOSTS'), `${address} ${hostname}\n`)

export type OutsideServer = Awaited<ReturnType<typeof startOutsideServer>>

/** Its certificate has only `hostname`, and it accepts only TLS. */
export async function startOutsideServer(hostname: string) {
  const { inPlace, commandOf } = await installPostgresql('debian')
  return inPlace('outside-postgresql', async (place) => {
    const run = (program: string, ...args: readonly string[]) => place.run(...commandOf(program, args))
    await run('initdb', '-D', 'data', '--username=postgres', '--locale=C', '-E', 'UTF8', '--no-sync')
    const access = 'local all postgres trust\nhostssl all all all scram-sha-256\n'
    await writeFile(join(place.folder, 'data', 'pg_hba.conf'), access)
    const authority = await createCa(place)
    const { certFile, keyFile } = await place.giveCopy(await authority.serverFor([hostname]))
    const settings = {
      listen_addresses: nodeAddress(),
      unix_socket_directories: place.folder,
      fsync: 'off',
      ssl: 'on',
      ssl_cert_file: certFile,
      ssl_key_file: keyFile,
    }
    const flags = Object.entries(settings).flatMap(([name, value]) => ['-c', `${name}=${value}`])
    const asSuperuser = (sql: string, database = 'postgres') =>
      run('psql', '-h', place.folder, '-U', 'postgres', '-d', database, '-XqAtc', sql)
    await place.serve(...commandOf('postgres', ['-D', 'data', ...flags]), {
      answers: () => asSuperuser('SELECT'),
      quit: () => run('pg_ctl', 'stop', '-s', '-m', 'immediate', '-D', 'data'),
    })
    const password = newPassword()
    await asSuperuser(`ALTER ROLE postgres PASSWORD '${password}'`)
    return { password, ca: await readFile(authority.certFile, 'utf8'), asSuperuser, stop: place.close }
  })
}
