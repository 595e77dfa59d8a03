/**
 * The Secret of a Login: the data that the application reads, and the record and the claim from which the next
 * reconciliation continues. `last-delivery.ts` combines those two with the Login status.
 */
import { hash } from 'node:crypto'
import { CA_KEY, type ClientTls, toClientTls } from '../../../src/core/client-tls.ts'
import { own, parseJson } from '../../../src/core/json.ts'
import { addressTemplates } from '../../../src/core/server-address.ts'
import { read } from '../../../src/core/shape.ts'
import { decodeData, encodeData, parseTimestamp } from '../../../src/core/text.ts'
import { GROUP, type Login, type Name, secretName } from '../../../src/k8s/crds/login.ts'
import { isDnsLabel, isDnsSubdomain } from '../../../src/k8s/names.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { fill } from './placeholders.ts'
import type { UserCredentials } from './user-credentials.ts'

/** Names the Login that may write the Secret. */
export const LOGIN_LABEL = `${GROUP}/login`
const DELIVERY_RECORD = `${GROUP}/record`
const CLAIM = `${GROUP}/claim`

/** A Credential and the `status.password.id` of one of its passwords. A manually set password has an empty id. */
export interface PasswordRef extends Name {
  readonly id: string
}

/** The record of a delivery. It is stored in an annotation of the Secret, in the same write as the password. */
export interface Delivery extends PasswordRef {
  /** Counts the deliveries. A lower revision than in the Login status reveals a Secret that was restored from a backup. */
  readonly revision: number
  readonly at: string
  /** The `rotation.request` that this delivery has served. */
  readonly request: string
  /** True while pods may still hold an earlier password. */
  readonly isRolling: boolean
  /** The passwords to revoke when those pods are gone. */
  readonly retiring: readonly PasswordRef[]
  /** The account's address, from which the Secret gets more keys. */
  readonly address?: string | undefined
  /** The account's TLS settings. The annotation stores only the mode, and the CA is in the Secret's key `ca.crt`. */
  readonly tls?: ClientTls | undefined
  /** When a later rotation was abandoned. If set, the schedule counts from this time instead of `at`. */
  readonly abandonedAt?: string | undefined
  /** The Secret comes from a backup, and the workloads have shown that a later rotation had retired this password. */
  readonly wasRetired?: boolean | undefined
}

export const isUnfinished = ({ isRolling, retiring }: Delivery): boolean => isRolling || retiring.length > 0

/** The password of a delivery, and the earlier ones that it has yet to revoke. */
export const recordedPasswords = (delivery: Delivery | undefined): readonly PasswordRef[] =>
  delivery ? [delivery, ...delivery.retiring] : []

/**
 * Records which controller instance is about to mint which account. An instance writes the claim before it mints, and
 * delivers only if no other instance has replaced the claim. An instance that has fallen behind can therefore neither
 * replace a delivered password nor deliver a replaced one.
 */
export interface MintClaim extends Name {
  /** The `controllerId` of the process. The name of this field is part of the stored format. */
  readonly helper: string
  /** What the delivery responds to. Missing before the first delivery, and in a claim of 0.8.0 or earlier. */
  readonly answers?: ClaimAnswers | undefined
}

/**
 * The revocations and the request that a claimed delivery responds to. The claim stores them because a GitOps tool may
 * revert `rotation.request` at any time.
 */
export interface ClaimAnswers {
  /** The revocations that the delivery may override, each with the id of the value that it stored. */
  readonly revocations: readonly PasswordRef[]
  /** The `rotation.request` at the time of the claim, and the one to which a revert would return. */
  readonly request: string
  readonly previousRequest: string
}

const NAME = { namespace: String, name: String }
const REF = { ...NAME, id: String }
/** The shape of the JSON in the record annotation. */
const STORED = {
  ...REF,
  revision: Number,
  at: String,
  request: String,
  isRolling: Boolean,
  retiring: [REF],
  abandonedAt: String,
  wasRetired: Boolean,
  address: String,
  tlsMode: String,
  digest: String,
  /** The keys that `render` wrote, so that it can remove those that are no longer wanted. Other keys are kept. */
  keys: { data: [String], labels: [String], annotations: [String] },
}
const STORED_CLAIM = {
  ...NAME,
  helper: String,
  answers: { revocations: [REF], request: String, previousRequest: String },
}
/** The most passwords that are read from a record's `retiring`, or from `status.delivering`. */
export const MAX_RETIRING = 4

const annotation = (secret: Secret | undefined, key: string) =>
  parseJson(secret?.metadata.annotations?.[key] ?? '')

export const isValidName = ({ namespace, name }: Name): boolean =>
  isDnsLabel(namespace) && isDnsSubdomain(name)

/** Parses the record annotation of the Secret. Returns undefined if the record is missing or damaged. */
export function readDelivery(secret: Secret | undefined): Delivery | undefined {
  const {
    digest: _digest,
    keys: _keys,
    tlsMode,
    ...record
  } = read(STORED, annotation(secret, DELIVERY_RECORD))
  const { revision = Number.NaN, isRolling = false, retiring } = record
  if (!isValidName(record) || !Number.isSafeInteger(revision) || !parseTimestamp(record.at)) return undefined
  return {
    ...record,
    revision,
    isRolling,
    retiring: retiring.filter(isValidName).slice(0, MAX_RETIRING),
    address: record.address || undefined,
    tls: tlsMode ? toClientTls({ mode: tlsMode, ca: readOwnCa(secret) }) : undefined,
    abandonedAt: parseTimestamp(record.abandonedAt) ? record.abandonedAt : undefined,
  }
}

/** Whether `render` has written the key `ca.crt`. The Secret's metadata is enough to tell. */
export const hasOwnCa = (secret: Secret | undefined): boolean =>
  read(STORED, annotation(secret, DELIVERY_RECORD)).keys.data.includes(CA_KEY)

export const readOwnCa = (secret: Secret | undefined): string | undefined =>
  hasOwnCa(secret) ? decodeData(secret?.data?.[CA_KEY]) : undefined

/** Reads the username and password from the Secret. Returns undefined unless they are the ones that were delivered. */
export function readUserCredentials(secret: Secret | undefined): UserCredentials | undefined {
  const { id, digest } = read(STORED, annotation(secret, DELIVERY_RECORD))
  const [username = '', password = ''] = ['username', 'password'].map((key) =>
    decodeData(secret?.data?.[key]),
  )
  return digestOf(id, { username, password }) === digest ? { username, password } : undefined
}

/** The keys that others have put into the Secret, and that contain its password. A rotation would leave them outdated. */
export function findStaleKeys(secret: Secret | undefined): readonly string[] {
  const credentials = readUserCredentials(secret)
  if (!credentials) return []
  const ours = read(STORED, annotation(secret, DELIVERY_RECORD)).keys.data
  return Object.entries(secret?.data ?? {})
    .filter(([key, value]) => !ours.includes(key) && decodeData(value)?.includes(credentials.password))
    .map(([key]) => key)
}

/**
 * A digest of the credentials, which the record stores to detect edits. It does not reveal the password, which has 190
 * random bits.
 */
const digestOf = (id: string, { username, password }: UserCredentials): string =>
  hash('sha256', JSON.stringify([id, username, password])).slice(0, 16)

export function readClaim(secret: Secret | undefined): MintClaim | undefined {
  const stored = annotation(secret, CLAIM)
  const { answers, ...claim } = read(STORED_CLAIM, stored)
  if (!claim.helper) return undefined
  return own(stored, 'answers') === undefined ? claim : { ...claim, answers }
}

/** Returns the Secret with this claim, or without any if `claim` is undefined. */
export const withClaim = (secret: Secret, claim: MintClaim | undefined): Secret =>
  withAnnotation(secret, CLAIM, claim)

/** Stores the value as JSON, or removes the annotation if there is no value. */
export function withAnnotation(secret: Secret, key: string, value: object | undefined): Secret {
  const annotations = replace(secret.metadata.annotations, [key], value && { [key]: JSON.stringify(value) })
  return { ...secret, metadata: { ...secret.metadata, annotations } }
}

/**
 * Builds the desired Secret for a delivery, including its record. The result keeps the claim and the resourceVersion of
 * `current`, so writing it fails if the Secret has changed since it was read. It also keeps a CA that the account no longer
 * has, unless `dropsFormerCa` is set, because pods may still need that file.
 */
export function render(
  login: Login,
  current: Secret | undefined,
  credentials: UserCredentials,
  delivery: Delivery,
  dropsFormerCa = false,
): Secret {
  const {
    type = current?.type ?? 'Opaque',
    labels = {},
    annotations = {},
    data = {},
    caFile,
  } = login.spec.secret ?? {}
  const { tls } = delivery
  const ca = tls?.ca ?? (dropsFormerCa ? undefined : readOwnCa(current))
  const [, binding] = /^servicebinding\.io\/(.+)/.exec(type) ?? []
  // For a Secret of the type `servicebinding.io/X`, the Service Binding specification requires the key `type` with the
  // value X.
  const templates = {
    ...(binding && { type: binding }),
    ...addressTemplates(delivery.address, tls && { mode: tls.mode, caFile }),
    ...(ca && { [CA_KEY]: ca }),
    ...data,
    username: '{username}',
    password: '{password}',
  }
  const values = Object.entries(templates).flatMap(([key, template]) => {
    const text = fill(template, credentials, delivery.address)
    // If the address lacks a part that the template uses, such as the port, the key keeps its value. The planner delivers
    // no new password meanwhile.
    const value = text === undefined ? current?.data?.[key] : encodeData(text)
    return value === undefined ? [] : [[key, value]]
  })

  const before = read(STORED, annotation(current, DELIVERY_RECORD)).keys
  const keys = {
    data: sortedKeys(templates),
    labels: sortedKeys(labels),
    annotations: sortedKeys(annotations),
  }
  const { namespace, name, id, revision, at, request, isRolling, retiring, abandonedAt, address } = delivery
  const digest = digestOf(id, credentials)
  const record = {
    namespace,
    name,
    id,
    revision,
    at,
    request,
    isRolling,
    retiring,
    abandonedAt,
    wasRetired: delivery.wasRetired,
    address,
    tlsMode: tls?.mode,
    digest,
    keys,
  }
  return {
    apiVersion: 'v1',
    kind: 'Secret',
    ...current,
    type,
    metadata: {
      ...current?.metadata,
      namespace: login.metadata.namespace,
      name: secretName(login),
      labels: replace(current?.metadata.labels, before.labels, {
        ...labels,
        [LOGIN_LABEL]: login.metadata.name,
      }),
      annotations: replace(current?.metadata.annotations, before.annotations, {
        ...annotations,
        [DELIVERY_RECORD]: JSON.stringify(record),
      }),
    },
    data: replace(current?.data, before.data, Object.fromEntries(values)),
  }
}

const sortedKeys = (map: object): string[] => Object.keys(map).sort()

const replace = (
  map: Record<string, string> = {},
  removed: readonly string[],
  added: Record<string, string> = {},
): Record<string, string> => ({
  ...Object.fromEntries(Object.entries(map).filter(([key]) => !removed.includes(key))),
  ...added,
})
