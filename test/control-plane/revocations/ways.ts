/** Every way to revoke a password, and what each must report. Each has its own account, so that all can run at once. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { expect } from 'vitest'
import { createClient } from '../../../src/client/client.ts'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import { GROUP } from '../../support/control-plane/aggregated.ts'
import { API_VERSION } from '../../support/control-plane/logins-place.ts'
import type { Login } from '../../support/databases/server.ts'
import { eventually } from '../../support/eventually.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { command } from '../../support/processes/command.ts'
import { ROOT } from '../../support/root.ts'
import type { Knowledge } from './blockers.ts'
import type { Site } from './site.ts'

interface Report {
  /** The exit code. For the client, `status.applied` and the reason of the condition. */
  readonly result: number | string
  /** Everything that the caller has been told. */
  readonly messages: string
}

interface Prepared {
  readonly login: Login
  /** The Credential whose condition Applied reports on the revocation. Undefined if its Secret is deleted. */
  readonly credential: string | undefined
  /** `waitSeconds` is only for the ways that are not run with their defaults. */
  readonly revoke: (waitSeconds: number) => Promise<Report>
  /** Checks what else must happen once the blocker is gone. */
  readonly expectRecovery?: () => Promise<void>
}

export interface Way {
  readonly name: string
  /** Whether it confirms the revocation before it ends. */
  readonly waits: boolean
  /** Whether it may exit with 0 although the AccountSet leaves sessions open. A job closes its own sessions. */
  readonly toleratesSessions?: true
  readonly results: Readonly<Record<Knowledge, Report['result']>>
  /** Its entry in the AccountSet. */
  readonly entry: { readonly list: 'accounts' | 'teams'; readonly name: string; readonly hasLogin?: boolean }
  /** Obtains a working password. */
  readonly prepare: (site: Site) => Promise<Prepared>
}

const results = (done: Report['result'], others: Partial<Way['results']>): Way['results'] => ({
  ...{ applied: done, missing: done, delayed: done, nothing: done, keepsSessions: done, unlisted: done },
  ...others,
})
const failing = (code: number, others: Partial<Way['results']> = {}) =>
  results(0, { missing: code, delayed: code, nothing: code, ...others })
const SURVIVING_SESSIONS = { keepsSessions: 9, unlisted: 9 }

export const HELPER = '. examples/curl/mintonce.sh'

const envOf = ({ cluster, namespace }: Site) => ({
  ...cluster.env,
  API: `${cluster.plane.url}/apis/${GROUP}/v1alpha1/namespaces/${namespace}/credentials`,
})

export async function run(site: Site, line: string): Promise<Report> {
  const { code, stdout, stderr } = await command('sh', ['-c', line], { env: envOf(site), cwd: ROOT })
  return { result: code, messages: stdout + stderr }
}

/** The name of the Credential that holds the password of this database user. */
export async function findCredential({ cluster, namespace }: Site, { username }: Login): Promise<string> {
  const listed: Anything = await cluster.mintonce.list(namespace)
  return listed.value.items.find(({ spec }: Anything) => spec.user === username).metadata.name
}

export async function mint(site: Site, entry: string) {
  // Each entry has its own caller, so that --person finds only one password.
  const fetch = (request: Request) => {
    request.headers.set('Impersonate-User', `${entry}@example.org`)
    request.headers.set('Impersonate-Group', 'system:masters')
    return site.cluster.plane.adminFetch(request)
  }
  const client = createClient({ baseUrl: KUBE_ORIGIN, fetch, group: GROUP })
  const minted: Anything = await client.mint({ namespace: site.namespace, name: `orders.${entry}` })
  expect(minted.failure).toBeUndefined()
  const login: Login = minted.value.status
  return { login, id: minted.value.status.id as string, credential: await findCredential(site, login) }
}

/** `kubectl revoke` with its defaults: once, and after the same command has stored the revocation. */
function withPlugin(
  name: string,
  list: Way['entry']['list'],
  argsFor: (entry: string, site: Site, id: string) => string,
) {
  return [false, true].map((isRepeated): Way => {
    const entry = `${name.replace(/\W+/g, '')}${isRepeated ? '-again' : ''}`.toLowerCase()
    return {
      name: `kubectl revoke ${name}${isRepeated ? ', repeated' : ''}`,
      waits: true,
      results: failing(8, SURVIVING_SESSIONS),
      entry: { list, name: entry },
      async prepare(site) {
        const minted = await mint(site, entry)
        const line = `kubectl revoke -n ${site.namespace} ${argsFor(entry, site, minted.id)}`
        async function revoke(): Promise<Report> {
          if (isRepeated) expect((await run(site, `${line} --wait=0`)).messages).toContain(' revoked ')
          return run(site, line)
        }
        return { ...minted, revoke }
      },
    }
  })
}

export const deleteSecret = ({ cluster, namespace }: Site, credential: string) =>
  cluster.admin.remove(`/api/v1/namespaces/${namespace}/secrets/${credential}.account`)

const afterDeletedSecret: Way = {
  name: "kubectl revoke --everyone after a member's Secret is deleted",
  waits: true,
  results: failing(8, SURVIVING_SESSIONS),
  entry: { list: 'teams', name: 'deleted' },
  async prepare(site) {
    const { login, credential } = await mint(site, 'deleted')
    async function revoke(): Promise<Report> {
      await deleteSecret(site, credential)
      return run(site, `kubectl revoke -n ${site.namespace} --everyone orders.deleted`)
    }
    return { login, credential: undefined, revoke }
  },
}

const withShellHelper: Way = {
  name: 'mintonce_revoke',
  waits: true,
  results: failing(1, SURVIVING_SESSIONS),
  entry: { list: 'accounts', name: 'helper' },
  async prepare(site) {
    const minted = await mint(site, 'helper')
    return { ...minted, revoke: () => run(site, `${HELPER}; mintonce_revoke orders.helper ${minted.id}`) }
  },
}

/** A job that prints its credentials, and ends when its standard input is closed. */
const JOB = `sh -c 'echo "$PGUSER $PGPASSWORD"; cat'`

/** A way that revokes when its command ends. It waits for as long as it does by default. */
const afterCommand = (
  name: string,
  team: string,
  exits: Way['results'],
  lineFor: (site: Site) => string,
): Way => ({
  name,
  waits: true,
  toleratesSessions: true,
  results: exits,
  entry: { list: 'teams', name: team },
  async prepare(site) {
    const child = spawn('sh', ['-c', `${lineFor(site)} ${JOB}`], { env: envOf(site), cwd: ROOT })
    const ended = Promise.all([once(child, 'close'), text(child.stderr)])
    const [line] = await Promise.race([
      once(createInterface(child.stdout), 'line'),
      ended.then(([, stderr]) => Promise.reject(new Error(`the job was not run: ${stderr}`))),
    ])
    const [username, password] = line.split(' ')
    const login = { username, password }
    async function revoke(): Promise<Report> {
      child.stdin.end()
      const [[result], messages] = await ended
      return { result, messages }
    }
    return { login, credential: await findCredential(site, login), revoke }
  },
})

/** Creates a Login for an entry, and waits until it has a password. */
export async function deliver({ namespace, cluster }: Site, entry: string) {
  const logins = `/apis/${API_VERSION}/namespaces/${namespace}/logins`
  const spec = { credentials: { names: [`orders.${entry}-a`, `orders.${entry}-b`] } }
  await cluster.admin.create(logins, {
    apiVersion: API_VERSION,
    kind: 'Login',
    metadata: { name: entry },
    spec,
  })
  const readLogin = () => cluster.admin.get(`${logins}/${entry}`)
  const isDelivered = () =>
    eventually(
      `Login ${entry} is delivered`,
      async () => (await readLogin()).status?.conditions?.[0]?.reason === 'Delivered',
    )
  async function readSecret(): Promise<Login> {
    const { data } = await cluster.admin.get(`/api/v1/namespaces/${namespace}/secrets/${entry}`)
    return { username: decode(data.username), password: decode(data.password) }
  }
  await isDelivered()
  return { readLogin, isDelivered, readSecret }
}

const afterLeak = (
  name: string,
  entry: string,
  exits: Way['results'],
  cliOf: (site: Site) => string,
): Way => ({
  name,
  waits: true,
  results: exits,
  entry: { list: 'accounts', name: entry, hasLogin: true },
  async prepare(site) {
    const { namespace } = site
    const { readLogin, isDelivered, readSecret } = await deliver(site, entry)
    const login = await readSecret()
    return {
      login,
      credential: await findCredential(site, login),
      async revoke(seconds) {
        const report = await run(
          site,
          `${cliOf(site)} rotate ${entry} -n ${namespace} --leaked --timeout=${seconds}s`,
        )
        expect((await readLogin()).spec.rotation?.request, `${name} requests a rotation`).toBeDefined()
        return report
      },
      async expectRecovery() {
        await eventually(`${name} restores the application`, async () => site.logsIn(await readSecret()))
        await isDelivered()
      },
    }
  },
})

const withClient = (name: string, entry: string, waits: boolean, outcomes: Way['results']): Way => ({
  name,
  waits,
  results: outcomes,
  entry: { list: 'accounts', name: entry },
  prepare: async (site) => ({
    ...(await mint(site, entry)),
    async revoke(seconds) {
      const address = { namespace: site.namespace, name: `orders.${entry}` }
      const waitSeconds = waits ? Math.min(seconds, 30) : undefined
      const { value, warnings }: Anything = await site.cluster.mintonce.revoke(address, { waitSeconds })
      const { applied, conditions = [] } = value.status
      return { result: `${applied} ${conditions[0]?.reason}`, messages: warnings.join('\n') }
    },
  }),
})

export const WAYS: readonly Way[] = [
  ...withPlugin('NAME', 'accounts', (entry) => `orders.${entry}`),
  ...withPlugin('--id', 'accounts', (entry, _site, id) => `orders.${entry} --id ${id}`),
  ...withPlugin('--person', 'teams', (entry) => `--person ${entry}@example.org`),
  ...withPlugin('--everyone', 'teams', (entry) => `--everyone orders.${entry}`),
  ...withPlugin(
    '--server',
    'accounts',
    (entry, { cluster }) => `orders.${entry} ${cluster.serverFlags.direct}`,
  ),
  ...withPlugin(
    '--server WORKER',
    'accounts',
    (entry, { cluster }) => `orders.${entry} ${cluster.serverFlags.worker}`,
  ),
  afterDeletedSecret,
  withShellHelper,
  afterCommand(
    'the cleanup of kubectl mint',
    'terminals',
    failing(8),
    ({ namespace }) => `kubectl mint -n ${namespace} orders.terminals --`,
  ),
  afterCommand('with_password', 'jobs', failing(4), () => `${HELPER}; with_password orders.jobs 3600`),
  afterLeak(
    'mintonce rotate --leaked',
    'web',
    failing(1, { keepsSessions: 3, unlisted: 3 }),
    () => 'mintonce',
  ),
  afterLeak(
    'mintonce rotate --leaked of the last release',
    'old',
    failing(1, { keepsSessions: 3, unlisted: 3 }),
    ({ cluster }) => cluster.releasedCli,
  ),
  withClient(
    'the client',
    'client',
    false,
    results('undefined undefined', { missing: 'undefined AccountSetMissing', delayed: 'undefined Pending' }),
  ),
  withClient(
    'the client with waitSeconds',
    'client-wait',
    true,
    results('true Applied', {
      missing: 'false AccountSetMissing',
      delayed: 'false Pending',
      nothing: 'false Pending',
      unlisted: 'true UnlistedReplicas',
    }),
  ),
]

/** An account that no way revokes. */
export const BYSTANDER = 'bystander'

/** The accounts and teams of all ways, and the bystander. */
export function entriesFor(namespace: string) {
  const entries = WAYS.map(({ entry }) => entry)
  const inList = (wanted: string) => entries.filter(({ list }) => list === wanted)
  return {
    accounts: [...inList('accounts'), { name: BYSTANDER, hasLogin: false }].map(({ name, hasLogin }) => ({
      name,
      role: 'app',
      ...(hasLogin && { deliverTo: `${namespace}/${name}` }),
    })),
    teams: inList('teams').map(({ name }) => ({ name, role: 'app', maxTTL: '1h' })),
  }
}
