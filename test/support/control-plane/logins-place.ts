/**
 * The helper on a real API server, with its shipped rights, and mintonce behind the aggregation layer. There is no node,
 * so `Shop` plays CloudNativePG, the kubelet and an application.
 */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { openKubeconfig } from '../../../cli/shared/k8s/node-kubeconfig.ts'
import { createCluster } from '../../../controllers/logins/cluster.ts'
import { type Memory, reconcileLogin } from '../../../controllers/logins/reconcile/reconcile.ts'
import type { State } from '../../../controllers/logins/status.ts'
import { createClient } from '../../../src/client/client.ts'
import type { Fetch } from '../../../src/core/deps.ts'
import { createLog } from '../../../src/core/log.ts'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import { type Anything, adminOf, decode } from '../kube.ts'
import { crdWithoutSchema } from '../node/platform.ts'
import { accepts } from '../passwords/verify.ts'
import { GROUP, startAggregated } from './aggregated.ts'
import { build } from './shipped.ts'

export const API_VERSION = 'delivery.credentials.cozystack.io/v1alpha1'
export const DELIVER_TO = 'credentials.cozystack.io/deliver-to'
export const RESTART = 'login.credentials.cozystack.io/orders'
/** A helper that needs more passes for one rotation is stuck. */
export const MAX_PASSES = 25

export type Place = Awaited<ReturnType<typeof startPlace>>

export async function startPlace(settings: Readonly<Record<string, string>> = {}) {
  const aggregated = await startAggregated(async () => ({
    MINTONCE_DEFINITIONS_MAX_AGE_SECONDS: '30',
    ...settings,
  }))
  const { plane } = aggregated
  const clusters = crdWithoutSchema('postgresql.cnpg.io/v1', 'Cluster')
  // Without the subresource, one write sets the spec and the status.
  await plane.apply(JSON.stringify(clusters, (key, value) => (key === 'subresources' ? undefined : value)))
  await plane.apply(await build('deploy/logins', plane))
  await plane.kubectl(['wait', '--for=condition=Established', 'crd', '--all'])

  /** A kubeconfig with the token of a ServiceAccount. */
  async function kubeconfigOf(namespace: string, name: string): Promise<string> {
    const file = join(plane.folder, `${namespace}.${name}.kubeconfig`)
    const config = {
      clusters: [{ name, cluster: { server: plane.url, 'certificate-authority': plane.caFile } }],
      users: [{ name, user: { token: await plane.tokenOf(namespace, name) } }],
      contexts: [{ name, context: { cluster: name, user: name } }],
      'current-context': name,
    }
    await writeFile(file, JSON.stringify(config))
    return file
  }
  const kubeconfig = await kubeconfigOf('mintonce', 'mintonce-logins')
  const access = await openKubeconfig({ path: kubeconfig })
  return {
    ...aggregated,
    kubeconfig,
    kubeconfigOf,
    admin: adminOf(plane.adminFetch),
    /** mintonce, as an administrator calls it. */
    mintonce: createClient({ baseUrl: KUBE_ORIGIN, fetch: plane.adminFetch, group: GROUP }),
    asHelper: (request: Request) => access.fetch(request),
    /** Every password that an application was given, and everything that in-process helpers have logged. */
    passwords: new Set<string>(),
    logged: [] as string[],
  }
}

export const accountSecret = (name: string, deliverTo?: string) => ({
  type: 'kubernetes.io/basic-auth',
  metadata: {
    name: `${name}.account`,
    labels: { 'credentials.cozystack.io/account': 'true', 'cnpg.io/reload': 'true' },
    annotations: {
      'credentials.cozystack.io/format': 'scram-sha-256',
      ...(deliverTo && { [DELIVER_TO]: deliverTo }),
    },
  },
  stringData: { username: name },
})

export const READS_SECRET = {
  containers: [{ name: 'app', image: 'app', envFrom: [{ secretRef: { name: 'orders' } }] }],
}

let count = 0

interface ShopOptions {
  readonly accounts?: readonly string[]
  /** The users that the engine has. The default is the accounts. */
  readonly roles?: readonly string[]
  readonly spec?: object
  /** False: the accounts are left to the test. */
  readonly hasAccounts?: boolean
}

export type Shop = Awaited<ReturnType<typeof openShop>>

/** The Login "orders" and its application in one new namespace, and the accounts in another. */
export async function openShop(
  place: Place,
  { accounts = ['a', 'b'], roles: users = accounts, spec = {}, hasAccounts = true }: ShopOptions = {},
) {
  const { admin } = place
  const namespace = `shop-${++count}`
  const db = `db-${count}`
  const paths = {
    login: `/apis/${API_VERSION}/namespaces/${namespace}/logins/orders`,
    secret: `/api/v1/namespaces/${namespace}/secrets/orders`,
    deployment: `/apis/apps/v1/namespaces/${namespace}/deployments/orders`,
    pods: `/api/v1/namespaces/${namespace}/pods`,
    accounts: `/api/v1/namespaces/${db}/secrets`,
    cluster: `/apis/postgresql.cnpg.io/v1/namespaces/${db}/clusters/orders`,
  }
  const createAt = (path: string, object: object) => admin.create(path.replace(/\/orders$/, ''), object)
  const metadata = { name: 'orders' }
  for (const name of [namespace, db]) await admin.create('/api/v1/namespaces', { metadata: { name } })
  await admin.create(`/api/v1/namespaces/${namespace}/serviceaccounts`, { metadata: { name: 'app' } })
  const addAccount = (name: string) =>
    admin.create(paths.accounts, accountSecret(name, `${namespace}/orders`))
  for (const name of hasAccounts ? accounts : []) await addAccount(name)
  const roles = users.map((name) => ({ name, login: true, passwordSecret: { name: `${name}.account` } }))
  await createAt(paths.cluster, {
    apiVersion: 'postgresql.cnpg.io/v1',
    kind: 'Cluster',
    metadata,
    spec: { managed: { roles } },
  })
  const labels = { app: 'orders' }
  const template = { metadata: { labels }, spec: READS_SECRET }
  await createAt(paths.deployment, {
    metadata,
    spec: { replicas: 0, selector: { matchLabels: labels }, template },
  })
  const createLogin = () =>
    createAt(paths.login, {
      apiVersion: API_VERSION,
      kind: 'Login',
      metadata,
      spec: { credentials: { namespace: db, names: accounts }, ...spec },
    })
  await createLogin()

  /** The verifiers that the engine has, and the logins with which the running pods have started. */
  const applied = new Map<string, string>()
  const pods = new Map<string, { login: Anything; restart: string | undefined }>()
  const verdicts = new Map<string, boolean>()
  const controls = { isEngineOn: true, isRolloutOn: true, clockAheadMs: 0 }
  let [podCount, reported] = [0, '']

  async function delivered(): Promise<{ username: string; password: string } | undefined> {
    const { data } = (await admin.find(paths.secret)) ?? {}
    if (data?.password) place.passwords.add(decode(data.password))
    return data && { username: decode(data.username), password: decode(data.password) }
  }

  function works(login: Anything): boolean {
    const stored = applied.get(login?.username)
    const key = `${stored} ${login?.password}`
    if (!verdicts.has(key)) verdicts.set(key, stored !== undefined && accepts(stored, login.password))
    return verdicts.get(key) === true
  }

  async function applyPasswords({ reports = true } = {}): Promise<void> {
    const secrets = (await admin.get(paths.accounts)).items.filter(({ data }: Anything) => data.password)
    for (const { data } of secrets) applied.set(decode(data.username), decode(data.password))
    const passwordStatus = Object.fromEntries(
      secrets.map(({ data, metadata }: Anything) => [
        decode(data.username),
        { resourceVersion: metadata.resourceVersion },
      ]),
    )
    if (!reports || JSON.stringify(passwordStatus) === reported) return
    reported = JSON.stringify(passwordStatus)
    await admin.change(paths.cluster, (cluster) =>
      Object.assign(cluster, { status: { managedRolesStatus: { passwordStatus } } }),
    )
  }

  /** `more` is merged into the pod's metadata. */
  async function startPod(name: string, more: Anything = {}): Promise<void> {
    const spec = { ...READS_SECRET, serviceAccountName: 'app' }
    await admin.create(paths.pods, { metadata: { name, ...more }, spec })
    pods.set(name, { login: await delivered(), restart: more.annotations?.[RESTART] })
    const containerStatuses = [
      { name: 'app', image: 'app', imageID: '', ready: true, restartCount: 0, state: { running: {} } },
    ]
    await admin.change(`${paths.pods}/${name}/status`, (pod) =>
      Object.assign(pod, { status: { phase: 'Running', containerStatuses } }),
    )
  }

  async function stopPod(name: string): Promise<void> {
    pods.delete(name)
    await admin.remove(`${paths.pods}/${name}`)
  }

  /** One step of the Deployment's rollout: a new pod starts, or else the old one ends. */
  async function roll(): Promise<void> {
    if (!(await delivered())) return
    const {
      metadata: { uid },
      spec,
    } = await admin.get(paths.deployment)
    const { annotations } = spec.template.metadata
    const ownerReferences = [
      { apiVersion: 'apps/v1', kind: 'Deployment', name: 'orders', uid, controller: true },
    ]
    const own = [...pods].filter(([name]) => name.startsWith('orders-'))
    const [old] = own.find(([, { restart }]) => restart !== annotations?.[RESTART]) ?? []
    if (!own.some(([, { restart }]) => restart === annotations?.[RESTART]))
      await startPod(`orders-${++podCount}`, { annotations, ownerReferences })
    else if (old) await stopPod(old)
  }

  const credential = async (name: string) =>
    admin.get(`/apis/${GROUP}/v1alpha1/namespaces/${db}/credentials/${name}`)
  let turn: Promise<unknown> = Promise.resolve()
  const inTurn = <T>(work: () => Promise<T>): Promise<T> => {
    const result = turn.then(work)
    turn = result.catch(() => undefined)
    return result
  }
  return {
    namespace,
    db,
    paths,
    controls,
    addAccount,
    createLogin,
    createSecret: (secret: object) => createAt(paths.secret, { metadata, ...secret }),
    delivered,
    works,
    startPod,
    stopPod,
    credential,
    login: () => admin.get(paths.login),
    edit: (change: object) => admin.change(paths.login, (login) => Object.assign(login.spec, change)),
    restartId: async () => (await admin.get(paths.deployment)).spec.template.metadata.annotations?.[RESTART],
    origins: () => Promise.all(accounts.map(async (name) => (await credential(name)).status.password.origin)),
    async mints(): Promise<number> {
      const histories = await Promise.all(
        accounts.map(async (name) => (await credential(name)).status.history),
      )
      return histories.flat().filter(({ operation }) => operation === 'Mint').length
    },
    events: async (): Promise<readonly Anything[]> =>
      (
        await admin.get(
          `/apis/events.k8s.io/v1/namespaces/${namespace}/events?fieldSelector=regarding.kind=Login`,
        )
      ).items.toSorted((x: Anything, y: Anything) => x.metadata.resourceVersion - y.metadata.resourceVersion),
    /** Lets the engine and the rollout take one step. */
    tick: () =>
      inTurn(async () => {
        if (controls.isEngineOn) await applyPasswords()
        if (controls.isRolloutOn) await roll()
      }),
    /** The engine applies what is stored now. Returns who cannot log in then: the Secret, or pods. */
    lockedOut: (options?: { reports: boolean }) =>
      inTurn(async () => {
        // If the Secret changes meanwhile, its old password may rightly be gone.
        const before = await delivered()
        await applyPasswords(options)
        const secret = (await delivered())?.password === before?.password && before
        const holders = [...pods].map(([name, { login }]) => [name, login])
        return [...(secret ? [['the Secret', secret]] : []), ...holders]
          .filter(([, login]) => !works(login))
          .map(([name]) => name)
      }),
  }
}

/** Skips the clock to the end of the shortest wait, and lets the engine and the rollout take one step. */
export async function moveOn(shop: Shop, states: readonly State[]): Promise<void> {
  const ends = states.flatMap(({ reason, until }) => (until && reason !== 'Delivered' ? [until] : []))
  if (ends.length > 0) {
    const aheadMs = Math.min(...ends) - Date.now()
    shop.controls.clockAheadMs = Math.max(shop.controls.clockAheadMs, aheadMs)
  }
  await shop.tick()
}

export type Helper = ReturnType<typeof createLoginController>

/**
 * A helper in this process, for one Login, on a clock that skips every wait. `around` sees each of its calls.
 * A new one is a restarted process: it remembers nothing. With a `signal`, it watches large namespaces until that fires.
 */
export function createLoginController(
  place: Place,
  shop: Shop,
  around = (call: () => Promise<Response>, _request: Request) => call(),
  signal?: AbortSignal,
) {
  const memory: Memory = {}
  const writes: string[] = []
  const now = () => Date.now() + shop.controls.clockAheadMs
  const fetch: Fetch = (request) => {
    const { pathname, search } = new URL(request.url)
    if (request.method !== 'GET' && !search.includes('dryRun')) writes.push(`${request.method} ${pathname}`)
    return around(() => place.asHelper(request), request)
  }
  const services = {
    now,
    log: createLog('debug', now, (line) => place.logged.push(line)),
    cluster: createCluster(fetch, signal && { signal }),
    mintonce: createClient({ baseUrl: KUBE_ORIGIN, fetch, group: GROUP }),
    consent: 'annotation',
    controllerId: `helper-${++count}`,
    onDelivery: () => undefined,
  } as const
  const pass = async () => (await reconcileLogin(services, await shop.login(), memory)) as State

  /** Makes passes until one ends with one of these reasons. Throws if none does. */
  async function until(reason: State['reason'] = 'Delivered', or = reason): Promise<State> {
    const states = []
    while (states.length < MAX_PASSES) {
      const state = await pass()
      if (state.reason === reason || state.reason === or) return state
      states.push(`${state.reason}: ${state.message}`)
      await moveOn(shop, [state])
    }
    throw new Error(`no pass ended with ${reason}:\n${states.join('\n')}`)
  }

  /** Makes five passes, and returns the reasons with which they ended. */
  async function idle(): Promise<readonly string[]> {
    const reasons = new Set<string>()
    for (let round = 0; round < 5; round += 1) {
      reasons.add((await pass()).reason)
      await shop.tick()
    }
    return [...reasons]
  }
  return { pass, until, idle, writes, services, fetch }
}

/** A shop whose application is running with its first password. */
export async function runningShop(place: Place, options?: ShopOptions) {
  const shop = await openShop(place, options)
  const helper = createLoginController(place, shop)
  await helper.until()
  await shop.tick()
  return { shop, helper }
}
