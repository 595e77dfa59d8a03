/** What the operator reads from the Secret of an account, a team or a member, and writes to it. It never sets a password. */
import { sha256Hex } from '#digests'
import { checksCertificate, type PublicCa, type TlsMode } from '../../../src/core/client-tls.ts'
import { textAt } from '../../../src/core/json.ts'
import { ACCOUNT_LABEL, ACCOUNT_SET_LABEL, TEAM_LABEL } from '../../../src/core/labels.ts'
import { rememberLast } from '../../../src/core/shape.ts'
import { cutBytes, encodeData, utf8, withoutDays } from '../../../src/core/text.ts'
import { credentialNamedBy, SECRET_SUFFIX } from '../../../src/credentials/naming.ts'
import { ACCESS } from '../../../src/credentials/secret/access.ts'
import { BASIC_AUTH, hasAccountLabel, readUsername } from '../../../src/credentials/secret/account-secret.ts'
import { ADDRESS } from '../../../src/credentials/secret/address.ts'
import { DELIVER_TO } from '../../../src/credentials/secret/consent.ts'
import { endDateOf, NOT_AFTER } from '../../../src/credentials/secret/end-date.ts'
import { MAX_TTL, readExpiryTime } from '../../../src/credentials/secret/expiry-time.ts'
import { LOCKED_AT } from '../../../src/credentials/secret/locked-at.ts'
import { examineSecret } from '../../../src/credentials/secret/origin.ts'
import { FORMAT } from '../../../src/credentials/secret/ownership.ts'
import { REQUIRE_REASON } from '../../../src/credentials/secret/reason.ts'
import { readRecord } from '../../../src/credentials/secret/record.ts'
import { TLS_CA, TLS_MODE } from '../../../src/credentials/secret/tls.ts'
import {
  TUNNEL,
  TUNNEL_ADDRESS,
  TUNNEL_TLS_CA,
  TUNNEL_TLS_MODE,
} from '../../../src/credentials/secret/tunnel.ts'
import { valueId } from '../../../src/credentials/secret/value-location.ts'
import { MAX_PERSON_BYTES } from '../../../src/credentials/team/names.ts'
import { PERSON, TEAM_FORMAT, TEAM_OWNER } from '../../../src/credentials/team/secrets.ts'
import {
  type AccountSet,
  type AccountSpec,
  DUAL_PASSWORD,
  type ServerSpec,
} from '../../../src/k8s/crds/account-set.ts'
import type { Secret, StoredSecret } from '../../../src/k8s/objects.ts'
import type { DesiredPassword } from '../../databases/desired-user.ts'
import { SERVERS } from '../../databases/index.ts'
import { findMint, findRevocation, latestOf, revokeId, undatedRevocation } from './history.ts'
import { type TunnelEnd, tunnelTlsMode } from './tunnel.ts'

/** The annotations that tell clients where and how to connect. */
export const FOR_CLIENTS = [
  ADDRESS,
  TLS_MODE,
  TLS_CA,
  TUNNEL,
  TUNNEL_ADDRESS,
  TUNNEL_TLS_MODE,
  TUNNEL_TLS_CA,
] as const

/** The annotation that records in which cluster the Login of `DELIVER_TO` was seen. See `../reconcile/login-notes.ts`. */
export const LOGIN_SEEN = 'delivery.credentials.cozystack.io/login-seen'

/** The annotations that the operator writes. */
const MANAGED = [
  FORMAT,
  DELIVER_TO,
  LOGIN_SEEN,
  MAX_TTL,
  NOT_AFTER,
  ACCESS,
  ...FOR_CLIENTS,
  DUAL_PASSWORD,
  LOCKED_AT,
  REQUIRE_REASON,
  TEAM_OWNER,
  TEAM_FORMAT,
] as const
type Annotations = { readonly [key in (typeof MANAGED)[number]]?: string | undefined }

/**
 * The limit for each text in a summary. It exceeds any valid name, annotation or verifier, so that truncation never makes a
 * malformed one valid.
 */
const MAX_BYTES = 1024
const cut = (text: string | undefined) => (text ? cutBytes(text, MAX_BYTES) : undefined)

/** A reconciliation compares the same CA with each Secret of its AccountSet. */
const digestCa = rememberLast(sha256Hex)

/** Truncates an annotation for a summary. A CA can be longer than `MAX_BYTES`, so it is replaced with its digest. */
const summarizeAnnotation = (key: keyof Annotations, text: string | undefined) =>
  (key === TLS_CA || key === TUNNEL_TLS_CA) && text !== undefined ? digestCa(text) : cut(text)

/** A summary of an account Secret, with a limited size. Never log or show it, because it contains the verifier. */
export interface AccountSecret {
  readonly namespace: string
  readonly credential: string
  readonly uid: string
  readonly version: string
  /** The AccountSet in its label. Undefined without that label, or if the Secret is not named like an account Secret. */
  readonly set: string | undefined
  /** The name in the team label. A Secret with that label belongs to the team itself, or to one of its members. */
  readonly team: string | undefined
  /** For a team member's Secret: their Kubernetes username, with the number of any slot. Undefined if it is too long. */
  readonly person: string | undefined
  readonly username: string | undefined
  readonly hasAccountLabel: boolean
  readonly annotations: Annotations
  readonly password: DesiredPassword
  /** The ids of the passwords in its history. The database may still have one that was revoked or replaced. */
  readonly mintedIds: readonly string[]
  /** The id of the newest revocation that was not a Login's retirement. */
  readonly fullRevokeId: string | undefined
  /** When the password was revoked, or else its expiry time. */
  readonly endsAt: string | undefined
  /** The latest time in the Secret's history. Empty if there is no history. */
  readonly writtenAt: string
  /** The Secret has been deleted, and exists only because of a finalizer. */
  readonly isDeleted: boolean
}

export function summarizeSecret(secret: StoredSecret): AccountSecret {
  const {
    namespace = '',
    name,
    uid,
    resourceVersion,
    labels,
    annotations,
    deletionTimestamp,
  } = secret.metadata
  const credential = credentialNamedBy(name)
  const person = textAt(annotations, PERSON)
  const record = readRecord(annotations)
  return {
    namespace,
    credential: credential ?? name,
    uid,
    version: resourceVersion,
    set: credential && textAt(labels, ACCOUNT_SET_LABEL),
    team: textAt(labels, TEAM_LABEL),
    person: person && utf8(person).length <= MAX_PERSON_BYTES ? person : undefined,
    username: cut(readUsername(secret)),
    hasAccountLabel: hasAccountLabel(secret),
    annotations: Object.fromEntries(
      MANAGED.map((key) => [key, summarizeAnnotation(key, textAt(annotations, key))]).filter(
        ([, text]) => text,
      ),
    ),
    ...readPassword(secret, credential ?? name, record),
    mintedIds: (record?.history ?? []).flatMap(({ operation, wrote }) =>
      operation === 'Mint' ? (cut(wrote?.id) ?? []) : [],
    ),
    isDeleted: deletionTimestamp !== undefined,
  }
}

/** Whether the Secret has or had the password with this id. */
export const hasHadPassword = ({ password, mintedIds }: AccountSecret, id: string): boolean =>
  (password.is === 'live' && password.id === id) || mintedIds.includes(id)

/** The Login that gets this account's password. */
export const loginOf = ({ annotations }: AccountSecret): string | undefined => annotations[DELIVER_TO]

function readPassword(
  secret: Secret,
  credential: string,
  record: ReturnType<typeof readRecord>,
): Pick<AccountSecret, 'password' | 'fullRevokeId' | 'endsAt' | 'writtenAt'> {
  const history = record?.history ?? []
  const writtenAt = latestOf(history)
  const { origin, value } = examineSecret(secret, record)
  if (origin === 'NotIssued')
    return { password: { is: 'notIssued' }, fullRevokeId: undefined, endsAt: undefined, writtenAt }

  const lastRevoke = history.find(({ operation }) => operation === 'Revoke')
  const lastRevokeId = lastRevoke && revokeId(lastRevoke)
  const revocation = findRevocation(credential, history)
  if (origin === 'Revoked') {
    const id = lastRevokeId ?? valueId(value)
    // `revocation` skips a Login's retirements, so it may be older than `lastRevoke`, or undefined.
    // If the history has no revocation at all, the value itself stands for one.
    const full = lastRevoke ? revocation : undatedRevocation(id, { credential, writtenAt })
    const password = { is: 'revoked', id, revocation: full } as const
    return { password, fullRevokeId: full?.id, endsAt: lastRevoke?.at, writtenAt }
  }
  // A verifier that mintonce did not write counts as a live password too.
  const id = valueId(value)
  const expiresAt = readExpiryTime(secret, record)
  const verifier = cutBytes(value, MAX_BYTES)
  const minted = findMint(credential, history, id)
  return {
    password: { is: 'live', id, verifier, expiresAt, lastRevokeId, minted, revocation },
    fullRevokeId: revocation?.id,
    endsAt: expiresAt,
    writtenAt,
  }
}

/** The part of an account Secret that the AccountSet decides. */
export interface Declaration {
  readonly username: string
  /** An undefined value removes the annotation. An absent one leaves it alone. */
  readonly annotations: Annotations
  /** The annotations that hold the operator's own CA. A change to one waits until its connection has tested that CA. */
  readonly sharedCas?: readonly (keyof Annotations)[]
}

/** The connection settings for clients. All but the mode are undefined while the admin Secret is unusable. */
export interface ForClients {
  readonly clientMode?: TlsMode | undefined
  readonly address?: string | undefined
  readonly clientCa?: PublicCa | undefined
  /** The operator verifies the server with `clientCa` too. */
  readonly sharesCa?: boolean | undefined
  readonly tunnelEnd?: TunnelEnd | undefined
}

export const declare = (
  set: AccountSet,
  account: AccountSpec,
  username: string,
  forClients: ForClients,
): Declaration => ({
  username,
  annotations: {
    [FORMAT]: SERVERS[set.spec.server.engine].format,
    [DELIVER_TO]: account.deliverTo,
    [MAX_TTL]: account.maxTTL && withoutDays(account.maxTTL),
    [NOT_AFTER]: endDateOf(account),
    [DUAL_PASSWORD]: account.dualPassword ? 'true' : undefined,
    [LOCKED_AT]: undefined,
    [REQUIRE_REASON]: account.requireReason ? 'true' : undefined,
    ...declareForClients(set, forClients),
  },
  sharedCas: listSharedCas(set.spec.server, forClients),
})

/**
 * Lists the annotations whose CA the operator also uses to verify the server. A tunnel that has its own TLS mode always uses
 * the operator's CA.
 */
export function listSharedCas(
  server: ServerSpec,
  { clientMode, sharesCa }: ForClients,
): readonly (keyof Annotations)[] {
  const clientsShare = sharesCa && checksCertificate(clientMode ?? '')
  const tunnelShares = checksCertificate(tunnelTlsMode(server) ?? '')
  return [...(clientsShare ? ([TLS_CA] as const) : []), ...(tunnelShares ? ([TUNNEL_TLS_CA] as const) : [])]
}

/** Declares how clients connect. An address or a CA that is unknown or unusable is omitted, so the Secret keeps its own. */
export const declareForClients = (
  set: AccountSet,
  { address, clientMode, clientCa, tunnelEnd }: ForClients,
): Annotations => ({
  ...(address && { [ADDRESS]: address }),
  // The mode is published even if its CA is missing, so that a client fails instead of connecting without verification.
  [TLS_MODE]: clientMode,
  ...(clientCa && !clientCa.problem && { [TLS_CA]: clientCa.pem }),
  ...declareTunnel(set.spec.server, tunnelEnd),
})

const declareTunnel = (server: ServerSpec, end: TunnelEnd | undefined): Annotations => ({
  [TUNNEL]: server.tunnel && `${server.tunnel.service}:${server.tunnel.port}`,
  [TUNNEL_TLS_MODE]: tunnelTlsMode(server),
  ...(end && { [TUNNEL_ADDRESS]: end.address }),
  ...(end && !end.ca.problem && { [TUNNEL_TLS_CA]: end.ca.pem }),
})

export const fitsDeclaration = (secret: AccountSecret, declaration: Declaration): boolean =>
  secret.hasAccountLabel &&
  secret.username === declaration.username &&
  fitsAnnotations(secret, declaration, MANAGED)

export const fitsAnnotations = (
  secret: AccountSecret,
  { annotations }: Declaration,
  keys: readonly (keyof Annotations)[],
): boolean =>
  keys.every(
    (key) => !(key in annotations) || secret.annotations[key] === summarizeAnnotation(key, annotations[key]),
  )

/** Builds a new account Secret without data. It has no owner reference, so that it outlives the AccountSet. */
export const emptySecret = ({ metadata: { namespace, name } }: AccountSet, credential: string): Secret => ({
  apiVersion: 'v1',
  kind: 'Secret',
  type: BASIC_AUTH,
  metadata: { namespace, name: `${credential}${SECRET_SUFFIX}`, labels: { [ACCOUNT_SET_LABEL]: name } },
})

/** Applies the declaration and the account label to a Secret, and keeps everything else in it. */
export function withDeclaration(secret: Secret, { username, annotations }: Declaration): Secret {
  const merged = Object.entries({ ...secret.metadata.annotations, ...annotations })
  return {
    ...secret,
    metadata: {
      ...secret.metadata,
      labels: { ...secret.metadata.labels, [ACCOUNT_LABEL]: 'true' },
      annotations: Object.fromEntries(
        merged.flatMap(([key, value]) => (value === undefined ? [] : [[key, value]])),
      ),
    },
    data: { ...secret.data, username: encodeData(username) },
  }
}
