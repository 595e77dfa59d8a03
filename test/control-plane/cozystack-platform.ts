/** What cozystack.test.ts needs of Cozystack 1.6: its tenant roles, and what its charts and their operators leave behind. */
import { tenantAccess } from '../support/control-plane/cozystack.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, newPassword, type Replica, runOnce } from '../support/databases/server.ts'

export const TENANT = 'tenant-acme'

export const tenant = (): readonly object[] => [
  { apiVersion: 'v1', kind: 'Namespace', metadata: { name: TENANT } },
  ...tenantAccess(),
]

/** An application from the catalogue, with two servers and the chart's user `shop`. */
export interface Release {
  readonly server: DatabaseServer
  readonly replica: Replica
  readonly database: string
  readonly passwordOfShop: string
  readonly secrets: readonly object[]
}

const secret = (name: string, stringData: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { name, namespace: TENANT },
  stringData,
})

/** The effect of the Postgres chart's init job, which runs after each installation and upgrade. */
export async function runInitJob({ server, passwordOfShop }: Pick<Release, 'server' | 'passwordOfShop'>) {
  await server.asAdmin(`ALTER ROLE shop LOGIN PASSWORD '${passwordOfShop}'; GRANT orders_admin TO shop`)
  await runOnce(
    await asSuperuser(server),
    'ALTER SCHEMA public OWNER TO orders_admin',
    'GRANT ALL ON ALL TABLES IN SCHEMA public TO orders_admin',
    'GRANT SELECT ON ALL TABLES IN SCHEMA public TO orders_readonly',
  )
}

const SUPERUSER_PASSWORD = newPassword()

export const asSuperuser = (server: DatabaseServer) =>
  server.connect('postgres', SUPERUSER_PASSWORD, { database: 'orders' })

export async function startPostgresRelease(): Promise<Release> {
  const server = await startPostgresql('conda-forge')
  const replica = await server.startReplica()
  const passwordOfShop = newPassword()
  await server.asAdmin(`ALTER ROLE postgres PASSWORD '${SUPERUSER_PASSWORD}';
    CREATE USER shop; CREATE ROLE orders_admin NOINHERIT; CREATE ROLE orders_readonly NOINHERIT`)
  await server.asAdmin('CREATE DATABASE orders OWNER orders_admin')
  await runInitJob({ server, passwordOfShop })

  // CloudNativePG writes `*` for the superuser's database.
  const secrets = [
    secret('postgres-orders-superuser', {
      ...{ username: 'postgres', password: SUPERUSER_PASSWORD },
      ...{ host: 'postgres-orders-rw', port: '5432', dbname: '*' },
      uri: `postgresql://postgres:${SUPERUSER_PASSWORD}@postgres-orders-rw.${TENANT}:5432/*`,
    }),
    secret('postgres-orders-ca', { 'ca.crt': server.endpoint.tls.ca, 'ca.key': 'not for clients' }),
    secret('postgres-orders-credentials', { shop: passwordOfShop }),
  ]
  return { server, replica, database: 'orders', passwordOfShop, secrets }
}

export async function startMariadbRelease(): Promise<Release> {
  const server = await startMariadb({ version: '11.8' })
  const [root, passwordOfShop] = [newPassword(), newPassword()]
  await server.asAdmin(`DROP USER mintonce; DROP DATABASE mintonce; CREATE DATABASE cart;
    CREATE USER root IDENTIFIED BY '${root}'; GRANT ALL ON *.* TO root WITH GRANT OPTION;
    CREATE USER shop IDENTIFIED BY '${passwordOfShop}'; GRANT ALL ON cart.* TO shop WITH GRANT OPTION`)
  const secrets = [
    secret('mariadb-cart-credentials', { root, shop: passwordOfShop }),
    secret('mariadb-cart-ca-bundle', { 'ca.crt': server.endpoint.tls.ca }),
  ]
  return { server, replica: await server.startReplica(), database: 'cart', passwordOfShop, secrets }
}

/** Every tenant role can read these two, so only the missing right to forward a port stops the tunnel. */
export function primaryBehindService({ server }: Release): readonly object[] {
  const labels = { role: 'primary' }
  return [
    {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'postgres-orders-rw', namespace: TENANT },
      spec: { selector: labels, ports: [{ port: server.endpoint.port }] },
    },
    {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name: 'postgres-orders-1', namespace: TENANT, labels },
      spec: { serviceAccountName: TENANT, containers: [{ name: 'postgres', image: 'postgres' }] },
    },
  ]
}
