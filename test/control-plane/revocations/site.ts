/** One namespace with its own PostgreSQL server, AccountSet and operator, so that a blocker affects nothing else. */
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import { API_VERSION } from '../../support/control-plane/logins-place.ts'
import { openPartition } from '../../support/databases/partition.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { type Login, runOnce } from '../../support/databases/server.ts'
import { createSlowDisk } from '../../support/databases/slow-disk.ts'
import { eventually } from '../../support/eventually.ts'
import type { AtEnd, Cluster } from './cluster.ts'

export type Site = Awaited<ReturnType<typeof startSite>>
export type Holder = Awaited<ReturnType<Site['hold']>>

export interface SiteOptions {
  readonly namespace: string
  readonly entries: { readonly accounts: readonly object[]; readonly teams: readonly object[] }
  /** Adds a standby, which the AccountSet may list. The holders of the passwords then use it. */
  readonly replica?: 'listed' | 'unlisted' | undefined
  /** Puts the server on a disk that a blocker can slow down. */
  readonly hasDisk?: boolean | undefined
  /** More fields of `spec.server`. */
  readonly server?: object | undefined
}

/** A replica that catches up must not cancel queries, or it would do the operator's work. */
const SETTINGS = { max_standby_streaming_delay: -1 }
const REJECTED = /authentication failed|not permitted to log in/

export async function startSite(cluster: Cluster, options: SiteOptions, atEnd: AtEnd) {
  const { namespace, entries } = options
  const { admin } = cluster
  function stopping<T extends { readonly stop: () => unknown }>(started: T): T {
    atEnd(started.stop)
    return started
  }
  const disk = options.hasDisk ? stopping(await createSlowDisk()) : undefined
  const primary = stopping(await startPostgresql('debian', { settings: SETTINGS, disk }))
  const replica = options.replica ? stopping(await primary.startReplica()) : undefined
  // Only the operator connects through these.
  const toPrimary = stopping(await openPartition(primary.endpoint.port))
  const toReplica = replica && stopping(await openPartition(replica.port))
  await cluster.createNamespace(namespace, { ...primary.endpoint, port: toPrimary.port })

  const server = {
    engine: 'postgresql',
    adminSecret: 'admin',
    tls: { caSecret: 'ca' },
    ...(toReplica && options.replica === 'listed' && { replicas: [`${toReplica.host}:${toReplica.port}`] }),
    ...options.server,
  }
  const set = {
    apiVersion: API_VERSION,
    kind: 'AccountSet',
    metadata: { name: 'orders' },
    spec: { server, ...entries },
  }
  const setPath = `${setsIn(namespace)}/orders`
  const createSet = () => admin.create(setsIn(namespace), set)
  const readStatus = async () => (await admin.get(setPath)).status
  const operatorFlags = [`--kubeconfig=${cluster.kubeconfig}`, `--namespace=${namespace}`, '--resync=5s']
  const startOperator = async () => stopping(await cluster.startController('operator', ...operatorFlags))
  await createSet()
  const operator = await startOperator()
  const becomesReady = (status: 'True' | 'False') =>
    eventually(`Ready is ${status}`, async () => (await readStatus())?.conditions?.[0].status === status)
  await becomesReady('True')

  const host = replica ?? { ...primary, port: primary.endpoint.port }
  const connect = ({ username, password }: Login) => primary.connect(username, password, { port: host.port })
  const logsIn = (login: Login) =>
    connect(login)
      .then(runOnce)
      .then(
        () => true,
        (error) => (REJECTED.test(String(error)) ? false : Promise.reject(error)),
      )

  /** Waits until the standby has every change that the primary has now. */
  async function awaitReplay(): Promise<void> {
    const [{ lsn } = {}] = await primary.asAdmin('SELECT pg_current_wal_lsn() AS lsn')
    const sql = `SELECT WHERE pg_last_wal_replay_lsn() >= '${lsn}'`
    await eventually('the standby has caught up', async () => (await host.asAdmin(sql)).length > 0)
  }

  /** Opens a session with a password, and keeps it. */
  async function hold(login: Login) {
    await eventually('the password works', () => logsIn(login))
    const session = await connect(login)
    atEnd(session.close)
    const [{ pid } = {}] = await session.query('SELECT pg_backend_pid() AS pid')
    // A session that is stuck would not answer a query of its own.
    const isOpen = async () =>
      (await host.asAdmin(`SELECT FROM pg_stat_activity WHERE pid = ${pid}`)).length > 0
    return {
      login,
      session,
      pid: Number(pid),
      findSurvivors: async () => ({ password: await logsIn(login), session: await isOpen() }),
    }
  }

  return {
    cluster,
    namespace,
    primary,
    disk,
    replica,
    toPrimary,
    toReplica,
    operator,
    setPath,
    createSet,
    readStatus,
    setReplicas: (replicas: readonly string[]) =>
      admin.change(setPath, ({ spec }) => Object.assign(spec.server, { replicas })),
    becomesReady,
    startOperator,
    connect,
    logsIn,
    hold,
    awaitReplay,
  }
}
