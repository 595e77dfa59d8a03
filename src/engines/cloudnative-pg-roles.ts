/** The roles that CloudNativePG's objects declare, and how they relate to each other. */
import { remark } from '../core/finding.ts'
import { filledAt, type Json, own, textsOf } from '../core/json.ts'
import { NAMED, oncePerList, oncePerObject, read, SECRET_KEY, type Shaped } from '../core/shape.ts'
import type { Reference } from './engine.ts'
import { indexBy, keyOf } from './lookup.ts'

export const FORMAT = 'scram-sha-256'

const ROLE = {
  name: String,
  ensure: String,
  login: Boolean,
  inRoles: [String],
  superuser: Boolean,
  connectionLimit: Number,
  validUntil: String,
  disablePassword: Boolean,
  passwordSecret: NAMED,
  password: { mode: String, secret: String },
}
const BOOTSTRAP = { database: String, owner: String, secret: NAMED, import: { type: String } }
const CLUSTER = {
  metadata: {
    name: String,
    annotations: { 'cnpg.io/hibernation': String, 'cnpg.io/fencedInstances': String },
  },
  spec: {
    managed: { roles: [ROLE] },
    bootstrap: { initdb: BOOTSTRAP, recovery: BOOTSTRAP, pg_basebackup: BOOTSTRAP },
    superuserSecret: NAMED,
    enableSuperuserAccess: Boolean,
    replica: { enabled: Boolean, self: String, primary: String },
    externalClusters: [{ password: SECRET_KEY }],
    postgresql: { pg_hba: [String], ldap: { server: String, bindSearchAuth: { bindPassword: SECRET_KEY } } },
  },
  status: { currentPrimary: String, managedRolesStatus: { passwordStatus: Object, cannotReconcile: Object } },
}
const DATABASE_ROLE = {
  metadata: { name: String, generation: Number },
  spec: { ...ROLE, cluster: NAMED },
  status: { applied: Boolean, message: String, observedGeneration: Number, secretResourceVersion: String },
}

type Role = Shaped<typeof ROLE>
export type CnpgCluster = Shaped<typeof CLUSTER>

/** A field that sets the password of a role. */
export interface Source extends Reference {
  readonly who: string
  readonly username: string
  readonly clusterName: string
  readonly role?: Role
  /** The version of the Secret that the operator applied last, and its error. Only roles have a report. */
  readonly report?: { readonly version: string; readonly error: string }
}

/** A source with its Cluster, and with the other sources for the same role there. */
export interface Placed extends Source {
  readonly cluster: CnpgCluster
  readonly others: readonly Source[]
}

const namespaceOf = (object: Json) => filledAt(object, 'metadata', 'namespace')

export const readCluster = oncePerObject((object) => read(CLUSTER, object))

export const clusterSources = oncePerObject((object): readonly Source[] => {
  const { metadata, spec, status } = readCluster(object)
  const { passwordStatus, cannotReconcile } = status.managedRolesStatus
  const common = { ...describeHome(object, metadata.name), who: `Cluster ${metadata.name}` }
  const [method, bootstrap] = Object.entries(spec.bootstrap).find(
    ([, { owner, database, secret }]) => owner || database || secret.name,
  ) ?? ['initdb', spec.bootstrap.initdb]
  const owner = bootstrap.owner || bootstrap.database || (bootstrap.import.type === 'monolith' ? '' : 'app')
  return [
    ...spec.managed.roles.map((role) => ({
      ...common,
      ...roleReference(role, metadata.name),
      report: {
        version: read({ resourceVersion: String }, own(passwordStatus, role.name)).resourceVersion,
        error: textsOf(own(cannotReconcile, role.name)).join('; '),
      },
    })),
    {
      ...common,
      field: `bootstrap.${method}.secret`,
      name: bootstrap.secret.name || `${metadata.name}-app`,
      username: owner,
    },
    { ...common, field: 'superuserSecret', name: spec.superuserSecret.name, username: 'postgres' },
  ]
})

export const databaseRoleSource = oncePerObject((object): Source => {
  const { metadata, spec, status } = read(DATABASE_ROLE, object)
  const isCurrent = status.applied && status.observedGeneration === metadata.generation
  return {
    ...describeHome(object, spec.cluster.name),
    ...roleReference(spec, spec.cluster.name),
    who: `DatabaseRole ${metadata.name}`,
    report: {
      version: isCurrent ? status.secretResourceVersion : '',
      error: status.applied === false ? status.message : '',
    },
  }
})

const describeHome = (object: Json, cluster: string) => ({
  key: 'password',
  takes: [FORMAT, 'plaintext'],
  namespace: namespaceOf(object),
  clusterName: cluster,
  postgres: { cluster },
})

function roleReference(role: Role, cluster: string) {
  const { name, password, passwordSecret, disablePassword } = role
  return {
    role,
    field: password.secret ? 'password.secret' : 'passwordSecret',
    name: password.secret || passwordSecret.name,
    username: name,
    isUnused: role.ensure === 'absent',
    postgres: { cluster, memberOf: role.inRoles },
    problem:
      (name === 'postgres' && remark('cannot be for the role "postgres"', 'use superuserSecret')) ||
      (disablePassword && remark('conflicts with disablePassword', 'remove that field')) ||
      (password.secret && password.mode !== 'secret' && remark('is read only with password.mode: secret')),
  }
}

const roleKey = ({ clusterName, username }: Source): string => keyOf(clusterName, username)

const indexOnce = oncePerList((clusters) => oncePerList((roles) => createIndex(clusters, roles)))

/**
 * Returns an index of the password sources in these Clusters and DatabaseRoles. It is cached, because every account
 * asks about the same lists.
 */
export const indexRoles = (clusters: readonly Json[], roles: readonly Json[]) => indexOnce(clusters)(roles)

function createIndex(clusters: readonly Json[], roles: readonly Json[]) {
  const sources = [...clusters.flatMap(clusterSources), ...roles.map(databaseRoleSource)]
  const homes = clusters.map((object) => ({ namespace: namespaceOf(object), cluster: readCluster(object) }))
  const findHomes = indexBy(homes, ({ cluster }) => [cluster.metadata.name])
  const findByRole = indexBy(sources, (source) => [roleKey(source)])
  const findBySecret = indexBy(sources, ({ name }) => [name])

  function place(source: Source): Placed {
    const [home] = findHomes(source.clusterName, source.namespace, 1)
    const others = findByRole(roleKey(source), source.namespace).filter((other) => other !== source)
    // The settings of a role also hold for the owner of the same name.
    const role = source.role ?? others.find((other) => other.role)?.role
    return { ...source, ...(role && { role }), cluster: home?.cluster ?? readCluster({}), others }
  }

  let logins: ReadonlyMap<Source, string> | undefined
  return {
    place,
    findReaders: (secretName: string, namespace?: string, limit?: number) =>
      findBySecret(secretName, namespace, limit).map(place),
    /** A role that can log in, of which this one is a member, directly or through others. */
    findLoginRoleAbove(source: Source): string | undefined {
      logins ??= traceMemberships(sources, (each) => canLogIn(place(each)))
      return logins.get(source)
    },
  }
}

/** Whether the role can log in. The owner and `postgres` can, unless a role entry takes them over. */
const canLogIn = ({ role }: Placed): boolean => !role || (role.login === true && role.ensure !== 'absent')

/**
 * Maps each direct or indirect member of a role that can log in to the name of that role. It walks down from those
 * roles, and visits each member once.
 */
function traceMemberships(sources: readonly Source[], isLogin: (source: Source) => boolean) {
  const present = sources.filter(({ isUnused }) => !isUnused)
  const findMembers = indexBy(present, ({ clusterName, role }) =>
    (role?.inRoles ?? []).map((parent) => keyOf(clusterName, parent)),
  )
  const loginRoleAbove = new Map<Source, string>()
  const queue = present.filter(isLogin).map((parent) => ({ parent, login: parent.username }))
  for (const { parent, login } of queue) {
    for (const member of findMembers(roleKey(parent), parent.namespace)) {
      if (loginRoleAbove.has(member)) continue
      loginRoleAbove.set(member, login)
      queue.push({ parent: member, login })
    }
  }
  return loginRoleAbove
}
