/** What Helm makes of the charts in `examples`. test/platform-node runs them with their engines. */
import { hash } from 'node:crypto'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { Anything } from '../support/kube.ts'
import { succeed } from '../support/processes/command.ts'
import { ROOT } from '../support/root.ts'
import { program } from '../support/tools/programs.ts'

async function render(chart: string, values: object): Promise<readonly Anything[]> {
  const args = ['template', 'shop', join(ROOT, `examples/${chart}-chart`), '--values', '-']
  const printed = await succeed(await program('helm'), args, { stdin: JSON.stringify(values) })
  return parseAllDocuments(printed).map((document) => document.toJS())
}

const passwordSecret = { name: 'shop.jane-doe.account' }

test('by default, a user of PostgreSQL is a DatabaseRole', async () => {
  expect(await render('postgres', { users: { 'Jane.Doe': {} } })).toMatchObject([
    { kind: 'Cluster', spec: { managed: { roles: [{ name: 'app' }] } } },
    { kind: 'DatabaseRole', metadata: { name: 'shop.jane-doe' }, spec: { name: 'Jane.Doe', passwordSecret } },
  ])
})

test('with managedRoles, the chart needs no kind but Cluster', async () => {
  const roles = [{ name: 'app' }, { name: 'Jane.Doe', login: true, passwordSecret }]
  expect(await render('postgres', { users: { 'Jane.Doe': {} }, managedRoles: true })).toMatchObject([
    { kind: 'Cluster', spec: { managed: { roles } } },
  ])
})

test("MariaDB's chart allows a leftover password, and does not render it", async () => {
  const objects = await render('mariadb', { users: { Jane_Doe: { password: 'leftover' } } })
  expect(objects.at(-1).spec.passwordHashSecretKeyRef).toEqual({ ...passwordSecret, key: 'password' })
  expect(JSON.stringify(objects)).not.toMatch(new RegExp(`leftover|${btoa('leftover')}`))
})

test("ClickHouse's chart fails rather than lose a user whose verifier is missing", async () => {
  const _accounts = { [`u${hash('sha256', 'etl')}`]: hash('sha256', 'password') }
  await expect(render('clickhouse', { users: { etl: {}, web: {} }, _accounts })).rejects.toThrow(
    'user "web" has no verifier in the values',
  )
})

test.each([
  ['mariadb', 'root'],
  ['clickhouse', 'backup'],
  ['clickhouse', 'a><b'],
])('the chart of %s rejects the user %s', async (chart, username) => {
  await expect(render(chart, { users: { [username]: {} } })).rejects.toThrow(/schema/)
})
