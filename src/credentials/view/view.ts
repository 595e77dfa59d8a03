/**
 * Builds the Credential that the API shows. Credentials are not stored: each is derived from its account Secret.
 * `readCredential` reads the Secret, the caller then checks the engine (`engines/applied.ts`), and `completeView` adds
 * the result.
 */
import type { Credential } from '../../client/api.ts'
import { EXPIRY_AUTHOR } from '../../core/expired.ts'
import { textAt } from '../../core/json.ts'
import { ACCOUNT_LABEL, ACCOUNT_SET_LABEL, TEAM_LABEL } from '../../core/labels.ts'
import type { Applied } from '../../engines/applied.ts'
import type { DatabaseReport, Stored } from '../../engines/engine.ts'
import { findFormatMismatch } from '../../engines/index.ts'
import type { StoredSecret } from '../../k8s/objects.ts'
import { readDeclaration } from '../find/declared-by-secret.ts'
import { credentialNamedBy, credentialOfSecret, toAccountName } from '../naming.ts'
import { readAccess } from '../secret/access.ts'
import { hasAccountLabel, readUsername } from '../secret/account-secret.ts'
import { findAddressProblem, readAddress, warnOfPasswordOption } from '../secret/address.ts'
import { type Application, GROUP_LABEL, KIND_LABEL, NAME_LABEL } from '../secret/application.ts'
import { readDeliverTo } from '../secret/consent.ts'
import { readEndDate } from '../secret/end-date.ts'
import { describeLimit, earlierOf, hasPassed, readExpiryTime, readMaxTtl } from '../secret/expiry-time.ts'
import { readLockedAt } from '../secret/locked-at.ts'
import { describeRename, examineSecret, lastWrite } from '../secret/origin.ts'
import { identifyDeclarer } from '../secret/ownership.ts'
import { requiresReason } from '../secret/reason.ts'
import { type AccountRecord, readRecord } from '../secret/record.ts'
import { readTls } from '../secret/tls.ts'
import { readTunnel } from '../secret/tunnel.ts'
import { guessFormat } from '../secret/value-location.ts'
import { teamCredential } from '../team/names.ts'
import { readPerson, readTeam, TEAM_FORMAT } from '../team/secrets.ts'

/**
 * What the API shows of an account Secret: the client's `Credential`, with the metadata that only Kubernetes tools read. It
 * has neither the data nor the operators' labels.
 */
export interface CredentialView extends Credential {
  readonly metadata: Credential['metadata'] & {
    readonly creationTimestamp: string | undefined
    readonly labels: Readonly<Record<string, string>>
  }
}

/** A Credential as read from its Secret. `view` is shown to the caller, and `stored` is used to check the engine. */
export interface StoredCredential {
  readonly view: CredentialView
  readonly stored: Stored
}

/**
 * Reads the Credential from a Secret, or returns undefined if it is not an account Secret. Only the Secret is read, so
 * a broken definition hides nothing.
 */
export function readCredential(secret: StoredSecret): StoredCredential | undefined {
  const {
    namespace = '',
    name: secretName,
    uid,
    resourceVersion,
    creationTimestamp,
    annotations = {},
  } = secret.metadata
  const name = credentialNamedBy(secretName)
  const record = readRecord(annotations)
  const account = hasAccountLabel(secret) ? identify(secret, record) : undefined
  if (name === undefined || account === undefined) return undefined

  const { user, application: app, problem, isSelfDeclared = false } = account
  const { origin, id, isIntact, value, last, location, message: finding } = examineSecret(secret, record)
  const rename = describeRename(record, user)
  const history = record?.history.map(({ wrote: _wrote, ...entry }) => entry) ?? []
  const newest = isIntact ? history[0] : undefined
  const expiresAt = readExpiryTime(secret, record)
  const limit = describeLimit(secret, origin, record?.history[0]?.at, expiresAt)
  const { tls, problems: tlsProblems } = readTls(secret)
  const { tunnel, problems: tunnelProblems } = readTunnel(secret)
  const remarks = [
    problem,
    finding,
    rename,
    limit,
    findAddressProblem(secret),
    warnOfPasswordOption(secret),
    ...tlsProblems,
    ...tunnelProblems,
  ]
  const message = remarks.filter(Boolean).join('; ')
  const team = textAt(secret.metadata.labels, TEAM_LABEL)
  const labels = {
    ...(app && { [GROUP_LABEL]: app.group, [KIND_LABEL]: app.kind, [NAME_LABEL]: app.name }),
    ...(team !== undefined && { [TEAM_LABEL]: team }),
  }
  // A user-chosen password may look like a hash. A generated one never does.
  const format = origin === 'Migrated' ? undefined : guessFormat(value)
  const { key, isTemplated } = location
  const lockedAt = readLockedAt(secret)
  const spec = {
    ...describeSpec(secret, account, last?.format),
    ...(tls && { tls }),
    ...(tunnel && { tunnel }),
  }
  const view = {
    metadata: { name, namespace, uid, resourceVersion, creationTimestamp, labels },
    spec,
    status: {
      password: {
        origin,
        ...(id && { id }),
        ...(newest && { at: newest.at, by: newest.by }),
        ...(expiresAt && { expiresAt }),
        ...(record && !isIntact && { changedOutside: true as const }),
        ...(message && { message }),
      },
      history,
      ...(lockedAt && { lockedAt }),
    },
  }
  const stored = {
    namespace,
    secretName,
    resourceVersion,
    username: user,
    key,
    isTemplated,
    value,
    hashedAs: format?.storesPlaintext ? undefined : format?.name,
    at: newest?.at ?? '',
    annotations: Object.fromEntries(Object.entries(annotations).filter(mayBeReport)),
    isSelfDeclared,
    accountSet: spec.accountSet,
    team: spec.team,
    access: readAccess(secret),
    doubt: origin === 'Revoked' ? rename : undefined,
    isRevoked: origin === 'Revoked',
  }
  return { view, stored }
}

/**
 * Whether an annotation could be an operator's report, which is always short. The others are dropped, because a watch
 * keeps these annotations in memory.
 */
const mayBeReport = ([key, text]: [string, string]): boolean =>
  text.length <= 64 && !key.includes('credentials.cozystack.io/')

/**
 * Builds the spec of a Credential. On a platform, the Secret declares no format, so the one of the last write is shown.
 */
function describeSpec(
  secret: StoredSecret,
  account: Identity,
  writtenAs: string | undefined,
): CredentialView['spec'] {
  const { user, application: app, format = writtenAs, isInFile, team } = account
  const deliverTo = readDeliverTo(secret)
  const { seconds: maxExpirationSeconds } = readMaxTtl(secret)
  const notAfter = readEndDate(secret)
  const address = readAddress(secret)
  const accountSet = textAt(secret.metadata.labels, ACCOUNT_SET_LABEL)
  return {
    ...(app && { application: { apiGroup: app.group, kind: app.kind, name: app.name } }),
    user,
    ...(deliverTo && { deliverTo }),
    ...(format && { format }),
    ...(deliverTo && isInFile && { inFile: true }),
    ...(maxExpirationSeconds && { maxExpirationSeconds }),
    ...(notAfter && { notAfter }),
    ...(address && { address }),
    ...(accountSet && { accountSet }),
    ...(team ? { team } : readPerson(secret)),
    ...(requiresReason(secret) && { requireReason: true }),
  }
}

const OVERDUE =
  'the password is overdue: if this lasts, revoke it, and see "Overdue passwords" in docs/people/offboarding-and-access-reviews.md'

/**
 * Applies the end date, which may have been set after the password was minted. Once the operator has ended the password,
 * it is shown like any expired one, although the Secret still holds its verifier and the history has no such entry.
 */
function withEndDate(view: CredentialView, report: DatabaseReport): CredentialView {
  const { notAfter = view.spec.notAfter, expiredAt } = report
  if (!notAfter && !expiredAt) return view
  const spec = { ...view.spec, ...(notAfter && { notAfter }) }
  const { expiresAt: own, ...password } = view.status.password
  if (password.origin === 'NotIssued' || password.origin === 'Revoked') return { ...view, spec }
  const expiresAt = earlierOf(own, notAfter)
  const ending = expiredAt
    ? { origin: 'Revoked', at: expiredAt, by: EXPIRY_AUTHOR }
    : expiresAt && { expiresAt }
  return { ...view, spec, status: { ...view.status, password: { ...password, ...ending } } }
}

/** Adds what the Secret alone cannot tell: the engine's condition, and whether the password has expired. */
export function completeView(
  {
    view: ofSecret,
    applied,
    report = {},
  }: StoredCredential & { readonly applied: Applied; readonly report?: DatabaseReport | undefined },
  now: number,
): CredentialView {
  const {
    hasOtherPassword,
    keepsSessions,
    clientHost,
    missingRights,
    sessions,
    uncheckedReplicas,
    hasUnlistedReplicas,
    staysLocked,
    reportedMembers,
    mayHaveLostMembers,
    unequalUsers,
    exclusiveAccess,
    hasRetiredPassword,
    blockingCode,
  } = report
  const view = withEndDate(ofSecret, report)
  const password = { ...view.status.password, ...(hasOtherPassword && { setElsewhere: true as const }) }
  // The record knows better than an operator why there is no value.
  const message = (applied.reason === 'NoPassword' && password.message) || applied.message
  const status = {
    ...view.status,
    password,
    conditions: [{ ...applied, message }],
    ...(sessions && { sessions }),
    ...(keepsSessions && { keepsSessions }),
    ...(uncheckedReplicas && { uncheckedReplicas }),
    ...(hasUnlistedReplicas && { hasUnlistedReplicas }),
    ...(staysLocked && { staysLocked }),
    ...(reportedMembers !== undefined && { reportedMembers }),
    ...(mayHaveLostMembers && { mayHaveLostMembers }),
    ...(clientHost && { clientHost }),
    ...(missingRights && { missingRights }),
    ...(unequalUsers && { unequalUsers }),
    ...(exclusiveAccess && { exclusiveAccess }),
    ...(hasRetiredPassword && { hasRetiredPassword }),
    ...(blockingCode && { blockingCode }),
  }
  if (!hasPassed(password.expiresAt, now)) return { ...view, status }
  const overdue = { overdue: true, message: [OVERDUE, password.message ?? []].flat().join('; ') } as const
  return { ...view, status: { ...status, password: { ...password, ...overdue } } }
}

/** The only labels that a Credential shows. With the Secret's labels, tools that prune by label would claim it. */
export const SHOWN_LABELS: readonly string[] = [GROUP_LABEL, KIND_LABEL, NAME_LABEL, TEAM_LABEL]

/** The selector for Secrets that may be account Secrets; `readCredential` decides. */
export const ACCOUNT_SELECTOR = `${ACCOUNT_LABEL}=true`

interface Identity {
  readonly user: string
  readonly application?: Application | undefined
  readonly isSelfDeclared?: boolean
  /** The declared format. Only set for a self-declared Secret or a team's Secret. */
  readonly format?: string | undefined
  readonly isInFile?: boolean | undefined
  /** The name of the team's Credential. Only set for the team's own Secret. */
  readonly team?: string
  /** Why a mint request would be rejected. */
  readonly problem?: string | undefined
}

/**
 * Identifies the account of a self-declared Secret. A Secret with a record stays listed when its declaration breaks,
 * because its password may still work.
 */
function identifySelfDeclared(secret: StoredSecret, record: AccountRecord | undefined): Identity | undefined {
  const declared = readDeclaration(secret)
  if (!declared.ok && !record) return undefined
  const mismatch = declared.ok && findFormatMismatch(secret, declared.value.format)
  const why = declared.ok ? mismatch && `${mismatch.why}: ${mismatch.advice}` : declared.failure.join('; ')
  return {
    user: (declared.ok ? declared.value : lastWrite(secret, record))?.username ?? '',
    isSelfDeclared: true,
    ...(declared.ok && {
      format: declared.value.format.name,
      isInFile: declared.value.isHtpasswd || declared.value.isTemplated,
    }),
    problem: why ? `the Secret's declaration is invalid: ${why}` : undefined,
  }
}

/** Identifies the account or team that a Secret holds. Undefined if the Secret must not be shown as a Credential. */
function identify(secret: StoredSecret, record: AccountRecord | undefined): Identity | undefined {
  const team = readTeam(secret)
  if (team)
    return { user: '', team: teamCredential(team), format: textAt(secret.metadata.annotations, TEAM_FORMAT) }
  const application = applicationIn(secret.metadata)
  const declarer = identifyDeclarer(secret) ?? (application ? 'definition' : 'secret')
  if (declarer === 'secret') return identifySelfDeclared(secret, record)
  const user = readUsername(secret)
  if (record === undefined || user === undefined) return undefined
  const name = credentialOfSecret(secret.metadata.name)
  const fitsItsName =
    application && toAccountName(user) === name?.account && name.release.endsWith(application.name)
  return declarer === 'template' || fitsItsName ? { user, application } : undefined
}

function applicationIn(metadata: StoredSecret['metadata']): Application | undefined {
  const group = textAt(metadata.labels, GROUP_LABEL)
  const kind = textAt(metadata.labels, KIND_LABEL)
  const name = textAt(metadata.labels, NAME_LABEL)
  if (group === undefined || kind === undefined || name === undefined) return undefined
  return { group, kind, name }
}
