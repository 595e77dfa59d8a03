/** `mintonce import verify` with ten times the tables, and with ten times the workloads. Needs Linux. */
import { join } from 'node:path'
import {
  type AccountSetPlace,
  startAccountSetPlace,
} from '../../test/support/control-plane/account-set-place.ts'
import { build } from '../../test/support/control-plane/shipped.ts'
import { succeed as kubectl } from '../../test/support/control-plane/stand-ins.ts'
import { createManyTables, DEFAULT_SETTINGS } from '../../test/support/databases/many-tables.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import { type DatabaseServer, type Login, newPassword } from '../../test/support/databases/server.ts'
import { succeed } from '../../test/support/processes/command.ts'
import { startProgram } from '../../test/support/processes/program.ts'
import type { Figure } from '../figures.ts'
import { type Bench, field, forEach, inPairs, inRounds, numbered, type Row } from '../measure.ts'
import { workFolder } from '../servers.ts'

const NAMESPACE = 'verify'
const PLAN = { rounds: 5, warmUp: 0 }
const MEMORY_GOAL_MIB = 512
const WORKLOADS_PER_NAMESPACE = 50

/** The peak in `process.resourceUsage()` would include that of the parent process. */
const PRINT_STATUS_AT_EXIT = `data:text/javascript,import { readFileSync } from 'node:fs'; process.on('exit', () => console.log(readFileSync('/proc/self/status', 'utf8')))`

interface Site {
  readonly place: AccountSetPlace
  readonly server: DatabaseServer
  /** It has `dist/`, and the folder of each import. */
  readonly folder: string
}

export const verify: Row = async (bench) => {
  const place = await startAccountSetPlace()
  bench.atEnd(place.stop)
  const server = await startPostgresql('debian', { settings: DEFAULT_SETTINGS })
  bench.atEnd(server.stop)
  const site = { place, server, folder: await workFolder(bench) }
  const [fewTables, manyTables] = bench.isQuick ? [10, 100] : [1000, 10_000]
  const [fewWorkloads, manyWorkloads] = bench.isQuick ? [2, 20] : [500, 5000]

  bench.doing('importing the databases')
  await importDatabases(bench, site, { small: fewTables, large: manyTables })
  const tables = await inPairs(bench, PLAN, {
    ours: () => measure(site, 'large'),
    baseline: () => measure(site, 'small'),
  })

  // `verify` reads the whole cluster, so the two sizes cannot take turns.
  async function measureWith(first: number, count: number) {
    bench.doing(`creating ${count} workloads`)
    await addWorkloads(site, first, count)
    return (await inRounds(bench, PLAN, { samples: () => measure(site, 'small') })).samples
  }
  const baseline = await measureWith(0, fewWorkloads)
  const workloads = { baseline, ours: await measureWith(fewWorkloads, manyWorkloads) }

  const toFigures = (size: string, against: string, samples: typeof tables): readonly Figure[] => [
    { what: `mintonce import verify, with ${size}`, against, goal: 12, ...field(samples, 'milliseconds') },
    {
      what: `its peak memory, with ${size}`,
      against: 'the goal',
      unit: 'MiB',
      goal: 1,
      ours: field(samples, 'mebibytes').ours,
      baseline: samples.ours.map(() => MEMORY_GOAL_MIB),
    },
  ]
  return [
    ...toFigures(`${manyTables} tables and ${manyTables} sequences`, `${fewTables} of each`, tables),
    ...toFigures(`${manyWorkloads} workloads, Secrets and pods`, `${fewWorkloads} of each`, workloads),
  ]
}

const cliOf = ({ place, folder }: Site, ...args: readonly string[]) => [
  join(folder, 'dist/cli.js'),
  ...args,
  `--kubeconfig=${place.plane.kubeconfig}`,
]

/** Each database gets one application, and its import goes as far as the step that verifies. */
async function importDatabases(bench: Bench, site: Site, tableCounts: Readonly<Record<string, number>>) {
  const { place, server, folder } = site
  const admin = { username: 'postgres', password: newPassword() }
  await server.asAdmin(`ALTER ROLE postgres PASSWORD '${admin.password}'`)
  await place.createNamespace(NAMESPACE, { ...server.endpoint, ...admin })
  await place.admin.create(`/api/v1/namespaces/${NAMESPACE}/serviceaccounts`, { metadata: { name: 'app' } })
  await place.plane.apply(await build('deploy/logins', place.plane))
  await kubectl(place.plane, ['wait', '--for=condition=Established', 'crd', '--all'])

  for (const [database, count] of Object.entries(tableCounts)) {
    const login = await createManyTables(server, database, count)
    await addWorkload(site, { namespace: NAMESPACE, name: database, login })
    const flags = `-n ${NAMESPACE} --engine=postgresql --admin-secret=admin --tls-ca-secret=ca --database=${database}`
    const output = join(folder, `verify-${database}`)
    // The user of the other database has privileges in this one too.
    const strategy = ['--strategy=skip', `--strategy=${login.username}=new`]
    await succeed(
      process.execPath,
      cliOf(site, 'import', ...flags.split(' '), ...strategy, `--output=${output}`),
    )
    await kubectl(place.plane, ['apply', '-k', output])
  }

  const controllers = await Promise.all(
    ['operator', 'deliver'].map((name) => startProgram([process.execPath, ...cliOf(site, name)], {})),
  )
  const stop = () => Promise.all(controllers.map((controller) => controller.stop()))
  bench.atEnd(stop)
  const wait = ['wait', '-n', NAMESPACE, '--for=condition=Ready', '--timeout=2m', '--all']
  for (const kind of ['logins', 'accountsets']) await kubectl(place.plane, [...wait, kind])
  // They would take CPU time from the measurement.
  await stop()
}

/** Adds the workloads numbered from `first` to below `end`. They use the same server, each with its own user and database. */
async function addWorkloads(site: Site, first: number, end: number): Promise<void> {
  const { admin } = site.place
  const indexes = Array.from({ length: end - first }, (_, offset) => first + offset)
  const namespaceOf = (index: number) => `apps${Math.floor(index / WORKLOADS_PER_NAMESPACE)}`
  for (const name of indexes.filter((index) => index % WORKLOADS_PER_NAMESPACE === 0).map(namespaceOf)) {
    await admin.create('/api/v1/namespaces', { metadata: { name } })
    await admin.create(`/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'app' } })
  }
  await forEach(indexes, (index) => {
    const name = `app${index}`
    const login = { username: name, password: newPassword() }
    return addWorkload(site, { namespace: namespaceOf(index), name, login })
  })
}

interface Workload {
  readonly namespace: string
  /** Also that of its Secret and its database. */
  readonly name: string
  readonly login: Login
}

/** A StatefulSet, because the test cluster's Deployment controller would be busy during the measurement. */
async function addWorkload({ place: { admin }, server }: Site, { namespace, name, login }: Workload) {
  const { host, port } = server.endpoint
  const DATABASE_URL = `postgres://${login.username}:${login.password}@${host}:${port}/${name}`
  const core = `/api/v1/namespaces/${namespace}`
  await admin.create(`${core}/secrets`, { metadata: { name }, stringData: { DATABASE_URL } })

  const env = numbered('SETTING_', 15).map((name) => ({ name, value: `the value of ${name}` }))
  const containers = [{ name: 'app', image: 'app', env, envFrom: [{ secretRef: { name } }] }]
  const labels = { app: name }
  const spec = { serviceAccountName: 'app', containers }
  const { metadata } = await admin.create(`/apis/apps/v1/namespaces/${namespace}/statefulsets`, {
    metadata: { name },
    spec: { selector: { matchLabels: labels }, template: { metadata: { labels }, spec } },
  })
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid: metadata.uid, controller: true }
  await admin.create(`${core}/pods`, {
    metadata: { name: `${name}-0`, labels, ownerReferences: [owner] },
    spec,
  })
}

async function measure(site: Site, database: string) {
  const args = cliOf(site, 'import', 'verify', join(site.folder, `verify-${database}`))
  const start = performance.now()
  const printed = await succeed(process.execPath, [`--import=${PRINT_STATUS_AT_EXIT}`, ...args])
  const milliseconds = performance.now() - start
  if (!printed.includes(`equivalent to ${database}_user`) || printed.includes('skipped'))
    throw new Error(`verify has not compared the credentials:\n${printed}`)
  return { milliseconds, mebibytes: Number(/VmHWM:\s+(\d+)/.exec(printed)?.[1]) / 1024 }
}
