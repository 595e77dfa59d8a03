/**
 * Parses and validates a `CredentialRequest`, the body of a mint or revoke request, for `issue.ts`. It checks only the
 * request itself, not the account. A new field must also be added to `SPEC` and to `openapi.json`.
 */
import type { Cause } from '../core/failure.ts'
import { isObject, own, parseJson } from '../core/json.ts'
import { findReasonProblem } from '../core/reason.ts'
import { fail, malformed, ok, type Result } from '../core/result.ts'
import { duplicateFields } from '../core/strict-json.ts'
import { cutBytes, fromUtf8, parseDuration } from '../core/text.ts'
import { type Consent, isLoginName } from '../credentials/secret/consent.ts'
import { MAX_SECONDS, MIN_SECONDS } from '../credentials/secret/expiry-time.ts'
import { isPasswordId, PASSWORD_ID_RULE } from '../credentials/secret/password-ids.ts'
import type { CallerPreconditions } from '../credentials/write/preconditions.ts'
import { parseQuery, type Query } from './params.ts'

/** The options of a mint or revoke request. */
export interface CredentialRequest {
  readonly preconditions: CallerPreconditions
  readonly consent?: Consent
  readonly dryRun: boolean
  /** Whether to mint into a free slot of the caller in a team. */
  readonly isParallel?: true | undefined
  readonly expirationSeconds?: number | undefined
  readonly reason?: string | undefined
  /** How long to hold the response until the engine has applied the password. */
  readonly waitMs?: number | undefined
  /** The warnings about unknown and duplicate fields, which `fieldValidation=Warn` allows. */
  readonly warnings: readonly string[]
}

/** The object identified by the path. A body that refers to another object is rejected. */
interface PathObject {
  readonly apiVersion: string
  readonly name: string
  readonly namespace: string
  readonly isRevoke?: boolean
}

const KIND = 'CredentialRequest'
/** The maximum number of field problems to report. It keeps the error smaller than a body full of unknown fields. */
const MAX_PROBLEMS = 10
const MAX_FIELD_BYTES = 256

/** The known fields. The contents of an 'any' field are not checked here. */
interface Shape {
  readonly [field: string]: Shape | 'any'
}

const SPEC: Shape = {
  expirationSeconds: 'any',
  waitSeconds: 'any',
  reason: 'any',
  preconditions: { resourceVersion: 'any', uid: 'any', id: 'any' },
  deliverTo: 'any',
  force: 'any',
  parallel: 'any',
}

const SHAPE: Shape = {
  apiVersion: 'any',
  kind: 'any',
  metadata: { name: 'any', namespace: 'any', creationTimestamp: 'any' },
  spec: SPEC,
  // Typed clients send an empty status. Nothing in it is read.
  status: 'any',
}

/**
 * Parses the query and body of a mint or revoke request. An empty body means no preconditions. Fails with
 * `request_malformed`, or with `request_invalid` for a precondition that would match anything.
 */
export function parseCredentialRequest(
  parameters: URLSearchParams,
  body: Uint8Array,
  object: PathObject,
): Result<CredentialRequest> {
  const query = parseQuery(parameters)
  if (!query.ok) return query
  const { dryRun } = query.value
  if (body.length === 0) return ok({ preconditions: {}, dryRun, warnings: [] })

  const text = fromUtf8(body)
  const parsed = text === undefined ? undefined : parseJson(text)
  if (text === undefined || !isObject(parsed)) return malformed('the body must be a JSON object')
  const checked = checkIdentity(parsed, object)
  if (!checked.ok) return checked

  const strict = checkFields(parsed, text, query.value)
  if (!strict.ok) return strict
  const preconditions = readPreconditions(parsed, object.name)
  if (!preconditions.ok) return preconditions
  const wait = readWait(parsed, parameters, object.name)
  if (!wait.ok) return wait
  const consent = readConsent(own(parsed, 'spec'), object.name)
  if (!consent.ok) return consent
  const expiration = readExpiration(own(parsed, 'spec'), object)
  if (!expiration.ok) return expiration
  const reason = readReason(own(parsed, 'spec'), object.name)
  if (!reason.ok) return reason
  const parallel = readParallel(own(parsed, 'spec'), preconditions.value, object)
  if (!parallel.ok) return parallel
  return ok({
    preconditions: preconditions.value,
    isParallel: parallel.value,
    expirationSeconds: expiration.value,
    reason: reason.value,
    consent: consent.value,
    dryRun,
    warnings: strict.value,
    waitMs: wait.value,
  })
}

const invalid = (name: string, field: string, message: string): Result<never> =>
  fail({ reason: 'request_invalid', name, causes: [{ reason: 'FieldValueInvalid', field, message }] })

function readConsent(spec: unknown, name: string): Result<Consent> {
  const deliverTo = own(spec, 'deliverTo') ?? ''
  const force = own(spec, 'force') ?? false
  if (typeof deliverTo !== 'string' || (deliverTo && !isLoginName(deliverTo)))
    return invalid(name, 'spec.deliverTo', 'must be the NAMESPACE/NAME of a Login')
  if (typeof force !== 'boolean') return invalid(name, 'spec.force', 'must be true or false')
  if (force && deliverTo) return invalid(name, 'spec.force', 'cannot be combined with spec.deliverTo')
  return ok({ deliverTo: deliverTo || undefined, force })
}

function readParallel(
  spec: unknown,
  preconditions: CallerPreconditions,
  { name, isRevoke }: PathObject,
): Result<true | undefined> {
  const parallel = own(spec, 'parallel') ?? false
  const reject = (message: string) => invalid(name, 'spec.parallel', message)
  if (typeof parallel !== 'boolean') return reject('must be true or false')
  if (!parallel) return ok(undefined)
  if (isRevoke)
    return reject(
      'applies only to minting: to revoke a parallel password, send its id in spec.preconditions.id',
    )
  const hasPreconditions = Object.keys(preconditions).length > 0
  return hasPreconditions
    ? reject('cannot be combined with spec.preconditions, because it replaces no password')
    : ok(true)
}

/** Reads and validates `spec.reason`. A blank reason counts as none. */
function readReason(spec: unknown, name: string): Result<string | undefined> {
  const given = own(spec, 'reason') ?? ''
  if (typeof given !== 'string') return invalid(name, 'spec.reason', 'must be a string')
  const reason = given.trim()
  const problem = findReasonProblem(reason)
  return problem ? invalid(name, 'spec.reason', problem) : ok(reason || undefined)
}

function readSeconds(
  spec: unknown,
  field: string,
  name: string,
  min: number,
  max: number,
): Result<number | undefined> {
  const seconds = own(spec, field) ?? undefined
  if (seconds === undefined) return ok(undefined)
  return typeof seconds === 'number' && Number.isInteger(seconds) && seconds >= min && seconds <= max
    ? ok(seconds)
    : invalid(name, `spec.${field}`, `must be a whole number from ${min} to ${max}`)
}

function readExpiration(spec: unknown, { name, isRevoke }: PathObject): Result<number | undefined> {
  const seconds = readSeconds(spec, 'expirationSeconds', name, MIN_SECONDS, MAX_SECONDS)
  if (!seconds.ok || seconds.value === undefined) return seconds
  const reject = (message: string) => invalid(name, 'spec.expirationSeconds', message)
  if (isRevoke) return reject('applies only to minting: revoking invalidates the password immediately')
  return own(spec, 'deliverTo') ? reject('cannot be combined with spec.deliverTo') : seconds
}

const MAX_WAIT_SECONDS = 30

function readWait(body: unknown, parameters: URLSearchParams, name: string): Result<number | undefined> {
  const seconds = readSeconds(own(body, 'spec'), 'waitSeconds', name, 1, MAX_WAIT_SECONDS)
  if (!seconds.ok || seconds.value === undefined) return seconds
  // kube-apiserver aborts the call at ?timeout=, and the password would be lost.
  const timeoutMs = parseDuration(parameters.get('timeout') ?? '') || Number.POSITIVE_INFINITY
  return ok(Math.min(seconds.value * 1000, timeoutMs * 0.8))
}

function checkIdentity(body: unknown, { apiVersion, name, namespace }: PathObject): Result<undefined> {
  for (const [field, expected] of Object.entries({ kind: KIND, apiVersion })) {
    const value = own(body, field)
    if (value !== undefined && value !== expected) return malformed(`${field} must be ${expected}`)
  }
  const metadata = own(body, 'metadata') ?? {}
  if (!isObject(metadata)) return malformed('metadata must be an object')
  for (const [field, expected] of Object.entries({ name, namespace })) {
    const value = own(metadata, field) ?? ''
    if (value !== '' && value !== expected) return malformed(`metadata.${field} does not match the URL`)
  }
  return ok(undefined)
}

/** Reports unknown and duplicate fields in kube-apiserver's words (KEP-2885). Returns the warnings. */
function checkFields(body: unknown, text: string, { fieldValidation }: Query): Result<readonly string[]> {
  if (fieldValidation === 'Ignore') return ok([])
  const unknown = unknownFields(body, SHAPE, '')
  const problems = [
    ...unknown.map((path) => `unknown field ${quoted(path)}`),
    ...duplicateFields(text).map((path) => `duplicate field ${quoted(path)}`),
  ].slice(0, MAX_PROBLEMS)
  if (problems.length === 0 || fieldValidation === 'Warn') return ok(problems)
  const advice = unknown.length > 0 ? `; a request can set ${pathsOf(SPEC, 'spec.').join(', ')}` : ''
  return malformed(`strict decoding error: ${problems.join(', ')}${advice}`)
}

const pathsOf = (shape: Shape, prefix: string): readonly string[] =>
  Object.entries(shape).flatMap(([field, inner]) =>
    inner === 'any' ? `${prefix}${field}` : pathsOf(inner, `${prefix}${field}.`),
  )

const quoted = (path: string): string => JSON.stringify(cutBytes(path, MAX_FIELD_BYTES))

function unknownFields(value: unknown, shape: Shape, prefix: string): readonly string[] {
  if (!isObject(value)) return []
  return Object.keys(value).flatMap((field) => {
    const path = `${prefix}${field}`
    const inner = Object.hasOwn(shape, field) ? shape[field] : undefined
    if (inner === undefined) return [path]
    return inner === 'any' ? [] : unknownFields(own(value, field), inner, `${path}.`)
  })
}

/**
 * Reads and validates `spec.preconditions`. `null` means no precondition, because typed clients may send it for an
 * unset field. The exception is an `id` of `null` without any other field, which is rejected.
 */
function readPreconditions(body: unknown, name: string): Result<CallerPreconditions> {
  const spec = own(body, 'spec') ?? {}
  if (!isObject(spec)) return malformed('spec must be an object')
  const given = own(spec, 'preconditions') ?? {}
  if (!isObject(given)) return malformed('spec.preconditions must be an object')

  const preconditions = new Map<string, string>()
  for (const field of ['resourceVersion', 'uid', 'id']) {
    const value = own(given, field) ?? undefined
    if (typeof value === 'string') preconditions.set(field, value)
    else if (value !== undefined) return malformed(`spec.preconditions.${field} must be a string`)
  }
  const id = preconditions.get('id')
  // A script that failed to find its id sends this, and would otherwise revoke the password of somebody else.
  const hasLostId = own(given, 'id') === null && Object.keys(given).length === 1
  if (hasLostId || (id !== undefined && !isPasswordId(id)))
    return invalid(name, 'spec.preconditions.id', PASSWORD_ID_RULE)
  const causes = [...preconditions].flatMap(([field, value]) => wildcardCauses(field, value))
  if (causes.length > 0) return fail({ reason: 'request_invalid', name, causes })
  return ok(Object.fromEntries(preconditions))
}

/**
 * Returns an error cause if a precondition is empty or is the resourceVersion "0". The Kubernetes API reads these
 * values as "any version", so they would guard nothing.
 */
function wildcardCauses(field: string, value: string): readonly Cause[] {
  if (value !== '' && !(field === 'resourceVersion' && value === '0')) return []
  const message = `Invalid value: ${JSON.stringify(value)}: matches any version; leave the field out, or send what a get showed`
  return [{ reason: 'FieldValueInvalid', field: `spec.preconditions.${field}`, message }]
}
