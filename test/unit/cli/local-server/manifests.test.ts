/** `-f`, from the files to a mint request on the sandbox. */
import { hash } from 'node:crypto'
import { mkdir, mkdtempDisposable, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { describe, expect, onTestFinished, test } from 'vitest'
import { sandboxBanner } from '../../../../cli/local-server/banner.ts'
import { openExample } from '../../../../cli/local-server/example.ts'
import { readManifests } from '../../../../cli/local-server/manifests/read.ts'
import { prepareToServe } from '../../../../cli/local-server/served-sandbox.ts'
import { exampleAccount } from '../../../../cli/sandbox/example.ts'
import { quickStartObjects } from '../../../../cli/sandbox/quick-start.ts'
import { createDeps, servicesFor } from '../../../../cli/shared/command-services.ts'
import { createApp } from '../../../../src/app.ts'
import { createClient } from '../../../../src/client/client.ts'
import { readConfig } from '../../../../src/config/config.ts'
import { KUBE_ORIGIN, sendOver } from '../../../../src/k8s/send.ts'
import { readText } from '../../../support/pages/page.ts'
import { TEMPLATE, TEMPLATE_SECRET } from '../../../support/samples/credential-template.ts'
import { wiringOf } from '../../../support/samples/wiring.ts'

const BROKER = await readText('examples/local-development/broker.yaml')
const [DEFINITION = '', RELEASE = ''] = BROKER.split('---\n')
const PRODUCER = { namespace: 'tenant-demo', name: 'broker-jobs.producer' }
const CONSUMER = { ...PRODUCER, name: 'broker-jobs.consumer' }
const SECRET = `
apiVersion: v1
kind: Secret
metadata:
  name: cache.app.account
  labels: { credentials.cozystack.io/account: "true" }
  annotations: { credentials.cozystack.io/format: plaintext }
stringData: { username: app }
`

/** Loads a directory with these files. If that fails, the error has everything that was printed. */
async function load(files: Readonly<Record<string, string>>, paths = ['.']) {
  const folder = await mkdtempDisposable(join(tmpdir(), 'mintonce-manifests.'))
  onTestFinished(folder.remove)
  for (const [name, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder.path, name)), { recursive: true })
    await writeFile(join(folder.path, name), text)
  }
  const absolute = paths.map((path) => join(folder.path, path))
  const lines: string[] = []
  const printError = (line: string) => void lines.push(line.replaceAll(`${folder.path}/`, ''))
  try {
    return { lines, ...(await serve(absolute, printError)) }
  } catch (error) {
    printError((error as Error).message)
    throw new Error(lines.join('\n'), { cause: error })
  }
}

async function serve(paths: readonly string[], printError: (line: string) => void) {
  const config = await readConfig({ MINTONCE_LOG_LEVEL: 'error' })
  const manifests = await readManifests(paths, {
    webhooks: { hosts: config.webhookHosts, unable: 'no webhooks' },
    printError,
  })
  const rolesFolder = new URL('../../../../deploy/base/rbac/', import.meta.url)
  const { audiences } = config
  const sandbox = await openExample({
    deps: createDeps(config),
    rolesFolder,
    audiences,
    moreObjects: quickStartObjects(),
  })
  const served = await prepareToServe(sandbox, { config, rolesFolder, manifests, printError })
  const app = createApp(servicesFor(config, sendOver(served.kube)))
  const as = (token: string) =>
    createClient({ baseUrl: KUBE_ORIGIN, token, fetch: async (request) => app.fetch(request) })
  return { ...served, as, jane: as('tenant-admin') }
}

describe('loading', () => {
  test('reads a directory, and names what it ignores', async () => {
    const { accounts, lines, activeNamespace } = await load({
      'a-release.yml': RELEASE,
      'definition.yaml': DEFINITION,
      'disabled.yaml': '# kind: Secret',
      'other.json': JSON.stringify({ kind: 'List', items: [{ kind: 'Service' }, { kind: 'Secret' }] }),
      'README.md': '```',
      'templates/secret.yaml': '{{ broken',
    })
    expect(accounts).toMatchObject({ loaded: [CONSUMER, PRODUCER], suggested: CONSUMER })
    expect(activeNamespace()).toBe('tenant-demo')
    expect(lines).toEqual([
      'ignored subdirectories: templates. To load one, pass it with -f',
      'ignored kinds: Service, Secret (unless it declares an account)',
    ])
  })

  test('reads a file once if two paths lead to it', async () => {
    expect((await load({ 'a.yaml': BROKER }, ['.', 'a.yaml'])).lines).toEqual([])
  })

  test('gives the example tokens their usual permissions in a new namespace', async () => {
    const { as } = await load({ 'a.yaml': BROKER })
    const allowed = async (token: string) => [
      (await as(token).list(PRODUCER.namespace)).ok,
      (await as(token).mint(PRODUCER)).ok,
    ]
    expect(await allowed('tenant-admin')).toEqual([true, true])
    expect(await allowed('pipeline')).toEqual([true, true])
    expect(await allowed('tenant-viewer')).toEqual([true, false])
    expect(await allowed('stranger')).toEqual([false, false])
  })

  test('accepts the output of kubectl get, and ignores the Secrets of its releases', async () => {
    const state = 'metadata:\n  uid: abc\n  resourceVersion: "7"\n'
    const owned = SECRET.replace('cache.app', PRODUCER.name).replace('format: plaintext', 'release-uid: abc')
    const { accounts } = await load({ 'a.yaml': BROKER.replace('metadata:\n', state), 'b.yaml': owned })
    expect(accounts.loaded).toEqual([CONSUMER, PRODUCER])
  })

  test('suggests a built-in account if the loaded one belongs to a Login', async () => {
    const delivered = SECRET.replace('plaintext', 'plaintext, credentials.cozystack.io/deliver-to: shop/app')
    const { accounts, lines } = await load({ 'a.yaml': delivered })
    expect(accounts.suggested).toEqual(exampleAccount)
    expect(lines.at(-1)).toMatch(/use a built-in account.*shop\/app/)
  })

  test('the mint command in the banner has a reason if the account requires one', async () => {
    const strict = SECRET.replace('plaintext', 'plaintext, credentials.cozystack.io/require-reason: "true"')
    const { accounts, jane } = await load({ 'a.yaml': strict })
    const banner = sandboxBanner({ origin: '', group: '', audiences: [], hasWebUi: false }, accounts)
    const [, body = '{}'] = /-d '(.*)' \$API\/cache\.app\/mint/.exec(banner) ?? []
    expect(await jane.mint(accounts.suggested, JSON.parse(body).spec)).toMatchObject({ ok: true })
  })

  test.each([
    ['a definition without a release', DEFINITION, /"broker": has no accounts: .*application\.kind: Broker/],
    [
      'a misspelled path',
      BROKER.replace('path: users', 'path: user'),
      /"broker-jobs": has no accounts: .*"path":"user"/,
    ],
    [
      'a user without a value',
      BROKER.replace('producer: {}', 'producer:'),
      /users\["producer"\]: is null.*write \{\}/,
    ],
  ])('warns about %s', async (_, text, warning) => {
    expect((await load({ 'a.yaml': text })).lines).toEqual([expect.stringMatching(warning)])
  })
})

describe('an export from a cluster', () => {
  const STOCK = DEFINITION.replace(/ {2}credentials:.*/s, '')
  const nested = (name: string) => `kind: HelmRelease\nmetadata: { name: ${name}, namespace: tenant-demo }`
  const ofKind = (kind: string) =>
    RELEASE.replace('Broker', kind).replace('broker-jobs', `${kind.toLowerCase()}-jobs`)

  test('skips and names the releases that have no accounts', async () => {
    const { accounts, lines } = await load({
      'a.yaml': BROKER,
      'b.yaml': [nested('a-system'), nested('b-system'), ofKind('Tenant'), ofKind('Info')].join('\n---\n'),
      'c.yaml': STOCK.replace('name: broker', 'name: info').replace('Broker', 'Info'),
    })
    expect(accounts.loaded).toEqual([CONSUMER, PRODUCER])
    expect(lines.filter((line) => line.startsWith('skipped'))).toEqual([
      expect.stringContaining(
        'HelmRelease tenant-demo/a-system, tenant-demo/b-system: lacks the application labels',
      ),
      expect.stringContaining('HelmRelease tenant-demo/tenant-jobs: no definition of its kind Tenant'),
      expect.stringContaining('HelmRelease tenant-demo/info-jobs: its kind Info has no minted credentials'),
    ])
  })

  test.each([
    ['a nested release', [nested('a-system')]],
    ['a definition without a block', [STOCK, RELEASE]],
    ['a definition without a release', [DEFINITION, nested('a-system')]],
    ['a template with another format', [STOCK, RELEASE, TEMPLATE.replace('sha256', 'custom')]],
  ])('fails if no account remains: %s', async (_, documents) => {
    await expect(load({ 'a.yaml': documents.join('\n---\n') })).rejects.toThrow(
      /^skipped .*have no accounts without/s,
    )
  })

  test('serves the account of a CredentialTemplate, and skips one that it cannot mint', async () => {
    const bucket = TEMPLATE.replace('producer', 'bucket').replace('format:', 'bucketAccess:')
    const { accounts, jane, kube, lines } = await load({
      'a.yaml': [STOCK, RELEASE, TEMPLATE, TEMPLATE_SECRET, bucket].join('\n---\n'),
    })
    expect(accounts).toMatchObject({ loaded: [PRODUCER], suggested: PRODUCER })
    expect(await jane.get(PRODUCER)).toMatchObject({
      value: { status: { password: { origin: 'NotIssued' } } },
    })

    const { username, password } = Object(await jane.mint(PRODUCER)).value.status
    const url = `${KUBE_ORIGIN}/api/v1/namespaces/tenant-demo/secrets/${PRODUCER.name}.account`
    expect(await (await kube(new Request(url))).json()).toMatchObject({
      data: { password: btoa(hash('sha256', password)) },
    })
    expect(username).toBe('Producer')
    expect(lines).toEqual([
      expect.stringContaining('skipped CredentialTemplate tenant-demo/broker-jobs.bucket: spec.bucketAccess'),
      'ignored kinds: Secret (unless it declares an account)',
      expect.stringContaining(`Mint: wrote Secret tenant-demo/${PRODUCER.name}.account, format sha256`),
    ])
  })

  test('a built-in definition does not reserve the username of a template', async () => {
    const { jane, lines } = await load({
      'a.yaml': ofKind('Postgres').replace('producer', 'app'),
      'b.yaml': TEMPLATE.replace(PRODUCER.name, 'postgres-jobs.app').replace('Producer', 'app'),
    })
    expect(lines).toEqual([])
    expect(await jane.mint({ ...PRODUCER, name: 'postgres-jobs.app' })).toMatchObject({ ok: true })
  })

  test.each(['postgres-orders.web', 'orders.web'])(
    'a template replaces the built-in account %s',
    async (name) => {
      const account = { namespace: 'tenant-acme', name }
      const { jane, accounts } = await load({
        'a.yaml': TEMPLATE.replace(PRODUCER.name, name).replace('tenant-demo', account.namespace),
      })
      expect(accounts.loaded).toEqual([account])
      expect(await jane.mint(account)).toMatchObject({ value: { status: { username: 'Producer' } } })
    },
  )

  test('rejects an invalid template', async () => {
    await expect(load({ 'a.yaml': TEMPLATE.replace('username', 'user') })).rejects.toThrow(
      /^a\.yaml: CredentialTemplate "broker-jobs\.producer": spec\.username: required/,
    )
  })
})

test.each([
  ['built-in', { namespace: 'tenant-acme', name: 'clickhouse-events.etl' }],
  ['loaded', PRODUCER],
])(
  'valuesFrom of a %s release names its account Secret if the definition has a valuesPath',
  async (_, account) => {
    const { kube } = await load({
      'a.yaml': BROKER.replace('    accounts:', '    valuesPath: _accounts\n    accounts:'),
    })
    const [release = '', user = ''] = account.name.split('.')
    const url = `${KUBE_ORIGIN}/apis/helm.toolkit.fluxcd.io/v2/namespaces/${account.namespace}/helmreleases/${release}`
    expect(await (await kube(new Request(url))).json()).toHaveProperty(
      'spec.valuesFrom',
      expect.arrayContaining(wiringOf(release, [user])),
    )
  },
)

describe('replacing a built-in object', () => {
  test.each(['postgres', 'my-postgres'])('the definition %s changes the format of Postgres', async (name) => {
    const postgres = DEFINITION.replace('name: broker', `name: ${name}`).replace('Broker', 'Postgres')
    const { jane, lines, accounts } = await load({ 'a.yaml': postgres })
    expect(accounts.loaded).toContainEqual(exampleAccount)
    await jane.mint(exampleAccount)
    expect(lines).toEqual([expect.stringContaining('format rabbitmq-sha256')])
  })

  test('a release has only its own users, and can use a built-in definition', async () => {
    const orders = RELEASE.replace('broker-jobs', 'postgres-orders')
      .replace('name: jobs', 'name: orders')
      .replace('tenant-demo', 'tenant-acme')
      .replace('Broker', 'Postgres')
    const { jane, accounts } = await load({ 'a.yaml': orders })
    expect(accounts.loaded.map(({ name }) => name)).toEqual([
      'postgres-orders.consumer',
      'postgres-orders.producer',
    ])
    expect(await jane.get(exampleAccount)).toMatchObject({ failure: { code: 404 } })
    expect(accounts.builtIn).toContainEqual({ namespace: 'tenant-acme', name: 'mariadb-shop.app' })
  })

  test('a Secret can have another type and username', async () => {
    const { jane } = await load({
      'a.yaml': SECRET.replace('cache.app.account', 'orders.web.account\n  namespace: db'),
    })
    expect(await jane.mint({ namespace: 'db', name: 'orders.web' })).toMatchObject({
      value: { status: { username: 'app' } },
    })
  })
})

describe('mistakes', () => {
  // biome-ignore format: a table
  test.each([
    ['  credentials:', '\tcredentials:', /^a\.yaml: is not valid YAML: line 10, column 1: indent with spaces/],
    ['rabbitmq-sha256', 'scram', /^a\.yaml: ApplicationDefinition "broker": spec\.credentials\.format\.name: .* use one of .*scram-sha-256/],
    ['accounts:', 'acounts:', /spec\.credentials\.acounts: unknown field; use one of .*accounts/],
    ['  credentials:', '  credential:', /did you mean credentials\?/],
    ['kind: ApplicationDefinition', 'kind: ApplicationDefinitoin', /kind: must be ApplicationDefinition/],
    ['kind: HelmRelease', 'kind: Helmrelease', /kind: must be HelmRelease/],
    ['kind: HelmRelease', '', /"broker-jobs": kind: required/],
    ['fluxcd.io/v2', 'fluxcd.io/v2beta1', /apiVersion: must be helm\.toolkit\.fluxcd\.io\/v2/],
    ['tenant-demo', 'Tenant_Demo', /"broker-jobs": metadata\.namespace: must be/],
    ['application.name:', 'name:', /metadata\.labels must have .*application\.name: NAME/],
    ['application.kind: Broker', 'application.kind: broker', /no definition of its kind broker .* set the label/],
    ['name: jobs', 'name: tasks', /metadata\.name: must end with .*"tasks"/],
    ['broker-jobs', 'broker.jobs', /metadata\.name: .* no "\."/],
    ['---\n', '', /line 15, column 1: .* add a line with "---"/],
    ['ValuesMap', 'ValuesList', /must be a list of users.*\n.*or the account sources .*ValuesList/],
    ['ValuesMap, path: users', 'Expression, expression: spec.values', /finds no field.*\n.*#account-sources/],
    ['producer: {}', 'producer: &a {b: *a}', /^a\.yaml: .*line 30, column 24: this alias/],
    ['producer: {}', 'admin: {}', /spec\.values: the username "admin" is reserved/],
    ['ValuesMap, path: users', 'Webhook, webhook: {values: [users], clientConfig: {service: {namespace: a, name: b}}}', /clientConfig: no webhooks/],
  ])('rejects the example if %j becomes %j', async (correct, wrong, error) => {
    await expect(load({ 'a.yaml': BROKER.replace(correct, wrong) })).rejects.toThrow(error)
  })

  // biome-ignore format: a table
  test.each<[string, Record<string, string>, string, RegExp]>([
    ['a missing file', {}, 'a.yaml', /^a\.yaml: .*check the path/],
    ['an empty file', { 'a.yaml': '' }, 'a.yaml', /^a\.yaml: is empty/],
    ['a directory without manifests', { 'a/b/c.yaml': BROKER }, 'a', /^a: has no \.yaml/],
    ['only ignored kinds', { 'a.yaml': 'kind: Pod' }, '.', /^ignored kinds: Pod\nthe files have no ApplicationDefinition/],
    ['a duplicate object', { 'a.yaml': BROKER, 'b.yaml': DEFINITION }, '.', /^b\.yaml: .* already declared in a\.yaml/],
    ['a Secret named after a release', { 'a.yaml': SECRET.replace('cache.app.account', 'postgres-orders.app.account\n  namespace: tenant-acme') }, '.', /^a\.yaml: Secret .* belong to the HelmRelease "postgres-orders"/],
    ['an invalid account Secret', { 'a.yaml': SECRET.replace('username', 'user') }, '.', /^a\.yaml: Secret .* needs the key username/],
    ['a Secret that Kubernetes would reject', { 'a.yaml': SECRET.replace('app }', 'app, a b: c }') }, '.', /^a\.yaml: Secret .*data\[a b\]/m],
  ])('rejects %s', async (_, files, path, error) => {
    await expect(load(files, [path])).rejects.toThrow(error)
  })

  test('limits the text that aliases repeat in all files together', async () => {
    const text = `a: &a ${'x'.repeat(2 ** 16)}\nb: [${'*a,'.repeat(300)}]`
    await expect(load({ 'a.yaml': text, 'b.yaml': text })).rejects.toThrow(/^b\.yaml: has aliases .* 32 MiB/)
  })
})

describe('the line for each write', () => {
  test('has the versions before and after, and not a plaintext password', async () => {
    const { jane, lines } = await load({ 'a.yaml': SECRET })
    const account = { namespace: 'default', name: 'cache.app' }
    const version = async () => Object(await jane.get(account)).value.metadata.resourceVersion
    const before = await version()
    await jane.mint(account)
    expect(lines).toEqual([
      `Mint: wrote Secret default/cache.app.account, format plaintext, required resourceVersion ${before} (now ${await version()})`,
    ])
  })

  test('reports that the Secret of a new team member had to be absent', async () => {
    const { jane, lines } = await load({}, [])
    await jane.mint({ namespace: 'db', name: 'orders.analysts' })
    expect(lines).toEqual([
      expect.stringMatching(/db\/orders\.analysts\.jane.*required that it did not exist/),
    ])
  })

  test('is absent for a dry run, a lost race and an update that keeps the verifier', async () => {
    const { jane, kube, lines } = await load({ 'a.yaml': BROKER })
    const url = `${KUBE_ORIGIN}/api/v1/namespaces/tenant-demo/secrets/${PRODUCER.name}.account`
    const read = async () => (await kube(new Request(url))).text()
    const headers = { 'Content-Type': 'application/json' }
    const write = async (body: string) =>
      (await kube(new Request(url, { method: 'PUT', headers, body }))).status
    const outdated = await read()
    await jane.mint(PRODUCER)

    expect(await jane.mint(PRODUCER, { dryRun: true })).toMatchObject({ ok: true })
    expect(await write(outdated)).toBe(409)
    expect(await write(await read())).toBe(200)
    expect(lines).toHaveLength(1)
  })
})
