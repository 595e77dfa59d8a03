/** Fills a cluster with copies of the exemplar, in Kubernetes and in PostgreSQL. No component runs meanwhile. */
import pg from 'pg'
import { loginsPath, secretsPath } from '../../controllers/k8s/paths.ts'
import {
  type Delivery,
  readDelivery,
  readUserCredentials,
  render,
} from '../../controllers/logins/secret/secret.ts'
import { encodeData, toTimestamp } from '../../src/core/text.ts'
import { namePerson } from '../../src/credentials/team/names.ts'
import { LOGIN_API_VERSION } from '../../src/k8s/crds/login.ts'
import type { Secret } from '../../src/k8s/objects.ts'
import { decode } from '../../test/support/kube.ts'
import { forEach, say } from '../measure.ts'
import type { Build } from './components.ts'
import { createExemplar, createNamespace, createSet, EXEMPLAR, type Exemplar, type Role } from './exemplar.ts'
import { loginsOf, MEMBERS, namespacesOf, type SetName, TEAM } from './layout.ts'
import { type Cluster, describeCpu, subtract } from './setup.ts'

type Rewrite = (text: string) => string

/** The Login controller reviews a Login more often for a while after it has changed. */
const LOGIN_AGE_MS = 24 * 3600_000

const backdate: Rewrite = (text) =>
  text.replace(/\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ/g, (time) => toTimestamp(Date.parse(time) - LOGIN_AGE_MS))

const inSet =
  ({ namespace, set }: SetName): Rewrite =>
  (text) =>
    text.replaceAll(EXEMPLAR.namespace, namespace).replaceAll(EXEMPLAR.set, set)

/** A namespace may have its own server. With the exemplar's port, the operator would move every account. */
function toServerOf({ serverOf }: Cluster, { namespace }: SetName): Rewrite {
  const exemplarPort = new RegExp(`\\b${serverOf(EXEMPLAR.namespace).endpoint.port}\\b`, 'g')
  return (text) => text.replace(exemplarPort, String(serverOf(namespace).endpoint.port))
}

const asLogin =
  (name: SetName, login: string): Rewrite =>
  (text) =>
    backdate(inSet(name)(text)).replaceAll(EXEMPLAR.login, login)

const namesOf = ({ namespace, set }: SetName, person: string) =>
  namePerson({ set, name: TEAM, owner: `${namespace}/${set}` }, person)

function asMember(name: SetName, person: string): Rewrite {
  const [from, to] = [namesOf(EXEMPLAR, EXEMPLAR.person), namesOf(name, person)]
  return (text) =>
    inSet(name)(text.replaceAll(from.credential, to.credential))
      .replaceAll(from.username, to.username)
      .replaceAll(EXEMPLAR.person, person)
}

const copy = <T>(value: T, rewrite: Rewrite): T => JSON.parse(rewrite(JSON.stringify(value)))

const mapData = (data: Secret['data'] = {}, map: (value: string) => string) =>
  Object.fromEntries(Object.entries(data).map(([key, value]) => [key, map(value)]))

function copySecret({ type, metadata, data }: Secret, rewrite: Rewrite): Secret {
  const { name, labels, annotations } = metadata
  const fields = copy({ type, metadata: { name, labels, annotations } }, rewrite)
  return { ...fields, data: mapData(data, (value) => encodeData(rewrite(decode(value)))) } as Secret
}

function toSql({ name, canLogIn, verifier, validUntil, comment, memberOf, settings }: Role): string {
  const role = pg.escapeIdentifier(name)
  const options = [
    canLogIn ? 'LOGIN' : 'NOLOGIN',
    validUntil && `VALID UNTIL ${pg.escapeLiteral(validUntil)}`,
    memberOf.length > 0 && `IN ROLE ${memberOf.join(', ')}`,
  ]
  return [
    `CREATE ROLE ${role} ${options.filter(Boolean).join(' ')}`,
    // With PASSWORD, the server would derive a key for each user, to check that the password is not empty.
    `UPDATE pg_authid SET rolpassword = ${verifier ? pg.escapeLiteral(verifier) : 'NULL'} WHERE rolname = ${pg.escapeLiteral(name)}`,
    `COMMENT ON ROLE ${role} IS ${pg.escapeLiteral(comment)}`,
    ...settings.map((setting) => `ALTER ROLE ${role} SET ${setting}`),
  ].join(';')
}

async function seedLogin({ admin, plane }: Cluster, exemplar: Exemplar, namespace: string, rewrite: Rewrite) {
  const { metadata, spec, status } = copy(exemplar.login, rewrite)
  const path = loginsPath(namespace)
  const manifest = { apiVersion: LOGIN_API_VERSION, kind: 'Login', metadata: { name: metadata.name }, spec }
  const login = await admin.create(path, manifest)
  const written = await plane.adminFetch(
    new Request(`${plane.url}${path}/${metadata.name}/status`, {
      method: 'PUT',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify({ ...login, status }),
    }),
  )
  if (!written.ok) throw new Error(`cannot write the status of a Login: ${await written.text()}`)

  // The record has a digest of the username and password, so the Secret is rendered again.
  const { loginSecret } = exemplar
  const credentials = copy(readUserCredentials(loginSecret), rewrite)
  if (!credentials) throw new Error('the Secret of the exemplar has no password')
  const delivery = copy(readDelivery(loginSecret) as Delivery, rewrite)
  await admin.create(secretsPath(namespace), render(login, undefined, credentials, delivery))
}

async function seedSet(cluster: Cluster, exemplar: Exemplar, name: SetName): Promise<void> {
  const toServer = toServerOf(cluster, name)
  const onServer = (rewrite: Rewrite) => (text: string) => toServer(rewrite(text))
  const logins = loginsOf(name).map((login) => onServer(asLogin(name, login)))
  const members = MEMBERS.map((person) => onServer(asMember(name, person)))
  const secrets = [
    copySecret(exemplar.teamSecret, onServer(inSet(name))),
    ...logins.flatMap((rewrite) => exemplar.accountSecrets.map((secret) => copySecret(secret, rewrite))),
    ...members.map((rewrite) => copySecret(exemplar.memberSecret, rewrite)),
  ]
  for (const secret of secrets)
    await cluster.admin.create(`${secretsPath(name.namespace)}?fieldManager=mintonce`, secret)
  for (const rewrite of logins) await seedLogin(cluster, exemplar, name.namespace, rewrite)
  // Its status names the version of each Secret, and is left to the operator.
  await createSet(cluster, name, loginsOf(name))
}

async function seedRoles({ serverOf }: Cluster, exemplar: Exemplar, name: SetName): Promise<void> {
  const roles = [
    ...loginsOf(name).flatMap((login) => copy(exemplar.accountRoles, asLogin(name, login))),
    ...MEMBERS.map((person) => copy(exemplar.memberRole, asMember(name, person))),
  ]
  await serverOf(name.namespace).asAdmin(roles.map(toSql).join(';'))
}

export async function seed(cluster: Cluster, from: Build): Promise<void> {
  const { label, sets, serverOf } = cluster
  const exemplar = await createExemplar(cluster, from)
  say(`${label}: seeding`)
  const before = cluster.readCpuMs()
  for (const namespace of namespacesOf(sets)) await createNamespace(cluster, namespace)
  let done = 0
  await forEach(sets, async (name) => {
    await seedSet(cluster, exemplar, name)
    if (++done % 50 === 0) say(`${label}: ${done} of ${sets.length} AccountSets are seeded`)
  })
  for (const name of sets) await seedRoles(cluster, exemplar, name)
  // The test server has no autovacuum, which would otherwise update the statistics of the catalogs.
  for (const namespace of namespacesOf(sets)) await serverOf(namespace).asAdmin('VACUUM ANALYZE')
  await cluster.enforcePolicies()
  say(`${label}: seeded; ${describeCpu(subtract(cluster.readCpuMs(), before))}`)
}
