import { type Handler, Hono } from 'hono'
import { refuse } from './answer.ts'
import type { Env } from './context.ts'
import { type Conversion, choose } from './media-type.ts'
import { countAs } from './middleware.ts'
import { answerDocument, jsonOnly, lazily, serveDocument } from './public-document.ts'
import { API_VERSION, type Services } from './services.ts'

type Listed = Pick<Services, 'group' | 'anchors'>

/** `metav1.APIResource`, as it is listed. */
interface Resource {
  readonly name: string
  readonly singularName: string
  readonly kind: string
  /** Set if the kind belongs to another API group. */
  readonly kindVersion?: { readonly group: string; readonly version: string }
  /** Only verbs that are implemented: controllers try to delete anything that lists `delete`. */
  readonly verbs: readonly string[]
}

/** No short names, which clash across groups, and no category, to stay out of `kubectl get all`. */
const CREDENTIALS: readonly Resource[] = [
  { name: 'credentials', singularName: 'credential', kind: 'Credential', verbs: ['get', 'list', 'watch'] },
  { name: 'credentials/mint', singularName: '', kind: 'CredentialRequest', verbs: ['create'] },
  { name: 'credentials/revoke', singularName: '', kind: 'CredentialRequest', verbs: ['create'] },
  syncOf('helmreleases'),
]

function syncOf(resource: string): Resource {
  const kindVersion = { group: '', version: 'v1' }
  return { name: `${resource}/sync`, singularName: '', kind: 'Status', kindVersion, verbs: ['create'] }
}

const resourcesOf = ({ anchors }: Listed): readonly Resource[] =>
  anchors === undefined ? CREDENTIALS : [...CREDENTIALS, syncOf('tenantprojections')]

/** Aggregated discovery (KEP-3352). */
const AGGREGATED: Conversion<'aggregated'> = {
  representation: 'aggregated',
  as: 'APIGroupDiscoveryList',
  group: 'apidiscovery.k8s.io',
  version: 'v2',
}

/** As `k8s.io/apiserver/pkg/endpoints/handlers/responsewriters` writes it; clients compare the parameters. */
const AGGREGATED_TYPE = 'application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList'

/** The routes under `/apis`. The aggregator also uses the resource list as its health check. */
export function discovery(services: Listed): Hono<Env> {
  const { group } = services
  const groupDocument = lazily(() => ({ kind: 'APIGroup', apiVersion: 'v1', ...nameAndVersions(group) }))
  const resources = lazily(() => resourceListOf(services))
  return new Hono<Env>()
    .get('/', countAs('discovery'), groups(services))
    .get(`/${group}`, countAs('discovery'), jsonOnly, serveDocument(groupDocument))
    .get(`/${group}/${API_VERSION}`, countAs('discovery'), jsonOnly, serveDocument(resources))
}

/** Serves aggregated discovery to clients that accept it, and the list of groups to others. */
function groups(services: Listed): Handler<Env> {
  const { group } = services
  const plain = lazily(() => ({ kind: 'APIGroupList', apiVersion: 'v1', groups: [nameAndVersions(group)] }))
  const aggregated = lazily(() => aggregatedOf(group, resourcesOf(services)))
  return async (c) => {
    const chosen = choose<'plain' | 'aggregated'>(c.req.raw.headers.get('Accept'), 'plain', [AGGREGATED])
    if (chosen === undefined)
      return refuse(c, { reason: 'not_acceptable', served: ['application/json', AGGREGATED_TYPE] })
    if (chosen === 'plain') return answerDocument(c, await plain())
    return answerDocument(c, await aggregated(), { 'Content-Type': AGGREGATED_TYPE })
  }
}

function resourceListOf(services: Listed) {
  const { group } = services
  return {
    kind: 'APIResourceList',
    apiVersion: 'v1',
    groupVersion: `${group}/${API_VERSION}`,
    // Each resource repeats the group and version, for aggregators that copy resources unchanged.
    resources: resourcesOf(services).map((resource) => ({
      name: resource.name,
      singularName: resource.singularName,
      namespaced: true,
      ...kindOf(group, resource),
      verbs: resource.verbs,
    })),
  }
}

const kindOf = (group: string, { kind, kindVersion }: Pick<Resource, 'kind' | 'kindVersion'>) => ({
  ...(kindVersion ?? { group, version: API_VERSION }),
  kind,
})

function nameAndVersions(group: string) {
  const version = { groupVersion: `${group}/${API_VERSION}`, version: API_VERSION }
  return { name: group, versions: [version], preferredVersion: version }
}

/** kube-apiserver's entry for a resource of which only subresources are served. Clients skip it. */
const UNSERVED = {
  responseKind: { group: '', version: '', kind: '' },
  scope: 'Namespaced',
  singularResource: '',
  verbs: [],
}

function servedOf(group: string, name: string): object {
  const served = CREDENTIALS.find((each) => each.name === name)
  if (served === undefined) return UNSERVED
  return {
    responseKind: kindOf(group, served),
    scope: 'Namespaced',
    singularResource: served.singularName,
    verbs: served.verbs,
  }
}

function aggregatedOf(group: string, all: readonly Resource[]): unknown {
  const names = new Set(all.map(({ name }) => name.split('/', 1)[0] ?? ''))
  const resources = [...names].map((name) => ({
    resource: name,
    ...servedOf(group, name),
    subresources: all
      .filter((each) => each.name.startsWith(`${name}/`))
      .map((each) => ({
        subresource: each.name.slice(name.length + 1),
        responseKind: kindOf(group, each),
        // Mint and revoke accept the same kind that they return.
        ...(each.kindVersion === undefined ? { acceptedTypes: [kindOf(group, each)] } : {}),
        verbs: each.verbs,
      })),
  }))
  return {
    kind: 'APIGroupDiscoveryList',
    apiVersion: 'apidiscovery.k8s.io/v2',
    metadata: {},
    items: [
      {
        metadata: { name: group },
        versions: [{ version: API_VERSION, resources, freshness: 'Current' }],
      },
    ],
  }
}
