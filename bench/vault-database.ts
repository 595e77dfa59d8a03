import type { BareSend } from './bare-client.ts'

/** Connects Vault's database engine to PostgreSQL. Each of the roles creates a user in the role `app` for every password. */
export async function configureDatabase(
  vault: BareSend,
  url: string,
  roles: readonly string[],
): Promise<void> {
  await vault('POST', '/v1/database/config/orders', {
    plugin_name: 'postgresql-database-plugin',
    connection_url: url,
    allowed_roles: roles,
  })
  for (const role of roles)
    await vault('POST', `/v1/database/roles/${role}`, {
      db_name: 'orders',
      creation_statements: `create user "{{name}}" password '{{password}}' in role app`,
      // By default, Vault leaves sessions open. These statements do what an AccountSet does.
      revocation_statements: `alter user "{{name}}" nologin; select pg_terminate_backend(pid) from pg_stat_activity where usename = '{{name}}'`,
    })
}
