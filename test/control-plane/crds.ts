import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fluxNotificationCrds } from './build-flux-notification.ts'
import { succeed } from './command.ts'
import type { ControlPlane } from './control-plane.ts'
import { definitionsAreServed } from './established.ts'
import { goSource } from './go.ts'

/** The definitions of HelmRelease, ApplicationDefinition, CredentialTemplate and TenantProjection, as YAML. */
export async function platformCrds(): Promise<string> {
  return readManifests(
    await goSource('helm-controller', 'github.com/fluxcd/helm-controller', 'config/crd/bases'),
    join(import.meta.dirname, 'crd-applicationdefinition.yaml'),
    join(import.meta.dirname, 'crd-credentialtemplate.yaml'),
    join(import.meta.dirname, 'crd-tenantprojection.yaml'),
  )
}

/** No module here builds it, so that its version and its checksum, as in a go.sum, stand here. */
const CERT_MANAGER = 'github.com/cert-manager/cert-manager@v1.21.0'
const CERT_MANAGER_SUM = 'h1:BCoB2BxA1lbqPusZCqPLPn8Q9MhraL7RbZGHbBcm3W8='

/** Its module is not served to be built: a copy of the part that we write. */
const KNATIVE_EVENTING = join(import.meta.dirname, 'crd-knative-eventing.yaml')

/**
 * Adds the resources that our manifests speak of and that others define, as they release them: Knative Serving
 * (`config/core/300-resources`), cert-manager (`deploy/crds`) and Flux's notification-controller; of Knative Eventing the
 * part that we write. Ends when they are served. Throws what went wrong.
 */
export async function applyForeignCrds({
  apply,
  kubectl,
}: Pick<ControlPlane, 'apply' | 'kubectl'>): Promise<void> {
  const serving = await goSource('knative', 'knative.dev/serving', 'config/core/300-resources')
  await apply(
    await readManifests(serving, await certManagerCrds(), await fluxNotificationCrds(), KNATIVE_EVENTING),
  )
  await definitionsAreServed({ kubectl })
}

export const certManagerCrds = async (): Promise<string> =>
  join(await released(CERT_MANAGER, CERT_MANAGER_SUM), 'deploy/crds')

/** YAML files, and the YAML files in folders, as one text. */
export async function readManifests(...paths: readonly string[]): Promise<string> {
  const texts = paths.map(async (path) => {
    if (path.endsWith('.yaml')) return readFile(path, 'utf8')
    const names = (await readdir(path)).filter((name) => name.endsWith('.yaml')).sort()
    return readManifests(...names.map((name) => join(path, name)))
  })
  return (await Promise.all(texts)).join('\n---\n')
}

/** The folder of a module's files, of one version. Throws when the files are not those of the checksum. */
export async function released(module: string, sum: string): Promise<string> {
  // Outside of every module: the versions that another one needs have no say here.
  const outside = await mkdtemp(join(tmpdir(), 'mintonce-module.'))
  try {
    const { Dir, Sum } = await download(module, outside)
    if (Sum !== sum) throw new Error(`${module} is ${Sum}, and ${sum} was expected`)
    return Dir
  } finally {
    await rm(outside, { recursive: true })
  }
}

interface Downloaded {
  /** Where its files are, in Go's own cache. */
  readonly Dir: string
  readonly Sum: string
}

const download = async (module: string, cwd: string): Promise<Downloaded> =>
  JSON.parse(await succeed('go', ['mod', 'download', '-json', module], { cwd }))
