/** `check` warns if CloudNativePG manages the role that an AccountSet logs in as. `doctor` runs the same check. */
import { expect, test } from 'vitest'
import type { Anything } from '../../../support/kube.ts'
import { readObjects } from '../../../support/pages/page.ts'
import { checkObjects } from '../../../support/processes/check.ts'

const [CLUSTER, ACCOUNT_SET] = await readObjects('examples/account-sets/cloudnative-pg-18.yaml')
const WARNING = 'warning: its admin user "mintonce" is a managed role of Cluster "billing"'
const ROLE = { name: 'mintonce', login: true, createrole: true }

const cluster = (role: object, namespace = 'db'): Anything => ({
  ...CLUSTER,
  metadata: { name: 'billing', namespace },
  spec: { ...CLUSTER.spec, managed: { roles: [{ ...ROLE, ...role }] } },
})
const reads = (name: string) => ({ passwordSecret: { name } })

const DATABASE_ROLE = {
  apiVersion: CLUSTER.apiVersion,
  kind: 'DatabaseRole',
  metadata: { name: 'mintonce', namespace: 'db' },
  spec: { ...ROLE, cluster: { name: 'billing' } },
}
const LOGIN = {
  apiVersion: ACCOUNT_SET.apiVersion,
  kind: 'Login',
  metadata: { name: 'admin', namespace: 'db' },
  spec: { credentials: { names: ['minted'] } },
}

type Row = [name: string, adminSecret: string, objects: readonly Anything[]]

async function check(adminSecret: string, objects: readonly Anything[]): Promise<string> {
  const accountSet = structuredClone(ACCOUNT_SET)
  accountSet.spec.server.adminSecret = adminSecret
  const { stdout } = await checkObjects([accountSet, ...objects])
  expect(stdout).toContain('ok: postgresql')
  return stdout
}

test.each<Row>([
  ['the owner is in managed.roles', 'billing-app', [cluster({})]],
  ['the owner has a DatabaseRole', 'billing-app', [CLUSTER, DATABASE_ROLE]],
  ['a managed role reads the admin Secret', 'admin', [cluster(reads('admin'))]],
  ["a Login delivers a managed role's password", 'admin', [cluster(reads('minted.account')), LOGIN]],
  ['inRoles lacks one user', 'billing-app', [cluster({ inRoles: ['web-a', 'web-b'] })]],
])('warns if %s', async (_, adminSecret, objects) => {
  expect(await check(adminSecret, objects)).toContain(WARNING)
})

test.each<Row>([
  ['another role is managed', 'billing-app', [cluster({ name: 'reports' })]],
  ['the Cluster is in another namespace', 'billing-app', [cluster({}, 'other')]],
  ['the login is a superuser', 'billing-app', [cluster({ superuser: true })]],
  ['inRoles lists every user', 'billing-app', [cluster({ inRoles: ['web-a', 'web-b', 'jane'] })]],
])('does not warn if %s', async (_, adminSecret, objects) => {
  expect(await check(adminSecret, objects)).not.toContain('managed role')
})
