/** A Kubernetes API for `doctor`, which serves a list of objects: the shipped manifests, as a healthy cluster has them. */
import { readdir } from 'node:fs/promises'
import { examine } from '../../../../cli/doctor/doctor.ts'
import type { DirectServer } from '../../../../cli/doctor/server.ts'
import { caCertificate, newKey, servingCertificate } from '../../../../src/node/certificates.ts'
import type { Anything } from '../../../support/kube.ts'
import { readObjects } from '../../../support/pages/page.ts'

export const DAY = 86_400_000
export const ago = (ms: number) => new Date(Date.now() - ms).toISOString().replace(/\.\d+/, '')

const [caKey, validity] = [newKey(), { from: Date.now() - 90 * DAY, to: Date.now() + 900 * DAY }]
export const newCa = (key = newKey()) => btoa(caCertificate(key, validity).toString())
export const issue = (daysLeft: number) =>
  btoa(
    servingCertificate(newKey(), caKey, ['x'], { ...validity, to: Date.now() + daysLeft * DAY }).toString(),
  )

const readFolder = async (folder: string) => {
  const names = (await readdir(folder)).filter((name) => /(?<!kustomization)\.yaml$/.test(name))
  return (await Promise.all(names.map((name) => readObjects(`${folder}/${name}`)))).flat()
}
/** The kustomize output for deploy/apiserver and knative/. */
const MINT_SERVICE = {
  apiserver: await readObjects('deploy/charts/mintonce/manifests/platform-cert-manager.yaml'),
  knative: await readObjects('deploy/charts/mintonce/manifests/platform-knative.yaml'),
}
const LOGINS = [...(await readFolder('deploy/logins')), ...(await readFolder('examples/logins'))]
export const OPERATOR = await readFolder('deploy/operator')
export const EXAMPLES = await readFolder('examples/any-cluster')

export const object = (apiVersion: string, kind: string, path: string, more: object = {}): Anything => {
  const [name, namespace] = path.split('/').reverse()
  return { apiVersion, kind, metadata: { name, namespace }, ...more }
}

/** Adds what an API server and its controllers would. */
function live(manifest: Anything): Anything {
  const { stringData, ...each } = JSON.parse(JSON.stringify(manifest))
  each.metadata = {
    namespace: 'default',
    uid: 'uid',
    resourceVersion: '1',
    generation: 1,
    creationTimestamp: ago(DAY),
    ...each.metadata,
  }
  for (const key in stringData) each.data = { ...each.data, [key]: btoa(stringData[key]) }
  const status = {
    Deployment: { readyReplicas: 1 },
    CronJob: { lastScheduleTime: ago(20_000), lastSuccessfulTime: ago(10_000) },
    APIService: { conditions: [{ type: 'Available', status: 'True' }] },
    Service: { conditions: [{ type: 'Ready', status: 'True' }] },
    Login: {
      conditions: [
        { type: 'Ready', reason: 'Delivered', observedGeneration: 1, lastTransitionTime: ago(DAY) },
      ],
    },
  }[each.kind as string]
  return { status, ...each }
}

const plural = (kind: string) => `${kind.toLowerCase().replace(/y$/, 'ie').replace(/ss$/, 'sse')}s`

export function createCluster(way: 'none' | 'apiserver' | 'knative') {
  const frontProxy = {
    'requestheader-client-ca-file': atob(newCa()),
    'requestheader-allowed-names': '["front-proxy-client"]',
    'requestheader-username-headers': '["X-Remote-User"]',
  }
  const cluster = {
    objects: [
      object('v1', 'ConfigMap', 'kube-system/extension-apiserver-authentication', { data: frontProxy }),
      object('discovery.k8s.io/v1', 'EndpointSlice', 'default/kubernetes', {
        ports: [{ port: 6443 }],
        endpoints: [{ addresses: ['10.0.0.1'] }],
      }),
      object('v1', 'Secret', 'mintonce/mintonce-apiserver-tls', { data: { 'tls.crt': issue(60) } }),
      ...(way === 'none' ? [] : [...MINT_SERVICE[way], ...LOGINS]),
    ].map(live),
    version: { gitVersion: 'v1.34.3', minor: '34' },
    log: '',
    /** Gets a ServiceAccount's name, and what it wants. */
    allows: (name: string, _: Anything) => name !== 'nobody',
    /** Answers in place of the objects. */
    intercept: (_: URL): Response | undefined => undefined,
    find: (kind: string, name: string): Anything =>
      cluster.objects.find((each) => each.kind === kind && each.metadata.name === name),
    remove: (kind: string, name: string) =>
      void cluster.objects.splice(cluster.objects.indexOf(cluster.find(kind, name)), 1),
    add: (...more: readonly Anything[]) => void cluster.objects.push(...more.map(live)),
    examine: (namespace?: string, server?: DirectServer) =>
      examine((request) => answer(cluster, request), namespace, { server }),
    examineForProduction: (namespace?: string) =>
      examine((request) => answer(cluster, request), namespace, { isProduction: true }),
  }
  for (const { kind, spec, webhooks = [] } of cluster.objects) {
    for (const holder of kind === 'APIService' ? [spec] : webhooks.map((each: Anything) => each.clientConfig))
      holder.caBundle = newCa(caKey)
    if (kind === 'Service' && spec.template)
      spec.template.spec.containers[0].env.push({ name: 'MINTONCE_EXPIRY', value: 'tick' })
  }
  return cluster
}
export type Cluster = ReturnType<typeof createCluster>

async function answer(cluster: Anything, request: Request): Promise<Response> {
  const url = new URL(request.url)
  const intercepted = cluster.intercept(url)
  if (intercepted) return intercepted
  if (url.pathname.endsWith('/log')) return new Response(cluster.log)
  if (request.method === 'POST') {
    const { spec }: Anything = await request.json()
    return Response.json({
      status: { allowed: cluster.allows(spec.user.split(':').at(-1), spec.resourceAttributes) },
    })
  }
  const found = url.pathname === '/version' ? cluster.version : read(cluster.objects, url)
  return Response.json(found ?? {}, { status: found ? 200 : 404 })
}

function read(objects: readonly Anything[], { pathname, searchParams }: URL) {
  const builtIn = ['apiregistration.k8s.io/v1', 'admissionregistration.k8s.io/v1']
  const versions = [...new Set([...builtIn, ...objects.map(({ apiVersion }) => apiVersion)])].filter(
    (each) => each !== 'v1',
  )
  if (pathname === '/apis')
    return {
      groups: versions.map((groupVersion) => ({
        name: groupVersion.split('/')[0],
        preferredVersion: { groupVersion },
      })),
    }
  const [, version, namespace, resource, name] =
    /^\/apis?\/(v1|[^/]+\/[^/]+)(?:\/namespaces\/([^/]+))?(?:\/([^/]+))?(?:\/(.+))?$/.exec(
      decodeURIComponent(pathname),
    ) ?? []
  const served = objects.filter(({ apiVersion }) => apiVersion === version)
  if (!resource) {
    const kinds = new Set(['ValidatingAdmissionPolicy', ...served.map(({ kind }) => kind)])
    return (
      versions.includes(version) && {
        resources: [...kinds].map((kind) => ({ kind, name: plural(kind), namespaced: true })),
      }
    )
  }
  if (resource === 'credentials' && !objects.some(({ kind }) => kind === 'APIService')) return undefined
  const labels =
    searchParams
      .get('labelSelector')
      ?.split(',')
      .map((pair) => pair.split('=')) ?? []
  const onlyName = searchParams.get('fieldSelector')?.match(/^metadata\.name=(.*)/)?.[1]
  const items = served.filter(
    ({ kind, metadata }) =>
      (onlyName ?? metadata.name) === metadata.name &&
      plural(kind) === resource &&
      (namespace ?? metadata.namespace) === metadata.namespace &&
      labels.every(([key = '', value]) => metadata.labels?.[key] === value),
  )
  if (name) return items.find(({ metadata }) => metadata.name === name)
  // Small pages, so that a check which reads only the first one fails.
  const from = Number(searchParams.get('continue'))
  return {
    items: items.slice(from, from + 2),
    metadata: from + 2 < items.length ? { continue: String(from + 2) } : {},
  }
}

/** Adds the AccountSet `orders`, which is ready unless `status` has conditions, and the operator that serves it. */
export function addAccountSet(cluster: Cluster, namespace: string, status: object): void {
  const set = object('delivery.credentials.cozystack.io/v1alpha1', 'AccountSet', `${namespace}/orders`, {
    spec: { server: { engine: 'postgresql', adminSecret: 'admin' } },
    status: { conditions: [{ type: 'Ready', status: 'True', observedGeneration: 1 }], ...status },
  })
  cluster.add({ ...set, metadata: { ...set.metadata, generation: 1 } })
  const { spec } = cluster.find('Deployment', 'mintonce-logins')
  cluster.add(object('apps/v1', 'Deployment', 'mintonce/mintonce-operator', { spec }))
}
