/** A database server with an application and a team member, and the checks that they pass before and after each step. */
import { expect } from 'vitest'
import { setsIn } from '../../support/control-plane/account-set-place.ts'
import { type Login, runOnce } from '../../support/databases/server.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { createAdminSecret } from '../operator.ts'
import { isAlive, SOON, type StoredServer } from '../stored-server.ts'
import type { Cluster } from './cluster.ts'

const API_VERSION = 'delivery.credentials.cozystack.io/v1alpha1'

/** The Login of this name, and the server of its users. */
export interface Application {
  readonly cluster: Cluster
  readonly name: string
  readonly server: StoredServer
}

/** The first application on a server. The AccountSet has the same name. */
export type Site = Application

/** The current credentials of a member of each site's team. */
const members = new Map<Site, Login>()
const memberOf = (site: Site) => members.get(site) as Login

const pathOf = ({ name }: Site) => `${setsIn('db')}/${name}`
export const loginPathOf = ({ name }: Application) => `/apis/${API_VERSION}/namespaces/shop/logins/${name}`

/** The `Ready` condition, if it describes the current spec. */
async function readReady({ cluster }: Site, path: string) {
  const { metadata, status } = await cluster.admin.get(path)
  return status?.observedGeneration === metadata.generation ? status.conditions[0] : undefined
}

export const readLoginReady = (application: Application) => readReady(application, loginPathOf(application))

const createLogin = (name: string, account: string) => ({
  apiVersion: API_VERSION,
  kind: 'Login',
  metadata: { name, namespace: 'shop' },
  spec: { credentials: { namespace: 'db', names: [`${account}-a`, `${account}-b`] } },
})

/** Creates the AccountSet, the Login and a table, and mints a password for a team member. */
export async function deploy(site: Site): Promise<void> {
  const { cluster, name, server } = site
  const { engine } = server.endpoint
  const accountSet = {
    apiVersion: API_VERSION,
    kind: 'AccountSet',
    metadata: { name, namespace: 'db' },
    spec: {
      server: { engine, adminSecret: `${name}-admin`, database: 'my_app', tls: { mode: 'require' } },
      accounts: [
        { name: 'web', access: 'owner', deliverTo: `shop/${name}` },
        { name: 'guest', access: 'read' },
      ],
      teams: [{ name: 'analysts', access: 'read', maxTTL: '8h' }],
    },
  }
  await createAdminSecret(cluster.admin, accountSet, server)
  await cluster.plane.apply([accountSet, createLogin(name, `${name}.web`)])

  await query(site, await delivered(site), 'my_app', 'CREATE TABLE orders (id int)')
  members.set(site, await mint(site, 'analysts'))
  expect(await canRead(site, 'my_app', 'orders'), name).toBe(true)
}

/** Adds an entry and a Login for each name, and waits for their passwords. */
export async function addApplications<Name extends string>(site: Site, names: readonly Name[]) {
  const entries = names.map((name) => ({ name, access: 'owner', deliverTo: `shop/${name}` }))
  await changeSpec(site, ({ accounts }) => accounts.push(...entries))
  await site.cluster.plane.apply(names.map((name) => createLogin(name, `${site.name}.${name}`)))
  const applications = names.map((name): [Name, Application] => [name, { ...site, name }])
  for (const [, application] of applications) await delivered(application)
  return Object.fromEntries(applications) as Record<Name, Application>
}

async function changeSpec(site: Site, change: (spec: Anything) => void): Promise<void> {
  await site.cluster.admin.change(pathOf(site), ({ spec }) => change(spec))
  await expect.poll(() => readReady(site, pathOf(site)), SOON).toMatchObject({ status: 'True' })
}

export async function mint(
  { cluster, name }: Site,
  entry: string,
  flags = '',
): Promise<Login & { readonly id: string }> {
  return JSON.parse(await cluster.run(`kubectl mint -n db ${name}.${entry} ${flags} --wait -o json`)).status
}

export async function readLoginSecret({ cluster, name }: Application): Promise<Login> {
  const { data } = await cluster.admin.get(`/api/v1/namespaces/shop/secrets/${name}`)
  return { username: decode(data.username), password: decode(data.password) }
}

/** The credentials of the application, once its Login is ready. */
export async function delivered(application: Application): Promise<Login> {
  await expect.poll(() => readLoginReady(application), SOON).toMatchObject({ status: 'True' })
  return readLoginSecret(application)
}

export const admits = ({ server }: Site, { username, password }: Login) => server.admits(username, password)

async function query({ server }: Site, { username, password }: Login, database: string, sql: string) {
  await runOnce(await server.connect(username, password, { database }), sql)
}

/** Whether the team member can read the table. */
const canRead = (site: Site, database: string, table: string): Promise<boolean> =>
  query(site, memberOf(site), database, `SELECT * FROM ${table}`).then(
    () => true,
    (error) => (/denied/.test(String(error)) ? false : Promise.reject(error)),
  )

/** Expects that the passwords from before `change` are still the current ones, and keep their privileges. */
export async function expectPasswordsKept(
  sites: readonly Site[],
  change: () => Promise<void>,
): Promise<void> {
  const before = await Promise.all(sites.map(delivered))
  await change()
  expect(await Promise.all(sites.map(readLoginSecret))).toEqual(before)
  for (const site of sites) {
    await query(site, await readLoginSecret(site), 'my_app', 'DELETE FROM orders')
    expect(await canRead(site, 'my_app', 'orders'), site.name).toBe(true)
  }
}

export async function revokeAndMint(site: Site): Promise<void> {
  const old = memberOf(site)
  const session = await site.server.connect(old.username, old.password, { database: 'my_app' })
  await site.cluster.run(`kubectl revoke -n db ${site.name}.analysts --wait`)
  expect([await admits(site, old), await isAlive(session)], site.name).toEqual([false, false])

  members.set(site, await mint(site, 'analysts'))
  expect(memberOf(site).username).toBe(old.username)
  expect(await canRead(site, 'my_app', 'orders'), site.name).toBe(true)
}

export async function requestRotation(application: Application, request: string = crypto.randomUUID()) {
  await application.cluster.admin.change(loginPathOf(application), ({ spec }) => {
    spec.rotation = { request }
  })
}

export async function expectRotated(application: Application, old: Login): Promise<void> {
  await query(application, await delivered(application), 'my_app', 'DELETE FROM orders')
  await expect.poll(() => admits(application, old), SOON).toBe(false)
}

export async function rotate(application: Application): Promise<void> {
  const old = await delivered(application)
  await requestRotation(application)
  await expectRotated(application, old)
}
