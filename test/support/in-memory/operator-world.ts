/** One AccountSet, with a Kubernetes API and a database in memory. */
import { isDeepStrictEqual } from 'node:util'
import type { Database, ReconcileOptions } from '../../../controllers/databases/database.ts'
import type { DesiredUser, DualPassword } from '../../../controllers/databases/desired-user.ts'
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import type { Converged, ServerProblem, UserResult } from '../../../controllers/databases/results.ts'
import { CallError } from '../../../controllers/k8s/call-error.ts'
import { summarizeSecret } from '../../../controllers/operator/kubernetes/account-secret.ts'
import type { OperatorCluster } from '../../../controllers/operator/kubernetes/cluster.ts'
import { createDatabaseCache } from '../../../controllers/operator/reconcile/database-cache.ts'
import type { Watched } from '../../../controllers/operator/reconcile/observe.ts'
import { reconcileAccountSet } from '../../../controllers/operator/reconcile/reconcile.ts'
import type { OperatorServices } from '../../../controllers/operator/reconcile/services.ts'
import { encodeData, toTimestamp } from '../../../src/core/text.ts'
import { FORMAT } from '../../../src/credentials/secret/ownership.ts'
import { addEntry, readRecord, writeRecord } from '../../../src/credentials/secret/record.ts'
import { valueId } from '../../../src/credentials/secret/value-location.ts'
import type { AccountSet, AccountSpec } from '../../../src/k8s/crds/account-set.ts'
import { fullName } from '../../../src/k8s/crds/login.ts'
import type { KubeEvent } from '../../../src/k8s/objects.ts'
import { type Anything, decode } from '../kube.ts'

export const WEB = { name: 'web', role: 'app', deliverTo: 'shop/orders' }
export const JANE = { name: 'jane', memberOf: ['readers'], maxTTL: '1h' }
export const RESYNC_MS = 30_000

export const secretWith = (name: string, values: Readonly<Record<string, string>>): Anything => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: { namespace: 'db', name },
  data: Object.fromEntries(Object.entries(values).map(([key, value]) => [key, encodeData(value)])),
})

const versionsOf = ({ accounts }: DualPassword) =>
  new Map(accounts.map(({ credential, secretVersion }) => [credential, { secretVersion }]))

function createServer(now: () => number) {
  const server = {
    passwords: new Map<string, DesiredUser['password']>(),
    /** What the results say besides the state, by user. */
    remarks: new Map<string, Partial<UserResult>>(),
    problem: undefined as ServerProblem | undefined,
    /** What the ownership markers record. Undefined if no user has a password. */
    inheritsTls: undefined as boolean | undefined,
    cannotRevoke: undefined as string | undefined,
    opened: [] as Endpoint[],
    closed: 0,
    asked: [] as readonly DesiredUser[],
    owner: '',
    lacksDatabase: undefined as string | undefined,
    databaseState: undefined as Converged['databaseState'],
    usersWithGrant: undefined as Converged['usersWithGrant'],
    options: undefined as ReconcileOptions | undefined,
    beforeConverge: async (_endpoint: Endpoint): Promise<unknown> => undefined,
  }

  async function convergeUser(user: DesiredUser): Promise<UserResult> {
    const { username } = user
    const isHeld = isDeepStrictEqual(server.passwords.get(username), user.password)
    const current = isHeld ? user : await user.reread().catch(() => undefined)
    if (!current)
      return {
        username,
        secretVersion: user.secretVersion,
        state: 'Pending',
        message: 'cannot read its Secret',
      }
    const remark = server.remarks.get(username)
    const leavesAlone =
      remark?.state || (current.password.is === 'notIssued' && server.passwords.has(username))
    if (!leavesAlone) server.passwords.set(username, current.password)
    const sessions = { count: 0, addresses: [], checkedAt: new Date(now()).toISOString() }
    return {
      username,
      secretVersion: current.secretVersion,
      state: 'Applied',
      ...(user.countsSessions && { sessions }),
      ...(current.password.is === 'dual' && { accounts: versionsOf(current.password) }),
      ...remark,
    }
  }

  function openDatabase(endpoint: Endpoint): Database {
    server.opened.push(endpoint)
    return {
      async converge(owner, users, teams = [], options) {
        Object.assign(server, { owner, asked: users, options })
        await server.beforeConverge(endpoint)
        if (server.problem) return { problem: server.problem }
        const { cannotRevoke, lacksDatabase, databaseState, usersWithGrant } = server
        const results = await Promise.all(
          users.map(async (user) => ({
            ...(await convergeUser(user)),
            ...(user.identity && { identity: user.identity }),
          })),
        )
        const ofTeams = new Map(teams.map(({ name }) => [name, { state: 'Applied' as const }]))
        return { results, teams: ofTeams, cannotRevoke, lacksDatabase, databaseState, usersWithGrant }
      },
      findOpenPeople: async () => [],
      findInheritedTls: async () =>
        server.problem ? { problem: server.problem } : { inheritsTls: server.inheritsTls },
      hasDatabase: async () => false,
      close: async () => void server.closed++,
    }
  }
  return { server, openDatabase }
}

export type World = ReturnType<typeof createWorld>

/** With `otherDatabase`, the operator uses that in place of `server`. */
export function createWorld(
  accounts: readonly AccountSpec[],
  name = 'orders',
  otherDatabase?: OperatorServices['openDatabase'],
) {
  const clock = { aheadMs: 0 }
  const now = () => Date.now() + clock.aheadMs
  const { server, openDatabase } = createServer(now)
  const secrets = new Map<string, Anything>()
  /** The accounts that each Login uses, by its NAMESPACE/NAME. */
  const logins = new Map<string, readonly string[]>()
  const calls: string[] = []
  const events: KubeEvent[] = []
  const logged: unknown[] = []
  const hooks = {
    /** Runs before each call. It may throw. */
    beforeCall: (_call: string): unknown => undefined,
    onChange: (_type: string, _object: Anything): unknown => undefined,
  }
  const identity = { clusterId: 'blue' as string | undefined }
  let version = 0
  let set: Anything = {
    metadata: {
      namespace: 'db',
      name,
      uid: 'uid',
      generation: 1,
      resourceVersion: '0',
      labels: { team: 'shop' },
    },
    spec: {
      server: { engine: 'postgresql', adminSecret: 'admin', host: 'pg.db.svc', database: 'app' },
      accounts,
    },
  }

  function store(secret: Anything): Anything {
    const metadata = { uid: `uid-${version}`, ...secret.metadata, resourceVersion: `${++version}` }
    secrets.set(metadata.name, { ...secret, metadata })
    hooks.onChange('MODIFIED', secrets.get(metadata.name))
    return secrets.get(metadata.name)
  }
  function remove(secret: Anything): void {
    secrets.delete(secret.metadata.name)
    hooks.onChange('DELETED', secret)
  }
  function storeSet(changes: object, generation: number): AccountSet {
    set = { ...set, ...changes, metadata: { ...set.metadata, generation, resourceVersion: `${++version}` } }
    hooks.onChange('MODIFIED', set)
    return set
  }
  function recordCall(call: string): void {
    calls.push(call)
    hooks.beforeCall(call)
  }
  function expectVersion(object: Anything, expected: string | undefined): void {
    if (object?.metadata.resourceVersion !== expected) throw new CallError('conflict', 409)
  }
  /** By content, because tests also change Secrets in place. */
  const summaries = new Map<string, ReturnType<typeof summarizeSecret>>()
  const summarize = (secret: Anything) =>
    summaries.getOrInsertComputed(JSON.stringify(secret), () => summarizeSecret(secret))
  const labelled = () => [...secrets.values()].map(summarize).filter((secret) => secret.set === name)

  const cluster: OperatorCluster = {
    getId: async () => identity.clusterId,
    async getSet() {
      recordCall('get set')
      return set
    },
    async setStatus({ metadata }, status) {
      recordCall('write status')
      expectVersion(set, metadata.resourceVersion)
      return storeSet({ status: JSON.parse(JSON.stringify(status)) }, metadata.generation)
    },
    async getLoginAccounts(login) {
      recordCall(`get Login ${fullName(login)}`)
      return logins.get(fullName(login))?.map((account) => ({ namespace: 'db', name: `${name}.${account}` }))
    },
    async getSecret({ name }) {
      recordCall(`get ${name}`)
      return secrets.get(name)
    },
    async listSecrets() {
      recordCall('list')
      return labelled().filter(({ team }) => team === undefined)
    },
    async listTeamSecrets() {
      recordCall('list teams')
      return labelled().filter(({ team }) => team !== undefined)
    },
    async writeSecret(secret) {
      recordCall(`write ${secret.metadata.name}`)
      expectVersion(secrets.get(secret.metadata.name), secret.metadata.resourceVersion)
      return store(secret)
    },
    async deleteSecret({ credential, version }) {
      recordCall(`delete ${credential}.account`)
      const secret = secrets.get(`${credential}.account`)
      if (!secret) return
      expectVersion(secret, version)
      remove(secret)
    },
    async createEvent(event) {
      recordCall('write event')
      events.push(event)
    },
  }
  store(secretWith('admin', { username: 'admin', password: 'admin-password' }))

  const services: OperatorServices = {
    now,
    log: (...line) => void logged.push(line),
    cluster,
    openDatabase: otherDatabase ?? openDatabase,
    findUsernameProblem: (_engine, username) => (username.startsWith('pg_') ? 'is reserved' : undefined),
    instance: 'test',
    resyncMs: RESYNC_MS,
  }
  const watched = (): Watched => ({ set, secrets: labelled() })

  /** Each one is another process. A pass returns its calls to Kubernetes. */
  function startProcess() {
    const memory = { databaseCache: createDatabaseCache(services), retries: 0 }
    return async (seen = watched()): Promise<readonly string[]> => {
      calls.length = 0
      await reconcileAccountSet(services, seen, memory)
      return [...calls]
    }
  }

  const secret = (account: string): Anything => secrets.get(`${name}.${account}.account`)

  /** Writes as the function does. Returns the stored value. */
  function issue(
    operation: 'Mint' | 'Revoke',
    account: string,
    more = {},
    value = `verifier-${version}`,
  ): string {
    const { metadata, data, ...rest } = secret(account)
    const wrote = {
      id: valueId(value),
      format: metadata.annotations[FORMAT],
      key: 'password',
      username: decode(data.username),
    }
    const entry: Anything = { operation, at: toTimestamp(now()), by: 'jane', wrote, ...more }
    const history = addEntry(readRecord(metadata.annotations)?.history ?? [], entry)
    const record = writeRecord({ origin: operation === 'Mint' ? 'Minted' : 'Revoked', history })
    store({
      ...rest,
      metadata: { ...metadata, annotations: { ...metadata.annotations, ...record } },
      data: { ...data, password: encodeData(value) },
    })
    return value
  }

  return {
    clock,
    identity,
    server,
    secrets,
    logins,
    events,
    logged,
    hooks,
    calls,
    services,
    store,
    remove,
    secret,
    watched,
    startProcess,
    reconcile: startProcess(),
    set: (): AccountSet => set,
    mint: (account: string, more?: object, verifier?: string) => issue('Mint', account, more, verifier),
    revoke: (account: string, more?: object) => issue('Revoke', account, more),
    retire: (account: string) => issue('Revoke', account, { isRetirement: true }),
    edit: (changes: object) => storeSet({ spec: { ...set.spec, ...changes } }, set.metadata.generation + 1),
    annotate(annotations: object): void {
      set = { ...set, metadata: { ...set.metadata, annotations } }
      storeSet({}, set.metadata.generation)
    },
    ready: () => set.status?.conditions[0],
    user: (account: string) =>
      set.status?.users.find(({ credential }: Anything) => credential === `${name}.${account}`),
    /** Whether each user is notIssued, live or revoked in the database. */
    held: () => Object.fromEntries([...server.passwords].map(([user, { is }]) => [user, is])),
  }
}

/** After the first pass. */
export async function readyWorld(accounts: readonly AccountSpec[]): Promise<World> {
  const world = createWorld(accounts)
  await world.reconcile()
  world.events.length = 0
  return world
}
