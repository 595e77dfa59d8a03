/** The account Secret of a HelmRelease: its ownership, and how to create, change, adopt and release it. */
import { own, textAt } from '../../core/json.ts'
import { ACCOUNT_LABEL } from '../../core/labels.ts'
import { decodeData, encodeData } from '../../core/text.ts'
import { BASIC_AUTH, type ExistingSecret, readUsername } from '../../credentials/secret/account-secret.ts'
import {
  type Application,
  GROUP_LABEL,
  KIND_LABEL,
  NAME_LABEL,
} from '../../credentials/secret/application.ts'
import {
  identifyDeclarer,
  isHelmRelease,
  listOwners,
  listReleaseUids,
  RELEASE_UID,
} from '../../credentials/secret/ownership.ts'
import { type AccountRecord, readRecord, writeRecord } from '../../credentials/secret/record.ts'
import type { HelmRelease, ObjectMeta, OwnerReference, Secret, StoredSecret } from '../../k8s/objects.ts'
import { RELEASE_KIND } from '../../k8s/resource.ts'

/** The annotation that lets the next release with this name take the Secret over. `mintonce adopt` sets it. */
const ADOPT = 'credentials.cozystack.io/adopt'
/** The fingerprint of the rules that last declared the account. */
const DECLARED_BY = 'credentials.cozystack.io/declared-by'
/** When the account was first seen undeclared. */
const UNDECLARED_SINCE = 'credentials.cozystack.io/undeclared-since'

/** Why a Secret that is declared in another way is foreign. A definition never replaces such a Secret. */
const DECLARED_ELSEWHERE = {
  template: {
    why: 'it belongs to a CredentialTemplate of the platform',
    advice: "use the platform's own API for this account",
  },
  secret: { why: 'it declares an account itself, but a definition serves the application of this name' },
}

/** The account that a Secret is written for. */
export interface AccountInRelease {
  readonly name: string
  readonly namespace: string
  readonly username: string
  readonly application: Application
  readonly release: HelmRelease
  readonly secretLabels: Readonly<Record<string, string>>
  /** The fingerprint of the rules that declare the account (`CredentialRules.declaredBy`). */
  readonly declaredBy?: string | undefined
  /**
   * Set if the release no longer declares the account. A write then keeps the labels and marks, because they decide
   * whether and when a sync deletes the Secret.
   */
  readonly isUndeclared?: true | undefined
}

export function withoutReleaseMarks(annotations: ObjectMeta['annotations'] = {}): Record<string, string> {
  const marks = [RELEASE_UID, ADOPT, DECLARED_BY, UNDECLARED_SINCE]
  return Object.fromEntries(Object.entries(annotations).filter(([key]) => !marks.includes(key)))
}

/** The value that the engine receives. Undefined if it is missing or is not UTF-8. */
export const readStoredValue = (secret: Secret): string | undefined =>
  decodeData(textAt(secret, 'data', 'password'))

export const holdsValue = (secret: Secret, stored: string): boolean =>
  textAt(secret, 'data', 'password') === encodeData(stored)

/**
 * Classifies the Secret that has an account's name. It is ours if it has a record, the right type and username, and
 * refers only to this release's UID, or to none while it is marked for adoption. An account Secret of another release
 * or user is a leftover. Anything else is foreign.
 */
export function classifySecret(
  secret: StoredSecret | undefined,
  username: string,
  releaseUid: string,
): ExistingSecret {
  if (secret === undefined) return { is: 'absent' }
  const declarer = identifyDeclarer(secret) ?? 'definition'
  if (declarer !== 'definition') return { is: 'foreign', secret, ...DECLARED_ELSEWHERE[declarer] }
  const record = readRecord(secret.metadata.annotations)
  if (record === undefined) return { is: 'foreign', secret, why: 'it was not written by mintonce' }
  if (!hasOurType(secret)) {
    return { is: 'foreign', secret, why: `its type is not ${BASIC_AUTH}, and a type cannot change` }
  }
  const marks = listReleaseUids(secret.metadata)
  const marked = marks.length > 0 ? marks.every((uid) => uid === releaseUid) : isAdoptable(secret)
  return { is: marked && readUsername(secret) === username ? 'ours' : 'leftover', secret, record }
}

/** Whether both the owner and the annotation name this release, and the adopt mark is gone. */
export function isAdopted({ metadata }: StoredSecret, releaseUid: string): boolean {
  const { annotations } = metadata
  const isOwner = (reference: unknown) => isHelmRelease(reference) && own(reference, 'uid') === releaseUid
  return (
    listOwners(metadata).some(isOwner) &&
    textAt(annotations, RELEASE_UID) === releaseUid &&
    textAt(annotations, ADOPT) === undefined
  )
}

/** The UID of the Secret's release. Undefined if the Secret names none, or several. */
export function readReleaseUid({ metadata }: StoredSecret): string | undefined {
  const uids = new Set(listReleaseUids(metadata))
  const [uid] = uids
  return uids.size === 1 && typeof uid === 'string' ? uid : undefined
}

/** Whether a HelmRelease owns the Secret, so that the garbage collector removes it. */
export const hasOwner = ({ metadata }: StoredSecret): boolean => listOwners(metadata).some(isHelmRelease)

export const hasOurType = ({ type }: Secret): boolean => type === BASIC_AUTH

export const isAdoptable = ({ metadata }: StoredSecret): boolean =>
  textAt(metadata.annotations, ADOPT) === 'true'

/** When a sync first found the account undeclared, in RFC 3339. */
export const undeclaredSince = ({ metadata }: StoredSecret): string | undefined =>
  textAt(metadata.annotations, UNDECLARED_SINCE)

export const readDeclaredBy = ({ metadata }: StoredSecret): string | undefined =>
  textAt(metadata.annotations, DECLARED_BY)

const declaredMark = (declaredBy: string | undefined): Readonly<Record<string, string>> =>
  declaredBy === undefined ? {} : { [DECLARED_BY]: declaredBy }

/** Gives the Secret to its release and marks it as declared. Keeps its value and record. */
export function adoptedSecret(
  current: StoredSecret,
  release: HelmRelease,
  declaredBy?: string,
): StoredSecret {
  const { [ADOPT]: _adopted, [UNDECLARED_SINCE]: _undeclared, ...annotations } = repaired(current)
  return withMeta(current, {
    annotations: { ...annotations, ...declaredMark(declaredBy), [RELEASE_UID]: release.metadata.uid },
    ownerReferences: ownersWith(current.metadata, release),
  })
}

/** Reuses a seed for a release that is not stored yet, and so cannot be an owner. */
export function reassignedSeed(current: StoredSecret, releaseUid: string): StoredSecret {
  return withMeta(current, { annotations: { ...repaired(current), [RELEASE_UID]: releaseUid } })
}

export const undeclaredSecret = (current: StoredSecret, at: string): StoredSecret =>
  withMeta(current, { annotations: { ...repaired(current), [UNDECLARED_SINCE]: at } })

/** Detaches the Secret from its release, so that the next release with that name can adopt it. */
export function adoptableSecret(current: StoredSecret): StoredSecret {
  const { [RELEASE_UID]: _release, [UNDECLARED_SINCE]: _undeclared, ...annotations } = repaired(current)
  return withMeta(current, {
    annotations: { ...annotations, [ADOPT]: 'true' },
    ownerReferences: listOwners(current.metadata).filter((each) => !isHelmRelease(each)),
  })
}

/**
 * Returns the annotations with the record rewritten, because an oversized, manually edited history could leave no room
 * for another annotation.
 */
function repaired({ metadata: { annotations } }: StoredSecret): Readonly<Record<string, string>> {
  const record = readRecord(annotations)
  return { ...annotations, ...(record && writeRecord(record)) }
}

const withMeta = (current: StoredSecret, more: Partial<ObjectMeta>): StoredSecret => ({
  ...current,
  metadata: { ...current.metadata, ...more },
})

/** A new Secret without an owner, for a release that is not stored yet. */
export function newSeed(of: AccountInRelease, stored: string, record: AccountRecord): Secret {
  const { metadata, ...secret } = newSecret(of, stored, record)
  const { ownerReferences: _notYet, ...rest } = metadata
  return { ...secret, metadata: rest }
}

export function newSecret(of: AccountInRelease, stored: string, record: AccountRecord): Secret {
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    type: BASIC_AUTH,
    metadata: buildAccountMetadata(of, record, { name: of.name, namespace: of.namespace }),
    data: { username: encodeData(of.username), password: encodeData(stored) },
  }
}

/** Sets a new value and record. Keeps the keys, labels, annotations and owners that others added. */
export function changedSecret(
  of: AccountInRelease,
  current: StoredSecret,
  stored: string,
  record: AccountRecord,
): StoredSecret {
  const { uid, resourceVersion } = current.metadata
  return {
    ...current,
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { ...buildAccountMetadata(of, record, current.metadata), uid, resourceVersion },
    data: { ...current.data, username: encodeData(of.username), password: encodeData(stored) },
  }
}

function buildAccountMetadata(of: AccountInRelease, record: AccountRecord, current: ObjectMeta): ObjectMeta {
  if (of.isUndeclared) return { ...current, annotations: { ...current.annotations, ...writeRecord(record) } }
  const { [ADOPT]: _adopted, [UNDECLARED_SINCE]: _undeclared, ...annotations } = current.annotations ?? {}
  return {
    ...current,
    labels: {
      ...current.labels,
      ...of.secretLabels,
      [ACCOUNT_LABEL]: 'true',
      [GROUP_LABEL]: of.application.group,
      [KIND_LABEL]: of.application.kind,
      [NAME_LABEL]: of.application.name,
    },
    annotations: {
      ...annotations,
      ...writeRecord(record),
      ...declaredMark(of.declaredBy),
      [RELEASE_UID]: of.release.metadata.uid,
    },
    ownerReferences: ownersWith(current, of.release),
  }
}

const ownersWith = (current: ObjectMeta, release: HelmRelease): readonly OwnerReference[] => [
  ...listOwners(current).filter((reference) => !isHelmRelease(reference)),
  toOwnerReference(release),
]

const toOwnerReference = ({ metadata }: HelmRelease): OwnerReference => ({
  ...RELEASE_KIND,
  name: metadata.name,
  uid: metadata.uid,
  controller: false,
  blockOwnerDeletion: false,
})
