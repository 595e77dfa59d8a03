/** A model of the application's namespace: a Login, its Secret, a Deployment and pods, on a clock that the test moves. */
import { isDeepStrictEqual } from 'node:util'
import { CallError } from '../../../../../controllers/k8s/call-error.ts'
import type { LoginCluster } from '../../../../../controllers/logins/cluster.ts'
import type { Consumer } from '../../../../../controllers/logins/consumers/consumers.ts'
import { PASSWORD_MANAGER } from '../../../../../controllers/logins/consumers/old-pods.ts'
import type { UserCredentials } from '../../../../../controllers/logins/secret/user-credentials.ts'
import type { Minted } from '../../../../../src/client/client.ts'
import type { Log } from '../../../../../src/core/deps.ts'
import { decodeData } from '../../../../../src/core/text.ts'
import type { Login, LoginSpec } from '../../../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../../../src/k8s/objects.ts'
import { seeded } from '../../../../support/fuzz/http.ts'
import { createDatabase, type EngineSetup } from './database.ts'

export interface Setup extends EngineSetup {
  readonly accounts?: readonly string[]
  readonly spec?: Partial<LoginSpec>
  /** The namespace is so large that the helper watches it. The watch of pods is often behind. */
  readonly isWatched?: boolean
}

interface Pod extends Consumer {
  /** What it has read from the Secret. */
  pair: UserCredentials
}

const USES = { variables: [['username', 'password']], files: [], fixedFiles: [] }

export class World {
  now = Date.parse('2030-01-01T00:10:00Z')
  login: Login
  secret: Secret | undefined
  /** Every version of the Secret that a helper has written. */
  readonly backups: Secret[] = []
  /** Each function restores one account Secret. */
  readonly accountBackups: (() => Promise<void>)[] = []
  pods: Pod[] = []
  isRolloutStuck = false
  isEngineStopped = false
  /** A webhook refuses every write of the Secret. */
  isSecretRefused = false
  /** An accident has struck during a rotation. docs/reference/rotation.md says that old pods may then lose their login early. */
  mayLockOut = false
  /** A webhook refuses every restart of the Deployment. */
  isRestartRefused = false

  /** What has happened, for the message of a failure. */
  readonly history: string[] = []
  /** Every status, Event and log line, and the metadata of every Secret. */
  readonly published: string[] = []
  /** The passwords that the helpers have minted, and those that they have delivered. */
  readonly minted: Minted['status'][] = []
  readonly delivered: UserCredentials[] = []
  readonly log: Log = (...line) => void this.published.push(JSON.stringify(line))
  readonly database: ReturnType<typeof createDatabase>

  readonly #isEngineSilent: boolean
  readonly #isWatched: boolean
  /** The pods at their last change, and the pods that the watch has shown. */
  #changedPods = { pods: [] as readonly Pod[], version: '0' }
  #watchedPods = this.#changedPods
  readonly #createdAt = this.now
  #template: Record<string, string> = {}
  #counter = 0

  constructor({ accounts = ['a', 'b'], spec, isWatched = false, ...engine }: Setup = {}) {
    const random = seeded(1)
    const randomBytes = (length: number) => Uint8Array.from({ length }, () => random() * 256)
    this.database = createDatabase({ now: () => this.now, randomBytes, log: this.log }, engine)
    this.#isEngineSilent = engine.isEngineSilent ?? false
    this.#isWatched = isWatched
    this.login = {
      metadata: { namespace: 'shop', name: 'orders', uid: 'uid', generation: 1, resourceVersion: '0' },
      spec: { credentials: { namespace: 'db', names: accounts }, ...spec },
    }
  }

  /** A new value for a version or a name. */
  unique(): string {
    return String(++this.#counter)
  }

  /** The login that the Secret holds. */
  get pair(): UserCredentials | undefined {
    const [username, password] = ['username', 'password'].map((key) => decodeData(this.secret?.data?.[key]))
    return username && password ? { username, password } : undefined
  }

  edit(change: Partial<LoginSpec>): void {
    const { metadata, spec } = this.login
    this.login = {
      ...this.login,
      metadata: { ...metadata, generation: metadata.generation + 1, resourceVersion: this.unique() },
      spec: { ...spec, ...change },
    }
  }

  requestRotation(): void {
    this.edit({ rotation: { ...this.login.spec.rotation, request: this.unique() } })
  }

  /** What `mintonce rotate --leaked` does before its request. */
  async revokeAccounts(): Promise<void> {
    this.history.push('an administrator revokes every account')
    const { active = [], retiring = [], delivering = [] } = this.login.status ?? {}
    const recorded = [active, retiring, delivering].flat().map(({ name }) => name)
    for (const name of new Set([...recorded, ...this.login.spec.credentials.names]))
      await this.database.asAdministrator.revoke({ namespace: 'db', name })
  }

  async backUpAccounts(): Promise<void> {
    for (const name of this.login.spec.credentials.names) {
      const restore = await this.database.backUp(name)
      this.accountBackups.push(() => {
        this.history.push(`the account Secret of ${name} is restored`)
        // A restore invalidates the pods' password, and the controller cannot tell which one they have.
        this.mayLockOut = true
        return restore()
      })
    }
  }

  /** Returns the function with which a GitOps tool reverts the request, or removes it if there was none. */
  requestOutsideGit(): () => void {
    const { rotation = {} } = this.login.spec
    this.history.push('a rotation is requested outside Git')
    this.requestRotation()
    return () => {
      this.history.push('the request is reverted')
      this.edit({ rotation })
    }
  }

  putSecret(secret: Secret): Secret {
    this.secret = { ...secret, metadata: { ...secret.metadata, resourceVersion: this.unique() } }
    return this.secret
  }

  wait(milliseconds: number): void {
    if (this.#isEngineSilent) this.database.apply()
    const { pair } = this
    // Without restarts, the application rereads a mounted file.
    if (this.login.spec.restart === false && pair) for (const pod of this.pods) pod.pair = pair
    this.now += milliseconds
  }

  runEngine(): void {
    if (!this.isEngineStopped) this.database.apply()
  }

  /** One step of the rollout: a new pod starts, or else an old one ends. */
  roll(): void {
    if (this.isRolloutStuck) return
    const own = this.pods.filter(({ controller }) => controller)
    const isCurrent = ({ annotations }: Pod) => JSON.stringify(annotations) === JSON.stringify(this.#template)
    const old = own.find((pod) => !isCurrent(pod))
    if (own.some(isCurrent)) this.pods = this.pods.filter((pod) => pod !== old)
    else this.startPod({ controller: 'deployment/orders', annotations: this.#template })
  }

  /** Starts a bare pod, unless `more` names a controller. No pod starts without the Secret. */
  startPod(more: Partial<Consumer> = {}): void {
    const { pair } = this
    const pod = { kind: 'pod', name: `orders-${this.unique()}`, annotations: {}, hasStarted: true } as const
    if (pair)
      this.pods.push({
        ...pod,
        uses: USES,
        reads: [{ keys: USES.variables.flat() }],
        createdAt: this.#timestamp(),
        pair,
        ...more,
      })
  }

  catchUpWatch(): void {
    this.#notePods()
    this.#watchedPods = this.#changedPods
  }

  #notePods(): void {
    if (isDeepStrictEqual(this.pods, this.#changedPods.pods)) return
    this.#changedPods = { pods: [...this.pods], version: this.unique() }
  }

  #consumers(pods: readonly Pod[]): readonly Consumer[] {
    const deployment = { kind: 'deployment', name: 'orders', createdAt: this.#createdAt, uses: USES }
    return [...pods.map(({ pair: _pair, ...pod }) => pod), { ...deployment, annotations: this.#template }]
  }

  /** The API server rounds its times down to seconds. */
  #timestamp(): number {
    return this.now - (this.now % 1000)
  }

  /** The API server, as the helper sees it. */
  readonly cluster: LoginCluster = {
    listLogins: async () => [this.login],
    getLogin: async () => this.login,
    getSecret: async () => this.secret,
    findAdminSecretUses: async () => [],
    setStatus: async ({ metadata }, status) => {
      const text = JSON.stringify(status)
      this.published.push(text)
      if (metadata.resourceVersion !== this.login.metadata.resourceVersion)
        throw new CallError('conflict', 409)
      const resourceVersion = this.unique()
      this.login = { ...this.login, metadata: { ...metadata, resourceVersion }, status: JSON.parse(text) }
      return this.login
    },
    writeSecret: async (secret, before, { isDryRun = false, hasNewPassword = false } = {}) => {
      this.published.push(JSON.stringify(secret.metadata))
      if (this.isSecretRefused) throw new CallError('a webhook denied the request', 403)
      if (before && !this.secret) throw new CallError('not found', 404)
      if (secret.metadata?.resourceVersion !== this.secret?.metadata?.resourceVersion)
        throw new CallError('conflict', 409)
      if (isDryRun) return
      const managedFields = hasNewPassword
        ? [{ manager: PASSWORD_MANAGER, time: new Date(this.#timestamp()).toISOString() }]
        : (this.secret?.metadata?.managedFields ?? [])
      this.backups.push(this.putSecret({ ...secret, metadata: { ...secret.metadata, managedFields } }))
      if (hasNewPassword && this.pair) this.delivered.push(this.pair)
    },
    findConsumers: async () => this.#consumers(this.pods),
    findWatchedConsumers: async () => {
      const { pods, version } = this.#watchedPods
      return this.#isWatched ? { consumers: this.#consumers(pods), podsVersion: version } : undefined
    },
    readPodsVersion: async () => {
      this.#notePods()
      return this.unique()
    },
    setRestartAt: () => Promise.reject(new Error('the simulation has no Argo Rollouts')),
    annotatePods: async (_namespace, _workload, annotations, { isDryRun = false } = {}) => {
      if (this.isRestartRefused) throw new CallError('a webhook denied the request', 422)
      if (!isDryRun) this.#template = { ...this.#template, ...annotations }
    },
    createEvent: async (event) => void this.published.push(JSON.stringify(event)),
  }
}
