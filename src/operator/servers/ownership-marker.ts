/** The stored form of a note. */
import { filledAt, isObject, own, parseJson } from '../../core/json.ts'
import { ACCESS_LEVELS, type Access } from '../account-set.ts'
import type { Identity, OpenUser, PeopleFilter, Scope } from '../database.ts'
import type { Note, NoteRow, Right } from './connection.ts'

/** A person's name can have characters that the server's encoding lacks, so the text is ASCII. */
const toAsciiJson = (value: object): string =>
  JSON.stringify(value).replace(
    /[\u0080-\uffff]/g,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )

export const writeNote = (note: Note): string => toAsciiJson({ mintonce: note })

export const withoutPassword = (note: Note): Note => ({
  ...note,
  passwordId: undefined,
  expiresAt: undefined,
  passwordSetAt: undefined,
  enforcesVerifier: undefined,
})

const IN_SCOPE: Readonly<Record<Scope, string>> = {
  accounts: `note NOT LIKE '%"identity":%'`,
  people: `note LIKE '%"identity":%'`,
  all: 'TRUE',
}

/**
 * A condition in SQL on the column `note`. It keeps the answer short, and `listOpenUsers` decides. `isAlsoWanted` is a
 * condition that extends the scope.
 */
export const openNotesIn = (scope: Scope, isAlsoWanted: string, canLogIn: string): string =>
  `(${IN_SCOPE[scope]} OR ${isAlsoWanted})
    AND (note LIKE '%"passwordId":%' OR note LIKE '%"unfinishedRevokeId":%' OR ${canLogIn})`

/** Each note of this AccountSet has that text. */
export const ownerInNote = (owner: string): string => `"owner":${JSON.stringify(owner)}`

/** The ownership marker of each matching person has that text. */
export const filterInNote = (filter: PeopleFilter): string => toAsciiJson(filter).slice(1, -1)

export function toOpenUser(username: string, note: Note, canLogIn: boolean): OpenUser {
  const { identity, passwordId, revokeId, expiresAt, passwordSetAt } = note
  const passwordIds = note.passwords?.map(({ id }) => id)
  return { username, identity, canLogIn, passwordId, passwordIds, revokeId, expiresAt, passwordSetAt }
}

export function listOpenUsers(owner: string, rows: readonly NoteRow[]): readonly OpenUser[] {
  return rows.flatMap((row) => {
    const note = readNote(row.note)
    if (note?.owner !== owner) return []
    const { passwordId, revokeId, unfinishedRevokeId } = note
    const canLogIn = Boolean(row.canLogIn)
    const isRevoking = unfinishedRevokeId !== undefined && unfinishedRevokeId !== revokeId
    const isOpen = canLogIn || passwordId !== undefined || isRevoking
    return isOpen ? toOpenUser(row.username, note, canLogIn) : []
  })
}

/** Undefined for any other text, such as a person's comment. */
export function readNote(text: string | null | undefined): Note | undefined {
  const note = own(parseJson(text ?? ''), 'mintonce')
  const owner = filledAt(note, 'owner')
  if (owner === undefined) return undefined
  const rights = own(note, 'rights')
  const passwords = own(note, 'passwords')
  const revokeIds = own(note, 'revokeIds')
  const settings = own(note, 'settings')
  const sharedSettings = own(note, 'sharedSettings')
  const passwordSetAt = own(note, 'passwordSetAt')
  return {
    owner,
    identity: readIdentity(own(note, 'identity')),
    formerOwner: filledAt(note, 'formerOwner'),
    passwordId: filledAt(note, 'passwordId'),
    expiresAt: filledAt(note, 'expiresAt'),
    ...(typeof passwordSetAt === 'number' && { passwordSetAt }),
    ...(own(note, 'enforcesVerifier') === true && { enforcesVerifier: true }),
    revokeId: filledAt(note, 'revokeId'),
    unfinishedRevokeId: filledAt(note, 'unfinishedRevokeId'),
    ...(Array.isArray(passwords) && { passwords: passwords.flatMap(readPassword) }),
    ...(Array.isArray(revokeIds) && { revokeIds: revokeIds.filter(isText) }),
    role: filledAt(note, 'role'),
    rights: Array.isArray(rights) ? rights.filter(isRight) : [],
    ...(Array.isArray(settings) && { settings: settings.filter(isText) }),
    ...(Array.isArray(sharedSettings) && { sharedSettings: sharedSettings.filter(isText) }),
    ...(own(note, 'copiesSettings') === true && {
      copiesSettings: true,
      settingsOf: filledAt(note, 'settingsOf'),
    }),
  }
}

const isText = (value: unknown): value is string => typeof value === 'string'

/** What the operator stores about a database. It has no `owner`, so nobody takes it for the note of a user. */
export interface DatabaseNote {
  readonly database: string
  /** PostgreSQL: what the role with this comment is for. Only `notes` has `creation` and `ownerRole`. */
  readonly is: Access | 'notes'
  /** `seen` means that the server has had the database, so the operator must not create it. */
  readonly creation?: 'begun' | 'seen' | undefined
  /** PostgreSQL: the role that accounts with `access: owner` act as. */
  readonly ownerRole?: string | undefined
  /** For `read` and `write`: `done` when the level has first got all its rights. A role of 0.4.0 has neither. */
  readonly grants?: 'begun' | 'done' | undefined
  /** For `notes`: the admin that owned the database when the levels were created without `server.owners`. */
  readonly adminSource?: string | undefined
  /** For `notes`: how far the grants of each source have got, by a digest of the source and its database. */
  readonly sources?: Readonly<Record<string, string>> | undefined
}

export const writeDatabaseNote = ({
  database,
  is,
  creation,
  ownerRole,
  grants,
  adminSource,
  sources,
}: DatabaseNote): string =>
  JSON.stringify({ mintonce: { database, is, creation, ownerRole, grants, adminSource, sources } })

export function readDatabaseNote(text: string | null | undefined): DatabaseNote | undefined {
  const note = own(parseJson(text ?? ''), 'mintonce')
  const database = filledAt(note, 'database')
  const is = ([...ACCESS_LEVELS, 'notes'] as const).find((kind) => kind === own(note, 'is'))
  if (database === undefined || is === undefined) return undefined
  const creation = (['begun', 'seen'] as const).find((step) => step === own(note, 'creation'))
  const grants = (['begun', 'done'] as const).find((step) => step === own(note, 'grants'))
  return {
    database,
    is,
    creation,
    ownerRole: filledAt(note, 'ownerRole'),
    grants,
    adminSource: filledAt(note, 'adminSource'),
    sources: readTexts(own(note, 'sources')),
  }
}

function readTexts(value: unknown): Readonly<Record<string, string>> | undefined {
  if (!isObject(value)) return undefined
  return Object.fromEntries(
    Object.entries(value).filter((entry): entry is [string, string] => isText(entry[1])),
  )
}

function readIdentity(value: unknown): Identity | undefined {
  const [team, person] = [filledAt(value, 'team'), filledAt(value, 'person')]
  return team && person ? { team, person } : undefined
}

function readPassword(value: unknown): NonNullable<Note['passwords']> {
  const [credential, id] = [filledAt(value, 'credential'), filledAt(value, 'id')]
  return credential && id ? [{ credential, id }] : []
}

function isRight(value: unknown): value is Right {
  if (!isObject(value)) return false
  if ('memberOf' in value) return typeof value.memberOf === 'string'
  return typeof value.privilege === 'string' && typeof value.database === 'string'
}
