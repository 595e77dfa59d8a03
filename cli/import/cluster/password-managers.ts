/** Finds the operators and charts that also set passwords on the server. They would undo a rotation or a revocation. */

import type { Json } from '../../../src/core/json.ts'
import { DEFAULT_CLUSTER_DOMAIN, parseServiceHost } from '../../../src/core/service-host.ts'
import { read, type Shaped } from '../../../src/core/shape.ts'
import { clusterSources, databaseRoleSource, type Source } from '../../../src/engines/cloudnative-pg-roles.ts'
import { type ClusterReader, isForbidden } from '../../shared/cluster/reader.ts'
import type { Target } from '../connect.ts'
import { ImportError } from '../findings.ts'

export interface PasswordManager {
  /** Its name in messages, such as "the User db/app of mariadb-operator". */
  readonly title: string
  /**
   * A sentence on how to retire the old user at its source. Undefined if locking the user through mintonce lasts,
   * although the password would be set again.
   */
  readonly advice: string | undefined
  /** The databases that list the user as an admin. Only set for a user of Cozystack's Postgres chart. */
  readonly chartAdminOf?: readonly string[]
}

type ManagedUser = readonly [username: string, manager: PasswordManager]

const METADATA = { name: String, namespace: String, labels: Object }
const SERVICE = {
  metadata: { ...METADATA, ownerReferences: [{ apiVersion: String, kind: String, name: String }] },
  spec: { selector: Object },
}
type Service = Shaped<typeof SERVICE>

/**
 * Returns the controllers that also set passwords on the server, by username. Throws if the Service belongs to an
 * operator whose resources the caller may not read, because any user could then have a second writer.
 */
export async function findPasswordManagers(
  reader: ClusterReader,
  target: Pick<Target, 'service' | 'endpoint'>,
): Promise<ReadonlyMap<string, PasswordManager>> {
  const service = read(SERVICE, target.service)
  const searches =
    target.endpoint.engine === 'postgresql'
      ? [findCloudNativePgRoles(reader, service), findZalandoUsers(reader, service)]
      : [findMariaDbUsers(reader, service), findExternalMariaDbUsers(reader, target.endpoint.host)]
  try {
    // Where two sources name the same user, the later one is the one to change.
    return new Map((await Promise.all(searches)).flat())
  } catch (error) {
    if (!isForbidden(error)) throw error
    throw new ImportError(
      `an operator manages the server at ${target.endpoint.host} and could restore a revoked password. To find out for which users, you need permission to ${error.permission}`,
    )
  }
}

/**
 * Rethrows any error other than a missing permission. It is for a read that is only a guess, because nothing shows that
 * the operator is in use.
 */
function ignoreForbidden(error: unknown): undefined {
  if (!isForbidden(error)) throw error
}

/**
 * Returns a label of the Service, or else of its selector. A Service that somebody added manually has the operator's
 * labels only in its selector.
 */
function labelOf({ metadata, spec }: Service, key: string): string | undefined {
  const value = metadata.labels[key] ?? spec.selector[key]
  return typeof value === 'string' ? value : undefined
}

const ownerOf = ({ metadata }: Service, group: string, kind: string): string | undefined =>
  metadata.ownerReferences.find((owner) => owner.apiVersion.startsWith(`${group}/`) && owner.kind === kind)
    ?.name

async function findCloudNativePgRoles(
  reader: ClusterReader,
  service: Service,
): Promise<readonly ManagedUser[]> {
  const { namespace } = service.metadata
  const name = ownerOf(service, 'postgresql.cnpg.io', 'Cluster') ?? labelOf(service, 'cnpg.io/cluster')
  const cluster = name && (await reader.get('postgresql.cnpg.io/v1/clusters', name, namespace))
  if (!cluster) return []
  const databaseRoles = await reader.list('postgresql.cnpg.io/v1/databaseroles', namespace)
  const sources = [
    ...clusterSources(cluster as Json),
    ...databaseRoles.map((role) => databaseRoleSource(role as Json)),
  ]
  const present = sources.filter(
    ({ clusterName, username, isUnused }) => clusterName === name && username && !isUnused,
  )
  const titleOf = ({ who }: Source) => `the ${who.replace(' ', ` ${namespace}/`)} of CloudNativePG`

  // For the bootstrap owner, CloudNativePG sets only the password. For a declared role, it also restores LOGIN.
  const owners = present
    .filter(({ field }) => field.startsWith('bootstrap.'))
    .map((source): ManagedUser => [source.username, { title: titleOf(source), advice: undefined }])
  const roles = present
    .filter(({ role }) => role)
    .map((source): ManagedUser => {
      const advice = `In ${titleOf(source)}, set "login: false" and "disablePassword: true" for the role "${source.username}", and remove its ${source.field}. Keep the role, because it may own objects.`
      return [source.username, { title: titleOf(source), advice }]
    })
  return [...owners, ...roles, ...(await findCozystackUsers(reader, cluster))]
}

const ZALANDO = {
  spec: { users: Object, preparedDatabases: Object },
}
const PREPARED_DATABASE = { defaultUsers: Boolean, schemas: Object }

async function findZalandoUsers(reader: ClusterReader, service: Service): Promise<readonly ManagedUser[]> {
  const { namespace } = service.metadata
  const isZalando = ['spilo', 'db-connection-pooler'].includes(labelOf(service, 'application') ?? '')
  const name = isZalando && labelOf(service, 'cluster-name')
  if (!name) return []
  const { spec } = read(ZALANDO, await reader.get('acid.zalan.do/v1/postgresqls', name, namespace))
  const title = `the postgresql ${namespace}/${name} of Zalando's operator`

  const declared = Object.keys(spec.users).map((username): ManagedUser => {
    const advice = `In ${title}, add the flag "nologin" to the user "${username}" and remove "login".`
    return [username, { title, advice }]
  })
  const prepared = Object.entries(spec.preparedDatabases).flatMap(([database, value]) => {
    const { defaultUsers, schemas } = read(PREPARED_DATABASE, value)
    const prefixes = Object.keys(schemas)
      .filter((schema) => read(PREPARED_DATABASE, schemas[schema]).defaultUsers)
      .map((schema) => `${database}_${schema}`)
    const advice = `In ${title}, set "defaultUsers: false" in the prepared database "${database}" once none of its default users is in use. Then lock the user.`
    return [...(defaultUsers ? [database] : []), ...prefixes].flatMap((prefix) =>
      ['owner', 'writer', 'reader'].map((role): ManagedUser => [`${prefix}_${role}_user`, { title, advice }]),
    )
  })
  return [...declared, ...prepared]
}

const MARIADB_GROUP = 'k8s.mariadb.com'
const MARIADB_API = `${MARIADB_GROUP}/v1alpha1`
const SERVER_REFERENCE = { name: String, namespace: String, kind: String }
const MARIADB_USER = { metadata: METADATA, spec: { name: String, mariaDbRef: SERVER_REFERENCE } }

async function findMariaDbUsers(reader: ClusterReader, service: Service): Promise<readonly ManagedUser[]> {
  const server = await findMariaDb(reader, service)
  if (!server) return []
  const { metadata, spec } = read({ metadata: METADATA, spec: { username: String } }, server)
  const users = await listUsersOf(reader, { ...metadata, kind: 'MariaDB' })
  const title = `the MariaDB ${metadata.namespace}/${metadata.name} of mariadb-operator`
  const advice = `In ${title}, replace the password of "${spec.username}" with a random one that no application has, in the Secret that the resource names for that user.`
  // The operator creates a User for this one, and would create it again after a deletion.
  const initial: readonly ManagedUser[] = spec.username ? [[spec.username, { title, advice }]] : []
  return [...users, ...initial, ...(await findCozystackUsers(reader, server))]
}

async function findMariaDb(reader: ClusterReader, service: Service): Promise<object | undefined> {
  const { namespace } = service.metadata
  const getServer = (name: string, where = namespace) => reader.get(`${MARIADB_API}/mariadbs`, name, where)
  const owner = ownerOf(service, MARIADB_GROUP, 'MariaDB')
  if (owner) return getServer(owner)

  const proxy = ownerOf(service, MARIADB_GROUP, 'MaxScale')
  if (proxy) {
    const maxScale = await reader.get(`${MARIADB_API}/maxscales`, proxy, namespace)
    const { mariaDbRef } = read({ spec: { mariaDbRef: SERVER_REFERENCE } }, maxScale).spec
    return mariaDbRef.name ? getServer(mariaDbRef.name, mariaDbRef.namespace || namespace) : undefined
  }
  // Charts without an operator use the same labels.
  const instance = labelOf(service, 'app.kubernetes.io/instance')
  const isMariaDb = labelOf(service, 'app.kubernetes.io/name') === 'mariadb'
  return instance && isMariaDb ? getServer(instance).catch(ignoreForbidden) : undefined
}

/**
 * Returns the Users of each ExternalMariaDB with this host. That is how mariadb-operator manages the users of a server
 * that it does not run.
 */
async function findExternalMariaDbUsers(
  reader: ClusterReader,
  host: string,
): Promise<readonly ManagedUser[]> {
  const servers = await reader.list(`${MARIADB_API}/externalmariadbs`, undefined).catch(ignoreForbidden)
  const searches = (servers ?? [])
    .map((server) => read({ metadata: METADATA, spec: { host: String } }, server))
    .filter(({ spec }) => withoutClusterDomain(spec.host) === withoutClusterDomain(host))
    .map(({ metadata }) => listUsersOf(reader, { ...metadata, kind: 'ExternalMariaDB' }))
  return (await Promise.all(searches)).flat()
}

function withoutClusterDomain(host: string): string {
  const { pod, name, namespace, domain = DEFAULT_CLUSTER_DOMAIN } = parseServiceHost(host) ?? {}
  return name && domain === DEFAULT_CLUSTER_DOMAIN ? [pod, name, namespace].filter(Boolean).join('.') : host
}

/**
 * Returns the users that mariadb-operator's User resources declare for this server. A User can be in any namespace. A
 * caller who may not list them all sees those in the server's namespace.
 */
async function listUsersOf(
  reader: ClusterReader,
  server: Shaped<typeof SERVER_REFERENCE>,
): Promise<readonly ManagedUser[]> {
  const listIn = (namespace?: string) => reader.list(`${MARIADB_API}/users`, namespace)
  const users = (await listIn().catch(ignoreForbidden)) ?? (await listIn(server.namespace))
  return users
    .map((user) => read(MARIADB_USER, user))
    .filter(
      ({ metadata, spec: { mariaDbRef } }) =>
        mariaDbRef.name === server.name &&
        (mariaDbRef.namespace || metadata.namespace) === server.namespace &&
        (mariaDbRef.kind || 'MariaDB') === server.kind,
    )
    .map(({ metadata, spec }) => {
      const title = `the User ${metadata.namespace}/${metadata.name} of mariadb-operator`
      const advice = `Delete ${title} and its Grants, which drops the user. If views, routines, triggers or events name the user as their definer, set "cleanupPolicy: Skip" in those resources first, and lock the user afterwards.`
      return [spec.name || metadata.name, { title, advice }]
    })
}

const RELEASE = {
  metadata: {
    labels: { 'apps.cozystack.io/application.kind': String, 'apps.cozystack.io/application.name': String },
  },
  spec: { values: { users: Object, databases: Object } },
}

/**
 * Returns the `users` of the Cozystack application that the server belongs to, if any. Cozystack's charts set their
 * passwords again at every upgrade.
 */
async function findCozystackUsers(reader: ClusterReader, server: object): Promise<readonly ManagedUser[]> {
  const { namespace, labels } = read({ metadata: METADATA }, server).metadata
  const releaseName = labels['helm.toolkit.fluxcd.io/name']
  if (typeof releaseName !== 'string') return []
  const reading = reader.get('helm.toolkit.fluxcd.io/v2/helmreleases', releaseName, namespace)
  // Flux sets the same label outside Cozystack.
  const release = await (namespace.startsWith('tenant-') ? reading : reading.catch(ignoreForbidden))
  const { metadata, spec } = read(RELEASE, release)
  const kind = metadata.labels['apps.cozystack.io/application.kind']
  if (!kind) return []

  const title = `the Cozystack application ${kind} ${namespace}/${metadata.labels['apps.cozystack.io/application.name']}`
  const { users, databases } = spec.values
  const adminsOf = (database: string) => read({ roles: { admin: [String] } }, databases[database]).roles.admin
  return Object.keys(users).map((username) => {
    const advice = `In ${title}, replace the password of "${username}" with a random one that no application has: in the Secret ${releaseName}-credentials, and also in "users" if it is set there, followed by an upgrade of the release. Removing the entry would drop the user, which breaks the objects that depend on it.`
    const chartAdminOf = Object.keys(databases).filter((name) => adminsOf(name).includes(username))
    return [username, { title, advice, ...(kind === 'Postgres' && { chartAdminOf }) }]
  })
}
