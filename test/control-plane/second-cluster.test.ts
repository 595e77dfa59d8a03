/**
 * docs/operations/backup-and-restore.md and the restore into a new cluster, with two real API servers and one real
 * database. The operator in green is restricted to its namespaces. The tests build on each other.
 */
import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { toBlockConfigMap } from '../../src/credentials/team/block.ts'
import { ACCOUNT_SET_API_VERSION, TAKE_OVER } from '../../src/k8s/crds/account-set.ts'
import { setsIn, startAccountSetPlace } from '../support/control-plane/account-set-place.ts'
import { build, buildOverlay } from '../support/control-plane/shipped.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer, Login } from '../support/databases/server.ts'
import type { Anything } from '../support/kube.ts'
import { follow } from '../support/pages/follow.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { startProgram } from '../support/processes/program.ts'
import { logsIn, SOON } from './leak-holder.ts'

const LONG = { timeout: 600_000 }

const ENGINES = [
  {
    engine: 'postgresql',
    start: () => startPostgresql('debian'),
    setPassword: 'PASSWORD',
    catalogs: ['pg_authid', 'pg_shdescription', 'pg_auth_members', 'pg_db_role_setting', 'pg_namespace'].map(
      (table) => `SELECT xmin::text, t::text FROM ${table} t ORDER BY 2`,
    ),
    /** Green asks for more than blue. */
    greenServer: { poolerAuth: { user: 'pgbouncer' } },
    allowStaging: 'ALTER ROLE mintonce CREATEDB',
  },
  {
    engine: 'mariadb',
    start: () => startMariadb(),
    setPassword: 'IDENTIFIED BY',
    catalogs: ['mysql.global_priv', 'mysql.db', 'mintonce.users'].map((table) => `SELECT * FROM ${table}`),
    greenServer: {},
    allowStaging: 'GRANT ALL ON staging.* TO mintonce WITH GRANT OPTION',
  },
] as const

const cleanups: (() => Promise<unknown>)[] = []
let plugins: Plugins
let blue: Cluster
let green: Cluster
/** Each engine has its own namespace, in place of the page's `db`. */
let db: string

type Cluster = Awaited<ReturnType<typeof startCluster>>

async function startCluster(namespaces: readonly string[]) {
  const place = await startAccountSetPlace()
  cleanups.push(place.stop)
  const { plane, admin } = place
  await plane.apply(await build('deploy/logins', plane))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
  for (const name of ENGINES.map(({ engine }) => engine))
    await admin.create('/api/v1/namespaces', { metadata: { name } })
  if (namespaces.length > 0) await restrict(place, namespaces)

  const mintonce = join(plugins.bin, 'mintonce')
  const flags = [
    `--kubeconfig=${place.kubeconfig}`,
    '--resync=2s',
    ...namespaces.map((each) => `--namespace=${each}`),
  ]
  const operator = await startProgram([mintonce, 'operator', ...flags], { ready: /"event":"started"/ })
  cleanups.push(() => operator.stop())

  const toPlace = (block: string) => `PATH=${plugins.bin}:$PATH\n${block.replace(/-n db|-A\b/g, `-n ${db}`)}`
  const moving = await follow('docs/operations/backup-and-restore.md', plane, toPlace)
  const backup = await follow('docs/operations/backup-and-restore.md', plane, toPlace)
  cleanups.push(moving.remove, backup.remove)

  const read = (): Promise<Anything> => admin.get(`${setsIn(db)}/orders`)
  const run = (program: string, line: string) =>
    command(join(plugins.bin, program), [...line.split(' '), '-n', db, `--kubeconfig=${plane.kubeconfig}`])
  /** The reason of the condition Ready, once it describes the current spec. */
  async function reason(): Promise<string | undefined> {
    const { metadata, status } = await read()
    return status?.observedGeneration === metadata.generation ? status.conditions[0].reason : undefined
  }
  return {
    place,
    operator,
    moving,
    backup,
    read,
    run,
    reaches: (expected: string) => expect.poll(reason, SOON).toBe(expected),
    apply: (spec: object) =>
      plane.apply([
        {
          apiVersion: ACCOUNT_SET_API_VERSION,
          kind: 'AccountSet',
          metadata: { name: 'orders', namespace: db },
          spec,
        },
      ]),
    async mint(account: string, wait = '90s'): Promise<Login> {
      const { code, stdout, stderr } = await run('kubectl-mint', `orders.${account} --wait=${wait} -o json`)
      expect(code, stderr).toBe(0)
      const { username, password } = JSON.parse(stdout).status
      return { username, password }
    },
    async revoke(account: string, wait = '90s'): Promise<number | null> {
      return (await run('kubectl-revoke', `orders.${account} --wait=${wait}`)).code
    },
  }
}

/** Leaves only the bindings that the shipped component keeps, and binds the operator's role in the namespaces. */
async function restrict(
  { plane }: Awaited<ReturnType<typeof startAccountSetPlace>>,
  namespaces: readonly string[],
) {
  async function kubectl(line: string): Promise<void> {
    const { code, stderr } = await plane.kubectl(line.split(' '))
    expect(code, stderr).toBe(0)
  }
  await kubectl('delete clusterrolebinding mintonce:operator mintonce:cluster-id')
  const overlay = { resources: ['deploy/operator'], components: ['deploy/operator/chosen-namespaces'] }
  await plane.apply(await buildOverlay(overlay, plane))
  const binding = 'operator --clusterrole=mintonce:operator --serviceaccount=mintonce:mintonce-operator'
  for (const namespace of namespaces) await kubectl(`-n ${namespace} create rolebinding ${binding}`)
}

beforeAll(async () => {
  plugins = await buildPlugins()
  cleanups.push(plugins.remove)
  blue = await startCluster([])
  green = await startCluster(ENGINES.map(({ engine }) => engine))
}, LONG.timeout)

afterAll(async () => {
  for (const cleanup of cleanups.toReversed()) await cleanup()
})

describe.each(ENGINES)(
  'on $engine',
  LONG,
  ({ engine, start, setPassword, catalogs, greenServer, allowStaging }) => {
    let server: DatabaseServer
    /** The passwords that blue has minted. */
    let first: Record<'web' | 'jobs' | 'member', Login>

    const spec = {
      server: { engine, adminSecret: 'admin', tls: { caSecret: 'ca' } },
      accounts: ['web', 'jobs'].map((name) => ({ name, access: 'write' })),
      teams: [{ name: 'analysts', access: 'read', maxTTL: '8h' }],
    }
    const work = (logins: readonly Login[], on = server) =>
      Promise.all(logins.map((login) => logsIn(on, login)))
    async function readCatalogs() {
      const tables = []
      for (const sql of catalogs) tables.push(await server.asAdmin(sql))
      return tables
    }

    async function storeAdminSecrets(
      { place }: Cluster,
      { username, password, host, port, database, tls } = server.endpoint,
    ) {
      const secrets = {
        admin: { username, password, host, port: String(port), dbname: database },
        ca: { 'ca.crt': tls.ca },
      }
      for (const [name, stringData] of Object.entries(secrets)) {
        await place.plane.kubectl(['-n', db, 'delete', 'secret', name, '--ignore-not-found'])
        await place.admin.create(`/api/v1/namespaces/${db}/secrets`, { metadata: { name }, stringData })
      }
    }

    beforeAll(async () => {
      db = engine
      server = await start()
      for (const cluster of [blue, green]) await storeAdminSecrets(cluster)
    }, LONG.timeout)
    afterAll(() => server?.stop())

    test('blue holds the users', async () => {
      await blue.apply(spec)
      await blue.reaches('Applied')
      first = {
        web: await blue.mint('web'),
        jobs: await blue.mint('jobs'),
        member: await blue.mint('analysts'),
      }
      expect((await blue.read()).status.cluster.heldAt).toBe(
        `${server.endpoint.host}:${server.endpoint.port}`,
      )
    })

    test('a copy changes nothing by minting, revoking, adopting, removing, rotating or being deleted', async () => {
      await server.asAdmin(`CREATE USER legacy ${setPassword} 'Legacy-1'`)
      const before = await readCatalogs()
      const session = await server.connect(first.member.username, first.member.password)
      const more = [
        { name: 'legacy', adopt: true },
        { name: 'new', access: 'owner' },
      ]
      const accounts = [...spec.accounts.map((each) => ({ ...each, adopt: true })), ...more]
      await green.apply({ ...spec, server: { ...spec.server, ...greenServer }, accounts })
      await green.reaches('OtherCluster')

      const minted = [
        await green.mint('web', '0'),
        await green.mint('legacy', '0'),
        await green.mint('analysts', '0'),
      ]
      expect(await green.revoke('jobs', '3s')).toBe(8)
      const { takeOver } = (await green.read()).status.cluster
      const remedy = `kubectl -n ${db} annotate --overwrite accountset orders ${TAKE_OVER}=${takeOver}`
      expect(takeOver).toBe(
        `${(await blue.place.admin.get('/api/v1/namespaces/kube-system')).metadata.uid}.1`,
      )
      expect((await green.read()).status.conditions[0].message).toContain(remedy)
      expect((await green.run('mintonce', 'doctor')).stdout).toContain(remedy)
      expect(await green.run('mintonce', 'rotate-admin orders --no-tunnel')).toMatchObject({
        code: 1,
        stderr: expect.stringContaining('another cluster holds the users'),
      })

      await green.place.admin.change(`${setsIn(db)}/orders`, (set) => {
        set.metadata.annotations = { 'credentials.cozystack.io/confirm': 'removal' }
        Object.assign(set.spec, { accounts: [], teams: [] })
      })
      await green.reaches('OtherCluster')
      const logged = green.operator.output().length
      await green.moving.run('#delete-copy')
      const deleted = `"accountSet":"${db}/orders","outcome":"OtherCluster"`
      await expect.poll(() => green.operator.output().slice(logged), SOON).toContain(deleted)

      expect(await readCatalogs()).toEqual(before)
      expect(await work([...Object.values(first), ...minted])).toEqual([
        true,
        true,
        true,
        false,
        false,
        false,
      ])
      await session.query('SELECT 1').finally(session.close)
      expect((await blue.read()).status).not.toHaveProperty('repairs')
    })

    test('staging takes its users back after each nightly copy of production', async ({ onTestFinished }) => {
      const [staging, copy] = [green, await start()]
      onTestFinished(copy.stop)
      await storeAdminSecrets(staging, copy.endpoint)
      await staging.apply(spec)
      await staging.reaches('Applied')
      const own = await staging.mint('web')

      for (const _night of [1, 2]) {
        await copy.restore(await server.dump())
        await copy.asAdmin(`ALTER USER ${copy.endpoint.username} ${setPassword} '${copy.endpoint.password}'`)
        await expect
          .poll(() => work([own, first.web, first.member], copy), SOON)
          .toEqual([true, false, false])
        await staging.reaches('Applied')
      }
      expect(await work([first.web, first.member])).toEqual([true, true])
      expect((await staging.read()).metadata.annotations ?? {}).not.toHaveProperty([TAKE_OVER])
      await staging.moving.run('#delete-copy')
      await storeAdminSecrets(staging)
    })

    test('a take-over applies the waiting changes, locks members without a Secret, and stops blue', async () => {
      await green.apply(spec)
      await green.reaches('OtherCluster')
      const web = await green.mint('web', '0')
      await green.moving.run('#take-over')
      await expect
        .poll(() => work([web, first.web, first.jobs, first.member]), SOON)
        .toEqual([true, false, true, false])

      await blue.reaches('OtherCluster')
      expect(await blue.revoke('jobs', '3s')).toBe(8)
      expect((await blue.run('mintonce', 'rotate-admin orders --no-tunnel')).stderr).toContain(
        'another cluster',
      )
      expect(await work([web, first.jobs])).toEqual([true, true])
    })

    test("a failback restores blue's passwords, and the annotation that is left in green does nothing", async () => {
      await blue.moving.run('#take-over')
      await green.reaches('OtherCluster')
      expect((await green.read()).metadata.annotations).toHaveProperty([TAKE_OVER])
      expect(await work([first.web, first.jobs, first.member])).toEqual([true, false, false])
      first = { ...first, jobs: await blue.mint('jobs'), member: await blue.mint('analysts') }
      expect(await green.revoke('web', '3s')).toBe(8)
      expect(await work(Object.values(first))).toEqual([true, true, true])
      await green.moving.run('#delete-copy')
    })

    test('staging on the same server gets both remedies, and has its own users after the first', async () => {
      await server.asAdmin(allowStaging)
      const staging = {
        ...spec,
        server: { ...spec.server, database: 'staging', createDatabase: true },
        accounts: [{ name: 'web', username: 'staging_web', access: 'write' }],
      }
      await green.apply(staging)
      await green.reaches('OtherCluster')
      const messages = [
        (await green.read()).status.conditions[0].message,
        (await green.run('mintonce', 'doctor')).stdout,
        (await green.run('mintonce', 'rotate-admin orders --no-tunnel')).stderr,
        (await green.run('kubectl-revoke', 'orders.web --wait=3s')).stderr,
      ]
      for (const message of messages) expect(message).toMatch(/spec\.server\.clusterName.*take-over=/s)

      await green.moving.run('#delete-copy')
      await green.apply({ ...staging, server: { ...staging.server, clusterName: 'staging' } })
      await green.reaches('Applied')
      const own = [await green.mint('web'), await green.mint('analysts')]
      expect(await work([...own, ...Object.values(first)])).toEqual([true, true, true, true, true])
      expect(await blue.revoke('analysts')).toBe(0)
      expect(await work([...own, first.member])).toEqual([true, true, false])
      first = { ...first, member: await blue.mint('analysts') }
      await green.moving.run('#delete-copy')
    })

    test('a restore into a new cluster keeps every password, and revokes once it has taken over', async () => {
      await blue.place.plane.apply([toBlockConfigMap(db, { person: 'leaver' })])
      await blue.backup.run('#operations-back-up')
      await cp(join(blue.backup.folder, 'backup'), join(green.backup.folder, 'backup'), { recursive: true })
      await green.backup.run('#operations-restore')
      await green.apply(spec)
      await green.reaches('OtherCluster')
      expect(await green.revoke('jobs', '3s')).toBe(8)
      expect(await work(Object.values(first))).toEqual([true, true, true])

      await green.backup.run('#operations-take-over')
      await green.reaches('Applied')
      const leaver = await green.run('kubectl-mint', 'orders.analysts --as=leaver --as-group=system:masters')
      expect(leaver.stderr).toContain('blocked')
      await blue.reaches('OtherCluster')
      expect(await work([first.web, first.jobs, first.member])).toEqual([true, false, true])
      expect(await green.revoke('analysts')).toBe(0)
      expect(await work([first.member])).toEqual([false])
      await blue.moving.run('#delete-copy')
    })

    test('the holder rotates the admin password', async () => {
      const { code, stderr } = await green.run('mintonce', 'rotate-admin orders --no-tunnel')
      expect(code, stderr).toBe(0)
      expect(await green.revoke('web')).toBe(0)
      expect(green.moving.left('delete')).toEqual([])
    })
  },
)
