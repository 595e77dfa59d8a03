/** Observes the server and the application of the quick start. */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { expect } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { get, kubectl, retry } from '../../support/node/cluster.ts'
import { open } from '../../support/node/install.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { command } from '../../support/processes/command.ts'
import { ownBuild } from '../../support/tools/own-build.ts'
import { hostOf, query, uriOf } from '../session.ts'
import { withoutMintonce, withoutOperator } from '../states.ts'

export async function withEmptyCluster(): Promise<void> {
  await withoutOperator()
  await withoutMintonce()
  await bindRolesForOtherAccounts()
}

/** Earlier files leave accounts in other namespaces, for which doctor requires these bindings. A new node has none. */
async function bindRolesForOtherAccounts(): Promise<void> {
  const { items } = await get('secrets -A -l credentials.cozystack.io/account=true')
  for (const namespace of new Set(items.map(({ metadata }: Anything) => metadata.namespace)))
    for (const role of ['mintonce:accounts', 'mintonce:engines']) {
      const binding = `rolebinding ${role} -n ${namespace}`
      await kubectl(`create ${binding} --clusterrole=${role} --serviceaccount=mintonce:mintonce`)
      await kubectl(`label ${binding} app.kubernetes.io/name=mintonce`)
    }
}

/** A page, in a clone that has what `npm ci` builds. */
export async function openWithBuild(...args: Parameters<typeof open>): Promise<Followed> {
  const page = await open(...args)
  await cp(await ownBuild(), join(page.folder, 'dist'), { recursive: true })
  return page
}

const asSuperuser = async (sql: string): Promise<string> =>
  (await kubectl('-n db exec orders-0 -- psql -U postgres -qAtc', sql)).trim()

export async function readDelivered() {
  const { data } = await get('-n shop secret orders')
  return { username: atob(data.username), password: atob(data.password) }
}

export async function listApplicationPods(): Promise<readonly string[]> {
  const { items } = await get('-n shop pods -l app=orders')
  return items.flatMap(({ metadata }: Anything) => (metadata.deletionTimestamp ? [] : metadata.name))
}

/** Opens a new connection from each pod of the application, with the pod's own URI. */
export async function queryFromPods(sql: string): Promise<readonly string[]> {
  const script = `psql "$DATABASE_URL" -qAtc "${sql}"`
  const pods = await listApplicationPods()
  return Promise.all(pods.map(async (pod) => (await kubectl(`-n shop exec ${pod} -- sh -c`, script)).trim()))
}

export async function expectApplicationAs(user: string): Promise<void> {
  expect(await queryFromPods('select session_user, user')).toEqual(Array(2).fill(`${user}|app_owner`))
}

/** The operator's sessions belong to the user `mintonce`, which is not a superuser. */
export async function expectLeastPrivilege(): Promise<void> {
  const sessions = `SELECT DISTINCT usename, usesuper FROM pg_stat_activity JOIN pg_user USING (usename)
    WHERE client_addr IS NOT NULL AND datname = 'postgres'`
  await retry(async () => expect(await asSuperuser(sessions)).toBe('mintonce|f'))
}

export async function expectOnlyTls(): Promise<void> {
  const application = 'set role none; select ssl from pg_stat_ssl where pid = pg_backend_pid()'
  expect(await queryFromPods(application)).toEqual(['t', 't'])
  const operator = `SELECT DISTINCT ssl FROM pg_stat_ssl JOIN pg_stat_activity USING (pid) WHERE usename = 'mintonce'`
  expect(await asSuperuser(operator)).toBe('t')
  const uri = uriOf(await hostOf('-n db pods -l app=orders'), await readDelivered())
  expect(await query(`${uri}?sslmode=disable`)).toMatch(/pg_hba\.conf .* no encryption/)
}

/** `doctor --production` finds no error, and has no warning. */
export async function expectHealthy(): Promise<void> {
  const { code, stdout } = await command('mintonce', ['doctor', '--production'])
  expect(code, stdout).toBe(0)
  expect(stdout.match(/^(ok|skipped)(?= +production )/gm)).toEqual(['skipped', 'ok', 'ok'])
  expect(stdout).toMatch(/^ok +logins /m)
  // The test node's API server has an unusual port, which the NetworkPolicy does not list.
  expect(stdout).not.toMatch(/^warning +(?! |network )/m)
}
