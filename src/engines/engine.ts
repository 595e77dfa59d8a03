/** The interface that each engine file implements, and the messages that they share. */

import type { Credential } from '../client/api.ts'
import type { Failure } from '../core/failure.ts'
import { type Maybe, type Remark, remark, toSentence } from '../core/finding.ts'
import type { Json } from '../core/json.ts'
import { encodeData } from '../core/text.ts'
import type { EngineKind } from '../k8s/kube.ts'
import type { Secret } from '../k8s/objects.ts'

/** A sentence, or a falsy value if there is nothing to say. */
export type Sentence = string | false | undefined

/** A program that reads Secrets. */
export interface EngineOperator {
  /** The API groups and kinds of the objects to pass to `references`. */
  readonly groups: RegExp
  readonly kinds: readonly string[]
  /** Returns every field of the object that can name a Secret with a password. It is called once for each object. */
  readonly references: (object: Json) => readonly Reference[]
  readonly watches?: Watcher
  /** Who reserves this username, if the format or the label identifies the engine. */
  readonly reservedBy?: (username: string, format: string, hasLabel: boolean) => Sentence
  /**
   * Returns the warnings that the mint service can give from the Secret alone. `isWatched` means that it has the label
   * of a database operator, Flux or an AccountSet.
   */
  readonly warnings?: (account: DeclaredSecret, isWatched: boolean) => readonly Maybe<Remark>[]
  /** What `mintonce check` adds if no operator's object in its input names the Secret. */
  readonly hints?: (account: DeclaredSecret) => readonly Maybe<Remark>[]
}

/** The label by which an operator notices a change, and the only hash that it takes. */
export interface Watcher {
  readonly operator: string
  readonly label: string
  /** Whether the label must be "true". Otherwise any value will do. */
  readonly needsTrue?: boolean
  readonly format: string
}

/** An operator that reports what it has applied. */
export interface Engine extends EngineOperator {
  readonly name: string
  /** One verdict for each of its objects that reads the Secret. Never infer `applied` from a general Ready. */
  readonly judge: (stored: Stored, objects: Objects) => Promise<readonly EngineVerdict[]>
}

/** A self-declared Secret, and what it declares. */
export interface DeclaredSecret {
  readonly secret: Secret
  readonly username: string
  readonly format: string
  readonly key: string
  readonly isHtpasswd: boolean
  readonly isTemplated?: boolean | undefined
}

export interface Context {
  readonly account: DeclaredSecret
  /** The operator's objects of one kind, in all namespaces. Each call returns the same list. */
  readonly list: (kind: string) => readonly Json[]
  readonly now: number
}

/** A field that names a Secret. Its remarks continue the sentence "<field> of <object>". */
export interface Reference {
  readonly field: string
  /** The Secret's name. Empty if the field is not set. */
  readonly name: string
  readonly namespace?: string | undefined
  /** The key that the field reads. Omitted if it takes the whole Secret. */
  readonly key?: string
  /** Whether a pod starts without the Secret or the key. */
  readonly optional?: boolean | undefined
  /** The user whose password it sets. */
  readonly username?: string
  /** The formats that a server takes here, best first. */
  readonly takes?: readonly string[]
  /** What to do about another format, if there is a better way than changing the format. */
  readonly advice?: Sentence
  /**
   * How sure it is that the consumer logs in with the value. For a pod this is only `likely`, because it could also be
   * the server. Not set for a server.
   */
  readonly client?: 'certain' | 'likely'
  /** Whether this client takes its username from its own spec, and only the password from the Secret. */
  readonly hasFixedUsername?: boolean
  /** Why it certainly cannot work. */
  readonly problem?: Maybe<Remark>
  readonly warning?: Maybe<Remark>
  /** Set if the operator does not read the Secret. A wrong name then does no harm. */
  readonly isUnused?: boolean
  /** The delay before a change arrives. Only set if that takes minutes, and nothing reports it. */
  readonly delay?: Delay
  /** The details of the role, if the user is a role in PostgreSQL. */
  readonly postgres?: PostgresRole
  /**
   * Returns the references that replace this one for the account that it names. This is for remarks that depend on the
   * account or on other objects.
   */
  readonly examine?: (context: Context) => readonly Reference[]
}

interface Delay {
  readonly why: string
  /** The `spec.settleSeconds` that a Login needs to wait out the delay. */
  readonly settleSeconds: number
}

interface PostgresRole {
  /** The name of its Cluster in CloudNativePG. */
  readonly cluster?: string
  readonly memberOf?: readonly string[]
  /** Whether the operator runs ALTER ROLE … SET role. */
  readonly hasDefaultRole?: boolean
}

export const client = (field: string, secret: Pick<Reference, 'name' | 'key'>): Reference => ({
  field,
  ...secret,
  client: 'certain',
})

export const clientWithFixedUsername: typeof client = (field, secret) => ({
  ...client(field, secret),
  hasFixedUsername: true,
})

/** Why a server cannot use the account through this field. An unknown format fits. */
export function findMismatch(
  { username, takes, advice, key, problem }: Reference,
  account: Pick<DeclaredSecret, 'username' | 'key' | 'isTemplated'> & { readonly format: string | undefined },
): Maybe<Remark> {
  if (username !== undefined && username !== account.username)
    return remark(
      `is for the user ${JSON.stringify(username)}, but the Secret's username is ${JSON.stringify(account.username)}`,
    )
  if (takes && account.format && !takes.includes(account.format)) {
    const why = takes.includes('plaintext')
      ? ', because it takes the stored hash for the password itself'
      : ''
    return remark(
      `cannot take the format ${account.format}${why}`,
      `${advice || `use the format ${takes[0]}`}`,
    )
  }
  if (takes && account.isTemplated)
    return remark(
      'takes the value alone, and would use the whole text',
      'remove the annotation credentials.cozystack.io/template',
    )
  return problem || (key !== undefined && key !== account.key && remark(`must have the key ${account.key}`))
}

/** What an account Secret holds now. Never send or log this: it includes the stored value. */
export interface Stored {
  readonly namespace: string
  readonly secretName: string
  readonly resourceVersion: string
  readonly username: string
  /** The key of the value in the Secret's data. The default is `password`. */
  readonly key?: string
  readonly isTemplated?: boolean | undefined
  /** The stored value. Empty if the Secret has none yet. */
  readonly value: string
  /** The value's format, if it is a built-in hash. */
  readonly hashedAs?: string | undefined
  /** When the value was written, RFC 3339. Empty if the record does not say. */
  readonly at: string
  readonly annotations: Readonly<Record<string, string>>
  /** Whether the value is from a revocation. That counts as applied even if the user cannot log in. */
  readonly isRevoked?: boolean
  /** Why an old password may still work even when this value is applied. */
  readonly doubt?: string | undefined
  readonly isSelfDeclared?: boolean
  /** The AccountSet that has created the Secret. */
  readonly accountSet?: string | undefined
  /** The name of the team's Credential, if this is the Secret of a team or of one of its people. */
  readonly team?: string | undefined
  /** What the AccountSet has last granted the user. */
  readonly access?: string | undefined
}

export interface EngineVerdict {
  readonly status: 'True' | 'False' | 'Unknown'
  readonly reason:
    | 'Applied'
    | 'UnlistedReplicas'
    | 'Pending'
    | 'Failed'
    | 'Stale'
    | 'AccountSetMissing'
    | 'Superseded'
    | 'NotReported'
    | 'NoPassword'
    | 'NotPermitted'
    | 'Unreadable'
  readonly message: string
  /** Set if waiting cannot help. Most operators' failures are not final, because they may be about an earlier value. */
  readonly isFinal?: true
  /** Why the operator is not going to apply the value soon, and what to do. */
  readonly blocker?: string
  readonly report?: DatabaseReport
}

/** The fields of a `DatabaseReport` that a Credential shows unchanged. */
type ShownReport = Pick<
  Credential['status'],
  | 'missingRights'
  | 'unequalUsers'
  | 'exclusiveAccess'
  | 'hasRetiredPassword'
  | 'blockingCode'
  | 'keepsSessions'
  | 'uncheckedReplicas'
  | 'hasUnlistedReplicas'
  | 'staysLocked'
  | 'reportedMembers'
  | 'mayHaveLostMembers'
  | 'clientHost'
  | 'sessions'
>

/** What only an operator that logs in to the database can tell. */
export interface DatabaseReport extends ShownReport {
  /** Set if the user can log in with a password that the Secret does not have. */
  readonly hasOtherPassword?: true
  /** Set if the password is stale because its AccountSet was deleted. */
  readonly isEndedByDeletion?: true
  /** Set if the spec no longer lists the account or its team. The operator deletes the Secret once the user is locked. */
  readonly isRemoved?: true
  /** Set if the change is not applied, and the status has no room to show whether it has failed. */
  readonly mayHaveFailed?: true
  /** The end date of the account's team. An entry's is in its own Secret. */
  readonly notAfter?: string
  /** When the operator ended the Secret's password because of an end date. */
  readonly expiredAt?: string
}

/** Reads the Secret's namespace. A read that fails finds nothing; `applied.ts` reports the failure. */
export interface Objects {
  /**
   * Lists the objects of a kind. A changed object or list must be a new one, because what is read from them is cached.
   * If only one name is `wanted`, the list may leave out the other objects.
   */
  readonly list: (kind: EngineKind, wanted?: string) => Promise<readonly Json[]>
  readonly configMap: (name: string) => Promise<Json | undefined>
  readonly now?: () => number
  /** The reads that have failed so far. */
  readonly failures?: readonly Failure[]
  /** Whether the API server has returned every list so far. Only then is an object that they lack known not to exist. */
  readonly areListsComplete?: () => boolean
}

export const applied = (who: string, state = 'has applied the password'): EngineVerdict => ({
  status: 'True',
  reason: 'Applied',
  message: `${who} ${state}`,
})
export const pending = (who: string, state = 'has not applied the password yet'): EngineVerdict => ({
  status: 'False',
  reason: 'Pending',
  message: `${who} ${state}`,
})
export const unknown = (reason: EngineVerdict['reason'], message: string): EngineVerdict => ({
  status: 'Unknown',
  reason,
  message,
})
export const cannotWork = (message: string): EngineVerdict => ({
  status: 'False',
  reason: 'Failed',
  message,
  isFinal: true,
})

/** Fails a stored value for the same reasons as `mintonce check` fails its manifest. */
export function judgeSpec(who: string, reference: Reference, stored: Stored): EngineVerdict | undefined {
  const { username, key = 'password', hashedAs: format, isTemplated } = stored
  const why = findMismatch(reference, { username, key, format, isTemplated })
  return why ? cannotWork(`${reference.field} of ${who} ${toSentence(why)}`) : undefined
}

/** The length from which a value is taken to be random. No minted password or hash is shorter. */
const RANDOM_LENGTH = 32

/**
 * Returns a Failed verdict that quotes the operator's error with the values hidden. An operator may quote the statement
 * that failed, with this value or an earlier one. Viewers read the result, and a gap in a word that they know would
 * show them the value. For that reason fragments are not hidden, unlike in `k8s/redact.ts`, and nothing is quoted if
 * the value could be a word.
 */
export function reportsFailure(who: string, words: string, { value }: Stored): EngineVerdict {
  const redacted = words
    .replaceAll(value, '***')
    .replaceAll(encodeData(value), '***')
    .replace(/SCRAM-SHA-256\$[^\s'"]+|[A-Za-z0-9]{32,}/g, '***')
  const said = value.length < RANDOM_LENGTH ? 'an error; see its status' : redacted
  return { status: 'False', reason: 'Failed', message: `${who} reports: ${said}` }
}
