/** A real control plane, for what the sandbox lacks: CRDs, admission policies, workloads and the aggregation layer. */
import { mkdtemp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { inject, vi } from 'vitest'
import { parse } from 'yaml'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { registerApiService, SERVICE_HOST } from '../support/control-plane/api-service.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import { startControlPlane } from '../support/control-plane/start.ts'
import { adminOf } from '../support/kube.ts'
import { crdWithoutSchema } from '../support/node/platform.ts'
import { succeed } from '../support/processes/command.ts'
import type { RunningEntry } from '../support/processes/entry.ts'
import type { Version } from '../support/tools/releases.ts'
import { folderOf } from './builds.ts'
import { openShell, startServer } from './installation.ts'

/** There is no node, so the server, the helper and the operator are processes of the test. */
const NEEDS_PODS = /^(Deployment|Service|APIService|NetworkPolicy|PodDisruptionBudget)$/

/** The command line of a version's `mintonce`. Its clock starts at `time`, whatever today's date is. */
export function commandAt(version: Version, time: number, args: readonly string[]): [string, ...string[]] {
  const clock = `data:text/javascript,const { now } = Date; Date.now = () => now() + ${time - Date.now()}`
  return [process.execPath, '--import', clock, join(folderOf(version), 'dist/cli.js'), ...args]
}

export type RealCluster = Awaited<ReturnType<typeof startRealCluster>>

export async function startRealCluster() {
  const plane = await startControlPlane({ isPlain: true })
  const admin = adminOf(plane.adminFetch)
  const tls = await plane.serverCertificateFor([SERVICE_HOST, 'localhost'])
  const helper = join(plane.folder, 'helper.kubeconfig')
  const operator = join(plane.folder, 'operator.kubeconfig')
  let running: { version: Version; server: RunningEntry } | undefined

  async function writeKubeconfig(file: string, namespace: string, user?: object): Promise<string> {
    const config = parse(await readFile(plane.kubeconfig, 'utf8'))
    config.contexts[0].context.namespace = namespace
    if (user) config.users[0].user = user
    await writeFile(file, JSON.stringify(config))
    return file
  }

  /** Applies a version's manifests over those that are there, and replaces the server. */
  async function install(version: Version): Promise<void> {
    if (running?.version === version) return
    // Without the subresource, one write sets the spec and the status.
    const engine = JSON.stringify(crdWithoutSchema('postgresql.cnpg.io/v1', 'Cluster'), (key, value) =>
      key === 'subresources' ? undefined : value,
    )
    const objects = [JSON.parse(engine)]
    const built = await succeed(inject('kubectl'), ['kustomize', join(folderOf(version), 'deploy/complete')])
    objects.push(...objectsIn(built).filter(({ kind }) => !NEEDS_PODS.test(kind)))
    await plane.apply(objects)
    await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])
    await writeKubeconfig(helper, 'mintonce', { token: await plane.tokenOf('mintonce', 'mintonce-logins') })
    await writeKubeconfig(operator, 'mintonce', {
      token: await plane.tokenOf('mintonce', 'mintonce-operator'),
    })

    const tokenFile = join(plane.folder, 'function.token')
    await writeFile(tokenFile, await plane.tokenOf('mintonce', 'mintonce'))
    const server = await startServer(
      version,
      { forProcess: async () => ({ url: plane.url, caFile: plane.caFile, tokenFile }) },
      {
        MINTONCE_API_GROUP: GROUP,
        MINTONCE_TLS_CERT_FILE: tls.certFile,
        MINTONCE_TLS_KEY_FILE: tls.keyFile,
        MINTONCE_FRONT_PROXY: 'on',
      },
    )
    const before = running
    running = { version, server }
    await registerApiService(plane, server.port, GROUP)
    await before?.server.stop()
    await vi.waitFor(() => admin.get(`/apis/${GROUP}/v1alpha1/namespaces/default/credentials`), 60_000)
  }

  /** A shell for a program, with a new namespace. */
  async function shell(version: Version) {
    await install(version)
    const folder = await mkdtemp(join(plane.folder, 'program.'))
    const { metadata } = await admin.create('/api/v1/namespaces', { metadata: { generateName: 'program-' } })
    return openShell(folder, version, {
      NAMESPACE: metadata.name,
      KUBECONFIG: await writeKubeconfig(join(folder, 'admin.kubeconfig'), metadata.name),
      HELPER: helper,
      OPERATOR: operator,
    })
  }

  const helperAt = (version: Version, time: number, flags: readonly string[] = []) =>
    commandAt(version, time, ['deliver', '--kubeconfig', helper, ...flags])

  async function stop(): Promise<void> {
    try {
      await running?.server.stop()
    } finally {
      await plane.stop()
    }
  }
  return { plane, admin, helperAt, operator, install, shell, stop }
}
