/** The operator's grants and `mintonce import`, on a database with 1,000 tables and on one with 10,000. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { readyCondition } from '../../controllers/operator/reconcile/status.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../../test/support/control-plane/account-set-place.ts'
import { createManyTables, DEFAULT_SETTINGS } from '../../test/support/databases/many-tables.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import type { DatabaseServer } from '../../test/support/databases/server.ts'
import { succeed } from '../../test/support/processes/command.ts'
import type { Figure } from '../figures.ts'
import { type Bench, field, inPairs, type Row, timed, until } from '../measure.ts'
import { workFolder } from '../servers.ts'
import { startLimitedController } from './logins-controller.ts'

const NAMESPACE = 'tables'
const PLAN = { rounds: 5, warmUp: 0 }

interface Site {
  readonly place: AccountSetPlace
  readonly server: DatabaseServer
}

let names = 0
const newName = () => `copy${++names}`

export const tables: Row = async (bench) => {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const server = await startPostgresql('debian', { settings: DEFAULT_SETTINGS })
  bench.atEnd(server.stop)
  await place.createNamespace(NAMESPACE, server.endpoint)
  const program = await startLimitedController(bench, place.kubeconfig, 'operator')
  const site = { place, server }

  async function measureAll(): Promise<readonly Figure[]> {
    const [few, many] = bench.isQuick ? [10, 100] : [1000, 10_000]
    bench.doing('creating the tables')
    await Promise.all([createManyTables(server, 'small', few), createManyTables(server, 'large', many)])
    const imports = await inPairs(bench, PLAN, {
      ours: () => timeImport(bench, site, 'large'),
      baseline: () => timeImport(bench, site, 'small'),
    })
    const grants = await inPairs(bench, PLAN, {
      ours: () => timeGrants(site, 'large'),
      baseline: () => timeGrants(site, 'small'),
    })
    const size = `${many} tables and ${many} sequences`
    const growth = { against: `${few} of each`, goal: 12 }
    return [
      { what: `until the levels are Applied, with ${size}`, ...growth, ...field(grants, 'levels') },
      { what: `mintonce import, with ${size}`, ...growth, ...imports },
      {
        what: 'from a revoke to the lock, during those grants',
        against: 'after them',
        goal: 1.5,
        ours: field(grants, 'revokeMeanwhile').ours,
        baseline: field(grants, 'revokeAtRest').ours,
      },
      await program.measureMemory(),
    ]
  }
  return Promise.race([measureAll(), program.death])
}

async function timeImport(bench: Bench, { place }: Site, database: string): Promise<number> {
  const folder = await workFolder(bench)
  const cluster = [`--kubeconfig=${place.plane.kubeconfig}`, `--namespace=${NAMESPACE}`]
  const server = [
    '--engine=postgresql',
    '--admin-secret=admin',
    '--tls-ca-secret=ca',
    `--database=${database}`,
  ]
  const args = ['import', ...cluster, ...server, `--output=${join(folder, newName())}`]
  return timed(() => succeed(process.execPath, [join(folder, 'dist/cli.js'), ...args]))
}

/** Adds the levels to a ready AccountSet, for a new copy of the template. */
async function timeGrants(site: Site, template: string) {
  const { place, server } = site
  const name = newName()
  const path = `${setsIn(NAMESPACE)}/${name}`
  await server.asAdmin(`CREATE DATABASE ${name} TEMPLATE ${template} OWNER app STRATEGY FILE_COPY`)
  async function isReady(): Promise<boolean> {
    const { metadata, status }: AccountSet = await place.admin.get(path)
    if (status?.observedGeneration === metadata.generation && readyCondition(status)?.status === 'True')
      return true
    // Polling at full speed would take CPU time from the grants.
    return sleep(50, false)
  }
  await place.createSet(NAMESPACE, name, [{ name: 'app', username: name, role: 'app' }], { database: name })
  await until('the AccountSet is ready', isReady)
  await mint(site, name)

  const start = performance.now()
  const levels = ['read', 'write'].map((access) => ({ name: access, username: `${name}-${access}`, access }))
  await place.admin.change(path, ({ spec }) => spec.accounts.push(...levels))
  await waitForRow(server, `SELECT FROM pg_roles WHERE rolname = '${name}_read'`)
  const revokeMeanwhile = await timeRevoke(site, name)
  await until('the levels are applied', isReady)
  const elapsed = performance.now() - start

  await mint(site, name)
  const revokeAtRest = await timeRevoke(site, name)
  return { levels: elapsed, revokeMeanwhile, revokeAtRest }
}

/** Of the account `app` in the AccountSet `name`. Its user has that name too. */
const addressOf = (name: string) => ({ namespace: NAMESPACE, name: `${name}.app` })

async function mint({ place }: Site, name: string): Promise<void> {
  const minted = await place.mintonce.mint(addressOf(name), { waitSeconds: 30 })
  if (!minted.ok) throw new Error(minted.failure.message)
  if (!minted.value.status.applied) throw new Error(`the mint of ${name}.app was not applied`)
}

const timeRevoke = ({ place, server }: Site, name: string): Promise<number> =>
  timed(async () => {
    const revoked = await place.mintonce.revoke(addressOf(name))
    if (!revoked.ok) throw new Error(revoked.failure.message)
    await waitForRow(server, `SELECT FROM pg_roles WHERE rolname = '${name}' AND NOT rolcanlogin`)
  })

async function waitForRow(server: DatabaseServer, sql: string): Promise<void> {
  while ((await server.asAdmin(sql)).length === 0) await sleep(2)
}
