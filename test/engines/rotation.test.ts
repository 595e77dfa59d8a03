import { access, mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest'
import { type ReadmeCluster, startReadmeCluster } from '../support/control-plane/readme-cluster.ts'
import { read, succeed } from '../support/control-plane/stand-ins.ts'
import { eventually } from '../support/eventually.ts'
import { type Admin, adminOf, decode } from '../support/kube.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { readPage } from '../support/pages/page.ts'
import { sized } from '../support/soak.ts'
import { operatorOf, storedFor } from './operator.ts'
import { startPods } from './pods.ts'
import { type Postgres, startPostgres } from './postgres.ts'

/** Runs `examples/rotation` as documented, while a Deployment's pods log in continuously. */

const PAGE = 'examples/rotation/README.md'
const NAMESPACE = 'default'
const PODS = 4
const USERS = ['web', 'web-a', 'web-b'] as const
const FIRST = 'node examples/rotation/main.ts --first\n'
const SECRET = `/api/v1/namespaces/${NAMESPACE}/secrets/orders-login`

interface Login {
  readonly username: string
  readonly password: string
}

let cluster: ReadmeCluster
let admin: Admin
let engine: Postgres
let operator: ReturnType<typeof operatorOf>
let page: Followed
let pods: ReturnType<typeof startPods>
/** Environment variables to put before the command. */
let settings = ''
let isGiven = false

beforeAll(async () => {
  cluster = await startReadmeCluster()
  const { plane } = cluster
  admin = adminOf(plane.adminFetch)
  await prepare()
  engine = await startPostgres()
  // What CloudNativePG makes of `inRoles`.
  await engine.asAdmin(
    `CREATE ROLE app; ${USERS.map((name) => `CREATE ROLE "${name}" IN ROLE app;`).join(' ')}`,
  )
  operator = operatorOf(engine, admin, USERS)
  // A folder, a kubeconfig and two addresses stand in for what a pod has.
  const mounted = join(plane.folder, 'serviceaccount')
  const token = await plane.tokenOf(NAMESPACE, 'rotation')
  await mkdir(mounted)
  await writeFile(join(mounted, 'token'), token)
  await writeFile(join(mounted, 'ca.crt'), plane.ca)
  page = await follow(PAGE, { ...plane, kubeconfig: await kubeconfigWith(token) }, (block) =>
    [
      ['https://kubernetes.default.svc', plane.url],
      ['/var/run/secrets/kubernetes.io/serviceaccount', mounted],
      ['psql -h orders-rw -d app', `${engine.psql} ${engine.address}`],
      [FIRST, isGiven ? '' : FIRST],
      ['node examples', `${settings} ${process.execPath} examples`],
    ].reduce((text, [from = '', to = '']) => {
      if (!text.includes(from)) throw new Error(`${PAGE} does not say ${from}`)
      return text.replaceAll(from, to)
    }, block),
  )
})
afterAll(async () => {
  await page?.remove()
  await operator?.end()
  await engine?.stop()
  await cluster?.stop()
})
beforeEach(async () => {
  await cluster.plane.apply([DEPLOYMENT])
  pods = startPods(admin, NAMESPACE, (login) => engine.login(login.username, login.password))
})
afterEach(async () => {
  await pods.end()
  const { kubectl } = cluster.plane
  await kubectl([
    '-n',
    NAMESPACE,
    'delete',
    'deployment/orders-api',
    'secret/orders-login',
    '--ignore-not-found',
  ])
})

const DEPLOYMENT = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'orders-api', namespace: NAMESPACE },
  spec: {
    replicas: PODS,
    selector: { matchLabels: { app: 'orders-api' } },
    template: {
      metadata: { labels: { app: 'orders-api' } },
      spec: { containers: [{ name: 'api', image: 'orders-api' }] },
    },
  },
}

/** Creates the README's database, and then the page's accounts, as the administrator. */
async function prepare(): Promise<void> {
  const { plane } = cluster
  const laptop = await follow(PAGE, plane)
  try {
    await succeed(plane, ['apply', '-f', join(laptop.folder, 'examples/any-cluster/postgres.yaml')])
    await laptop.run('#rotation-accounts')
  } finally {
    await laptop.remove()
  }
  const { spec } = await read(plane, 'cluster/orders')
  const accounts = USERS.map((name) => ({
    name,
    login: true,
    inRoles: ['app'],
    passwordSecret: { name: `orders.${name}.account` },
  }))
  expect(spec.managed.roles).toMatchObject([...accounts, { name: 'app', login: false }])
  // CloudNativePG does not run here, so every call would wait 30 seconds for its report.
  await succeed(plane, ['delete', 'cluster/orders'])
}

async function kubeconfigWith(token: string): Promise<string> {
  const { plane } = cluster
  const kubeconfig = JSON.parse(await readFile(plane.kubeconfig, 'utf8'))
  kubeconfig.users[0].user = { token }
  const file = join(plane.folder, 'rotation.kubeconfig')
  await writeFile(file, JSON.stringify(kubeconfig))
  return file
}

/** The login in the application's Secret. */
async function given(): Promise<Login & { readonly keys: readonly string[] }> {
  const { data } = await admin.get(SECRET)
  const keys = Object.keys(data).toSorted()
  return { username: decode(data.username), password: decode(data.password), keys }
}

/** Runs the page's commands. Skips the one with `--first` if the Secret exists. */
async function rotate(otherwise = ''): Promise<string> {
  isGiven = (await admin.find(SECRET)) !== undefined
  settings = otherwise
  return page.run('#rotation-example')
}

/** Pauses a rotation between its mint and its first login. */
function gate(name: string) {
  const file = join(page.folder, name)
  // The loop also ends when the tests remove the folder.
  const wait = `: > ${file}.reached; while [ -e ${file}.reached ] && [ ! -e ${file}.open ]; do sleep 0.05; done`
  return {
    settings: `TRY_LOGIN="${wait}; $TRY_LOGIN"`,
    isReached: () =>
      access(`${file}.reached`).then(
        () => true,
        () => false,
      ),
    open: () => writeFile(`${file}.open`, ''),
  }
}

const minted = (): number => [...cluster.entry.output().matchAll(/"operation":"Mint".*"code":201/g)].length

const KEYS = ['credential', 'password', 'username']

test('alternating between two accounts never causes a failed connection', async () => {
  const printed = [await rotate()]
  const first = await given()
  printed.push(await rotate())
  const second = await given()
  printed.push(await rotate())
  const third = await given()
  await pods.round()
  await pods.end()

  expect([first, second, third].map(({ username }) => username)).toEqual(['web-b', 'web-a', 'web-b'])
  expect([first.keys, third.keys]).toEqual([KEYS, KEYS])
  expect(pods.counts.refused).toEqual({})
  expect(pods.counts.letIn['web-a']).toBeGreaterThanOrEqual(PODS)
  expect(pods.counts.letIn['web-b']).toBeGreaterThanOrEqual(PODS)
  const [, shown = ''] = (await readPage(PAGE)).text.split('```text\n')
  expect(printed[2]).toBe(shown.split('```')[0])
  expect(printed[0]).toContain(printed[2])

  const actAsOwner = "SELECT rolname FROM pg_roles WHERE rolconfig = '{role=app}' ORDER BY 1"
  expect(await engine.asAdmin(actAsOwner)).toBe('web-a\nweb-b')

  await engineHasWhatIsStored()
  expect(await engine.login('web-b', third.password)).toBe(true)
  expect(await engine.login('web-b', first.password)).toBe(false)
  expect(await engine.login('web-a', second.password)).toBe(false)
  for (const { password } of [first, second, third]) {
    expect(printed.join('')).not.toContain(password)
    expect(cluster.entry.output()).not.toContain(password)
  }
})

test('nothing is minted until the old account is drained, and then the rotation resumes', async () => {
  await rotate()
  await expect(rotate('DRAINED=false')).rejects.toThrow('DRAINED failed')
  const { username, keys } = await given()
  expect([username, keys]).toEqual(['web-a', [...KEYS, 'former'].toSorted()])
  const before = minted()
  await expect(rotate('DRAINED=false')).rejects.toThrow('DRAINED failed')
  await pods.round()
  expect(minted()).toBe(before)
  expect(await rotate()).toMatch(/^revoked \S+web-b\nminted \S+web-b\n/)
  await pods.round()
  expect(pods.counts.refused).toEqual({})
})

const BEFORE_THE_ENGINE = ['before', /another client has changed it/] as const
/** The earlier one tries to log in for a minute. test/unit/examples/rotation.test.ts has that case in memory. */
const AFTER_THE_ENGINE = ['after', /the engine still rejects web-a/] as const
const OVERLAPS = sized({ usual: [BEFORE_THE_ENGINE], soak: [BEFORE_THE_ENGINE, AFTER_THE_ENGINE] })

test.each(OVERLAPS)(
  'the earlier of two rotations fails if it resumes %s the engine has applied the later password',
  async (when, error) => {
    await rotate()
    const [earlier, later] = [gate(`earlier-${when}`), gate(`later-${when}`)]
    const first = rotate(earlier.settings)
    await eventually('the first one has minted', earlier.isReached)
    await operator.end()
    await applyStored('web-a')
    const second = rotate(later.settings)
    await eventually('the second one has minted', later.isReached)
    if (when === 'after') await applyStored('web-a')
    await earlier.open()
    await expect(first).rejects.toThrow(error)
    operator = operatorOf(engine, admin, USERS)
    await later.open()
    expect(await second).toMatch(/^revoked /m)
    await pods.round()
    expect(pods.counts.refused).toEqual({})
    const { username, password } = await given()
    expect(await engine.login(username, password)).toBe(true)
  },
)

test('an account that is not one of the two is left alone', async () => {
  await rotate()
  const credential = Buffer.from('orders.web').toString('base64')
  await admin.change(SECRET, ({ data }) => Object.assign(data, { credential }))
  const before = cluster.entry.output()
  await expect(rotate()).rejects.toThrow('orders.web, which is not in ACCOUNTS')
  expect(cluster.entry.output()).toBe(before)
})

test('with a single account, pods cannot log in between minting and the switch', async () => {
  const mint = async (): Promise<Login> => {
    const path = `/apis/credentials.cozystack.io/v1alpha1/namespaces/${NAMESPACE}/credentials/orders.web/mint`
    const { status } = await admin.create(path, {})
    const { username, password } = status
    await eventually('the engine has it', () => engine.login(username, password))
    return { username, password }
  }
  const stringData = await mint()
  const metadata = { name: 'orders-login', namespace: NAMESPACE }
  await cluster.plane.apply([{ apiVersion: 'v1', kind: 'Secret', metadata, stringData }])
  await eventually('all pods have logged in', async () => (pods.counts.letIn.web ?? 0) >= PODS)
  await pods.round()
  expect(pods.counts.refused).toEqual({})
  await mint()
  await pods.round()
  expect(pods.counts.refused.web).toBeGreaterThanOrEqual(PODS)
})

const applyStored = async (user: string) => engine.apply(user, await storedFor(admin, user))

/** Makes sure that the last revoke has been applied. */
async function engineHasWhatIsStored(): Promise<void> {
  await operator.end()
  for (const user of ['web-a', 'web-b']) await applyStored(user)
  operator = operatorOf(engine, admin, USERS)
}
