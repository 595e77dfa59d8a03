/** Ownership markers, and how they are stored. */
import { filledAt, isObject, own, parseJson } from '../../src/core/json.ts'
import { ACCESS_LEVELS, type Access } from '../../src/k8s/crds/account-set.ts'
import type { PeopleFilter, Scope } from './database.ts'
import type { Identity, Revocation } from './desired-user.ts'
import type { Privilege } from './privilege.ts'
import type { OpenUser } from './results.ts'

/**
 * What the operator stores in the database for each user. It holds no secret. The property names are a stored format.
 */
export interface OwnershipMarker {
  /** The AccountSet that has created or adopted the user. */
  readonly owner: string
  /** The ids of the clusters that have held the owner's users, the present one first. See `holder.ts`. */
  readonly clusters?: readonly string[] | undefined
  /** Only for a team member. A stored marker may lack it: see `findIdentityRejection`. */
  readonly identity?: Identity | undefined
  /** The AccountSet from which `owner` has adopted the user. It may not adopt the user back. */
  readonly formerOwner?: string | undefined
  /** The id of the password that the user has. A revocation removes it. */
  readonly passwordId?: string | undefined
  /**
   * That password's expiry time, or the later one of a dual password if both have one. With it, the operator can revoke a
   * password whose Secret is lost.
   */
  readonly expiresAt?: string | undefined
  /** The end date that applies to the user's passwords. Once it has passed, a later date does not revive them. */
  readonly notAfter?: string | undefined
  /** For a team member: when the operator set that password, in milliseconds. */
  readonly passwordSetAt?: number | undefined
  /** PostgreSQL: the admin user could read that password's verifier, so the operator undoes a change of it. */
  readonly enforcesVerifier?: true | undefined
  /** The last revocation whose sessions have all been terminated, except on the replicas in `unchecked`. */
  readonly revokeId?: string | undefined
  /**
   * The last revocation of each account, newest first, up to eight in all. A password from before it is stale. Unlike
   * `revokeId`, this only moves forward.
   */
  readonly revocations?: readonly RecordedRevocation[] | undefined
  /** The checkpoint of the last revocation. Set only if the AccountSet listed replicas at that time. */
  readonly checkpoint?: Checkpoint | undefined
  /** The replicas that a revocation has skipped. */
  readonly unchecked?: UncheckedReplicas | undefined
  /**
   * A revocation that has begun. It must finish before an unlock, even if the Secret no longer remembers it. If it equals
   * `revokeId`, the password and the sessions are gone, but stored code that could set the password still blocks the
   * unlock.
   */
  readonly unfinishedRevokeId?: string | undefined
  /** With `dualPassword`, in place of `passwordId`: the Credential that each password belongs to. */
  readonly passwords?: readonly { readonly credential: string; readonly id: string }[] | undefined
  /** With `dualPassword`: each account's last revocation whose sessions have all been terminated. */
  readonly revokeIds?: readonly string[] | undefined
  /** For a user that a Login rotates: the ids of the passwords that were removed last, newest first. */
  readonly retiredIds?: readonly string[] | undefined
  /** The user's clients inherit the operator's TLS mode, or did until `clientTLS` or `clientHost` overrode it. */
  readonly inheritsTls?: true | undefined
  /** MySQL and MariaDB: the operator has created the user with REQUIRE SSL. */
  readonly requiresTls?: true | undefined
  /** The role that the operator has made the user act as. */
  readonly role?: string | undefined
  /** The privileges that the operator has granted. It revokes no others. */
  readonly rights?: readonly Privilege[] | undefined
  /** The ids of the settings that the operator has copied to the user, or that the user had when it was adopted. */
  readonly settings?: readonly string[] | undefined
  /** The operator has created the user, and gives it the settings of its role. Users of 0.4.0 and older lack this. */
  readonly copiesSettings?: true | undefined
  /** The role whose settings the operator has copied last. */
  readonly settingsOf?: string | undefined
  /**
   * The ids of the settings that `role` and its databases had when the operator set the last password. After a revocation,
   * the operator warns about any others, because a session of that password may have added them.
   */
  readonly sharedSettings?: readonly string[] | undefined
}

/** A revocation as an ownership marker records it. The property names are a stored format. */
export type RecordedRevocation = Pick<Revocation, 'credential' | 'id' | 'at' | 'isDeletion'>

/** Shows whether a replica has received the last lock of a user. The property names are a stored format. */
export interface Checkpoint {
  /** A random id. The id of the revocation is not suitable, because a revocation can be applied more than once. */
  readonly id: string
  /** What `readPosition` returned after the lock, for a replica that does not receive markers. */
  readonly position?: string | undefined
}

/** What is left of a revocation that has skipped a replica. The property names are a stored format. */
export interface UncheckedReplicas {
  /** The names of the skipped replicas, for the status. */
  readonly replicas: readonly string[]
  /**
   * The `serverId` of each server whose sessions have been terminated. Names cannot tell which servers are left, because a
   * replica can return at another address, or as the primary.
   */
  readonly checkedServers: readonly string[]
}

/** An ownership marker as the server stores it. `note` is the name of the column in mintonce.users. */
export interface MarkerRow {
  readonly username: string
  readonly note: string
  readonly canLogIn: boolean | number
}

/**
 * Serializes to JSON with only ASCII characters, because a person's name can have characters that the server's encoding
 * lacks.
 */
const toAsciiJson = (value: object): string =>
  JSON.stringify(value).replace(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )

/** Serializes a marker to the text that the server stores. The caller performs the write. */
export const writeMarker = (marker: OwnershipMarker): string => toAsciiJson({ mintonce: marker })

export const withoutPassword = (marker: OwnershipMarker): OwnershipMarker => ({
  ...marker,
  passwordId: undefined,
  expiresAt: undefined,
  notAfter: undefined,
  passwordSetAt: undefined,
  enforcesVerifier: undefined,
})

/** The ids of the passwords that the marker records. */
export const passwordIdsOf = ({ passwordId, passwords = [] }: OwnershipMarker): readonly string[] =>
  passwordId === undefined ? passwords.map(({ id }) => id) : [passwordId]

/** `closedToo` selects all markers, even those of users that are locked. */
export type MarkerScope = Scope | 'closedToo'

const IN_SCOPE: Readonly<Record<MarkerScope, string>> = {
  accounts: `note NOT LIKE '%"identity":%'`,
  people: `note LIKE '%"identity":%'`,
  all: 'TRUE',
  closedToo: 'TRUE',
}

/**
 * Returns an SQL condition on the column `note` that selects the markers of possibly open users. It only keeps the result
 * small, and `listOpenUsers` makes the decision. `isAlsoIncluded` (which extends the scope) and `canLogIn` are SQL
 * conditions.
 */
export const openMarkersIn = (scope: MarkerScope, isAlsoIncluded: string, canLogIn: string): string =>
  `(${IN_SCOPE[scope]} OR ${isAlsoIncluded})
    AND (${scope === 'closedToo'} OR note LIKE '%"passwordId":%' OR note LIKE '%"unfinishedRevokeId":%' OR note LIKE '%"unchecked":%' OR ${canLogIn})`

/** Returns the text that every ownership marker of this AccountSet contains, for searching in SQL. */
export const ownerInMarker = (owner: string): string => `"owner":${JSON.stringify(owner)}`

/**
 * The markers that the operator writes begin with this text. A server can therefore group them without parsing JSON: split
 * at the double quotes, the sixth part is the owner. Use this only to save work, because other markers are valid too.
 */
export const MARKER_START = '{"mintonce":{"owner":"'

/** Returns the text that the ownership marker of every matching person contains, for searching in SQL. */
export const filterInMarker = (filter: PeopleFilter): string => toAsciiJson(filter).slice(1, -1)

export function toOpenUser(username: string, marker: OwnershipMarker, canLogIn: boolean): OpenUser {
  // An adopted or dual password has no expiry time of its own in the marker.
  const { identity, passwordId, revokeId, notAfter, expiresAt = notAfter, passwordSetAt } = marker
  const passwordIds = marker.passwords?.map(({ id }) => id)
  return { username, identity, canLogIn, passwordId, passwordIds, revokeId, expiresAt, passwordSetAt }
}

/**
 * Returns this owner's users that can log in, have a recorded password, or have an unfinished revocation or an unchecked
 * replica. A revocation that waits only for stored code to be removed counts as finished.
 */
export function listOpenUsers(owner: string, rows: readonly MarkerRow[]): readonly OpenUser[] {
  return rows.flatMap((row) => {
    const marker = readMarker(row.note)
    if (marker?.owner !== owner) return []
    const { passwordId, revokeId, unfinishedRevokeId, unchecked } = marker
    const canLogIn = Boolean(row.canLogIn)
    const isRevoking = unfinishedRevokeId !== undefined && unfinishedRevokeId !== revokeId
    const isOpen = canLogIn || passwordId !== undefined || isRevoking || unchecked !== undefined
    return isOpen ? toOpenUser(row.username, marker, canLogIn) : []
  })
}

/** Returns this owner's markers among the rows, by username. */
export function listOwnMarkers(
  owner: string,
  rows: readonly { readonly username: string; readonly note: string | null }[],
): ReadonlyMap<string, OwnershipMarker> {
  const markers = new Map<string, OwnershipMarker>()
  for (const { username, note } of rows) {
    const marker = readMarker(note)
    if (marker?.owner === owner) markers.set(username, marker)
  }
  return markers
}

/** Parses a user's ownership marker. Undefined for any other text, such as a comment that a person has written. */
export function readMarker(text: string | null | undefined): OwnershipMarker | undefined {
  const marker = own(parseJson(text ?? ''), 'mintonce')
  const owner = filledAt(marker, 'owner')
  if (owner === undefined) return undefined
  const clusters = own(marker, 'clusters')
  const rights = own(marker, 'rights')
  const passwords = own(marker, 'passwords')
  const revokeIds = own(marker, 'revokeIds')
  const retiredIds = own(marker, 'retiredIds')
  const revocations = own(marker, 'revocations')
  const settings = own(marker, 'settings')
  const sharedSettings = own(marker, 'sharedSettings')
  const passwordSetAt = own(marker, 'passwordSetAt')
  return {
    owner,
    ...(Array.isArray(clusters) && { clusters: clusters.filter(isText) }),
    identity: readIdentity(own(marker, 'identity')),
    formerOwner: filledAt(marker, 'formerOwner'),
    passwordId: filledAt(marker, 'passwordId'),
    expiresAt: filledAt(marker, 'expiresAt'),
    notAfter: filledAt(marker, 'notAfter'),
    ...(typeof passwordSetAt === 'number' && { passwordSetAt }),
    ...(own(marker, 'enforcesVerifier') === true && { enforcesVerifier: true }),
    revokeId: filledAt(marker, 'revokeId'),
    unfinishedRevokeId: filledAt(marker, 'unfinishedRevokeId'),
    ...(Array.isArray(revocations) && { revocations: revocations.flatMap(readRevocation) }),
    ...readCheckpoint(own(marker, 'checkpoint')),
    ...readUnchecked(own(marker, 'unchecked')),
    ...(Array.isArray(passwords) && { passwords: passwords.flatMap(readPassword) }),
    ...(Array.isArray(revokeIds) && { revokeIds: revokeIds.filter(isText) }),
    ...(Array.isArray(retiredIds) && { retiredIds: retiredIds.filter(isText) }),
    ...(own(marker, 'inheritsTls') === true && { inheritsTls: true }),
    ...(own(marker, 'requiresTls') === true && { requiresTls: true }),
    role: filledAt(marker, 'role'),
    rights: Array.isArray(rights) ? rights.filter(isPrivilege) : [],
    ...(Array.isArray(settings) && { settings: settings.filter(isText) }),
    ...(Array.isArray(sharedSettings) && { sharedSettings: sharedSettings.filter(isText) }),
    ...(own(marker, 'copiesSettings') === true && {
      copiesSettings: true,
      settingsOf: filledAt(marker, 'settingsOf'),
    }),
  }
}

const isText = (value: unknown): value is string => typeof value === 'string'

/** What the operator stores about a database. It has no `owner`, so it is never mistaken for the marker of a user. */
export interface DatabaseMarker {
  readonly database: string
  /**
   * PostgreSQL: the purpose of the role with this comment. `notes` is the stored name of the marker role,
   * DATABASE_mintonce. Only that one has `creation` and `ownerRole`. MySQL and MariaDB always store `notes`.
   */
  readonly is: Access | 'notes'
  /**
   * The progress of `createDatabase`. `seen` means that the database has existed, so the operator must not create it
   * again.
   */
  readonly creation?: 'begun' | 'seen' | undefined
  /** PostgreSQL: the role that accounts with `access: owner` act as. */
  readonly ownerRole?: string | undefined
  /**
   * For `read` and `write`: `done` once the access level has first received all its privileges. A role of 0.4.0 has
   * neither.
   */
  readonly grants?: 'begun' | 'done' | undefined
  /**
   * For `notes`: the administrator that owned the database when the access levels were created without `server.owners`. It
   * counts as a source, although other administrators do only if `server.owners` lists them.
   */
  readonly adminSource?: string | undefined
  /** For `notes`: the progress of the grants for each source, keyed by a digest of the source and its database. */
  readonly sources?: Readonly<Record<string, string>> | undefined
}

export const writeDatabaseMarker = ({
  database,
  is,
  creation,
  ownerRole,
  grants,
  adminSource,
  sources,
}: DatabaseMarker): string =>
  JSON.stringify({ mintonce: { database, is, creation, ownerRole, grants, adminSource, sources } })

export function readDatabaseMarker(text: string | null | undefined): DatabaseMarker | undefined {
  const marker = own(parseJson(text ?? ''), 'mintonce')
  const database = filledAt(marker, 'database')
  const is = ([...ACCESS_LEVELS, 'notes'] as const).find((kind) => kind === own(marker, 'is'))
  if (database === undefined || is === undefined) return undefined
  const creation = (['begun', 'seen'] as const).find((step) => step === own(marker, 'creation'))
  const grants = (['begun', 'done'] as const).find((step) => step === own(marker, 'grants'))
  return {
    database,
    is,
    creation,
    ownerRole: filledAt(marker, 'ownerRole'),
    grants,
    adminSource: filledAt(marker, 'adminSource'),
    sources: readTexts(own(marker, 'sources')),
  }
}

function readTexts(value: unknown): Readonly<Record<string, string>> | undefined {
  if (!isObject(value)) return undefined
  return Object.fromEntries(
    Object.entries(value).filter((entry): entry is [string, string] => isText(entry[1])),
  )
}

function readRevocation(value: unknown): readonly RecordedRevocation[] {
  const [credential, id, at] = [filledAt(value, 'credential'), filledAt(value, 'id'), filledAt(value, 'at')]
  const isDeletion = own(value, 'isDeletion') === true
  return id && at ? [{ ...(credential && { credential }), id, at, ...(isDeletion && { isDeletion }) }] : []
}

function readCheckpoint(value: unknown): Pick<OwnershipMarker, 'checkpoint'> {
  const [id, position] = [filledAt(value, 'id'), filledAt(value, 'position')]
  return id ? { checkpoint: { id, ...(position && { position }) } } : {}
}

function readUnchecked(value: unknown): Pick<OwnershipMarker, 'unchecked'> {
  const [replicas, checkedServers] = [own(value, 'replicas'), own(value, 'checkedServers')]
  if (!Array.isArray(replicas) || !Array.isArray(checkedServers)) return {}
  return { unchecked: { replicas: replicas.filter(isText), checkedServers: checkedServers.filter(isText) } }
}

function readIdentity(value: unknown): Identity | undefined {
  const [team, person] = [filledAt(value, 'team'), filledAt(value, 'person')]
  return team && person ? { team, person } : undefined
}

function readPassword(value: unknown): NonNullable<OwnershipMarker['passwords']> {
  const [credential, id] = [filledAt(value, 'credential'), filledAt(value, 'id')]
  return credential && id ? [{ credential, id }] : []
}

function isPrivilege(value: unknown): value is Privilege {
  if (!isObject(value)) return false
  if ('memberOf' in value) return typeof value.memberOf === 'string'
  return typeof value.privilege === 'string' && typeof value.database === 'string'
}
