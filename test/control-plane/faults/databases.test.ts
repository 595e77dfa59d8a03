/** The operator and the commands as processes, with a faulty network before real databases. The tests build on each other. */
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../../support/control-plane/account-set-place.ts'
import { startMariadb, startMysql } from '../../support/databases/mysql.ts'
import { startPostgresql } from '../../support/databases/postgresql.ts'
import { type DatabaseServer, HOST } from '../../support/databases/server.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { FAULTS, type Fault, type FaultProxy, startFaultProxy } from '../../support/network/fault-proxy.ts'
import { runCommand } from '../../support/processes/cli.ts'
import type { Running } from '../../support/processes/program.ts'
import {
  EVENTUALLY,
  expectCleanExit,
  expectNoSecrets,
  isReady,
  LONG_TEST,
  readReasons,
  startController,
} from './kit.ts'

/** An AccountSet with one account. The AccountSet, its admin Secret and the account have the same name. */
interface Site {
  readonly name: string
  readonly server: DatabaseServer
}

interface FaultySite extends Site {
  readonly fault: Fault
  readonly proxy: FaultProxy
}

const NAMESPACE = 'db'
const SECRETS = `/api/v1/namespaces/${NAMESPACE}/secrets`

let place: AccountSetPlace
let operator: Running
const servers: DatabaseServer[] = []
const neighbors: Site[] = []
const faulty: FaultySite[] = []
/** The last minted password of each site. */
const passwords = new Map<Site, string>()
/** Passwords and verifiers. */
const secrets: string[] = []

async function createSite(name: string, server: DatabaseServer, overrides = {}): Promise<Site> {
  const { engine, username, password, port, database, tls } = { ...server.endpoint, ...overrides }
  const stringData = { host: HOST, port: String(port), username, password, database, 'ca.crt': tls.ca }
  await place.admin.create(SECRETS, { metadata: { name }, stringData })
  const access = engine === 'postgresql' ? { role: 'app' } : { privileges: ['SELECT'] }
  await place.createSet(NAMESPACE, name, [{ name, ...access }], {
    engine,
    adminSecret: name,
    tls: { caSecret: name },
  })
  return { name, server }
}

beforeAll(async () => {
  place = await startAccountSetPlace()
  await place.admin.create('/api/v1/namespaces', { metadata: { name: NAMESPACE } })
  for (const start of [() => startPostgresql('debian'), startMysql, startMariadb]) servers.push(await start())
  for (const server of servers) {
    const { engine, port, password = '', tls } = server.endpoint
    secrets.push(password)
    neighbors.push(await createSite(`${engine}-neighbor`, server))
    const certificate = await server.authority.serverFor([HOST])
    for (const fault of FAULTS) {
      const proxy = await startFaultProxy({ protocol: engine, port, ca: tls.ca, certificate })
      const name = `${engine}-${fault.action}-${fault.step.toLowerCase()}`
      faulty.push({ ...(await createSite(name, server, { port: proxy.port })), fault, proxy })
    }
  }
  operator = await startController('operator', place.kubeconfig, NAMESPACE)
})
afterAll(async () => {
  await operator?.stop()
  for (const { proxy } of faulty) proxy.stop()
  await Promise.all([place?.stop(), ...servers.map((server) => server.stop())])
})

const isStall = ({ fault }: FaultySite) => fault.action === 'stall'
const namesWhere = (matches: (site: FaultySite) => boolean) => faulty.filter(matches).map(({ name }) => name)
const addressOf = ({ name }: Site) => ({ namespace: NAMESPACE, name: `${name}.${name}` })
const logIn = (site: Site) => site.server.connect(site.name, passwords.get(site) ?? '')

async function expectReasons<T extends Site>(sites: readonly T[], reasonOf: (site: T) => unknown) {
  const expected = Object.fromEntries(sites.map((site) => [site.name, reasonOf(site)]))
  await expect
    .poll(async () => (await isReady(operator)) && readReasons(place, NAMESPACE), EVENTUALLY)
    .toMatchObject(expected)
}

async function issue(verb: 'mint' | 'revoke', site: Site): Promise<void> {
  const answer: Anything = await place.mintonce[verb](addressOf(site))
  expect(answer).toMatchObject({ ok: true })
  if (verb === 'revoke') return
  const { data } = await place.admin.get(`${SECRETS}/${addressOf(site).name}.account`)
  passwords.set(site, answer.value.status.password)
  secrets.push(answer.value.status.password, decode(data.password))
}

async function waitUntilApplied(site: Site): Promise<void> {
  await isReady(operator)
  const readApplied = async () => Object(await place.mintonce.get(addressOf(site))).value.status.conditions[0]
  await expect.poll(readApplied, EVENTUALLY).toMatchObject({ status: 'True' })
}

async function expectRevoked(site: Site): Promise<void> {
  await waitUntilApplied(site)
  await expect(logIn(site)).rejects.toThrow(/authentication failed|Access denied/)
}

test('without a fault, passwords are applied through every proxy', LONG_TEST, async () => {
  await expectReasons([...neighbors, ...faulty], () => 'Applied')
  for (const site of faulty) await issue('mint', site)
  for (const site of faulty) {
    await waitUntilApplied(site)
    const session = await logIn(site)
    session.close()
  }
})

test('each AccountSet reports the fault that blocks its revocation', LONG_TEST, async () => {
  for (const site of faulty) {
    site.proxy.inject(site.fault)
    await issue('revoke', site)
  }
  await expectReasons(faulty, (site) => (isStall(site) ? 'TimedOut' : 'Unreachable'))
  await expect.poll(() => namesWhere(({ proxy }) => proxy.countBroken() === 0), EVENTUALLY).toEqual([])
  const paths = [setsIn(NAMESPACE), `/apis/events.k8s.io/v1/namespaces/${NAMESPACE}/events`]
  for (const path of paths) expectNoSecrets(JSON.stringify(await place.admin.get(path)), secrets)
})

test('a neighbor on the same server still mints and revokes passwords', LONG_TEST, async () => {
  for (const site of neighbors) {
    await issue('mint', site)
    await waitUntilApplied(site)
    const session = await logIn(site)
    await issue('revoke', site)
    await expectRevoked(site)
    await expect(session.query('SELECT 1')).rejects.toThrow()
  }
})

test(
  'after the fault, the operator applies each revocation and closes every broken connection',
  LONG_TEST,
  async () => {
    for (const { proxy } of faulty) proxy.clearFault()
    for (const site of faulty) await expectRevoked(site)
    await expectReasons([...neighbors, ...faulty], () => 'Applied')
    const isLeaking = ({ proxy }: FaultySite) => proxy.countBrokenAndOpen() > 0 || proxy.countOpen() > 1
    await expect.poll(() => namesWhere(isLeaking), EVENTUALLY).toEqual([])
  },
)

test('a pg_hba.conf rule that requires GSSAPI fails only its AccountSet', LONG_TEST, async () => {
  await isReady(operator)
  const postgres = servers[0] as DatabaseServer
  const file = String((await postgres.asAdmin('SHOW hba_file'))[0]?.hba_file)
  await writeFile(file, `host all kerberos ${HOST}/32 gss\n${await readFile(file, 'utf8')}`)
  await postgres.asAdmin('SELECT pg_reload_conf()')
  await createSite('kerberos', postgres, { username: 'kerberos' })
  const readMessage = async () =>
    (await place.admin.get(`${setsIn(NAMESPACE)}/kerberos`)).status.conditions?.[0].message
  await expect.poll(readMessage, EVENTUALLY).toContain('Unknown authentication')
  await expectReasons(neighbors, () => 'Applied')
})

test('the operator has neither crashed nor logged a password', () => expectCleanExit(operator, secrets))

const commandsFor = ({ name, server }: Site) => [
  // The AccountSets share their server and admin user, each in its own Secret.
  ['rotate-admin', name, '--force'],
  [
    'import',
    ...[`--engine=${server.endpoint.engine}`, `--admin-secret=${name}`, `--tls-ca-secret=${name}`],
    `--output=${join(place.plane.folder, name)}`,
  ],
]

test(
  'import and rotate-admin exit with one line that names the server and the fault',
  LONG_TEST,
  async () => {
    await operator.stop()
    const runs = []
    for (const site of faulty.toSorted((a, b) => Number(isStall(b)) - Number(isStall(a)))) {
      site.proxy.inject(site.fault)
      for (const args of commandsFor(site)) {
        // The commands wait concurrently, but start one at a time so that a busy machine causes no timeouts.
        const breaking = site.proxy.whenNextBreaks()
        const ending = runCommand([
          ...args,
          `--kubeconfig=${place.plane.kubeconfig}`,
          `--namespace=${NAMESPACE}`,
        ])
        await Promise.race([breaking, ending])
        runs.push({ site, command: args[0], ending })
      }
    }
    for (const { site, command, ending } of runs) {
      const { code, stdout, stderr } = await ending
      const problem = isStall(site) ? 'did not answer within' : 'cannot be reached'
      expect.soft({ code, lines: stderr.trim().split('\n') }, `${command} ${site.name}`).toEqual({
        code: 1,
        lines: [expect.stringContaining(`server ${HOST}:${site.proxy.port} ${problem}`)],
      })
      expectNoSecrets(stdout + stderr, secrets)
    }
  },
)
