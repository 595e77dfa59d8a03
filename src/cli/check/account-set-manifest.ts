/** Reads the manifest of an AccountSet, and finds its usual mistakes. `deploy/operator/crd.yaml` has all the rules. */
import { checksCertificate, isTlsMode, TLS_MODES } from '../../core/client-tls.ts'
import { at, isObject, type Json, textAt } from '../../core/json.ts'
import { isLoginName } from '../../credentials/secret/consent.ts'
import { teamCredential } from '../../credentials/team/names.ts'
import type { Sentence } from '../../engines/engine.ts'
import { read, type Shaped } from '../../engines/shape.ts'
import { isDnsLabel } from '../../k8s/names.ts'
import { ACCESS_LEVELS, ACCOUNT_SET_API_VERSION, listCredentials } from '../../operator/account-set.ts'
import { findPrivilegeProblem, SERVERS, type ServerKind } from '../../operator/servers/index.ts'
import { readNamespace } from './namespaces.ts'
import { distinct, quote } from './outcome.ts'

const TLS = { mode: String, caSecret: String }
const SERVER = {
  engine: String,
  adminSecret: String,
  adminSecretKeys: Object,
  adminUser: String,
  host: String,
  port: Number,
  database: String,
  createDatabase: Boolean,
  adminDatabase: String,
  clientHost: String,
  replicas: [String],
  clusterName: String,
  allowOpenSessions: Boolean,
  tls: TLS,
  clientTLS: TLS,
}
const ACCOUNT = {
  name: String,
  username: String,
  users: Number,
  access: String,
  role: String,
  memberOf: [String],
  privileges: [String],
  deliverTo: String,
  maxTTL: String,
  adopt: Boolean,
  dualPassword: Boolean,
  requireReason: Boolean,
}
const TEAM = {
  name: String,
  access: String,
  role: String,
  memberOf: [String],
  privileges: [String],
  maxTTL: String,
  requireReason: Boolean,
}
/** A test compares these fields with the CustomResourceDefinition's. */
export const SPEC = { server: SERVER, accounts: [ACCOUNT], teams: [TEAM] }

type Account = Shaped<typeof ACCOUNT>

/** The fields that give rights, and the engines that have them. */
const RIGHTS = {
  role: ['postgresql'],
  memberOf: ['postgresql', 'mysql'],
  privileges: ['mysql', 'mariadb'],
}

/** A user in the database, for which the operator creates an account Secret. */
export interface DeclaredUser {
  readonly namespace: string | undefined
  readonly credential: string
  readonly username: string
  readonly accountSet: string
  readonly account: Account
  readonly server: ServerKind | undefined
  /** Its clients check the server's certificate, so they may get a CA. */
  readonly mayHaveCa: boolean
}

/** The APIService's group, or no group, is a mistake that the check names. */
export const isAccountSet = (object: Json): boolean =>
  object.kind === 'AccountSet' &&
  /^((delivery\.)?credentials\.cozystack\.io(\/|$)|$)/.test(textAt(object, 'apiVersion') ?? '')

export function readAccountSet(object: Json) {
  const name = textAt(object, 'metadata', 'name') ?? ''
  const namespace = readNamespace(object)
  const spec = read(SPEC, object.spec)
  const server = new Map(Object.entries(SERVERS)).get(spec.server.engine)
  const users = spec.accounts.flatMap((account) =>
    listCredentials(name, account).map(
      (names): DeclaredUser => ({
        namespace,
        ...names,
        accountSet: name,
        account,
        server,
        mayHaveCa: checksCertificate(spec.server.clientTLS.mode),
      }),
    ),
  )
  const teams = spec.teams.map((team) => ({
    namespace,
    credential: teamCredential({ set: name, name: team.name }),
    accountSet: name,
  }))
  const problems = distinct([
    object.apiVersion !== ACCOUNT_SET_API_VERSION && `apiVersion: must be ${ACCOUNT_SET_API_VERSION}`,
    name === '' && 'metadata.name: required',
    ...findUnknownFields(SPEC, object.spec, 'spec'),
    !server && `spec.server.engine: must be one of ${Object.keys(SERVERS).join(', ')}`,
    findTlsProblem('tls', { ...spec.server.tls, mode: spec.server.tls.mode || 'verify-full' }),
    isObject(at(object, 'spec', 'server', 'clientTLS')) && findTlsProblem('clientTLS', spec.server.clientTLS),
    spec.server.adminSecret === '' && 'spec.server.adminSecret: required',
    ...spec.accounts.flatMap((account, index) =>
      findAccountProblems(account, server && spec.server.engine).map(
        (problem) => `spec.accounts[${index}].${problem}`,
      ),
    ),
    ...spec.teams.flatMap((team, index) =>
      [
        ...findAccountProblems(read(ACCOUNT, team), server && spec.server.engine),
        ...(team.maxTTL ? [] : ['maxTTL: required']),
      ].map((problem) => `spec.teams[${index}].${problem}`),
    ),
    ...findDuplicates(users, 'credential', 'choose another name'),
    ...findDuplicates(users, 'username', 'choose another name or username'),
  ])
  return { name, namespace, spec, users, teams, problems }
}
export type AccountSetManifest = ReturnType<typeof readAccountSet>

/** The API server may drop an unknown field without an error, and a misspelt `maxTTL` would limit nothing. */
function findUnknownFields(shape: unknown, value: unknown, path: string): readonly string[] {
  if (Array.isArray(shape) && Array.isArray(value))
    return value.flatMap((item, index) => findUnknownFields(shape[0], item, `${path}[${index}]`))
  if (Array.isArray(shape)) return value === undefined || value === null ? [] : [`${path}: must be a list`]
  if (!isObject(shape) || value === undefined || value === null) return []
  if (!isObject(value)) return [`${path}: must be a map`]
  return Object.entries(value).flatMap(([key, part]) =>
    Object.hasOwn(shape, key)
      ? findUnknownFields(at(shape, key), part, `${path}.${key}`)
      : `${path}[${quote(key)}]: unknown field; use one of ${Object.keys(shape).join(', ')}`,
  )
}

function findTlsProblem(field: string, { mode, caSecret }: Shaped<typeof TLS>): Sentence {
  if (!isTlsMode(mode)) return `spec.server.${field}.mode: must be one of ${TLS_MODES.join(', ')}`
  const isUnused = caSecret !== '' && !checksCertificate(mode)
  return isUnused && `spec.server.${field}.caSecret: needs the mode verify-full or verify-ca`
}

/** `engine` is undefined if it is not valid. */
function findAccountProblems(account: Account, engine: string | undefined): readonly string[] {
  const { name, users = 1, access, deliverTo, maxTTL } = account
  const rights = Object.entries(RIGHTS)
  const usable = rights.filter(([, engines]) => !engine || engines.includes(engine)).map(([field]) => field)
  const given = (['role', 'memberOf', 'privileges'] as const).filter((field) => account[field].length > 0)
  return distinct([
    !isDnsLabel(name) &&
      'name: required, in lower-case letters, digits and "-". For another user name, add username',
    ![1, 2].includes(users) && 'users: must be 1 or 2',
    access &&
      !ACCESS_LEVELS.some((level) => level === access) &&
      `access: must be one of ${ACCESS_LEVELS.join(', ')}`,
    access &&
      given.some((field) => field !== 'memberOf') &&
      'access: does not combine with role or privileges: keep one of them',
    deliverTo && !isLoginName(deliverTo) && 'deliverTo: must be the NAMESPACE/NAME of a Login',
    deliverTo && maxTTL && 'maxTTL: expiry would lock the application out: remove it, or remove deliverTo',
    account.dualPassword &&
      engine === 'postgresql' &&
      'dualPassword: a PostgreSQL user has only one password: remove it, and two users take turns',
    account.dualPassword &&
      account.users !== undefined &&
      'users: dualPassword means one user with two passwords: remove one of these fields',
    ...given.map(
      (field) =>
        !usable.includes(field) && `${field}: ${engine} does not have this: use ${usable.join(' or ')}`,
    ),
    ...(engine === 'mysql' || engine === 'mariadb'
      ? account.privileges.map((each) => describePrivilegeProblem(engine, each))
      : []),
  ])
}

function describePrivilegeProblem(engine: 'mysql' | 'mariadb', privilege: string): Sentence {
  const problem = findPrivilegeProblem(engine, privilege)
  return problem && `privileges: ${quote(privilege)} ${problem}`
}

function findDuplicates(
  users: readonly DeclaredUser[],
  field: 'credential' | 'username',
  advice: string,
): readonly Sentence[] {
  return [...Map.groupBy(users, (user) => user[field])].map(
    ([value, same]) =>
      new Set(same.map((user) => user.account)).size > 1 &&
      `spec.accounts: two accounts have the ${field} ${quote(value)}: ${advice}`,
  )
}
