/** Compares an old user with its successors: from the catalog before they exist, and in real sessions afterwards. */
import type { Endpoint } from '../../../controllers/databases/endpoint.ts'
import type { Query } from '../../../controllers/databases/postgresql/client.ts'
import type { ConnectedServer } from '../connect.ts'
import type { UserCredentials } from '../credentials.ts'
import type { Connection } from '../plan.ts'
import type { Comparison, ComparisonResult, Difference } from '../server.ts'
import { distinct, distinctBy } from '../wording.ts'
import { type AdminPower, describeAdminPowers } from './admin-powers.ts'
import { asAdmin, type LoginFailure, logIn } from './connection.ts'
import { diffHba, readHbaRules, readHbaUser } from './hba.ts'
import { findJobs } from './jobs.ts'
import { type Profile, readCatalogProfiles, readSessionProfile, type StoredUser } from './profile.ts'
import { diffProfiles, type ProfileDifference } from './profile-diff.ts'
import { readStoredSettings, type StoredSetting, toPlannedUser, toStoredUser } from './stored-settings.ts'

/** An old user, and the users that the operator would create in its place. */
export interface Prediction extends Pick<Comparison, 'oldUsername' | 'connections' | 'addresses'> {
  readonly newUsernames: readonly string[]
  /** The role that they would act as. */
  readonly role: string
  /** What the first step will set on that role. */
  readonly addedSettings: readonly StoredSetting[]
}

const MAY_CONNECT = `
  SELECT datname AS name FROM pg_database WHERE datallowconn AND has_database_privilege(oid, 'CONNECT')`

/** Lists the databases $2 and, unless $3 is true, those in which the user $1 has an object, a privilege or a setting. */
const USED_DATABASES = `
  SELECT datname AS name FROM pg_database d, pg_roles r
  WHERE rolname = $1::name AND datallowconn AND NOT datistemplate AND has_database_privilege(r.oid, d.oid, 'CONNECT')
    AND (datname = ANY($2::text[]) OR NOT $3::boolean AND (datdba = r.oid
      OR d.oid IN (SELECT dbid FROM pg_shdepend WHERE refobjid = r.oid)
      OR d.oid IN (SELECT setdatabase FROM pg_db_role_setting WHERE setrole = r.oid)))
  ORDER BY 1`

type OldUser = Pick<Comparison, 'oldUsername' | 'connections' | 'dropsAdminPowers'>

/**
 * Returns the known connections, plus one for each other database that the old user may use. An application can use a
 * database that neither its sessions nor its configuration have shown. For an admin user, only the AccountSet's
 * databases are added, because its application is meant to keep only those.
 */
async function listConnections(
  query: Query,
  { database, additionalDatabases = [] }: Endpoint,
  { oldUsername, connections, dropsAdminPowers }: OldUser,
): Promise<readonly Connection[]> {
  const values = [oldUsername, [database, ...additionalDatabases], dropsAdminPowers]
  const used = await query<{ name: string }>(USED_DATABASES, values)
  const others = used.filter(({ name }) => !connections.some((each) => each.database === name))
  return [...connections, ...others.map(({ name }) => ({ database: name }))]
}

const readServer = (connected: ConnectedServer, oldUser: OldUser) =>
  asAdmin(connected, undefined, async (query) => ({
    connections: await listConnections(query, connected.endpoint, oldUser),
    settings: await readStoredSettings(query),
    hbaRules: await readHbaRules(query),
    openDatabases: (await query<{ name: string }>(MAY_CONNECT)).map(({ name }) => name),
  }))

type Server = Awaited<ReturnType<typeof readServer>>

export async function predictDifferences(
  connected: ConnectedServer,
  prediction: Prediction,
): Promise<readonly Difference[]> {
  const { oldUsername, newUsernames, role, addedSettings, addresses } = prediction
  const server = await readServer(connected, { ...prediction, dropsAdminPowers: false })
  const { connections } = server
  const settings = [...server.settings, ...addedSettings]
  const differences: Difference[] = []
  for (const connection of connections) {
    const old = toStoredUser(settings, oldUsername, connection)
    const planned = newUsernames.map((username) => toPlannedUser(settings, username, role, connection))
    await inDatabase(connected, server, connection, async (query) => {
      const [before, after] = (await readCatalogProfiles(query, [old, ...planned.slice(0, 1)])) as [
        Profile,
        Profile,
      ]
      differences.push(...diffProfiles(before, after))
      differences.push(...(await compareHba(query, server, [old, ...planned], connection, addresses)))
    })
  }
  differences.push(...(await findJobs(connected, oldUsername, connections)))
  return withoutRepeats(differences)
}

export async function compareUsers(
  connected: ConnectedServer,
  comparison: Comparison,
): Promise<ComparisonResult> {
  const { oldUsername, dropsAdminPowers } = comparison
  const server = await readServer(connected, comparison)
  const { connections } = server
  const results: DatabaseResult[] = []
  for (const connection of connections)
    results.push(await compareIn(connected, server, comparison, connection))
  // An admin user is never locked.
  const jobs = dropsAdminPowers ? [] : await findJobs(connected, oldUsername, connections)
  const noHba = "pg_hba.conf was not checked for the pods' addresses, because the admin user may not read it."
  const all = results.flatMap(({ differences }) => differences)
  // The application keeps the databases of its connections.
  const isKept = ({ kind, subject }: AdminPower) =>
    kind === 'databases' && connections.some(({ database }) => database === subject)
  const powers = dropsAdminPowers ? all.flatMap(({ power }) => (power && !isKept(power) ? power : [])) : []
  const unintended = all.filter(({ power }) => !(dropsAdminPowers && power))
  return {
    differences: [...withoutRepeats([...unintended, ...jobs]), ...describeAdminPowers(powers)],
    skipped: distinct([...results.flatMap(({ skipped }) => skipped), ...(server.hbaRules ? [] : [noHba])]),
  }
}

interface DatabaseResult extends ComparisonResult {
  readonly differences: readonly ProfileDifference[]
}

async function compareIn(
  connected: ConnectedServer,
  server: Server,
  comparison: Comparison,
  connection: Connection,
): Promise<DatabaseResult> {
  const { oldUsername, oldPassword, active, idleUsernames, addresses } = comparison
  const ownSettings = distinct(server.settings.filter(({ isOwn }) => isOwn).map(({ name }) => name))
  const inSession = (credentials: UserCredentials) =>
    profileSession(connected, credentials, connection, ownSettings)
  const before =
    oldPassword === undefined ? undefined : await inSession({ username: oldUsername, password: oldPassword })
  const after = await inSession(active)
  const { differences, skipped } = judgeLogins(comparison, connection, before, after)

  const users = [oldUsername, active.username, ...idleUsernames].map((name) =>
    toStoredUser(server.settings, name, connection),
  )
  const fromCatalog = await inDatabase(connected, server, connection, async (query) => {
    const hasSessions = isProfile(before) && isProfile(after)
    const pair = hasSessions ? [before, after] : await readCatalogProfiles(query, users.slice(0, 2))
    const [old, next] = pair as [Profile, Profile]
    // The idle user has no password yet. It must equal the active one.
    const [stored, ...idle] = (await readCatalogProfiles(query, users.slice(1))) as [Profile, ...Profile[]]
    return [
      ...diffProfiles(old, next),
      ...idle.flatMap((profile) => diffProfiles(stored, profile)).map(({ topic, text }) => ({ topic, text })),
      ...(await compareHba(query, server, users, connection, addresses)),
    ]
  })
  const { database } = connection
  const isUnread = !server.openDatabases.includes(database)
  const unread = `The admin user may not connect to the database ${database}, so only a test login could compare its objects.`
  return {
    differences: [...differences, ...fromCatalog],
    skipped: [...skipped, ...(isUnread ? [unread] : [])],
  }
}

type SessionResult = Profile | LoginFailure

const isProfile = (result: SessionResult | undefined): result is Profile =>
  result !== undefined && 'grants' in result

async function profileSession(
  connected: ConnectedServer,
  credentials: UserCredentials,
  connection: Connection,
  ownSettings: readonly string[],
): Promise<SessionResult> {
  const attempt = await logIn(connected, credentials, connection)
  if (attempt.failure) return attempt.failure
  try {
    return await readSessionProfile(attempt.session, ownSettings)
  } finally {
    attempt.session.close()
  }
}

const REJECTED_BY_HBA = '28000'

function judgeLogins(
  { oldUsername, active }: Comparison,
  { database }: Connection,
  before: SessionResult | undefined,
  after: SessionResult,
): ComparisonResult {
  const onlyCatalog = (why: string) =>
    `${oldUsername} and ${active.username} were compared only in the catalog, because ${why}.`
  if (!isProfile(after)) {
    const rejectsBoth =
      after.code === REJECTED_BY_HBA && before && !isProfile(before) && before.code === REJECTED_BY_HBA
    if (rejectsBoth)
      return {
        differences: [],
        skipped: [onlyCatalog(`neither can log in from this machine: ${after.message}`)],
      }
    const text = `${active.username} cannot log in to the database ${database}: ${after.message}`
    return { differences: [{ topic: 'login', text }], skipped: [] }
  }
  if (isProfile(before)) return { differences: [], skipped: [] }
  const why = before
    ? `${oldUsername} cannot log in: ${before.message}`
    : 'the cluster no longer has the old password'
  return { differences: [], skipped: [onlyCatalog(why)] }
}

/**
 * Runs `read` as the admin user in the connection's database, or in the admin database if it may not connect there. The
 * shared catalogs then still show settings, roles and CONNECT.
 */
const inDatabase = <T>(
  connected: ConnectedServer,
  server: Server,
  { database }: Connection,
  read: (query: Query) => Promise<T>,
) => asAdmin(connected, server.openDatabases.includes(database) ? database : undefined, read)

/** Returns the differences in how pg_hba.conf treats the first user, which is the old one, and each of the others. */
async function compareHba(
  query: Query,
  { hbaRules }: Server,
  users: readonly StoredUser[],
  { database }: Connection,
  addresses: readonly string[],
): Promise<readonly Difference[]> {
  if (!hbaRules) return []
  const read = []
  for (const { username, plannedMemberOf } of users)
    read.push(await readHbaUser(query, username, plannedMemberOf))
  const [old, ...successors] = read
  const differences: Difference[] = []
  for (const next of successors)
    if (old) differences.push(...(await diffHba(query, hbaRules, [old, next], database, addresses)))
  return differences
}

const withoutRepeats = (differences: readonly Difference[]): readonly Difference[] =>
  distinctBy(differences, ({ text }) => text)
