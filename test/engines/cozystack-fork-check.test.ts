/** The pre-upgrade check of a forked Postgres chart, on the roles that Helm renders. */
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import { installPostgresql, startPostgresql } from '../support/databases/postgresql.ts'
import { HOST, newPassword } from '../support/databases/server.ts'
import { command } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'
import { helmOnFork } from '../support/tools/postgres-fork.ts'

const SCRIPT = join(ROOT, 'examples/cozystack/postgres-fork/files/check-roles.sql')

async function start(source: 'conda-forge' | 'conda-forge-13') {
  const server = await startPostgresql(source)
  onTestFinished(server.stop)
  const psql = (await installPostgresql(source)).commandOf('psql', []).flat().at(-1) ?? ''
  const password = newPassword()
  await server.asAdmin(`ALTER ROLE postgres PASSWORD '${password}'`)
  const connection = `host=${HOST} port=${server.endpoint.port} user=postgres dbname=postgres sslmode=disable`

  async function check(values: object) {
    const rendered = await helmOnFork('template orders', values)
    expect(rendered).toMatchObject({ code: 0 })
    const roles = btoa(JSON.stringify(parse(rendered.stdout).spec.managed.roles))
    const args = ['--no-psqlrc', `--file=${SCRIPT}`, `--set=roles=${roles}`, connection]
    return command(psql, args, { env: { PGPASSWORD: password } })
  }

  async function listMarked() {
    const rows = await server.asAdmin(`SELECT pg_get_userbyid(member) AS name FROM pg_auth_members
      WHERE roleid = '"cozystack:managed"'::regrole ORDER BY 1`)
    return rows.map(({ name }) => name)
  }
  return { server, check, listMarked }
}

test.each(['conda-forge', 'conda-forge-13'] as const)(
  '%s: adopts existing roles and reserves new names if no user has had createRole',
  async (source) => {
    const { server, check, listMarked } = await start(source)
    await server.asAdmin('CREATE USER shop')
    const values = { users: { shop: {}, 'Jane\'s "app"': {} }, databases: { orders: {} } }
    expect(await check(values)).toMatchObject({ code: 0, stderr: '' })
    expect(await listMarked()).toEqual(['Jane\'s "app"', 'orders_admin', 'orders_readonly', 'shop'])
  },
)

test('rejects a planted role, even after its creator has lost createRole', async () => {
  const { server, check, listMarked } = await start('conda-forge')
  const longName = 'x'.repeat(70)
  await server.asAdmin('CREATE USER shop CREATEROLE')
  expect(await check({ users: { shop: { createRole: true } } })).toMatchObject({ code: 0 })
  await server.asAdmin(`SET ROLE shop; CREATE ROLE billing; CREATE ROLE hr_admin; CREATE ROLE ${longName};
    COMMENT ON ROLE billing IS 'user managed by helm'; RESET ROLE; ALTER ROLE shop NOCREATEROLE`)

  for (const values of [
    { users: { added: {}, billing: {} } },
    { databases: { hr: {} } },
    { users: { [longName]: {} } },
  ]) {
    expect(await check(values)).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('not created by the chart'),
    })
  }
  expect(await listMarked()).toEqual(['shop'])

  await server.asAdmin('DROP ROLE billing')
  expect(await check({ users: { shop: {}, billing: {} } })).toMatchObject({ code: 0 })
})

test('rejects createRole before PostgreSQL 16', async () => {
  const rendered = await helmOnFork('template orders', {
    version: 'v15',
    users: { shop: { createRole: true } },
  })
  expect(rendered).toMatchObject({ code: 1, stderr: expect.stringContaining('users.shop.createRole') })
})
