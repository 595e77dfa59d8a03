/**
 * docs/platform/cozystack.md without a fork. The API servers of the platform and of the tenant's cluster are real, and so are
 * mintonce's three programs, PostgreSQL and MariaDB, each with a replica. Cozystack is imitated.
 */
import { copyFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { DEFINITION_ANNOTATION } from '../../src/definitions/block.ts'
import { releaseOf } from '../contract/tenant.ts'
import { exampleDefinitions } from '../support/backends/manifests.ts'
import {
  API_SERVICE,
  edit,
  onLoopback,
  read,
  reportPods,
  startPod,
  succeed,
} from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { installPostgresql } from '../support/databases/postgresql.ts'
import { HOST, type Login, runOnce } from '../support/databases/server.ts'
import { type Anything, decode } from '../support/kube.ts'
import { type BlockId, fencesOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import type { RunningEntry } from '../support/processes/entry.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { freePorts } from '../support/processes/ports.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import {
  asSuperuser,
  primaryBehindService,
  type Release,
  runInitJob,
  startMariadbRelease,
  startPostgresRelease,
  TENANT,
  tenant,
} from './cozystack-platform.ts'

const SOON = { timeout: 120_000, interval: 300 }
const NO_LOGIN = /authentication failed|not permitted to log in|Access denied/
const DENIED = /permission denied|must be owner|command denied/

// Each server and program has a listener that stops it when this process ends.
process.setMaxListeners(20)

let platform: ControlPlane
let tenantCluster: ControlPlane
let releases: Readonly<Record<'orders' | 'cart', Release>>
let plugins: Plugins
let page: Followed
let entry: RunningEntry | undefined
let operator: Running | undefined
/** The kubeconfig of a person in the group `use`. */
let member: string
let prepare = (block: string) => block
const ran = new Set<BlockId>()

/** Runs a block with this kubeconfig. The page's commands name the AccountSet `orders`, and `set` can name the other. */
async function runAs(kubeconfig: string, id: BlockId, set = 'orders'): Promise<string> {
  const psql = (await installPostgresql('conda-forge')).commandOf('psql', []).flat().at(-1) ?? ''
  const variables = `KUBECONFIG=${kubeconfig} PLATFORM=${platform.url} PATH="${plugins.bin}:$PATH:${dirname(psql)}"`
  prepare = (block) => `export ${variables}\n${block.replaceAll('orders.analysts', `${set}.analysts`)}`
  const printed = await page.run(id)
  ran.add(id)
  return printed
}

/** No Service has an address here. `localhost` stands for a name that the servers' certificates lack. */
async function pointAtLoopback(file: string, { server, replica }: Release): Promise<void> {
  const path = join(page.folder, 'examples/cozystack/account-sets', file)
  const { port } = server.endpoint
  const example = (await readFile(path, 'utf8'))
    .replace(/^ {4}host: .*/m, `    host: localhost\n    port: ${port}`)
    .replace(/replicas: \[.*\]/, `replicas: ["${HOST}:${replica.port}"]`)
  await writeFile(path, example)
}

async function startPrograms(port: number): Promise<void> {
  const tls = join(platform.folder, 'tls')
  await mkdir(tls)
  const files = { certFile: join(tls, 'tls.crt'), keyFile: join(tls, 'tls.key') }
  entry = await startPod(platform, 'deployment/mintonce-apiserver', { port, tls: files })
  await succeed(platform, ['wait', '--for=condition=Available', '--timeout=120s', API_SERVICE])
  await vi.waitFor(() => succeed(platform, ['get', 'credentials']), SOON)

  const kubeconfig = await platform.kubeconfigFor('system:serviceaccount:mintonce:mintonce-operator', [])
  operator = await startProgram([join(plugins.bin, 'mintonce'), 'operator', `--kubeconfig=${kubeconfig}`], {
    ready: /"event":"started"/,
  })
}

const enter = ({ server, database }: Release, { username, password }: Login, port = server.endpoint.port) =>
  server.connect(username, password, { database, port })

const asShop = (release: Release) => enter(release, { username: 'shop', password: release.passwordOfShop })

async function mintAsMember(set: string): Promise<Login & { readonly hostname: string }> {
  const { username, password, hostname } = new URL((await runAs(member, '#cozystack-mint', set)).trim())
  return { username, password, hostname }
}

async function delivered(name: string): Promise<Login & { readonly ca: string }> {
  const { data } = await read(tenantCluster, 'secret', name, '-n', 'shop')
  return { username: decode(data.username), password: decode(data.password), ca: decode(data['ca.crt']) }
}

beforeAll(async () => {
  ;[platform, tenantCluster, plugins] = await Promise.all([
    startControlPlane({ controllerManagerFlags: ['--controllers=replicaset-controller'] }),
    startControlPlane({ isPlain: true }),
    buildPlugins(),
  ])
  const [orders, cart] = await Promise.all([startPostgresRelease(), startMariadbRelease()])
  releases = { orders, cart }
  for (const release of [orders, cart]) await runOnce(await asShop(release), 'CREATE TABLE early (id int)')
  await platform.apply([...tenant(), ...orders.secrets, ...cart.secrets])
  member = await platform.kubeconfigFor('maria@example.org', [`${TENANT}-use`])

  page = await follow('docs/platform/cozystack.md', platform, (block) => prepare(block))
  await pointAtLoopback('postgres.yaml', orders)
  await pointAtLoopback('mariadb.yaml', cart)
  const [port = 0] = await freePorts(1)
  await onLoopback(page.folder, port)
  await runAs(platform.kubeconfig, '#cozystack-install')
  await startPrograms(port)
}, 900_000)

afterAll(async () => {
  await Promise.all([operator?.stop(), entry?.stop()])
  await Promise.all(
    Object.values(releases ?? {}).flatMap(({ server, replica }) => [server.stop(), replica.stop()]),
  )
  await Promise.all([page?.remove(), plugins?.remove(), platform?.stop(), tenantCluster?.stop()])
})

test.each([
  [`--as=somebody --as-group=${TENANT}-view`, ['read']],
  [`--as=somebody --as-group=${TENANT}-use`, ['read']],
  [`--as=somebody --as-group=${TENANT}-admin`, ['read', 'mint']],
  [`--as=somebody --as-group=${TENANT}-super-admin`, ['read', 'mint']],
  [`--as=system:serviceaccount:${TENANT}:${TENANT}`, ['read', 'mint']],
])('the installation grants %s the permissions %j', async (who, expected) => {
  const questions = {
    read: 'list credentials.credentials.cozystack.io',
    mint: 'create credentials.credentials.cozystack.io --subresource=mint',
    declare: 'create accountsets.delivery.credentials.cozystack.io',
  }
  const allowed: string[] = []
  for (const [right, question] of Object.entries(questions)) {
    const { stdout } = await platform.kubectl(`auth can-i ${question} -n ${TENANT} ${who}`.split(' '))
    if (stdout.startsWith('yes')) allowed.push(right)
  }
  expect(allowed).toEqual(expected)
})

test('both AccountSets become ready', async () => {
  await runAs(platform.kubeconfig, '#cozystack-declare')
  for (const name of ['orders', 'cart']) {
    const { status } = await read(platform, 'accountset', name, '-n', TENANT)
    expect(status.conditions[0], JSON.stringify(status)).toMatchObject({ type: 'Ready', reason: 'Applied' })
  }
})

test("the tenant's cluster gets both sets of credentials", async () => {
  await copyFile(platform.caFile, join(page.folder, 'platform.crt'))
  await writeFile(join(page.folder, 'tenant.token'), await platform.tokenOf(TENANT, TENANT))
  const printed = await runAs(tenantCluster.kubeconfig, '#cozystack-deliver')
  expect(printed).toMatch(/^shop\/orders +Delivered /m)
  expect(printed).toMatch(/^shop\/cart +Delivered /m)
})

describe.each([
  { set: 'orders', service: 'postgres-orders-rw' },
  { set: 'cart', service: 'mariadb-cart-primary' },
] as const)('$set', ({ set, service }) => {
  test('the application has the CA, and creates a table', async () => {
    const login = await delivered(set)
    expect(login.ca).toBe(releases[set].server.endpoint.tls.ca)
    await runOnce(await enter(releases[set], login), 'CREATE TABLE late (id int)')
  })

  test('a member has read-only access, and revocation also terminates the session on the replica', async () => {
    const release = releases[set]
    const login = await mintAsMember(set)
    expect(login.hostname).toBe(`${service}.${TENANT}.svc.cozy.local`)
    expect(await readFile(join(page.folder, 'ca.crt'), 'utf8')).toBe(release.server.endpoint.tls.ca)
    await runOnce(await enter(release, login), 'SELECT * FROM early', 'SELECT * FROM late')
    await expect(runOnce(await enter(release, login), 'DELETE FROM late')).rejects.toThrow(DENIED)

    const onReplica = await vi.waitFor(() => enter(release, login, release.replica.port), SOON)
    await runAs(member, '#cozystack-revoke', set)
    await expect(runOnce(onReplica, 'SELECT 1')).rejects.toThrow()
    await expect(enter(release, login)).rejects.toThrow(NO_LOGIN)
  })

  test("the chart's user keeps its password", async () => {
    await runOnce(await asShop(releases[set]), 'SELECT * FROM early')
  })
})

describe('on PostgreSQL', () => {
  const asWeb = async (...statements: readonly string[]) =>
    runOnce(await enter(releases.orders, await delivered('orders')), ...statements)

  test("the init job lets the application use the chart user's table, and a member keeps their privileges", async () => {
    const login = await mintAsMember('orders')
    await expect(asWeb('DELETE FROM early')).rejects.toThrow(DENIED)
    await runInitJob(releases.orders)
    await asWeb('DELETE FROM early')
    await runOnce(await enter(releases.orders, login), 'TABLE early', 'TABLE late')
  })

  test('after REASSIGN OWNED, both the application and the chart user can alter it', async () => {
    await expect(asWeb('ALTER TABLE early ADD COLUMN web int')).rejects.toThrow(DENIED)
    await runOnce(await asSuperuser(releases.orders.server), 'REASSIGN OWNED BY shop TO orders_admin')
    await asWeb('ALTER TABLE early ADD COLUMN web int')
    await runOnce(await asShop(releases.orders), 'ALTER TABLE early ADD COLUMN shop int')
  })

  test('a member can run psql only when the address is not a Service', async () => {
    await platform.apply(primaryBehindService(releases.orders))
    const running = '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'
    await succeed(platform, [
      '-n',
      TENANT,
      'patch',
      'pod/postgres-orders-1',
      '--subresource=status',
      '-p',
      running,
    ])
    await expect(runAs(member, '#cozystack-psql')).rejects.toThrow(/forbidden.*portforward/is)

    const address = `${HOST}:${releases.orders.server.endpoint.port}`
    const file = join(page.folder, 'examples/cozystack/account-sets/postgres.yaml')
    await edit(file, `postgres-orders-rw.${TENANT}.svc.cozy.local`, address)
    await edit(
      file,
      'metadata: { name: orders,',
      'metadata: { annotations: { credentials.cozystack.io/confirm: address }, name: orders,',
    )
    await succeed(platform, ['apply', '-f', file])
    await vi.waitFor(
      async () => expect(await runAs(member, '#cozystack-psql')).toMatch(/^maria_analysts_\w+$/m),
      SOON,
    )
  })
})

describe('switching the installation', () => {
  let stopReporting: () => Promise<void>
  beforeAll(() => {
    stopReporting = reportPods(platform)
  })
  afterAll(() => stopReporting())

  async function expectWorkingAccounts(): Promise<void> {
    await runOnce(await enter(releases.cart, await delivered('cart')), 'SELECT * FROM late')
    await runOnce(await enter(releases.cart, await mintAsMember('cart')), 'SELECT * FROM late')
  }

  const readCa = async () => (await read(platform, 'secret', 'mintonce-ca', '-n', 'mintonce')).data

  test('to the platform variant keeps the CA and the accounts, and leaves no conflict', async () => {
    const unforced = [
      'apply',
      '--server-side',
      '--dry-run=server',
      '-k',
      join(page.folder, 'deploy/apiserver'),
    ]
    expect((await platform.kubectl(unforced)).stderr).toContain('conflict')
    const ca = await readCa()
    await runAs(platform.kubeconfig, '#cozystack-to-platform')
    await succeed(platform, ['diff', '--server-side', '-k', join(page.folder, 'overlay/platform')])
    expect(await readCa()).toEqual(ca)
    await expectWorkingAccounts()
  })

  test('to the variant for CredentialTemplates keeps the accounts', async () => {
    await runAs(platform.kubeconfig, '#cozystack-to-templates')
    await expectWorkingAccounts()
  })
})

describe('handing the accounts over to Cozystack 1.8', () => {
  const inTenant = (...what: readonly string[]) => read(platform, ...what, '-n', TENANT)
  const ownersOf = async (user: string) =>
    (await inTenant(`secret/postgres-ledger.${user}.account`)).metadata.ownerReferences.map(
      ({ kind }: Anything) => kind,
    )

  const template = (user: string) => ({
    apiVersion: 'cozystack.io/v1alpha1',
    kind: 'CredentialTemplate',
    metadata: { name: `postgres-ledger.${user}`, namespace: TENANT },
    spec: { username: user, format: { name: 'scram-sha-256' } },
  })

  async function ownedSecret(user: string, ...owners: readonly string[]): Promise<object> {
    const stored = await Promise.all(owners.map((owner) => inTenant(owner)))
    const ownerReferences = stored.map(({ apiVersion, kind, metadata: { name, uid } }) => ({
      apiVersion,
      kind,
      name,
      uid,
    }))
    const labels = { 'credentials.cozystack.io/account': 'true' }
    const metadata = { name: `postgres-ledger.${user}.account`, namespace: TENANT, labels, ownerReferences }
    return { apiVersion: 'v1', kind: 'Secret', metadata }
  }

  beforeAll(async () => {
    const options = { metadata: { namespace: TENANT } }
    await platform.apply([
      releaseOf('Postgres', 'ledger', {}, options),
      releaseOf('MariaDB', 'forked', {}, options),
      ...['adopted', 'minted', 'skipped'].map(template),
    ])
    const release = 'helmrelease/postgres-ledger'
    await platform.apply([
      await ownedSecret('adopted', release, 'credentialtemplate/postgres-ledger.adopted'),
      await ownedSecret('minted', 'credentialtemplate/postgres-ledger.minted'),
      await ownedSecret('removed', release),
    ])
  })

  test('a template becomes the only owner of its Secret, and no Secret is left without an owner', async () => {
    await runAs(platform.kubeconfig, '#cozystack-release-owners')
    expect(await Promise.all(['adopted', 'minted', 'removed'].map(ownersOf))).toEqual([
      ['CredentialTemplate'],
      ['CredentialTemplate'],
      ['HelmRelease'],
    ])
  })

  test('the accounts that a seed would lock out are listed', async () => {
    expect(await runAs(platform.kubeconfig, '#cozystack-without-secret')).toBe(
      `${TENANT}/postgres-ledger.skipped\n`,
    )
  })

  test('only the releases of the converted kind are marked for seeding', async () => {
    await runAs(platform.kubeconfig, '#cozystack-seed')
    const { items } = await inTenant('helmreleases')
    const marked = items.filter(
      ({ metadata }: Anything) => metadata.annotations?.['credentials.cozystack.io/seed'] === 'true',
    )
    expect(marked).toMatchObject([{ metadata: { name: 'postgres-ledger' } }])
  })

  test('the kinds that remain forked keep their definitions', async () => {
    const definitions = (exampleDefinitions() as Anything[]).slice(0, 2)
    const names = definitions.map(({ metadata }) => metadata.name)
    await platform.apply(
      definitions.map(({ spec: { credentials, ...spec }, ...rest }) => ({ ...rest, spec })),
    )
    onTestFinished(async () => void (await succeed(platform, ['delete', 'applicationdefinitions', ...names])))
    for (const { metadata, spec } of definitions) {
      const annotation = `${DEFINITION_ANNOTATION}=${JSON.stringify(spec.credentials)}`
      await succeed(platform, ['annotate', 'applicationdefinition', metadata.name, annotation])
    }

    await runAs(platform.kubeconfig, '#cozystack-undeclare')
    const { items } = await read(platform, 'applicationdefinitions')
    const declared = items.filter(({ metadata }: Anything) => metadata.annotations?.[DEFINITION_ANNOTATION])
    expect(declared).toMatchObject([{ metadata: { name: 'mariadb' } }])
  })
})

test("the page's resource name finds our Credential next to Cozystack's resource of the same name", async () => {
  const schema = { openAPIV3Schema: { type: 'object' } }
  await platform.apply([
    {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'credentials.core.cozystack.io' },
      spec: {
        group: 'core.cozystack.io',
        scope: 'Namespaced',
        names: { kind: 'Credential', plural: 'credentials' },
        versions: [{ name: 'v1alpha1', served: true, storage: true, schema }],
      },
    },
  ])
  const shortName = ['get', 'credential', 'cart.analysts', '-n', TENANT]
  const freshCache = async () => `--cache-dir=${await mkdtemp(join(page.folder, 'cache.'))}`
  await vi.waitFor(async () => {
    expect((await platform.kubectl([...shortName, await freshCache()])).stderr).toContain('NotFound')
  }, SOON)

  await rm(join(page.folder, '.kube/cache'), { recursive: true })
  await mintAsMember('cart')
  expect(await readFile(join(page.folder, 'ca.crt'), 'utf8')).toBe(releases.cart.server.endpoint.tls.ca)
})

test('every command on the two Cozystack pages was run', () => {
  const left = ['examples/cozystack/README.md', 'docs/platform/cozystack.md']
    .flatMap(fencesOf)
    .flatMap(({ mark, id }) => (id && (mark === 'cluster' || mark === 'served') && !ran.has(id) ? id : []))
  // standalone.test.ts runs this one, and cozystack-tenants.test.ts those for tenants.
  expect(left.filter((id) => !id.startsWith('#tenants-'))).toEqual(['#install-on-cozystack'])
})

test('docs/platform/installing-on-a-platform.md declares accounts without a patch of the CRD', async () => {
  const [{ spec, ...definition }] = exampleDefinitions() as [Anything]
  const { credentials, ...stock } = spec
  await platform.apply([{ ...definition, spec: stock }])
  const other = await follow(
    'docs/platform/installing-on-a-platform.md',
    platform,
    (block) => `mkdir overlay\n${block}`,
  )
  await other.run('#apiservice-accounts').finally(other.remove)

  const { metadata } = await read(platform, 'applicationdefinition', 'postgres')
  expect(JSON.parse(metadata.annotations[DEFINITION_ANNOTATION])).toEqual(credentials)
})
