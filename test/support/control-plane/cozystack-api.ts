/**
 * How the API server of Cozystack 1.6.2 handles a tenant's application. It authorizes the tenant and evaluates admission
 * policies, for which stub CRDs stand in. It then writes the HelmRelease in a request of its own.
 */
import { TENANT } from '../../../cli/sandbox/example.ts'
import type { Anything } from '../kube.ts'
import { PLATFORM_VALUES_FROM } from './cozystack.ts'
import type { ControlPlane } from './start.ts'

const GROUP = 'apps.cozystack.io'
const PLURALS = { Postgres: 'postgreses', MariaDB: 'mariadbs', RabbitMQ: 'rabbitmqs' } as const
export type Kind = keyof typeof PLURALS

const AS_TENANT = { 'Impersonate-User': 'maria@example.org', 'Impersonate-Group': `${TENANT}-admin` }
const AS_COZYSTACK = {
  'Impersonate-User': 'system:serviceaccount:cozy-system:cozystack-api',
  'Impersonate-Group': 'system:masters',
}
const RELEASES = `/apis/helm.toolkit.fluxcd.io/v2/namespaces/${TENANT}/helmreleases`

export const applicationCrds = (): readonly object[] =>
  Object.entries(PLURALS).map(([kind, plural]) => {
    const schema = { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } }
    const versions = [{ name: 'v1alpha1', served: true, storage: true, schema }]
    return {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: `${plural}.${GROUP}` },
      spec: { group: GROUP, scope: 'Namespaced', names: { kind, plural }, versions },
    }
  })

export interface Application {
  readonly kind: Kind
  readonly name: string
  readonly spec: object
}

/** What the tenant gets back. */
export interface Applied {
  readonly status: number
  readonly warnings: string
  readonly message?: string
}

type Plane = Pick<ControlPlane, 'adminFetch' | 'url'>

/** Creates or replaces an application, as an administrator of the tenant. */
export async function applyApplication(plane: Plane, application: Application): Promise<Applied> {
  const { kind, name, spec } = application
  const path = `/apis/${GROUP}/v1alpha1/namespaces/${TENANT}/${PLURALS[kind]}`
  const object = { apiVersion: `${GROUP}/v1alpha1`, kind, metadata: { name }, spec }
  const admitted = await replace(plane, path, object, AS_TENANT, '?dryRun=All')
  if (admitted.status >= 400) return admitted
  // The warnings of this request are dropped, and any error becomes an internal one.
  const { status, message } = await replace(plane, RELEASES, releaseOf(application), AS_COZYSTACK)
  if (status >= 400) {
    const verb = admitted.status === 201 ? 'create' : 'update'
    return { ...admitted, status: 500, message: `failed to ${verb} HelmRelease: ${message}` }
  }
  await replace(plane, path, object, AS_TENANT)
  return admitted
}

/** Built from the application alone, so that `spec.suspend`, annotations and other `valuesFrom` entries are lost. */
const releaseOf = ({ kind, name, spec }: Application) => ({
  apiVersion: 'helm.toolkit.fluxcd.io/v2',
  kind: 'HelmRelease',
  metadata: {
    name: `${kind.toLowerCase()}-${name}`,
    labels: {
      [`${GROUP}/application.group`]: GROUP,
      [`${GROUP}/application.kind`]: kind,
      [`${GROUP}/application.name`]: name,
    },
  },
  spec: {
    interval: '5m',
    chartRef: { kind: 'OCIRepository', name: kind.toLowerCase(), namespace: 'cozy-system' },
    valuesFrom: PLATFORM_VALUES_FROM,
    values: spec,
  },
})

async function replace(
  { adminFetch, url }: Plane,
  collection: string,
  object: { readonly metadata: { readonly name: string } },
  caller: Readonly<Record<string, string>>,
  query = '',
): Promise<Applied> {
  const own = `${url}${collection}/${object.metadata.name}`
  const stored: Anything = await (await adminFetch(new Request(own))).json()
  const { resourceVersion } = stored.metadata
  const answer = await adminFetch(
    new Request(`${resourceVersion ? own : `${url}${collection}`}${query}`, {
      method: resourceVersion ? 'PUT' : 'POST',
      headers: { ...caller, 'Content-Type': 'application/json' },
      body: JSON.stringify({ ...object, metadata: { ...object.metadata, resourceVersion } }),
    }),
  )
  const { message }: Anything = await answer.json()
  return { status: answer.status, warnings: answer.headers.get('warning') ?? '', message }
}
