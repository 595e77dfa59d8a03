import { readFileSync } from 'node:fs'
import { expect } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { ExecInPod } from '../../../cli/conversion/conversion-kube.ts'
import { createConversionKube } from '../../../cli/conversion/conversion-kube.ts'
import { type FileDefinition, kindsToConvert } from '../../../cli/conversion/definitions.ts'
import { hook } from '../../../cli/conversion/hook.ts'
import { type JobOptions, runConversionJob } from '../../../cli/conversion/job.ts'
import type { JobServices } from '../../../cli/conversion/services.ts'
import { createSandbox } from '../../../cli/sandbox/sandbox.ts'
import { noMetrics } from '../../../src/core/deps.ts'
import { isObject } from '../../../src/core/json.ts'
import { ok } from '../../../src/core/result.ts'
import { encodeData } from '../../../src/core/text.ts'
import { createKube } from '../../../src/k8s/adapter.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import { releaseOf } from '../../contract/tenant.ts'
import { exampleDefinitions } from '../backends/manifests.ts'
import { type Anything, adminOf, decode } from '../kube.ts'
import { newChartRevision, revisionSecret } from '../samples/helm-revision.ts'
import { wiringOf } from '../samples/wiring.ts'
import { type FakeEngine, nativeHash, primaryPod, runClient, setHash } from './fake-mariadb.ts'

export const PLATFORM = 'cozy-system'
export const TENANT = 'tenant-acme'
export const NEIGHBOUR = 'tenant-umbrella'
export const STARTED_AT = '2026-10-02T09:14:07Z'
export const [ORDERS, SHOP, EVENTS] = ['postgres-orders', 'mariadb-shop', 'clickhouse-events'] as const

const FLUX = '/apis/helm.toolkit.fluxcd.io/v2'
export const RELEASES = `${FLUX}/namespaces/${TENANT}/helmreleases`
export const SECRETS = `/api/v1/namespaces/${TENANT}/secrets`
export const RECORD = `/api/v1/namespaces/${PLATFORM}/configmaps/credential-conversion`

export const HISTORY = 'credentials.cozystack.io/history'
export const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration'
export const TENANT_READABLE = { metadata: { labels: { 'internal.cozystack.io/tenantresource': 'true' } } }

export const FILES: readonly FileDefinition[] = exampleDefinitions().map((definition: Anything) => ({
  file: `${definition.metadata.name}.yaml`,
  definition,
}))

export const OPTIONS: JobOptions = {
  files: [],
  hosts: [],
  namespace: undefined,
  dryRun: false,
  concurrency: 4,
  timeoutMs: 60_000,
  signal: new AbortController().signal,
}

/** Applies a JSON merge patch (RFC 7386) to a copy: `null` deletes. */
export function merged(object: Anything, patch: unknown): Anything {
  if (!isObject(patch)) return patch
  const result = { ...object }
  for (const [key, value] of Object.entries(patch)) {
    if (value === null) delete result[key]
    else result[key] = merged(result[key], value)
  }
  return result
}

const mapValues = <T>(object: object, map: (value: Anything) => T): Record<string, T> =>
  Object.fromEntries(Object.entries(object).map(([key, value]) => [key, map(value)]))

const MANIFESTS = [
  ...[PLATFORM, TENANT, NEIGHBOUR].map((name) => ({
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name },
  })),
  ...FILES.map(({ definition }) => merged(definition, { spec: { credentials: null } })),
  ...['hook', 'job']
    .map((part) =>
      readFileSync(new URL(`../../../deploy/convert/${part}/rbac.yaml`, import.meta.url), 'utf8'),
    )
    .flatMap((text) => parseAllDocuments(text.replaceAll('namespace: mintonce', `namespace: ${PLATFORM}`)))
    .map((document) => document.toJS())
    .filter(({ kind }) => kind !== 'ServiceAccount'),
]

export const LOSE_RESPONSE = Symbol('the server carries out the call, and then the connection breaks')

type Part = 'hook' | 'job'
type RunOptions = Partial<JobOptions & Pick<JobServices, 'exec' | 'kube'>>

export interface InstallOptions {
  readonly namespace?: string
  /** By default, one user for each password except `root` and `backup`. */
  readonly values?: object
  readonly spec?: object
  /** A merge patch for the legacy Secret, or false for none. */
  readonly legacy?: false | object
}

/**
 * A sandbox before its conversion, with a fake clock, Flux and engines. Both commands run with the roles that
 * we ship. Flux works whenever the job waits.
 */
export class Cluster {
  now = Date.parse(STARTED_AT)
  /** The chart version that Flux installs. */
  chartVersion = '1.0.0'
  /** The definitions that the hook reads and the switch applies. */
  files = FILES
  /** Releases that Flux ignores. */
  readonly stuck = new Set<string>()
  readonly engines: Record<string, FakeEngine> = {}
  readonly logged: Anything[] = []
  /** Each is `METHOD path body`, `exec pod input` or `wait milliseconds`. */
  readonly calls: string[] = []
  readonly deps = {
    now: () => this.now,
    randomBytes: (length: number) => crypto.getRandomValues(new Uint8Array(length)),
    log: (_level: string, event: string, fields: object) => void this.logged.push({ event, ...fields }),
  }
  readonly sandbox = createSandbox({ ...this.deps, manifests: MANIFESTS })
  readonly admin = adminOf(this.sandbox.admin)
  readonly #traps: { call: RegExp; action: (count: number) => unknown; times: number; count: number }[] = []

  /**
   * In the next run, calls `action` before a matching call, which the run must make. The action may return
   * a `Response` to use instead, or `LOSE_RESPONSE`.
   */
  before(call: RegExp, action: (count: number) => unknown, times = 1): void {
    this.#traps.push({ call, action, times, count: 0 })
  }

  /** In the next run, rejects matching calls. Like a real server, it may quote a password. */
  refuse(call: RegExp, code: number, times = Infinity): void {
    const status = { kind: 'Status', code, reason: code === 409 ? 'Conflict' : '', message: 'no hunter2' }
    this.before(call, () => Response.json(status, { status: code }), times)
  }

  /** Runs a command until its nth matching call, which never happens. */
  kill(part: Part, call: RegExp, nth = 1, options: RunOptions = {}): Promise<unknown> {
    const { promise: killed, resolve } = Promise.withResolvers<void>()
    this.before(call, (count) => count >= nth && new Promise(() => resolve()), Infinity)
    return Promise.race([this[part]({ concurrency: 1, ...options }), killed])
  }

  readonly exec: ExecInPod = async ({ pod }, input) => ok(runClient(this.engines[pod.slice(0, -2)], input))

  /** The services of the next run. */
  services(part: Part): JobServices {
    const traps = this.#traps.splice(0)
    const intercept = async <T>(call: string, proceed: () => Promise<T>): Promise<T> => {
      this.calls.push(call)
      const trap = traps.find((each) => each.count < each.times && each.call.test(call))
      const answer = await trap?.action(++trap.count)
      if (answer !== LOSE_RESPONSE) return answer instanceof Response ? (answer as T) : proceed()
      await proceed()
      throw Object.assign(new Error('lost'), { code: 'ECONNRESET' })
    }
    const username = `system:serviceaccount:${PLATFORM}:mintonce-convert-${part}`
    const fetch = this.sandbox.fetchAs({ username, groups: ['system:authenticated'] })
    const send = sendOver(async (request) => {
      const call = `${request.method} ${new URL(request.url).pathname} ${await request.clone().text()}`
      return intercept(call, () => fetch(request))
    })
    // The last call of a killed run must not time out.
    const connection = { send, timeoutMs: 2 ** 30, now: this.deps.now, metrics: noMetrics }
    return {
      kube: createKube({ ...connection, reportingInstance: 'test' }),
      conversionKube: createConversionKube(connection),
      platformNamespace: PLATFORM,
      deps: this.deps,
      exec: (target, input) => intercept(`exec ${target.pod} ${input}`, () => this.exec(target, input)),
      wait: (milliseconds) =>
        intercept(`wait ${milliseconds}`, () => {
          this.now += milliseconds
          return this.flux()
        }),
    }
  }

  async #run(part: Part, given: RunOptions = {}): Promise<Anything> {
    const traps = [...this.#traps]
    const services = { ...this.services(part), ...given }
    const options = { ...OPTIONS, ...given }
    const kinds: Anything = part === 'hook' && kindsToConvert(this.files, [], ['.svc'])
    const result = await (kinds
      ? hook(services, { ...options, kinds: kinds.value })
      : runConversionJob(services, options))
    expect(
      traps.filter(({ count }) => count === 0),
      'calls that were never made',
    ).toEqual([])
    return result
  }

  hook = (options?: RunOptions) => this.#run('hook', options)
  job = (options?: RunOptions) => this.#run('job', options)
  /** Runs the hook, and returns its report of the first release. */
  hookReport = async () => (await this.hook()).releases[0]
  /** Runs the job, and returns the causes of its skips. */
  jobSkips = async (options?: RunOptions) =>
    (await this.job(options)).skipped.map(({ cause }: Anything) => cause)

  /** Deploys an application with plaintext passwords. The name starts with the kind, as in `mariadb-shop`. */
  async install(name: string, passwords: Readonly<Record<string, string>>, options: InstallOptions = {}) {
    const { root, backup, ...tenants } = passwords
    const { namespace = TENANT, values = { users: mapValues(tenants, () => ({})) }, legacy = {} } = options
    const kind = ['MariaDB', 'ClickHouse', 'Redis'].find((each) => name.startsWith(each.toLowerCase()))
    const object = releaseOf(kind ?? 'Postgres', name.replace(/^\w+-/, ''), values, {
      spec: { ...options.spec },
    })
    const release = await this.admin.create(RELEASES.replace(TENANT, namespace), object)
    const secret = { metadata: { name: `${name}-credentials` }, data: mapValues(passwords, encodeData) }
    if (legacy) await this.createSecret(merged(secret, legacy), namespace)
    if (root) await this.admin.create(`/api/v1/namespaces/${namespace}/pods`, primaryPod(name))
    await this.#reconcile(release)
    const platform = root ?? backup
    if (platform) this.engines[name] = { hash: nativeHash(platform), changes: 0 }
    return release
  }

  /** One release of each engine. */
  async installFleet(): Promise<void> {
    await this.install(ORDERS, { web: 'hunter2', report: 'hunter3' })
    const values = { users: { app: { password: 'hunter4', maxUserConnections: 5 } } }
    await this.install(SHOP, { app: 'hunter4', root: 'root-of-old' }, { values })
    await this.install(EVENTS, { etl: 'hunter5', backup: 'backup-of-old' })
  }

  /** Deletes a release and creates it again, as a restore does. */
  async recreate(name: string) {
    const { metadata, status: _, ...rest } = await this.release(name)
    await this.admin.remove(`${RELEASES}/${name}`)
    await this.admin.create(RELEASES, { ...rest, metadata: { name, labels: metadata.labels } })
    await this.flux()
    return this.release(name)
  }

  createSecret = (secret: object, namespace = TENANT) =>
    this.admin.create(SECRETS.replace(TENANT, namespace), { apiVersion: 'v1', kind: 'Secret', ...secret })

  /** Creates an account Secret whose stored value is `unknown`. */
  async seed(release: string, username: string, origin = 'NotIssued', patch: object = {}) {
    const annotations = {
      'credentials.cozystack.io/origin': origin,
      'credentials.cozystack.io/release-uid': (await this.release(release)).metadata.uid,
      [HISTORY]: JSON.stringify([{ operation: 'Create', at: STARTED_AT, by: 'somebody' }]),
    }
    const labels = { 'credentials.cozystack.io/account': 'true' }
    const metadata = { name: `${release}.${username}.account`, labels, annotations }
    const data = { username: btoa(username), password: btoa('unknown') }
    return this.createSecret(merged({ type: 'kubernetes.io/basic-auth', metadata, data }, patch))
  }

  /** Changes the spec of every definition file. */
  define(spec: object): void {
    this.files = this.files.map((file) => merged(file, { definition: { spec } }))
  }

  /** Applies the new definitions, which hide the legacy Secret, wires each ClickHouse, and upgrades to the new charts. */
  async switchCharts(): Promise<void> {
    for (const { definition } of this.files) {
      await this.patchDefinition(definition.metadata.name, { ...definition.spec, secrets: { include: [] } })
    }
    await this.#wire()
    this.chartVersion = '2.0.0'
    await this.flux()
  }

  /** Does what admission does when a release is written. */
  async #wire(): Promise<void> {
    const { items } = await this.admin.get(`${FLUX}/helmreleases`)
    for (const { metadata, spec } of items.filter(({ metadata }: Anything) =>
      metadata.name.startsWith('clickhouse'),
    )) {
      const valuesFrom = wiringOf(metadata.name, Object.keys(spec.values.users))
      await this.patch(`${FLUX}/namespaces/${metadata.namespace}/helmreleases/${metadata.name}`, {
        spec: { valuesFrom },
      })
    }
  }

  async hookAndSwitch(): Promise<void> {
    expect(await this.hook()).toMatchObject({ is: 'finished' })
    await this.switchCharts()
  }

  async flux(): Promise<void> {
    const { items } = await this.admin.get(`${FLUX}/helmreleases`)
    for (const each of items) if (!this.stuck.has(each.metadata.name)) await this.#reconcile(each)
  }

  /** Upgrades for a new spec, chart or force token. A suspended release only has these acknowledged. */
  async #reconcile({ metadata, spec, status = {} }: Anything): Promise<void> {
    const { name, namespace, generation: observedGeneration, annotations = {} } = metadata
    const { chartVersion } = this
    const { history = [] } = status
    const token = annotations['reconcile.fluxcd.io/requestedAt']
    const isForced =
      token !== status.lastHandledReconcileAt && token === annotations['reconcile.fluxcd.io/forceAt']
    const isBehind =
      history[0]?.chartVersion !== chartVersion || status.observedGeneration !== observedGeneration
    if (!spec.suspend && (isForced || isBehind)) {
      const version = history.length + 1
      history.unshift({ name, version, status: 'deployed', chartVersion })
      if (chartVersion !== '1.0.0') await this.storeRevision({ metadata, spec }, version)
      // ClickHouse's chart passes the password of `backup` to the engine.
      const engine = this.engines[name]
      const backup = engine && (await this.legacy(name))?.backup
      if (backup) setHash(engine, nativeHash(backup))
    }
    const conditions = [{ type: 'Ready', status: 'True', observedGeneration }]
    await this.patch(`${FLUX}/namespaces/${namespace}/helmreleases/${name}/status`, {
      status: { observedGeneration, lastHandledReconcileAt: token, conditions, history },
    })
  }

  /** Replaces what Helm has stored for a revision, by default with a chart that reads the account Secrets. */
  async storeRevision(
    release: Anything,
    version: number,
    revision: object | string = newChartRevision(release),
  ) {
    const { name, namespace } = release.metadata
    const secret = revisionSecret(name, version, revision)
    const path = `${SECRETS.replace(TENANT, namespace)}/${secret.metadata.name}`
    if (await this.admin.find(path)) await this.admin.remove(path)
    await this.createSecret(secret, namespace)
  }

  patch = (path: string, patch: object) =>
    this.admin.change(path, (each) => Object.assign(each, merged(each, patch)))
  patchRelease = (name: string, patch: object) => this.patch(`${RELEASES}/${name}`, patch)
  patchStatus = (name: string, status: object) => this.patch(`${RELEASES}/${name}/status`, { status })
  patchLegacy = (release: string, patch: object) => this.patch(`${SECRETS}/${release}-credentials`, patch)
  patchDefinition = (name: string, spec: object) =>
    this.patch(`/apis/cozystack.io/v1alpha1/applicationdefinitions/${name}`, { spec })
  setPassword = (release: string, username: string, password: string) =>
    this.patchLegacy(release, { data: { [username]: btoa(password) } })

  async patchEntry(release: string, patch: object): Promise<void> {
    const entry = JSON.stringify(merged(await this.entry(release), patch))
    await this.patch(RECORD, { data: { [`${TENANT}.${release}`]: entry } })
  }

  release = (name: string) => this.admin.find(`${RELEASES}/${name}`)
  values = async (name: string) => (await this.release(name)).spec.values
  secret = (name: string) => this.admin.find(`${SECRETS}/${name}`)
  /** The stored value of `RELEASE.ACCOUNT`, or an empty string. */
  stored = async (account: string) => decode((await this.secret(`${account}.account`))?.data.password)
  record = async () => mapValues((await this.admin.find(RECORD))?.data ?? {}, JSON.parse)
  entry = async (release: string) => (await this.record())[`${TENANT}.${release}`]
  events = async () => (await this.admin.get('/apis/events.k8s.io/v1/events')).items

  /** The decoded data of a legacy Secret. */
  async legacy(release: string): Promise<Anything> {
    const secret = await this.secret(`${release}-credentials`)
    return secret && mapValues(secret.data ?? {}, decode)
  }

  /** The accounts of all unfinished rotations. */
  async pending(): Promise<Anything[]> {
    const { items } = await this.admin.get(SECRETS.replace(TENANT, PLATFORM))
    return items.flatMap(({ data }: Anything) => JSON.parse(decode(data.rotation)).accounts)
  }

  /** Every object that a conversion could touch, by name. */
  async snapshot(): Promise<Record<string, Anything>> {
    const paths = ['/api/v1/secrets', '/api/v1/configmaps', `${FLUX}/helmreleases`]
    const lists = await Promise.all(paths.map(this.admin.get))
    const objects = [...lists.flatMap(({ items }) => items), ...(await this.events())]
    return Object.fromEntries(objects.map((each) => [each.metadata.name, each]))
  }

  async expectResumed(release: string): Promise<void> {
    expect(JSON.stringify(await this.release(release))).not.toContain('suspend')
  }

  async expectRotatedOnce(release: string): Promise<void> {
    const { root, backup } = await this.legacy(release)
    expect(this.engines[release]).toEqual({ hash: nativeHash(root ?? backup), changes: 1 })
    expect(await this.pending()).toEqual([])
    await this.expectResumed(release)
  }
}
