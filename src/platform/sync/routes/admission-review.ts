/** Parses the AdmissionReview in the body of a webhook call into an `AdmissionRequest`, for `admission.ts`. */
import { isObject, type Json, own, parseJson, shapeOf, textAt } from '../../../core/json.ts'
import { fail, ok, type Result } from '../../../core/result.ts'
import { fromUtf8 } from '../../../core/text.ts'
import type { Reserve } from '../../../handlers/context.ts'
import { isDnsLabel, isDnsSubdomain } from '../../../k8s/names.ts'
import type { HelmRelease, ObjectMeta } from '../../../k8s/objects.ts'
import type { AdmissionRequest } from '../admission/verdict.ts'

export const REVIEW_VERSION = 'admission.k8s.io/v1'
const FLUX_GROUP = 'helm.toolkit.fluxcd.io'

/** A review and its uid, which the response repeats. */
interface ParsedReview {
  readonly uid: string
  /**
   * The request to decide on. Undefined when it is about another resource, a subresource, or an operation that changes
   * nothing.
   */
  readonly review: AdmissionRequest | undefined
}

/** The deepest nesting allowed in a review, because values are compared recursively. Real values are far shallower. */
const MAX_DEPTH = 500
/** The most JSON values allowed in a review, including keys. Large charts need a fraction of this. */
const MAX_VALUES = 250_000
/** The memory that V8 needs for one parsed value. */
const VALUE_BYTES = 64
const MAX_UID_LENGTH = 128
const UID = /^[A-Za-z0-9._:-]+$/

/**
 * Parses an untrusted AdmissionReview, and validates everything that ends up in a URL or an annotation. Fails with
 * `request_malformed`, quoting nothing, or with `overloaded`. `isNamed` requires a name: kube-apiserver generates
 * names after the mutating webhooks and before the validating ones.
 */
export function parseReview(
  bytes: Uint8Array,
  { isNamed, reserve }: { readonly isNamed: boolean; readonly reserve: Reserve },
): Result<ParsedReview> {
  const { depth, values } = shapeOf(bytes)
  if (depth > MAX_DEPTH) return malformed(`nests deeper than ${MAX_DEPTH}`)
  if (values > MAX_VALUES) return malformed(`has more than ${MAX_VALUES} values`)
  // Reserve memory before parsing, because an object can be thirty times as large as its JSON.
  if (!reserve(bytes.length + values * VALUE_BYTES)) return fail({ reason: 'overloaded' })
  const sent = parseJson(fromUtf8(bytes) ?? '')
  if (!isObject(sent)) return malformed('is not a JSON object')
  if (textAt(sent, 'apiVersion') !== REVIEW_VERSION || textAt(sent, 'kind') !== 'AdmissionReview') {
    return malformed(`is not an AdmissionReview of ${REVIEW_VERSION}`)
  }
  const request = own(sent, 'request')
  const uid = textAt(request, 'uid')
  if (!isObject(request) || uid === undefined || !isUid(uid)) return malformed('has no request.uid')
  const operation = textAt(request, 'operation')
  if (!isAboutRelease(request) || !isOperation(operation)) return ok({ uid, review: undefined })
  const review = reviewOf(request, operation)
  if (review.ok && isNamed && review.value.name === '') return malformed('names no object')
  return review.ok ? ok({ uid, review: review.value }) : review
}

const malformed = (what: string) => fail({ reason: 'request_malformed', message: `the body ${what}` })

const isUid = (uid: string): boolean => uid.length <= MAX_UID_LENGTH && UID.test(uid)

/**
 * Whether the request is about a HelmRelease, and not a subresource. The version is ignored, because kube-apiserver
 * converts other versions before it calls the webhook (`matchPolicy: Equivalent`).
 */
const isAboutRelease = (request: Json): boolean =>
  textAt(request, 'resource', 'group') === FLUX_GROUP &&
  textAt(request, 'resource', 'resource') === 'helmreleases' &&
  (textAt(request, 'subResource') ?? '') === ''

const isOperation = (text: string | undefined): text is AdmissionRequest['operation'] =>
  text === 'CREATE' || text === 'UPDATE' || text === 'DELETE'

function reviewOf(request: Json, operation: AdmissionRequest['operation']): Result<AdmissionRequest> {
  const namespace = textAt(request, 'namespace') ?? ''
  if (!isDnsLabel(namespace)) return malformed('has no request.namespace')
  const by = textAt(request, 'userInfo', 'username') ?? ''
  if (by === '') return malformed('has no request.userInfo.username')
  const object = releaseIn(request, 'object', namespace)
  if (!object.ok) return object
  const oldObject = releaseIn(request, 'oldObject', namespace)
  if (!oldObject.ok) return oldObject
  const isMissing = {
    CREATE: object.value === undefined,
    UPDATE: object.value === undefined || oldObject.value === undefined,
    DELETE: oldObject.value === undefined,
  }[operation]
  if (isMissing) return malformed(`lacks an object required for ${operation}`)
  const name = nameIn([
    textAt(request, 'name'),
    ...[object, oldObject].map((each) => each.value?.metadata.name),
  ])
  if (name === undefined || (name === '' && operation !== 'CREATE')) return malformed('names no object')
  return ok({
    operation,
    namespace,
    name,
    object: operation === 'DELETE' ? undefined : named(object.value, name),
    oldObject: operation === 'CREATE' ? undefined : named(oldObject.value, name),
    dryRun: own(request, 'dryRun') === true,
    by,
  })
}

/** The object's name, or '' if it has none yet. Undefined if the names disagree or are invalid. */
function nameIn(names: readonly (string | undefined)[]): string | undefined {
  const [name = '', ...others] = new Set(names.filter((each) => each !== undefined && each !== ''))
  return others.length === 0 && (name === '' || isDnsSubdomain(name)) ? name : undefined
}

const named = (release: HelmRelease | undefined, name: string): HelmRelease | undefined =>
  release === undefined ? undefined : { ...release, metadata: { ...release.metadata, name } }

/**
 * Reads the HelmRelease in a field of the request, or returns undefined if the field is missing or null. Labels,
 * annotations and the spec are validated where they are read.
 */
function releaseIn(
  request: Json,
  field: 'object' | 'oldObject',
  namespace: string,
): Result<HelmRelease | undefined> {
  const object = own(request, field) ?? undefined
  if (object === undefined) return ok(undefined)
  const metadata = own(object, 'metadata')
  const spec = own(object, 'spec') ?? {}
  const uid = textAt(metadata, 'uid') ?? ''
  const isRelease =
    isObject(metadata) &&
    isObject(spec) &&
    (uid === '' || isUid(uid)) &&
    (textAt(metadata, 'namespace') ?? namespace) === namespace
  if (!isRelease) return malformed(`has no HelmRelease of its namespace in request.${field}`)
  const release: ObjectMeta = { name: textAt(metadata, 'name') ?? '', namespace }
  return ok({ metadata: { ...(metadata as unknown as ObjectMeta), ...release, uid }, spec })
}
