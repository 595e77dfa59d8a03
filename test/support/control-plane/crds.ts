import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fluxNotificationCrds } from '../tools/flux-notification.ts'
import { go, goSource } from '../tools/go.ts'
import type { ControlPlane } from './control-plane.ts'
import { definitionsAreServed } from './established.ts'

/** The definitions of HelmRelease, ApplicationDefinition, CredentialTemplate and TenantProjection, as YAML. */
export async function platformCrds(): Promise<string> {
  return readManifests(
    await helmReleaseCrd(),
    join(import.meta.dirname, 'crd-applicationdefinition.yaml'),
    join(import.meta.dirname, 'crd-credentialtemplate.yaml'),
    join(import.meta.dirname, 'crd-tenantprojection.yaml'),
  )
}

export const helmReleaseCrd = (): Promise<string> =>
  goSource('helm-controller', 'github.com/fluxcd/helm-controller', 'config/crd/bases')

/** Pinned here, because no go.mod in this project requires it. */
const CERT_MANAGER = 'github.com/cert-manager/cert-manager@v1.21.0'
const CERT_MANAGER_SUM = 'h1:BCoB2BxA1lbqPusZCqPLPn8Q9MhraL7RbZGHbBcm3W8='
const PROMETHEUS_OPERATOR = 'github.com/prometheus-operator/prometheus-operator@v0.85.0'
const PROMETHEUS_OPERATOR_SUM = 'h1:M5xLCLEoaW2IJfnuCwFzzpL+jSVQu3KGT84Pye+fW8s='

/** Knative Eventing's module cannot be built here, so this file describes the fields that we use. */
const KNATIVE_EVENTING = join(import.meta.dirname, 'crd-knative-eventing.yaml')

/**
 * Installs the third-party CRDs that our manifests use, and waits until they are served: Knative Serving and Eventing,
 * cert-manager, the Prometheus operator and Flux's notification-controller.
 */
export async function applyForeignCrds({
  apply,
  kubectl,
}: Pick<ControlPlane, 'apply' | 'kubectl'>): Promise<void> {
  const serving = await goSource('knative', 'knative.dev/serving', 'config/core/300-resources')
  await apply(
    await readManifests(
      serving,
      ...(await certManagerCrds()),
      await fluxNotificationCrds(),
      KNATIVE_EVENTING,
    ),
  )
  const operator = await released(PROMETHEUS_OPERATOR, PROMETHEUS_OPERATOR_SUM)
  const monitoring = ['servicemonitors', 'prometheusrules'].map((name) =>
    join(operator, `example/prometheus-operator-crd/monitoring.coreos.com_${name}.yaml`),
  )
  await apply(await readManifests(...monitoring))
  await definitionsAreServed({ kubectl })
}

/** The files of the two kinds that our manifests use. kube-apiserver would need seconds for the others. */
export async function certManagerCrds(): Promise<readonly string[]> {
  const folder = join(await released(CERT_MANAGER, CERT_MANAGER_SUM), 'deploy/crds')
  return ['certificates', 'issuers'].map((name) => join(folder, `cert-manager.io_${name}.yaml`))
}

/** YAML files, and the YAML files in folders, as one text. */
export async function readManifests(...paths: readonly string[]): Promise<string> {
  const texts = paths.map(async (path) => {
    if (path.endsWith('.yaml')) return readFile(path, 'utf8')
    const names = (await readdir(path)).filter((name) => name.endsWith('.yaml')).sort()
    return readManifests(...names.map((name) => join(path, name)))
  })
  return (await Promise.all(texts)).join('\n---\n')
}

/** Downloads a version of a Go module and returns its folder. Throws if the checksum differs. */
export async function released(module: string, sum: string): Promise<string> {
  // Run outside any module, so that no go.mod affects the version.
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
  JSON.parse(await go(['mod', 'download', '-json', module], cwd))
