/** Any number of healthy applications, for the test and the benchmark of how `check` and `doctor` grow. */
import { LOGIN_API_VERSION } from '../../../src/k8s/crds/login.ts'
import type { Anything } from '../kube.ts'

const PREFIX = 'credentials.cozystack.io/'
const CNPG = 'postgresql.cnpg.io/v1'

/** An application has two accounts, a Login and a Deployment. In many namespaces, all use the same names. */
interface Application {
  readonly name: string
  readonly namespace: string | undefined
  /** Its users are `<user>-a` and `<user>-b`. */
  readonly user: string
}

const times = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index))

const SIDES = ['a', 'b']

export const deployment = (name: string, namespace: string | undefined, secret: string): Anything => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name, namespace },
  spec: { template: { spec: { containers: [{ name: 'app', envFrom: [{ secretRef: { name: secret } }] }] } } },
})

function toObjects({ name, namespace, user }: Application): Anything[] {
  const accounts = SIDES.map((side) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    type: 'kubernetes.io/basic-auth',
    metadata: {
      name: `${name}.${side}.account`,
      namespace,
      labels: { [`${PREFIX}account`]: 'true', 'cnpg.io/reload': 'true' },
      annotations: {
        [`${PREFIX}format`]: 'scram-sha-256',
        [`${PREFIX}deliver-to`]: `${namespace ?? 'shop'}/${name}`,
      },
    },
    data: { username: btoa(`${user}-${side}`) },
  }))
  const login = {
    apiVersion: LOGIN_API_VERSION,
    kind: 'Login',
    metadata: { name, namespace },
    spec: {
      credentials: { names: SIDES.map((side) => `${name}.${side}`) },
      secret: { data: { URL: 'postgresql://{username}:{password}@db/app' } },
    },
  }
  return [...accounts, login, deployment(name, namespace, name)]
}

function toCluster(
  name: string,
  namespace: string | undefined,
  applications: readonly Application[],
): Anything {
  const roles = applications.flatMap(({ name, user }) =>
    SIDES.map((side) => ({
      name: `${user}-${side}`,
      login: true,
      inRoles: ['app'],
      passwordSecret: { name: `${name}.${side}.account` },
    })),
  )
  return {
    apiVersion: CNPG,
    kind: 'Cluster',
    metadata: { name, namespace },
    spec: {
      bootstrap: { initdb: { postInitSQL: roles.map(({ name }) => `ALTER ROLE "${name}" SET role = app`) } },
      managed: { roles: [...roles, { name: 'app', login: false }] },
    },
  }
}

const withOwnCluster = (application: Application): Anything[] => [
  ...toObjects(application),
  toCluster(application.name, application.namespace, [application]),
]

export const LAYOUTS = {
  'in one namespace': (count: number) =>
    times(count, (index) => withOwnCluster({ name: `app${index}`, namespace: 'shop', user: 'web' })).flat(),
  'in many namespaces': (count: number) =>
    times(count, (index) => withOwnCluster({ name: 'app', namespace: `shop${index}`, user: 'web' })).flat(),
  'without a namespace': (count: number) =>
    times(count, (index) =>
      withOwnCluster({ name: `app${index}`, namespace: undefined, user: 'web' }),
    ).flat(),
  'in one Cluster': (count: number) => {
    const applications = times(count, (index) => ({
      name: `app${index}`,
      namespace: 'shop',
      user: `web${index}`,
    }))
    return [...applications.flatMap(toObjects), toCluster('db', 'shop', applications)]
  },
}

/** Deployments that read other Secrets, each with a pod. */
export const bystanders = (count: number, namespace: string): Anything[] =>
  times(count, (index) => {
    const other = deployment(`other${index}`, namespace, `other${index}`)
    const ownerReferences = [{ kind: 'ReplicaSet', name: `other${index}-1`, controller: true }]
    const metadata = { ...other.metadata, ownerReferences }
    return [other, { apiVersion: 'v1', kind: 'Pod', metadata, spec: other.spec.template.spec }]
  }).flat()

const VERIFIER = `SCRAM-SHA-256$4096:${'A'.repeat(22)}==$${'A'.repeat(43)}=:${'A'.repeat(43)}=`
const READY = { type: 'Ready', status: 'True', reason: 'Delivered', observedGeneration: 1 }

/** The object as a cluster has it, where the accounts have passwords and the helper has run. */
export const asLive = (object: Anything): Anything => ({
  ...object,
  metadata: { ...object.metadata, uid: 'uid', generation: 1, resourceVersion: '1' },
  ...(object.kind === 'Secret' && { data: { ...object.data, password: btoa(VERIFIER) } }),
  ...(object.kind === 'Login' && { status: { conditions: [READY] } }),
})
