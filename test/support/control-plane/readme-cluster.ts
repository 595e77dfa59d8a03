import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { FUNCTION } from '../backends/api-server.ts'
import { SETTINGS } from '../backends/settings.ts'
import { type RunningEntry, startEntry } from '../processes/entry.ts'
import { goSource } from '../tools/go.ts'
import { GROUP } from './aggregated.ts'
import { registerApiService, SERVICE_HOST } from './api-service.ts'
import { readManifests } from './crds.ts'
import { definitionsAreServed } from './established.ts'
import { build, objectsIn } from './shipped.ts'
import { type ControlPlane, startControlPlane } from './start.ts'

export interface ReadmeCluster {
  readonly plane: ControlPlane
  readonly entry: RunningEntry
  readonly stop: () => Promise<void>
}

const PERMISSIONS =
  /^(?:Namespace|ServiceAccount|(?:Cluster)?Role(?:Binding)?|ValidatingAdmissionPolicy(?:Binding)?)$/

/**
 * The README's cluster without a node: CloudNativePG's kind `Cluster`, and mintonce behind the API server with the
 * permissions of `deploy/standalone`. It has none of a platform's kinds.
 */
export async function startReadmeCluster(): Promise<ReadmeCluster> {
  const plane = await startControlPlane({ isPlain: true })
  let entry: RunningEntry | undefined
  const stop = async () => {
    await Promise.resolve(entry?.stop()).finally(plane.stop)
  }
  try {
    await install(plane)
    entry = await startMintService(plane)
    await registerApiService(plane, entry.port, GROUP)
    return { plane, entry, stop }
  } catch (error) {
    await stop()
    throw error
  }
}

async function install(plane: ControlPlane): Promise<void> {
  const crd = 'config/crd/bases/postgresql.cnpg.io_clusters.yaml'
  await plane.apply(
    await readManifests(await goSource('cloudnative-pg', 'github.com/cloudnative-pg/cloudnative-pg', crd)),
  )
  await installPermissions(plane)
  await definitionsAreServed(plane)
}

export async function installPermissions(plane: ControlPlane): Promise<void> {
  await plane.apply(
    objectsIn(await build('deploy/standalone', plane)).filter(({ kind }) => PERMISSIONS.test(kind)),
  )
}

export async function startMintService(plane: ControlPlane): Promise<RunningEntry> {
  const tokenFile = join(plane.folder, 'function.token')
  await writeFile(tokenFile, await plane.tokenOf(FUNCTION.namespace, FUNCTION.name))
  const { certFile, keyFile } = await plane.serverCertificateFor([SERVICE_HOST, 'localhost'])
  return startEntry(
    { forProcess: async () => ({ url: plane.url, caFile: plane.caFile, tokenFile }) },
    {
      MINTONCE_LOG_LEVEL: SETTINGS.MINTONCE_LOG_LEVEL,
      MINTONCE_GRACE_SECONDS: SETTINGS.MINTONCE_GRACE_SECONDS,
      MINTONCE_API_GROUP: GROUP,
      MINTONCE_TLS_CERT_FILE: certFile,
      MINTONCE_TLS_KEY_FILE: keyFile,
      MINTONCE_FRONT_PROXY: 'on',
    },
  )
}
