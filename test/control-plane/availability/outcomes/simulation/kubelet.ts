/** The scheduler and the kubelet for one namespace. It also knows what is really happening in each pod. */
import { setTimeout as sleep } from 'node:timers/promises'
import { KUBE_ORIGIN } from '../../../../../src/k8s/send.ts'
import type { DatabaseServer } from '../../../../support/databases/server.ts'
import { type Anything, decode } from '../../../../support/kube.ts'
import { repeat } from '../../../import-application.ts'
import type { Cluster } from '../cluster.ts'
import { LOGIN, type Shape } from '../shape.ts'
import { type Container, createContainer } from './container.ts'
import { createNode } from './node.ts'
import { type PodReport, toPodStatus } from './pod-status.ts'
import { createPools, type Failure } from './pools.ts'

export const RESTART_ANNOTATION = `login.credentials.cozystack.io/${LOGIN}`
const SYNC_MS = 400
const LOGIN_INTERVAL_MS = 2000

export interface PodFacts {
  readonly uid: string
  readonly workload: string
  /** It is running with the password that is in the Secret now. */
  readonly isCurrent: boolean
  readonly readsOnlyInInit: boolean
  readonly isReady: boolean
  readonly isTerminating: boolean
  /** It cannot be scheduled, pulled or started, or it has broken while it was ready. */
  readonly isStuck: boolean
  /** It is unready for a reason other than the database. */
  readonly isBroken: boolean
  /** It needs only more time to become ready. */
  readonly isStarting: boolean
  readonly reloads: boolean
  readonly createdAt: number
  readonly startedAt: number | undefined
  /** Why its last login failed. */
  readonly failure: Failure | undefined
}

interface Run {
  readonly container: Container
  isBound?: boolean
  isDeleted?: boolean
  isReady?: boolean
  /** The restart count of its container when it was last ready. */
  readyInRun?: number
  status?: Anything
}

export function startKubelet(
  { plane, cache }: Cluster,
  server: DatabaseServer,
  namespace: string,
  { connections }: Shape,
) {
  const node = createNode()
  const runs = new Map<string, Run>()
  const readSecret = (name: string, key: string) => decode(cache.find('Secret', namespace, name)?.data?.[key])
  const pools = createPools(server, connections, () => ({
    query: node.query,
    ca: readSecret(LOGIN, 'ca.crt'),
  }))
  let nextLoginsAt = 0
  let error: unknown

  /** The pod may have been deleted meanwhile, or replaced by one of the same name. */
  async function send(method: string, { metadata }: Anything, suffix: string, body: object): Promise<void> {
    const url = `${KUBE_ORIGIN}/api/v1/namespaces/${namespace}/pods/${metadata.name}${suffix}`
    const headers = { 'Content-Type': `application/${method === 'PATCH' ? 'merge-patch+' : ''}json` }
    const response = await plane.adminFetch(new Request(url, { method, headers, body: JSON.stringify(body) }))
    const text = await response.text()
    const isGone = [404, 409].includes(response.status) || text.includes('metadata.uid')
    if (!response.ok && !isGone) throw new Error(`${method} ${url}: ${text}`)
  }

  async function writeStatus(pod: Anything, run: Run, report: Omit<PodReport, 'isReady'>): Promise<void> {
    const status = toPodStatus(pod, { ...report, isReady: run.isReady === true }, run.status)
    if (JSON.stringify(status) === JSON.stringify(run.status)) return
    run.status = status
    await send('PATCH', pod, '/status', { metadata: { uid: pod.metadata.uid }, status })
  }

  function explainUnschedulable(): string | undefined {
    if (node.isCordoned) return 'node(s) were unschedulable'
    const placed = [...runs.values()].filter(({ isBound, isDeleted }) => isBound && !isDeleted)
    return placed.length >= node.capacity ? 'Insufficient cpu' : undefined
  }

  async function schedule(pod: Anything, run: Run): Promise<void> {
    const { name, uid } = pod.metadata
    const why = explainUnschedulable()
    if (why) return writeStatus(pod, run, { ...run.container.report(), state: { is: 'unschedulable', why } })
    run.isBound = true
    await send('POST', pod, '/binding', { metadata: { name, uid }, target: { name: 'node' } })
    await writeStatus(pod, run, run.container.report())
  }

  async function passesProbe({ spec }: Anything, container: Container): Promise<boolean> {
    const uri = container.readUri()
    if (!uri) return false
    if (container.connects && !pools.has(uri)) await pools.logIn(uri)
    if (container.isStarting(Date.now()) || container.isBroken()) return false
    return spec.containers[0].readinessProbe.httpGet.path !== '/database' || !pools.failureOf(uri)
  }

  async function sync(pod: Anything): Promise<void> {
    const { uid, deletionTimestamp } = pod.metadata
    const run: Run = runs.get(uid) ?? { container: createContainer(pod, node, readSecret) }
    runs.set(uid, run)
    if (run.isDeleted) return
    if (!run.isBound) return deletionTimestamp ? undefined : schedule(pod, run)

    if (deletionTimestamp) run.isDeleted = run.container.stop(Date.now())
    else run.container.run(Date.now())
    run.isReady = await passesProbe(pod, run.container)
    if (run.isReady) run.readyInRun = run.container.report().restartCount
    await writeStatus(pod, run, run.container.report())
    if (run.isDeleted) await send('DELETE', pod, '', { gracePeriodSeconds: 0, preconditions: { uid } })
  }

  async function syncAll(): Promise<void> {
    const pods = cache.list('Pod', namespace)
    for (const uid of runs.keys()) if (!pods.some(({ metadata }) => metadata.uid === uid)) runs.delete(uid)
    const uris = new Set(
      [...runs.values()].flatMap(({ container }) => (container.connects && container.readUri()) || []),
    )
    pools.keepOnly(uris)
    if (Date.now() >= nextLoginsAt) {
      for (const uri of uris) await pools.logIn(uri)
      nextLoginsAt = Date.now() + LOGIN_INTERVAL_MS
    }
    await Promise.all(pods.map(sync))
    await sleep(SYNC_MS)
  }

  function describePod({ metadata }: Anything): PodFacts {
    const { container, isBound, isReady = false, readyInRun } = runs.get(metadata.uid) ?? {}
    const uri = container?.readUri()
    const { state, restartCount } = container?.report() ?? {}
    const hasBroken = container?.isBroken() === true && !isReady && readyInRun === restartCount
    return {
      uid: metadata.uid,
      workload: metadata.labels.app,
      isCurrent: uri !== undefined && uri === readSecret(LOGIN, 'uri'),
      readsOnlyInInit: container?.readsOnlyInInit === true,
      isReady,
      isTerminating: metadata.deletionTimestamp !== undefined,
      isStuck: isBound ? hasBroken || container?.isStuck() === true : explainUnschedulable() !== undefined,
      isBroken: container?.isBroken() === true,
      isStarting: container?.isStarting(Date.now()) === true && uri !== undefined,
      reloads: container?.reloads === true,
      createdAt: Date.parse(metadata.creationTimestamp),
      startedAt: state?.is === 'running' ? state.startedAt : undefined,
      failure: uri ? pools.failureOf(uri) : undefined,
    }
  }

  const stopSyncing = repeat(() =>
    syncAll().catch((cause) => {
      error = cause
      throw cause
    }),
  )
  return {
    node,
    readSecret,
    describePods(): readonly PodFacts[] {
      if (error) throw error
      return cache.list('Pod', namespace).map(describePod)
    },
    /** As the OOM killer does. The containers then restart in place. */
    killContainers(): void {
      for (const { container } of runs.values()) container.kill()
    },
    stop: () => stopSyncing().finally(() => pools.keepOnly(new Set())),
  }
}
