/**
 * Derives the stored plan from a folder of version 0.5.0, which has no import.json. It plans only the revocations
 * listed in the README of the folder, and never guesses which user an application had.
 */
import type { Json } from '../../src/core/json.ts'
import { read, type Shaped } from '../../src/core/shape.ts'
import { ACCOUNT_SET_SPEC, type ACCOUNT_SPEC } from '../../src/k8s/crds/generated/account-set-shapes.ts'
import { isSecret, podSpecOf } from '../../src/k8s/pods/spec.ts'
import { LOGIN_SPEC } from '../shared/k8s/generated/login-shapes.ts'
import { parseConnectionString } from './evidence/connection-strings.ts'
import { ImportError } from './findings.ts'
import type { Connection, Retirement, Strategy } from './plan.ts'
import type { StoredApplication, StoredPlan } from './stored-plan.ts'
import { distinct, listOf } from './wording.ts'

export interface LegacyFolder {
  /** The path of the folder. It is only used in messages. */
  readonly path: string
  readonly readme: string
  /** The text of accountset.yaml. Some facts are only in its comments. */
  readonly accountSetText: string
  /** The AccountSet and the Logins. */
  readonly manifests: readonly Json[]
  readonly patches: readonly Json[]
}

const METADATA = { namespace: String, name: String }
const ACCOUNT_SET = { metadata: METADATA, spec: ACCOUNT_SET_SPEC }
const LOGIN = { kind: String, metadata: METADATA, spec: LOGIN_SPEC }

type Entry = Shaped<typeof ACCOUNT_SPEC>
type LegacySet = Shaped<typeof ACCOUNT_SET>

/** An entry, and the user that its application had. */
interface Move {
  readonly entry: Entry
  readonly strategy: Strategy
  readonly oldUsername: string
  /** How the old password is revoked. Undefined for an admin user. */
  readonly retirement: Retirement | undefined
}

export const isLegacyReadme = (text: string): boolean =>
  text.includes('`mintonce import` has written this folder.')

const unclear = ({ path }: LegacyFolder, what: string): ImportError =>
  new ImportError(
    `${path} was written by mintonce 0.5.0, and does not show ${what}. Follow the steps in its README instead, which still work`,
  )

const matchesIn = (text: string, pattern: RegExp): readonly string[] =>
  [...text.matchAll(pattern)].map(([, group = '']) => group)

export function derivePlan(folder: LegacyFolder): StoredPlan {
  const sets = folder.manifests.filter(({ kind }) => kind === 'AccountSet')
  const set = read(ACCOUNT_SET, sets[0])
  const { metadata, spec } = set
  if (sets.length !== 1 || !metadata.namespace || !metadata.name || !spec.server.database)
    throw unclear(folder, 'exactly one AccountSet with its namespace and database')

  // Entries that were added later are not part of the import.
  const logins = matchesIn(folder.readme, /^kubectl -n (\S+ wait .* login\/\S+)/gm)
  const entries = distinct(logins.map((words) => words.replace(/ .* login\//, '/'))).map((login) => {
    const [entry, ...others] = spec.accounts.filter(({ deliverTo }) => deliverTo === login)
    if (!entry || others.length > 0) throw unclear(folder, `which entry belongs to the Login ${login}`)
    return entry
  })
  const moves =
    spec.server.engine === 'postgresql'
      ? findPostgresqlMoves(folder, set, entries)
      : entries.map((entry) => findMysqlMove(folder, entries, entry))
  return {
    accountSet: metadata,
    applications: moves.map((move) => toApplication(folder, move, spec.server.database)),
    users: [...Map.groupBy(moves, ({ oldUsername }) => oldUsername)].map(([username, [move]]) => ({
      username,
      retirement: move?.retirement,
      passwordSources: [],
      outsideAddresses: [],
    })),
    helmRevisions: [],
  }
}

/** Returns the admin users that the README mentions. On MySQL and MariaDB, each is NAME@HOST. */
const listAdminUsers = ({ readme }: LegacyFolder): readonly string[] =>
  matchesIn(readme, /^- (.+?) is an administrator, so (?:no step revokes|a new user takes)/gm).map((name) =>
    name.replace(/\\(.)/g, '$1'),
  )

/**
 * Matches each entry with the old user that it replaces, and throws if that is unclear. New users act as the old user's
 * own role, unless that was an admin user or acted as another role.
 */
function findPostgresqlMoves(
  folder: LegacyFolder,
  { metadata, spec }: LegacySet,
  entries: readonly Entry[],
): readonly Move[] {
  const retirements = matchesIn(folder.readme, /^kubectl revoke -n \S+ (\S+)/gm).map((credential) => {
    const entry = spec.accounts.find(({ name, adopt }) => adopt && `${metadata.name}.${name}` === credential)
    if (!entry) throw unclear(folder, `the entry for ${credential}`)
    return { by: 'revoke', username: entry.username || entry.name, entry: entry.name } as const
  })
  const users = [...retirements.map(({ username }) => username), ...listAdminUsers(folder)]
  const roleOf = ({ role }: Entry) => role || spec.server.owners[0]
  const adoptedUserOf = (entry: Entry) =>
    retirements.find(({ username }) => username === roleOf(entry))?.username
  const unmatched = users.filter((username) => !entries.some((entry) => adoptedUserOf(entry) === username))

  const moves = entries.map((entry): Move => {
    const oldUsername = adoptedUserOf(entry) ?? (unmatched.length === 1 ? unmatched[0] : undefined)
    if (oldUsername === undefined) throw unclear(folder, `which user the entry ${entry.name} replaces`)
    const retirement = retirements.find(({ username }) => username === oldUsername)
    return { entry, strategy: 'alternate', oldUsername, retirement }
  })
  const left = users.filter((username) => !moves.some(({ oldUsername }) => oldUsername === username))
  if (left.length > 0) throw unclear(folder, `which entry replaces ${listOf(left)}`)
  return moves
}

function findMysqlMove(folder: LegacyFolder, entries: readonly Entry[], entry: Entry): Move {
  const usernameOf = ({ username, name }: Entry) => username || name
  const [, account = '', replaced] =
    /A new user takes the place of ((.+)@.*)\.$/m.exec(commentsOn(folder, entry)) ?? []
  const username = entry.adopt ? usernameOf(entry) : replaced
  if (username === undefined) throw unclear(folder, `which user the entry ${entry.name} replaces`)

  const move = { entry, strategy: entry.adopt ? 'dual-password' : 'replace', oldUsername: username } as const
  if (entries.some((each) => each.adopt && usernameOf(each) === username))
    return { ...move, retirement: { by: 'rotation', username } }
  if (listAdminUsers(folder).includes(account)) return { ...move, retirement: undefined }
  if (matchesIn(folder.readme, /^ALTER USER `(.+)`@`.*` ACCOUNT LOCK;/gm).includes(username))
    return { ...move, retirement: { by: 'lock', username } }
  throw unclear(folder, `whether to lock ${account}`)
}

/** The comment lines above the entry. */
function commentsOn({ accountSetText }: LegacyFolder, { name }: Entry): string {
  const lines = accountSetText.split('\n').map((line) => line.trim())
  const end = lines.findIndex((line) => line.replaceAll('"', '') === `- name: ${name}`)
  const above = lines.slice(0, Math.max(end, 0))
  return above.slice(above.findLastIndex((line) => !line.startsWith('#')) + 1).join('\n')
}

function toApplication(folder: LegacyFolder, move: Move, database: string): StoredApplication {
  const { entry, strategy, oldUsername, retirement } = move
  const [namespace = '', login = ''] = entry.deliverTo.split('/')
  // A workload that had to be moved manually has no patch.
  const inComment = matchesIn(
    commentsOn(folder, entry),
    /[-a-z0-9]+\/((?:deployment|statefulset|daemonset|cronjob)\/[-.a-z0-9]*[a-z0-9])/g,
  )
  return {
    namespace,
    login,
    entry: entry.name,
    oldUsername,
    strategy,
    workloads: distinct([...inComment, ...listPatched(folder, namespace, login)]),
    connections: listConnections(folder, entry, database),
    intendedDifferences: [
      ...(retirement ? [] : (['admin-powers'] as const)),
      ...(strategy === 'alternate' ? (['query-cancellation'] as const) : []),
    ],
  }
}

/** KIND/NAME of the workloads whose patches name this Secret. */
function listPatched({ patches }: LegacyFolder, namespace: string, secret: string): readonly string[] {
  return patches.flatMap((patch) => {
    const { kind, metadata } = read({ kind: String, metadata: METADATA }, patch)
    const variables = podSpecOf(kind, patch).containers.flatMap(({ env }) => env)
    const namesSecret = variables.some(({ source }) => isSecret(source, secret))
    return metadata.namespace === namespace && namesSecret ? `${kind.toLowerCase()}/${metadata.name}` : []
  })
}

/**
 * Returns the connections in the connection strings that the entry's Login writes. Without any, it returns one to the
 * database `fallback`.
 */
function listConnections(
  { manifests }: LegacyFolder,
  { deliverTo }: Entry,
  fallback: string,
): readonly Connection[] {
  const login = manifests
    .map((manifest) => read(LOGIN, manifest))
    .find(({ kind, metadata }) => kind === 'Login' && `${metadata.namespace}/${metadata.name}` === deliverTo)
  const connections = Object.values(login?.spec.secret.data ?? {})
    .flatMap((template) => parseConnectionString(String(template)) ?? [])
    .map(({ database = fallback, options }) => ({ database, options }))
  return connections.length > 0 ? connections : [{ database: fallback, options: undefined }]
}
