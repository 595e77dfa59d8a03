/** A control plane with deploy/complete and PostgreSQL servers, in which components can be started and replaced. */
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createClient } from '../../src/client/client.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { GROUP } from '../../test/support/control-plane/aggregated.ts'
import { build, objectsIn } from '../../test/support/control-plane/shipped.ts'
import { startControlPlane } from '../../test/support/control-plane/start.ts'
import { startPostgresql } from '../../test/support/databases/postgresql.ts'
import { adminOf } from '../../test/support/kube.ts'
import { freePorts } from '../../test/support/processes/ports.ts'
import type { Bench } from '../measure.ts'
import { prepareAudit, startTally } from './audit.ts'
import { type Build, type Component, type ComponentName, NAMES, startComponent } from './components.ts'
import { listSets } from './layout.ts'
import { findChild, parentOf, readFamilyCpuMs, readProcess } from './processes.ts'

/** The benchmark runs the processes itself, and points the APIService at a local port. */
const REPLACED_KINDS = ['Deployment', 'Service', 'APIService']

type DatabaseServer = Awaited<ReturnType<typeof startPostgresql>>

export type Cluster = Awaited<ReturnType<typeof startCluster>>

/**
 * Starts an empty cluster with room for this many AccountSets. By default, each namespace has its own server, and the audit
 * log has only the requests of the components, as `startTally` requires.
 */
export async function startCluster(
  { atEnd }: Pick<Bench, 'atEnd'>,
  label: string,
  setCount: number,
  { hasOneServer = false, auditsEveryone = false } = {},
) {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-bench-audit.'))
  const plane = await startControlPlane({
    isPlain: true,
    apiServerFlags: auditsEveryone ? [] : await prepareAudit(folder),
    controllerManagerFlags: ['--enable-garbage-collector=false'],
  }).finally(() => rm(folder, { recursive: true }))
  atEnd(plane.stop)
  const sets = listSets(setCount)
  const servers = new Map<string, DatabaseServer>()
  for (const [namespace, own] of Map.groupBy(sets, (set) => (hasOneServer ? '' : set.namespace))) {
    // A released operator may hold a connection for each AccountSet, and a second one while it reconnects.
    const settings = { max_connections: 2 * own.length + 100, shared_buffers: '32MB' }
    const server = await startPostgresql('debian', { settings })
    atEnd(server.stop)
    servers.set(namespace, server)
  }

  const manifests = objectsIn(await build('deploy/complete', plane))
  const bindings = manifests.filter(({ kind }) => kind === 'ValidatingAdmissionPolicyBinding')
  await plane.apply(
    manifests.filter((each) => !REPLACED_KINDS.includes(each.kind) && !bindings.includes(each)),
  )
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])

  const [mintPort = 0] = await freePorts(1)
  const components = new Map<ComponentName, Component>()
  async function stop(names = NAMES, signal?: NodeJS.Signals): Promise<void> {
    // The controllers go first, because they would report that the mint service is gone.
    for (const name of NAMES.toReversed().filter((each) => names.includes(each))) {
      await components.get(name)?.stop(signal)
      components.delete(name)
    }
  }
  atEnd(() => stop())

  const pids = {
    apiServer: findChild(`--cert-dir=${plane.folder}`),
    etcd: findChild(`--data-dir=${plane.folder}`),
    postmasters: await Promise.all([...servers.values()].map(findPostmaster)),
  }

  return {
    label,
    sets,
    plane,
    /** A namespace without its own server, such as that of the exemplar, uses the first one. */
    serverOf: (namespace: string) => (servers.get(namespace) ?? [...servers.values()][0]) as DatabaseServer,
    admin: adminOf(plane.adminFetch),
    components: components as ReadonlyMap<ComponentName, Component>,
    stop,
    /** Replaces the component if it is running. */
    async start(name: ComponentName, from: Build): Promise<void> {
      await stop([name])
      components.set(name, await startComponent({ plane, mintPort }, name, from))
    },
    /** Seeding is faster before this. */
    enforcePolicies: () => plane.apply(bindings),
    startTally: () => startTally(join(plane.folder, 'audit.log')),

    /** The CPU time of each process so far. */
    readCpuMs: () => ({
      mint: components.get('mint')?.usage().cpuMs ?? 0,
      logins: components.get('logins')?.usage().cpuMs ?? 0,
      operator: components.get('operator')?.usage().cpuMs ?? 0,
      'kube-apiserver': readProcess(pids.apiServer)?.cpuMs ?? 0,
      etcd: readProcess(pids.etcd)?.cpuMs ?? 0,
      PostgreSQL: pids.postmasters.reduce((sum, pid) => sum + readFamilyCpuMs(pid), 0),
    }),

    /** The operator's open connections to all servers. */
    async countConnections(): Promise<number> {
      const sessions = [...servers.values()].map(({ asAdmin, endpoint }) =>
        asAdmin(`SELECT pid FROM pg_stat_activity WHERE usename = '${endpoint.username}'`),
      )
      return (await Promise.all(sessions)).flat().length
    },

    /** A client of the mint service that acts as this user, with every permission. */
    clientOf(user: string) {
      const fetch = (request: Request) => {
        request.headers.set('Impersonate-User', user)
        request.headers.set('Impersonate-Group', 'system:masters')
        return plane.adminFetch(request)
      }
      return createClient({ baseUrl: KUBE_ORIGIN, fetch, group: GROUP })
    },
  }
}

async function findPostmaster(server: DatabaseServer): Promise<number> {
  const [session] = await server.asAdmin('SELECT pg_backend_pid() AS pid')
  return parentOf(Number(session?.pid))
}

export type CpuTimes = ReturnType<Cluster['readCpuMs']>

export const subtract = (after: CpuTimes, before: CpuTimes): CpuTimes =>
  Object.fromEntries(
    Object.entries(after).map(([name, ms]) => [name, ms - before[name as keyof CpuTimes]]),
  ) as CpuTimes

export const describeCpu = (times: CpuTimes): string =>
  `CPU seconds: ${Object.entries(times)
    .map(([name, ms]) => `${name} ${(ms / 1000).toFixed(1)}`)
    .join(', ')}`
