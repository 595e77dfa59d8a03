/**
 * `mintonce import` for Helm releases. Helm, kubectl, the API server, mintonce and PostgreSQL are real. No pod runs: the
 * test logs in with the credentials that a pod template would get, and completes the Jobs of hooks.
 */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { type AccountSetPlace, startAccountSetPlace } from '../support/control-plane/account-set-place.ts'
import { build } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import { type DatabaseServer, HOST, newPassword, runOnce } from '../support/databases/server.ts'
import { type Anything, decode } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { stepsIn } from '../support/pages/import-steps.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { timeFor } from '../support/soak.ts'
import { program } from '../support/tools/programs.ts'
import { BUNDLING, CREATING_PODS, EXISTING_SECRET, INIT_CONTAINERS, SHOP } from './import-helm-charts.ts'

const LONG = { timeout: timeFor(900_000) }
const JOB_PAUSE_MS = 500
const ADMIN = { username: 'postgres', password: newPassword() }

process.setMaxListeners(20)

let place: AccountSetPlace
let plugins: Plugins
let server: DatabaseServer
let helm: string
let programs: readonly Running[] = []

async function start(name: string, serviceAccount: string): Promise<Running> {
  const config = JSON.parse(await readFile(place.kubeconfig, 'utf8'))
  config.users[0].user.token = await place.plane.tokenOf('mintonce', serviceAccount)
  const file = join(place.plane.folder, `${name}.kubeconfig`)
  await writeFile(file, JSON.stringify(config))
  return startProgram([join(plugins.bin, 'mintonce'), name, `--kubeconfig=${file}`], {
    ready: /"event":"started"/,
  })
}

beforeAll(async () => {
  ;[place, plugins, server, helm] = await Promise.all([
    startAccountSetPlace(),
    buildPlugins(),
    startPostgresql('conda-forge'),
    program('helm'),
  ])
  await server.asAdmin(`ALTER ROLE postgres PASSWORD '${ADMIN.password}'`)
  await place.plane.apply(await build('deploy/logins', place.plane))
  await succeed(place.plane, ['wait', '--for=condition=Established', 'crd', '--all'])
  programs = await Promise.all([start('deliver', 'mintonce-logins'), start('operator', 'mintonce-operator')])
})
afterAll(async () => {
  await Promise.all(programs.map((each) => each.stop()))
  await Promise.all([plugins?.remove(), place?.stop(), server?.stop()])
})

async function createDatabase(database: string) {
  const [user, password] = [`${database}_app`, newPassword()]
  await server.asAdmin(`CREATE USER ${user} PASSWORD '${password}'`)
  await server.asAdmin(`CREATE DATABASE ${database} OWNER ${user}`)
  await runOnce(await server.connect(user, password, { database }), 'CREATE TABLE orders ()')
  return { host: HOST, database, user, password }
}

async function writeFiles(folder: string, files: Readonly<Record<string, string>>): Promise<void> {
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, path)), { recursive: true })
    await writeFile(join(folder, path), text)
  }
}

/** The user as which this pod logs in and reads the table. It throws if the server rejects it. */
async function logIn(namespace: string, { containers: [{ env }], volumes = [] }: Anything): Promise<string> {
  const read = async ({ name, key }: Anything) =>
    decode((await place.admin.get(`/api/v1/namespaces/${namespace}/secrets/${name}`)).data[key])
  const variables: Record<string, string> = {}
  for (const { name, value, valueFrom } of env)
    variables[name] = value ?? (await read(valueFrom.secretKeyRef))
  const file = volumes[0]?.projected.sources.at(-1).secret
  const url = URL.parse(variables.DATABASE_URL ?? '')
  const username = url?.username ?? variables.DB_USER ?? variables.PGUSER ?? ''
  const password = file
    ? await read({ ...file, ...file.items[0] })
    : (url?.password ?? variables.DB_PASSWORD ?? variables.PGPASSWORD ?? '')
  const database = url?.pathname.slice(1) ?? variables.DB_NAME ?? variables.PGDATABASE ?? ''
  await runOnce(await server.connect(username, password, { database }), 'TABLE orders')
  return username
}

/** Returns the pod specs of the Jobs that were waiting. */
async function completeJobs(namespace: string): Promise<readonly Anything[]> {
  const path = `/apis/batch/v1/namespaces/${namespace}/jobs`
  const jobs = (await place.admin.get(path)).items.filter(({ status }: Anything) => !status.completionTime)
  for (const { metadata } of jobs) {
    const conditions = ['SuccessCriteriaMet', 'Complete'].map((type) => ({ type, status: 'True' }))
    const status = {
      conditions,
      startTime: metadata.creationTimestamp,
      completionTime: metadata.creationTimestamp,
    }
    await place.admin.change(`${path}/${metadata.name}/status`, (job) => Object.assign(job, { status }))
  }
  return jobs.map(({ spec }: Anything) => spec.template.spec)
}

/** Installs the chart as the release `store`, in a namespace and a folder with this name. */
async function install(namespace: string, chart: Readonly<Record<string, string>>, values: object) {
  const { folder: root, kubeconfig, binaries } = place.plane
  const folder = join(root, namespace)
  await writeFiles(join(folder, 'chart'), chart)
  await writeFiles(folder, { 'values.json': JSON.stringify(values), 'tmp/.keep': '' })
  await place.admin.create('/api/v1/namespaces', { metadata: { name: namespace } })
  const stringData = { ...ADMIN, 'ca.crt': server.endpoint.tls.ca }
  await place.admin.create(`/api/v1/namespaces/${namespace}/secrets`, {
    metadata: { name: 'admin' },
    stringData,
  })
  const env = {
    PATH: [plugins.bin, dirname(binaries.kubectl), dirname(helm), process.env.PATH].join(':'),
    HOME: root,
    TMPDIR: join(folder, 'tmp'),
    CHART: './chart',
    KUBECONFIG: kubeconfig,
  }

  /** `hookUsers` are the users as which the hooks have logged in meanwhile. */
  async function run(line: string, expectedCode = 0) {
    let isRunning = true
    const running = command('sh', ['-c', line], { cwd: folder, env }).finally(() => {
      isRunning = false
    })
    const hookUsers: string[] = []
    while (isRunning && line.includes('helm upgrade')) {
      for (const pod of await completeJobs(namespace)) hookUsers.push(await logIn(namespace, pod))
      await sleep(JOB_PAUSE_MS)
    }
    const { code, stdout, stderr } = await running
    expect(code, `${line}\n${stdout}${stderr}`).toBe(expectedCode)
    return { stdout, text: stdout + stderr, hookUsers }
  }

  /** Follows the printed steps up to the deployment, and returns the commands that are left. */
  async function prepare(database: string) {
    const flags = `--engine postgresql --admin-secret admin --host ${HOST} --port ${server.endpoint.port}`
    const { stdout } = await run(
      `mintonce import -n ${namespace} ${flags} --database ${database} --kubeconfig ${kubeconfig}`,
    )
    const lines = stepsIn(stdout).flatMap((step) => step.lines)
    const position = lines.findIndex((line) => /helm upgrade|kubectl .* patch/.test(line))
    for (const line of lines.slice(0, position)) await run(line)
    return { deploy: lines[position] ?? '', finish: lines.at(-1) ?? '' }
  }

  const get = (path: string) => place.admin.get(`/apis/apps/v1/namespaces/${namespace}/${path}`)
  await run(`helm install store ./chart -n ${namespace} -f values.json --kubeconfig ${kubeconfig}`)
  return {
    folder,
    run,
    prepare,
    get,
    userOf: async (name: string) => logIn(namespace, (await get(`deployments/${name}`)).spec.template.spec),
    read: (path: string) => readFile(join(folder, path), 'utf8'),
  }
}

const laterUpgradeIn = (readme: string): string =>
  /^.*helm upgrade.*$/m.exec(readme.split('## Later upgrades')[1] ?? '')?.[0] ?? 'false'

test('the post-renderer lasts through a rotation, later upgrades and a second import', LONG, async () => {
  const [old, reports] = [await createDatabase('shop'), await createDatabase('reports')]
  const reportsUrl = `postgres://${reports.user}:${reports.password}@${HOST}/reports`
  const { folder, run, prepare, userOf, read } = await install('shop', SHOP, { ...old, reportsUrl })
  const cluster = `-n shop --kubeconfig ${place.plane.kubeconfig}`
  const { deploy, finish } = await prepare('shop')

  const user = '{name: DB_USER, value: null, valueFrom: {secretKeyRef: {name: web-login, key: username}}}'
  const pod = `{containers: [{name: web, env: [${user}]}]}`
  await run(`kubectl patch deployment/web --patch 'spec: {template: {spec: ${pod}}}' ${cluster}`)
  const { text } = await run(finish, 1)
  expect(text).toContain('[live-patch:shop/deployment/web]')
  expect(text).toContain('[old-password:shop/job/store-migrate-1]')

  expect((await run(deploy)).hookUsers).toEqual(['web-a', 'web-a'])
  await run(finish)
  await expect(server.connect(old.user, old.password, { database: 'shop' })).rejects.toThrow()
  await run(`mintonce rotate web-login --wait ${cluster}`)
  const later = laterUpgradeIn(await read('shop/README.md'))
  expect((await run(later)).hookUsers).toEqual(['web-b', 'web-b'])
  expect(await userOf('web')).toBe('web-b')

  const second = await prepare('reports')
  expect((await run(second.deploy)).hookUsers).toEqual(['web-b', 'web-b'])
  expect([await userOf('web'), await userOf('reports')]).toEqual(['web-b', 'reports-a'])
  expect((await readdir(join(folder, 'tmp'))).filter((name) => name.startsWith('tmp.'))).toEqual([])
})

test("a later upgrade takes the defaults of the chart's new version", LONG, async () => {
  const version = (tag: string) => ({
    ...SHOP,
    'Chart.yaml': `{apiVersion: v2, name: shop, version: ${tag}}`,
    'values.yaml': `image: shop:${tag}`,
    'templates/web.yaml': SHOP['templates/web.yaml'].replace('image: shop', 'image: "{{ .Values.image }}"'),
  })
  const { folder, run, prepare, get, userOf, read } = await install(
    'later',
    version('1.0.0'),
    await createDatabase('later'),
  )
  await run((await prepare('later')).deploy)

  await writeFiles(join(folder, 'chart'), version('2.0.0'))
  await run(laterUpgradeIn(await read('later/README.md')).replace('--version 1.0.0', '--version 2.0.0'))
  expect((await get('deployments/web')).spec.template.spec.containers[0].image).toBe('shop:2.0.0')
  expect(await userOf('web')).toMatch(/^web.*-a$/)
})

test('the post-renderer patches a hook with a generateName, and leaves it without a name', LONG, async () => {
  const old = await createDatabase('generated')
  const { run } = await install('generated', SHOP, { ...old, generatesName: true })
  const flags = `--engine postgresql --admin-secret admin --host ${HOST} --port ${server.endpoint.port}`
  await run(
    `mintonce import -n generated ${flags} --database generated --kubeconfig ${place.plane.kubeconfig}`,
  )
  const { stdout } = await run(
    'HELM_PLUGINS=generated/post-renderers helm template store ./chart -f values.json --post-renderer generated-store',
  )
  const objects = parseAllDocuments(stdout).map((document) => document.toJS())
  const { metadata, spec } = objects.find((object) => object?.metadata.generateName)
  expect(metadata.name).toBeUndefined()
  expect(JSON.stringify(spec)).toContain('secretKeyRef')
  expect(JSON.stringify(objects.filter((object) => object?.kind === 'Job'))).not.toContain(old.password)
})

test(
  "a chart's own value lasts through a rotation and an upgrade without a post-renderer",
  LONG,
  async () => {
    const { user, password, ...address } = await createDatabase('named')
    const { run, prepare, userOf } = await install('named', EXISTING_SECRET, {
      ...address,
      existingSecret: 'db',
    })
    const secrets = '/api/v1/namespaces/named/secrets'
    await place.admin.create(secrets, {
      metadata: { name: 'db' },
      stringData: { DB_USER: user, DB_PASSWORD: password },
    })
    const cluster = `-n named --kubeconfig ${place.plane.kubeconfig}`
    const { deploy, finish } = await prepare('named')
    await run(deploy)
    await run(finish)
    await place.admin.remove(`${secrets}/db`)

    const entry = (await userOf('web')).replace(/-a$/, '')
    await run(`mintonce rotate ${entry}-login --wait ${cluster}`)
    const { hookUsers } = await run(`helm upgrade store ./chart --reset-then-reuse-values ${cluster}`)
    expect([...hookUsers, await userOf('web')]).toEqual([`${entry}-b`, `${entry}-b`])
  },
)

test(
  "a chart's own value also moves a completed Job, and the pods that the application creates",
  LONG,
  async () => {
    const { user, password, ...address } = await createDatabase('runs')
    const { run, prepare } = await install('runs', CREATING_PODS, { ...address, existingSecret: 'db' })
    const stringData = { DB_USER: user, DB_PASSWORD: password }
    await place.admin.create('/api/v1/namespaces/runs/secrets', { metadata: { name: 'db' }, stringData })
    await completeJobs('runs')

    const { deploy, finish } = await prepare('runs')
    expect(deploy).toContain('-f runs/values/store.yaml')
    await run(deploy)
    await run(finish)

    const job = await place.admin.get('/apis/batch/v1/namespaces/runs/jobs/migrate')
    expect(await logIn('runs', job.spec.template.spec)).toMatch(/^web.*-a$/)
    const name = (await place.admin.get('/api/v1/namespaces/runs/configmaps/runs')).data.RUN_SECRET_NAME
    const env = Object.keys(stringData).map((key) => ({
      name: key,
      valueFrom: { secretKeyRef: { name, key } },
    }))
    const created = { containers: [{ env: [...env, { name: 'DB_NAME', value: 'runs' }] }] }
    expect(await logIn('runs', created)).toMatch(/^web.*-a$/)
  },
)

test.for([
  ['bundled', true, '--post-renderer'],
  ['external', false, '-f external/values/store.yaml'],
] as const)(
  'the upgrade of a known chart neither disables nor moves its %s database',
  LONG,
  async ([name, enabled, flag]) => {
    const old = await createDatabase(name)
    const { run, prepare, get, userOf } = await install(name, BUNDLING, { ...old, postgresql: { enabled } })
    const readDatabase = async () => ({
      servers: (await get('statefulsets')).items.map(({ metadata, spec }: Anything) => [metadata.uid, spec]),
      address: (await get('deployments/web')).spec.template.spec.containers[0].env.filter(
        ({ name }: Anything) => /HOST|DATABASE/.test(name),
      ),
    })
    const before = await readDatabase()
    expect(before.servers).toHaveLength(enabled ? 1 : 0)

    const { deploy, finish } = await prepare(name)
    expect(deploy).toContain(flag)
    await run(deploy)
    await run(finish)
    expect(await readDatabase()).toEqual(before)
    expect(await userOf('web')).toMatch(/^web.*-a$/)
  },
)

test('the component works in a kustomization that sets the namespace', LONG, async () => {
  const old = await createDatabase('plain')
  const { folder, run, prepare, userOf } = await install('plain', BUNDLING, old)
  const cluster = `--kubeconfig ${place.plane.kubeconfig}`
  await run(
    `helm uninstall store -n plain ${cluster} && helm template store ./chart -f values.json > base.yaml`,
  )
  const kustomize = async (components: readonly string[]) => {
    const kustomization = { namespace: 'plain', resources: ['base.yaml'], components }
    await writeFile(join(folder, 'kustomization.yaml'), JSON.stringify(kustomization))
    await run(`kubectl apply -k . ${cluster}`)
  }
  await kustomize([])
  const { finish } = await prepare('plain')
  await kustomize(['plain/components/plain'])
  await run(finish)
  expect(await userOf('web')).toMatch(/^web.*-a$/)
})

test("the upgrade guide's check shows init containers that are not in the chart's order", LONG, async () => {
  const { run } = await install('reordered', INIT_CONTAINERS, {})
  await run("printf 'proxy migrate' > chart/order")
  const { stdout } = await run(codeOf('#upgrading-init-order').replaceAll('-n shop', '-n reordered'))
  expect(stdout).toBe('Deployment/web: proxy migrate\nDeployment/web: migrate proxy\n')
})
