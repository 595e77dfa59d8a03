/** One AccountSet, Login and team member with full histories, as the real components leave them. */

import { openKubeconfig } from '../../cli/shared/k8s/node-kubeconfig.ts'
import { accountSetsPath, loginsPath, secretsPath } from '../../controllers/k8s/paths.ts'
import { createClient } from '../../src/client/client.ts'
import { readPerson, readTeam } from '../../src/credentials/team/secrets.ts'
import { ACCOUNT_SET_API_VERSION } from '../../src/k8s/crds/account-set.ts'
import { LOGIN_API_VERSION, type Login, readyCondition } from '../../src/k8s/crds/login.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import { KUBE_ORIGIN } from '../../src/k8s/send.ts'
import { GROUP } from '../../test/support/control-plane/aggregated.ts'
import { until } from '../measure.ts'
import { type Build, kubeconfigOf } from './components.ts'
import { accountsOf, type SetName, TEAM } from './layout.ts'
import { isSetSettled } from './settle.ts'
import type { Cluster } from './setup.ts'

/** Each of these names is replaced in the copies, so none may contain another. */
export const EXEMPLAR = {
  namespace: 'exemplarnamespace',
  set: 'exemplarset',
  login: 'exemplarlogin',
  person: 'exemplarperson@example.org',
} as const

/** A record keeps ten entries. */
const HISTORY = 10

export interface Role {
  readonly name: string
  readonly canLogIn: boolean
  readonly verifier: string | null
  readonly validUntil: string | null
  readonly comment: string
  readonly memberOf: readonly string[]
  readonly settings: readonly string[]
}

const ROLES = `
  SELECT rolname AS name, rolcanlogin AS "canLogIn", rolpassword AS verifier, rolvaliduntil::text AS "validUntil",
    shobj_description(oid, 'pg_authid') AS comment,
    ARRAY(SELECT roleid::regrole::text FROM pg_auth_members WHERE member = r.oid) AS "memberOf",
    ARRAY(SELECT unnest(setconfig) FROM pg_db_role_setting WHERE setrole = r.oid) AS settings
  FROM pg_authid r WHERE rolname LIKE 'exemplar%'`

/** With the Secrets `admin` and `ca`. */
export async function createNamespace(
  { admin, serverOf }: Cluster,
  namespace: string,
  port = serverOf(namespace).endpoint.port,
): Promise<void> {
  const { engine, username, password, host, database, tls } = serverOf(namespace).endpoint
  await admin.create('/api/v1/namespaces', { metadata: { name: namespace } })
  const secrets = {
    admin: { uri: `${engine}://${username}:${password}@${host}:${port}/${database}` },
    ca: { 'ca.crt': tls.ca },
  }
  for (const [name, stringData] of Object.entries(secrets))
    await admin.create(secretsPath(namespace), { metadata: { name }, stringData })
}

/** With two accounts for each Login, and one team. */
export function createSet({ admin }: Cluster, { namespace, set }: SetName, logins: readonly string[]) {
  const accounts = logins.map((name) => ({ name, role: 'app', deliverTo: `${namespace}/${name}` }))
  return admin.create(accountSetsPath(namespace), {
    apiVersion: ACCOUNT_SET_API_VERSION,
    kind: 'AccountSet',
    metadata: { name: set },
    spec: {
      server: { engine: 'postgresql', adminSecret: 'admin', tls: { caSecret: 'ca' } },
      accounts,
      teams: [{ name: TEAM, role: 'app', maxTTL: '24h' }],
    },
  })
}

/** The accounts get the history of five earlier rotations, under the identity of the Login controller. */
async function fillHistories(cluster: Cluster): Promise<void> {
  const { namespace, set, login, person } = EXEMPLAR
  const access = await openKubeconfig({ path: await kubeconfigOf(cluster.plane, 'logins') })
  const asController = createClient({ baseUrl: KUBE_ORIGIN, fetch: access.fetch, group: GROUP })
  const options = { deliverTo: `${namespace}/${login}` }
  const calls = accountsOf(login).flatMap((account) => {
    const address = { namespace, name: `${set}.${account}` }
    return Array.from({ length: HISTORY }, (_, index) =>
      index % 2 === 0
        ? () => asController.mint(address, options)
        : () => asController.revoke(address, options),
    )
  })
  const mintAsMember = () => cluster.clientOf(person).mint({ namespace, name: `${set}.${TEAM}` })
  for (const call of [...calls, ...Array.from({ length: HISTORY }, () => mintAsMember)]) {
    const answer = await call()
    if (!answer.ok) throw new Error(answer.failure.message)
  }
}

export type Exemplar = Awaited<ReturnType<typeof createExemplar>>

/** Runs the components until the exemplar has settled, and then stops them and removes it from Kubernetes. */
export async function createExemplar(cluster: Cluster, from: Build) {
  const { admin, serverOf } = cluster
  const { namespace, set, login: name } = EXEMPLAR
  const [setPath, loginPath] = [`${accountSetsPath(namespace)}/${set}`, `${loginsPath(namespace)}/${name}`]
  await createNamespace(cluster, namespace)
  await createSet(cluster, EXEMPLAR, [name])
  await Promise.all([cluster.start('operator', from), cluster.start('mint', from)])
  await until('the exemplar is ready', async () => isSetSettled(await admin.get(setPath), 0))
  await fillHistories(cluster)

  const credentials = { names: accountsOf(name).map((account) => `${set}.${account}`) }
  const manifest = { apiVersion: LOGIN_API_VERSION, kind: 'Login', metadata: { name }, spec: { credentials } }
  await admin.create(loginsPath(namespace), manifest)
  await cluster.start('logins', from)
  const isDelivered = async () => readyCondition(await admin.get(loginPath))?.reason === 'Delivered'
  await until('the exemplar is delivered', isDelivered)
  await until('its member is applied', async () => isSetSettled(await admin.get(setPath), 1))
  await cluster.stop()

  const login: Login = await admin.get(loginPath)
  const { items } = await admin.get(secretsPath(namespace))
  const roles = (await serverOf(namespace).asAdmin(ROLES)) as unknown as readonly Role[]
  for (const path of [loginPath, setPath, secretsPath(namespace)]) await admin.remove(path)

  const secrets: readonly Secret[] = items
  const secretWhere = (isIt: (secret: Secret) => unknown) => secrets.find(isIt) as Secret
  const isMember = ({ name }: Role) => name.includes(TEAM)
  return {
    login,
    loginSecret: secretWhere(({ metadata }) => metadata.name === name),
    accountSecrets: secrets.filter(({ metadata }) => metadata.name.startsWith(`${set}.${name}`)),
    accountRoles: roles.filter((role) => !isMember(role)),
    teamSecret: secretWhere(readTeam),
    memberSecret: secretWhere(readPerson),
    memberRole: roles.find(isMember) as Role,
  }
}
