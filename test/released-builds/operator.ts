/** A version's operator as a process, and its admin Secret and status. */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { expect } from 'vitest'
import { openKubeconfig } from '../../cli/shared/k8s/node-kubeconfig.ts'
import { LOGIN_SEEN } from '../../controllers/operator/kubernetes/account-secret.ts'
import { ACCESS } from '../../src/credentials/secret/access.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import type { DatabaseServer } from '../support/databases/server.ts'
import type { Admin, Anything } from '../support/kube.ts'
import { startApiProxy } from '../support/network/api-proxy.ts'
import { kubeconfig } from '../support/network/kubeconfig-file.ts'
import { startProgram } from '../support/processes/program.ts'
import type { Version } from '../support/tools/releases.ts'
import { commandAt, type RealCluster } from './control-plane.ts'
import { SOON } from './stored-server.ts'

export const credentialsIn = (namespace: string): string =>
  `/apis/${GROUP}/v1alpha1/namespaces/${namespace}/credentials`

export function createAdminSecret(
  admin: Admin,
  { metadata, spec }: Anything,
  { endpoint }: Pick<DatabaseServer, 'endpoint'>,
) {
  const { username, password, host, port, tls } = endpoint
  return admin.create(`/api/v1/namespaces/${metadata.namespace}/secrets`, {
    metadata: { name: spec.server.adminSecret },
    stringData: { username, password, host, port: String(port), 'ca.crt': tls.ca },
  })
}

interface Options {
  /** The AccountSets that `passes` waits for. */
  readonly sets: readonly Anything[]
  readonly flags?: readonly string[]
  /** Where its clock starts. */
  readonly time?: number
}

export type Operator = Awaited<ReturnType<typeof startOperator>>

async function changesStatus(admin: Admin, request: Request): Promise<boolean> {
  const { pathname } = new URL(request.url)
  if (request.method !== 'PUT' || !pathname.endsWith('/status')) return false
  const before: Anything = await admin.get(pathname).catch(() => ({}))
  const after: Anything = await request.clone().json()
  return !isDeepStrictEqual(before.status, after.status)
}

/** Whether the request only adds the Login or the access level to a Secret, which today's operator does once for each. */
async function onlyAddsNote(admin: Admin, request: Request): Promise<boolean> {
  const { pathname } = new URL(request.url)
  if (request.method !== 'PUT' || !pathname.includes('/secrets/')) return false
  const before: Anything = await admin.get(pathname)
  const { data, metadata }: Anything = await request.clone().json()
  const added = [LOGIN_SEEN, ACCESS].filter(
    (key) => key in metadata.annotations && !(key in before.metadata.annotations),
  )
  const annotations = Object.fromEntries(
    Object.entries(metadata.annotations).filter(([key]) => !added.includes(key)),
  )
  const contents = [before.data, before.metadata.labels, before.metadata.annotations]
  return added.length > 0 && isDeepStrictEqual([data, metadata.labels, annotations], contents)
}

/** The version that each Secret had before such a note, by its new version. */
const versionsBeforeNotes = new Map<string, string>()
const versionBeforeNotes = (version: string) => versionsBeforeNotes.get(version) ?? version

/** With the rights that are installed. A proxy notes its calls to Kubernetes. */
export async function startOperator(cluster: RealCluster, version: Version, options: Options) {
  const { sets, flags = [], time = Date.now() } = options
  const access = await openKubeconfig({ path: cluster.operator })
  const statusChanges: string[] = []
  const writes: string[] = []
  const proxy = await startApiProxy(async (request) => {
    const { pathname } = new URL(request.url)
    if (await changesStatus(cluster.admin, request)) statusChanges.push(pathname)
    if (!(await onlyAddsNote(cluster.admin, request))) {
      if (request.method !== 'GET') writes.push(`${request.method} ${pathname}`)
      return access.fetch(request)
    }
    const before: Anything = await request.clone().json()
    const response = await access.fetch(request)
    const after: Anything = await response.clone().json()
    versionsBeforeNotes.set(
      after.metadata.resourceVersion,
      versionBeforeNotes(before.metadata.resourceVersion),
    )
    return response
  })
  const file = join(cluster.plane.folder, `operator-${version}.kubeconfig`)
  await kubeconfig(file, { cluster: { server: proxy.url } })
  const args = ['operator', '--kubeconfig', file, '--resync=1s', ...flags]
  const program = await startProgram(commandAt(version, time, args), { ready: /"event":"started"/ })

  /** Waits until each AccountSet has had a whole new pass. A pass that a resync starts reads the admin Secret first. */
  async function passes(): Promise<void> {
    const start = proxy.calls().length
    const reads = sets.map(
      ({ metadata, spec }) =>
        `GET /api/v1/namespaces/${metadata.namespace}/secrets/${spec.server.adminSecret}`,
    )
    function findMissing(): readonly string[] {
      const calls = proxy.calls().slice(start)
      return reads.filter((read) => calls.filter((call) => call === read).length < 2)
    }
    await expect.poll(findMissing, SOON).toEqual([])
  }

  return {
    passes,
    /** Leaves out the first note of a Login or an access level on each Secret. */
    writes: () => [...writes],
    /** The paths of the writes that would change a status. */
    statusChanges: () => [...statusChanges],
    stop: (signal?: NodeJS.Signals) => program.stop(signal).finally(proxy.stop),
  }
}

/** What programs read of a status. */
export const factsIn = ({ status }: Anything) => ({
  users: status.users.map(
    ({ credential, username, secretVersion, state, hasOtherPassword, afterRevoke }: Anything) => ({
      credential,
      username,
      secretVersion: versionBeforeNotes(secretVersion),
      state,
      hasOtherPassword,
      afterRevoke,
    }),
  ),
  teams: status.teams?.map(
    ({ name, credential, secretVersion, state, people, appliedVersions }: Anything) => ({
      name,
      credential,
      secretVersion: versionBeforeNotes(secretVersion),
      state,
      people,
      appliedVersions: appliedVersions?.split(' ').sort(),
    }),
  ),
  conditions: status.conditions.map(({ type, status, reason, lastTransitionTime }: Anything) => ({
    type,
    status,
    reason,
    lastTransitionTime,
  })),
})
