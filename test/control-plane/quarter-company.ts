/**
 * The company of quarter.test.ts: a real API server, the mint service with chosen namespaces, both controllers, PostgreSQL
 * and MariaDB. It remembers every password that was ever minted, and finds out which ones work by logging in.
 */

import { readFile, writeFile } from 'node:fs/promises'
import { delimiter, dirname, join } from 'node:path'
import { expect } from 'vitest'
import { openCluster } from '../../cli/shared/cluster/connect.ts'
import { findUsernameProblem } from '../../controllers/databases/index.ts'
import { openDatabase } from '../../controllers/operator/connections/open-database.ts'
import { createPool } from '../../controllers/operator/connections/pool.ts'
import { createCluster } from '../../controllers/operator/kubernetes/cluster.ts'
import { startOperator } from '../../controllers/operator/operator.ts'
import { createServerClock } from '../../src/k8s/server-clock.ts'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { confirmation } from '../support/control-plane/confirmation.ts'
import { API_VERSION } from '../support/control-plane/logins-place.ts'
import { build, buildOverlay, objectsIn } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer, Login } from '../support/databases/server.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, decode } from '../support/kube.ts'
import { command, type Finished } from '../support/processes/command.ts'
import { buildPlugins } from '../support/processes/plugins.ts'
import { startProgram } from '../support/processes/program.ts'
import { logsIn, SOON } from './leak-holder.ts'

/** Registers a cleanup. */
type AtEnd = (stop: () => unknown) => void

/** Runs a command line with one person's kubeconfig. */
export type Person = (line: string) => Promise<Finished>

export type Company = Awaited<ReturnType<typeof startCompany>>
export type Site = Awaited<ReturnType<typeof openSite>>

/** An entry or a team, without its privileges. */
interface Entry {
  readonly name: string
  readonly [field: string]: unknown
}

interface Entries {
  readonly accounts: readonly Entry[]
  readonly teams: readonly Entry[]
}

const RESYNC_MS = 2000
const SETTINGS = { MINTONCE_EXPIRY: 'timer', MINTONCE_TRUST_ANCHORS: 'off' }

export async function startCompany(atEnd: AtEnd) {
  async function stopping<T extends { readonly stop: () => unknown }>(starting: Promise<T>): Promise<T> {
    const started = await starting
    atEnd(started.stop)
    return started
  }
  const place = await stopping(startAccountSetPlace(async () => SETTINGS))
  const servers = [await stopping(startPostgresql('debian')), await stopping(startMariadb())]
  const plugins = await buildPlugins()
  atEnd(plugins.remove)
  const { plane } = place
  const kubectl = (line: string) => succeed(plane, line.split(' '))

  await plane.apply(await build('deploy/logins', plane))
  await kubectl('wait --for=condition=Established crd --all')
  const overlay = { resources: ['deploy/standalone'], components: ['deploy/standalone/chosen-namespaces'] }
  await plane.apply(
    objectsIn(await buildOverlay(overlay, plane)).filter(({ kind }) => kind === 'ClusterRole'),
  )
  await kubectl('delete clusterrolebinding mintonce:engines mintonce:people')
  await stopping(startLoginController(place, plugins.bin))
  const operator = await stopping(startOperatorWithClock(place))
  const env = {
    KUBECACHEDIR: join(plane.folder, 'kubectl-cache'),
    KUBERC: 'off',
    PATH: [plugins.bin, dirname(plane.binaries.kubectl), process.env.PATH].join(delimiter),
  }

  return {
    place,
    servers,
    kubectl,
    operator,
    openSite: (server: DatabaseServer, namespace: string) => openSite(place, server, namespace, atEnd),
    /** The person gets a client certificate, which nobody can revoke or take a group from. */
    async hire(name: string, group: string): Promise<Person> {
      const KUBECONFIG = await plane.kubeconfigFor(`${name}@example.org`, [group])
      return (line) => command('sh', ['-c', line], { env: { ...env, KUBECONFIG } })
    },
  }
}

async function startLoginController({ plane, kubeconfig }: AccountSetPlace, bin: string) {
  const config = JSON.parse(await readFile(kubeconfig, 'utf8'))
  config.users[0].user.token = await plane.tokenOf('mintonce', 'mintonce-logins')
  const file = join(plane.folder, 'logins.kubeconfig')
  await writeFile(file, JSON.stringify(config))
  return startProgram([join(bin, 'mintonce'), 'deliver', `--kubeconfig=${file}`], {
    ready: /"event":"started"/,
  })
}

/** The operator runs in this process, with its shipped permissions, so that its clock can skip the time that it waits. */
async function startOperatorWithClock({ kubeconfig }: AccountSetPlace) {
  const access = await openCluster({ path: kubeconfig, context: undefined })
  const resyncs = new Map<string, number>()
  function fetch(request: Request): Promise<Response> {
    // Each resync reads the admin Secret.
    const namespace = /\/namespaces\/([^/]+)\/secrets\/admin$/.exec(request.url)?.[1]
    if (namespace) resyncs.set(namespace, (resyncs.get(namespace) ?? 0) + 1)
    return access.fetch(request)
  }
  let aheadMs = 0
  const now = () => Date.now() + aheadMs
  const [clock, pool, stopping] = [createServerClock(now), createPool(), new AbortController()]
  const { finish } = startOperator({
    now,
    log: () => undefined,
    signal: stopping.signal,
    namespaces: [],
    resyncMs: RESYNC_MS,
    fetch,
    cluster: createCluster(clock.followingFetch(fetch)),
    clockOffsetMs: clock.offsetMs,
    openDatabase: (endpoint) => openDatabase(endpoint, { pool }),
    findUsernameProblem,
    instance: 'quarter',
  })

  /** Waits until a whole resync of each site has begun and ended. */
  async function resync(sites: readonly Site[]): Promise<void> {
    const before = new Map(resyncs)
    const hasResynced = ({ namespace }: Site) =>
      (resyncs.get(namespace) ?? 0) >= (before.get(namespace) ?? 0) + 2
    await eventually('a resync has ended', async () => sites.every(hasResynced))
  }

  return {
    resync,
    /** Lets the operator see the sites as they are, before and after that time. */
    async pass(minutes: number, sites: readonly Site[]): Promise<void> {
      await resync(sites)
      aheadMs += minutes * 60_000
      await resync(sites)
    },
    stop() {
      stopping.abort()
      return finish()
    },
  }
}

/** A namespace for the AccountSet `orders` on one server. The group `staff` may mint there, and `on-call` may block. */
async function openSite(place: AccountSetPlace, server: DatabaseServer, namespace: string, atEnd: AtEnd) {
  await place.createNamespace(namespace, server.endpoint)
  await place.plane.apply(rbacOf(namespace))
  const passwords = trackPasswords(server, atEnd)
  const { admin, mintonce } = place
  const loginsPath = `/apis/${API_VERSION}/namespaces/${namespace}/logins`

  return {
    namespace,
    server,
    ...passwords,
    ...manageSet(place, server, namespace),
    /** Mints with the plugin, and remembers the password under `label`. */
    async mint(label: string, person: Person, args: string): Promise<Anything> {
      const { code, stdout, stderr } = await person(`kubectl mint -n ${namespace} ${args} --wait=90s -o json`)
      expect(code, stderr).toBe(0)
      return passwords.remember(label, JSON.parse(stdout).status)
    },
    /** Creates the Login for the entry `name`, and remembers the password that it delivers. */
    async deploy(name: string): Promise<void> {
      const spec = { credentials: { names: [`orders.${name}-a`, `orders.${name}-b`] } }
      await admin.create(loginsPath, { apiVersion: API_VERSION, kind: 'Login', metadata: { name }, spec })
      await awaitReady(place, `${loginsPath}/${name}`)
      const { data } = await admin.get(`/api/v1/namespaces/${namespace}/secrets/${name}`)
      passwords.remember(name, { username: decode(data.username), password: decode(data.password) })
    },
    /** Mints as the Login controller of another cluster does. */
    async deployElsewhere(name: string): Promise<void> {
      const options = { deliverTo: `${namespace}/${name}`, waitSeconds: 30 }
      const minted = await mintonce.mint({ namespace, name: `orders.${name}-a` }, options)
      if (!minted.ok) throw new Error(minted.failure.message)
      passwords.remember(name, minted.value.status)
    },
    deleteLogin: (name: string) => admin.remove(`${loginsPath}/${name}`),
  }
}

function rbacOf(namespace: string): object[] {
  const apiGroup = 'rbac.authorization.k8s.io'
  const object = (kind: string, name: string) => ({
    apiVersion: `${apiGroup}/v1`,
    kind,
    metadata: { namespace, name },
  })
  const bind = (kind: string, name: string, subject: object) => ({
    ...object('RoleBinding', name),
    roleRef: { apiGroup, kind, name },
    subjects: [subject],
  })
  const allow = (group: string, rule: object) => [
    { ...object('Role', group), rules: [rule] },
    bind('Role', group, { apiGroup, kind: 'Group', name: group }),
  ]
  const mintService = { kind: 'ServiceAccount', namespace: 'mintonce', name: 'mintonce' }
  const resources = ['credentials', 'credentials/mint', 'credentials/revoke']
  return [
    ...['accounts', 'engines', 'people'].map((role) => bind('ClusterRole', `mintonce:${role}`, mintService)),
    ...allow('staff', { apiGroups: [GROUP], resources, verbs: ['get', 'create'] }),
    ...allow('on-call', { apiGroups: [''], resources: ['configmaps'], verbs: ['create', 'delete'] }),
  ]
}

const awaitReady = ({ admin }: AccountSetPlace, path: string) =>
  expect
    .poll(async () => {
      const { metadata, status } = await admin.get(path)
      return status?.observedGeneration === metadata.generation && status.conditions
    }, SOON)
    .toContainEqual(expect.objectContaining({ type: 'Ready', status: 'True' }))

function manageSet(place: AccountSetPlace, { endpoint: { engine } }: DatabaseServer, namespace: string) {
  const { admin } = place
  const path = `${setsIn(namespace)}/orders`
  const privileges = engine === 'postgresql' ? { role: 'app' } : { privileges: ['SELECT'] }
  const server = { engine, adminSecret: 'admin', tls: { caSecret: 'ca' } }
  let entries: Entries = { accounts: [], teams: [] }

  function toSpec() {
    const [accounts, teams] = [entries.accounts, entries.teams].map((list) =>
      list.map((entry) => ({ ...entry, ...privileges })),
    )
    return { server, accounts, teams }
  }

  async function createSet(initial = entries): Promise<void> {
    entries = initial
    const set = { apiVersion: API_VERSION, kind: 'AccountSet', metadata: { name: 'orders' }, spec: toSpec() }
    await admin.create(setsIn(namespace), set)
    await awaitReady(place, path)
  }

  async function edit(
    change: (list: readonly Entry[], kind: keyof Entries) => readonly Entry[],
    metadata = {},
  ): Promise<void> {
    entries = { accounts: change(entries.accounts, 'accounts'), teams: change(entries.teams, 'teams') }
    await admin.change(path, (set) =>
      Object.assign(set, { metadata: { ...set.metadata, ...metadata }, spec: toSpec() }),
    )
    await awaitReady(place, path)
  }

  return {
    createSet,
    deleteSet: () => admin.remove(path),
    addTeam: (team: Entry) => edit((list, kind) => (kind === 'teams' ? [...list, team] : list)),
    setEndDate: (names: readonly string[], notAfter: string) =>
      edit((list) => list.map((entry) => (names.includes(entry.name) ? { ...entry, notAfter } : entry))),
    removeEntries: (...names: readonly string[]) =>
      edit((list) => list.filter(({ name }) => !names.includes(name)), confirmation()),
  }
}

function trackPasswords(server: DatabaseServer, atEnd: AtEnd) {
  const passwords = new Map<string, Login>()
  const passwordOf = (label: string) => passwords.get(label) ?? expect.unreachable(`${label} has no password`)

  return {
    passwordOf,
    remember<T extends Login>(label: string, login: T): T {
      expect(passwords.has(label), `the label ${label} is taken`).toBe(false)
      passwords.set(label, login)
      return login
    },
    /** Tries every password that was ever minted, and returns the labels of those that log in. */
    async findWorking(): Promise<string[]> {
      const working: string[] = []
      for (const [label, login] of passwords) if (await logsIn(server, login)) working.push(label)
      return working.sort()
    },
    /** Opens a session, and returns the function that tells whether it is still open. */
    async connect(label: string): Promise<() => Promise<boolean>> {
      const { username, password } = passwordOf(label)
      const session = await server.connect(username, password)
      atEnd(session.close)
      return () => session.query('SELECT 1').then(Boolean, () => false)
    },
  }
}
