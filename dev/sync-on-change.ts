/** A development cluster has no admission webhooks or event sources. This polls in their place. */
import type { Fetch } from '../src/core/deps.ts'
import { listAt, textAt } from '../src/core/json.ts'
import { KUBE_ORIGIN } from '../src/k8s/send.ts'

const DEFINITION_CRD =
  '/apis/apiextensions.k8s.io/v1/customresourcedefinitions/applicationdefinitions.cozystack.io'
const LISTS = [
  '/apis/cozystack.io/v1alpha1/applicationdefinitions',
  '/apis/helm.toolkit.fluxcd.io/v2/helmreleases',
]

/**
 * Whether the cluster has the CRD from `examples/local-development`. A full sync creates and deletes Secrets in every
 * namespace, which a working copy must not do to a real platform merely because it was started.
 */
export async function isDevelopmentCluster(kube: Fetch): Promise<boolean> {
  const crd = await read(kube, DEFINITION_CRD)
  return textAt(crd, 'metadata', 'labels', 'credentials.cozystack.io/development') === 'true'
}

/**
 * Returns a function that fully syncs a development cluster if a definition or a release has changed since `sync` last
 * returned true. Syncing every time would flood the terminal and repeat every warning Event.
 */
export function createSyncOnChange(kube: Fetch, sync: () => Promise<boolean>): () => Promise<void> {
  let syncedVersions = ''
  return async () => {
    // The CRDs can be created or replaced while the worker is running.
    if (!(await isDevelopmentCluster(kube))) return
    const lists = await Promise.all(LISTS.map((path) => read(kube, path)))
    const versions = lists
      .flatMap((list) => listAt(list, 'items'))
      .map((item) => textAt(item, 'metadata', 'resourceVersion'))
      .join()
    if (versions !== syncedVersions && (await sync())) syncedVersions = versions
  }
}

/** Returns a Status or undefined on failure. Neither has labels or items. */
const read = (kube: Fetch, path: string): Promise<unknown> =>
  kube(new Request(`${KUBE_ORIGIN}${path}`, { signal: AbortSignal.timeout(10_000) }))
    .then((response) => response.json())
    .catch(() => undefined)
