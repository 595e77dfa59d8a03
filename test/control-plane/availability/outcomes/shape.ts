/** How an application is set up before anything happens to it, and the manifests for that. */
import { HOST } from '../../../support/databases/server.ts'
import type { Anything } from '../../../support/kube.ts'
import { createManifests } from '../manifests.ts'
import type { Engine } from '../site.ts'
import type { Server } from './servers.ts'
import { IMAGES } from './simulation/node.ts'

export interface Shape {
  readonly engine: Engine
  /** An `http` probe ignores the database. */
  readonly probe: 'http' | 'database'
  readonly accounts: 'two' | 'one' | 'dualPassword'
  readonly access: 'owner' | 'read'
  readonly kind: 'Deployment' | 'StatefulSet' | 'none'
  readonly replicas: number
  readonly strategy: keyof typeof STRATEGIES
  readonly progressDeadlineSeconds: number
  readonly restart: boolean
  /** A `file` is read for each connection. A `copy` is another Secret that a tool such as Flagger has made. */
  readonly reads: 'variable' | 'file' | 'copy'
  /**
   * An init container reads the Secret too, `beside` the application. Or only it does: to run a `migration`, or to write
   * the `config` of the application.
   */
  readonly init: 'none' | 'beside' | 'migration' | 'config'
  /** A `pool` always has a session. With `per-request`, as in PHP, the operator almost never sees one. */
  readonly connections: 'pool' | 'per-request'
  readonly admin: 'superuser' | 'least-privilege'
  readonly listsReplica: boolean
  readonly verifiesTls: boolean
}

export const DEFAULT_SHAPE: Shape = {
  engine: 'postgresql',
  probe: 'http',
  accounts: 'two',
  access: 'owner',
  kind: 'Deployment',
  replicas: 2,
  strategy: 'RollingUpdate',
  progressDeadlineSeconds: 600,
  restart: true,
  reads: 'variable',
  init: 'none',
  connections: 'pool',
  admin: 'superuser',
  listsReplica: false,
  verifiesTls: false,
}

const STRATEGIES = {
  RollingUpdate: { type: 'RollingUpdate' },
  AllUnavailable: { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: '100%', maxSurge: 0 } },
  Recreate: { type: 'Recreate' },
  OnDelete: { type: 'OnDelete' },
}

/** The name of the AccountSet, the Login and its Secret. */
export const LOGIN = 'orders'
/** It differs from the name of the Login, so that a message cannot name the workload by accident. */
export const WORKLOAD = 'storefront'
export const COPY = 'orders-primary'

const fromSecret = (variable: string, name: string, key: string) => ({
  name: variable,
  valueFrom: { secretKeyRef: { name, key } },
})

function createPodTemplate(app: string, { probe, reads, init }: Pick<Shape, 'probe' | 'reads' | 'init'>) {
  const isFile = reads === 'file'
  const hasVariable = !isFile && (init === 'none' || init === 'beside')
  const url = fromSecret('DATABASE_URL', reads === 'copy' ? COPY : LOGIN, 'uri')
  const initContainers = init === 'none' ? [] : [{ name: init, image: IMAGES.working, env: [url] }]
  const container = {
    name: 'app',
    image: IMAGES.working,
    env: [fromSecret('API_KEY', 'settings', 'apiKey'), ...(hasVariable ? [url] : [])],
    volumeMounts: isFile ? [{ name: 'database', mountPath: '/etc/database' }] : [],
    readinessProbe: { httpGet: { path: `/${probe}`, port: 8080 } },
  }
  const volumes = isFile ? [{ name: 'database', secret: { secretName: LOGIN } }] : []
  return {
    metadata: { labels: { app } },
    spec: { initContainers, containers: [container], volumes, terminationGracePeriodSeconds: 60 },
  }
}

export function createWorkload(namespace: string, name: string, shape: Shape) {
  const { kind, replicas, strategy, progressDeadlineSeconds } = shape
  const rollout =
    kind === 'Deployment'
      ? { strategy: STRATEGIES[strategy], progressDeadlineSeconds }
      : { updateStrategy: STRATEGIES[strategy], serviceName: name }
  const template = createPodTemplate(name, shape)
  const spec = { replicas, selector: { matchLabels: template.metadata.labels }, template, ...rollout }
  return { apiVersion: 'apps/v1', kind, metadata: { namespace, name }, spec }
}

export function createJob(namespace: string, name: string) {
  const { metadata, spec } = createPodTemplate(name, { probe: 'http', reads: 'variable', init: 'none' })
  const template = { metadata, spec: { ...spec, restartPolicy: 'OnFailure' } }
  return { apiVersion: 'batch/v1', kind: 'Job', metadata: { namespace, name }, spec: { template } }
}

export const createSecret = (namespace: string, name: string, stringData: object) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { namespace, name },
  stringData,
})

export const createSettings = (namespace: string) => createSecret(namespace, 'settings', { apiKey: 'key' })

export const accountsOf = ({ accounts }: Shape): readonly string[] =>
  accounts === 'one' ? ['orders.web'] : ['orders.web-a', 'orders.web-b']

/** Everything but the workloads. The operator connects to `operatorPort`. */
export function createResources(
  id: string,
  shape: Shape,
  { endpoint, replicaPort }: Server,
  operatorPort: number,
): readonly Anything[] {
  const { admin, set, login } = createManifests(id, { ...endpoint, port: operatorPort })
  const { server, accounts } = set.spec
  const [web] = accounts
  accounts.push({ name: 'jane', username: `${id}-jane`, access: 'read' })
  login.spec.credentials.names = accountsOf(shape)
  web.access = shape.access
  if (shape.accounts === 'one') web.users = 1
  if (shape.accounts === 'dualPassword') web.dualPassword = true
  if (!shape.restart) Object.assign(login.spec, { restart: false, overlapSeconds: 8 })
  if (shape.admin === 'least-privilege') admin.stringData.username = 'least_privilege'
  server.replicas = shape.listsReplica ? [`${HOST}:${replicaPort}`] : []
  if (shape.verifiesTls)
    Object.assign(server, { tls: { caSecret: 'ca' }, clientTLS: { mode: 'verify-full' } })
  return [admin, createSecret(id, 'ca', { 'ca.crt': endpoint.tls.ca }), createSettings(id), set, login]
}
