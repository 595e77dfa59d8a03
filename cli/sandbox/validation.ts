/**
 * The kube-apiserver validations that a write by mintonce could fail. They report the same fields, with shorter
 * messages.
 */
import { isObject, isSameJson, type Json, own, textAt } from '../../src/core/json.ts'
import { encodeData, utf8 } from '../../src/core/text.ts'
import { isDnsLabel, isDnsSubdomain, isLabelKey, isLabelValue } from '../../src/k8s/names.ts'
import {
  type KubeObject,
  type Metadata,
  NAMESPACES,
  type RequestPath,
  type ResourceType,
  ROLES,
} from './objects.ts'
import { badRequest, invalid } from './status.ts'

type Strings = Readonly<Record<string, string>>

const MAX_ANNOTATION_BYTES = 256 * 1024
const MAX_DATA_BYTES = 1024 * 1024
const MAX_NOTE_BYTES = 1024
const MAX_EVENT_FIELD_BYTES = 128
const MICRO_TIME = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/
const DATA_KEY = /^(?!\.$|\.\.)[\w.-]{1,253}$/

/** Reads a body as an object of the target's type. Throws a 400 if it is something else. */
export function decode({ type, namespace }: RequestPath, body: unknown): KubeObject {
  const { apiVersion, kind } = type
  const sent: Json = { ...(!type.isCustom && { apiVersion, kind }), ...Object(body) }
  if (!isObject(body) || sent.apiVersion !== apiVersion || sent.kind !== kind)
    throw badRequest(`the body is not a ${kind} of ${apiVersion}`)
  const given: Partial<Metadata> = Object(sent.metadata)
  if (given.namespace && given.namespace !== namespace)
    throw badRequest('the object is in another namespace than the request')
  const metadata = {
    name: given.name ?? '',
    generateName: given.generateName,
    namespace: namespace || undefined,
    uid: given.uid || undefined,
    // An empty version and "0" both mean "any version".
    resourceVersion: given.resourceVersion === '0' ? undefined : given.resourceVersion || undefined,
    labels: stringsAt(given, 'labels'),
    annotations: stringsAt(given, 'annotations'),
    ownerReferences: unlessEmpty(given.ownerReferences),
    finalizers: unlessEmpty(given.finalizers),
  }
  if (kind === 'Secret') return { ...decodeSecret(sent), metadata }
  if (kind === 'ConfigMap') return { ...sent, metadata, data: stringsAt(sent, 'data') }
  if (kind === 'Event' && sent.eventTime && !MICRO_TIME.test(String(sent.eventTime)))
    throw badRequest('eventTime must be in UTC, with six decimals')
  return { ...sent, metadata }
}

function decodeSecret(sent: Json): Json {
  const data = stringsAt(sent, 'data') ?? {}
  if (!Object.values(data).every(isBase64)) throw badRequest('illegal base64 data')
  const texts = Object.entries(stringsAt(sent, 'stringData') ?? {})
  const encoded = Object.fromEntries(texts.map(([key, text]) => [key, encodeData(text)]))
  return {
    ...sent,
    type: sent.type || 'Opaque',
    data: unlessEmpty({ ...data, ...encoded }),
    stringData: undefined,
  }
}

/** Whether the text is base64 with padding. Unlike `atob`, Go requires the padding. */
const isBase64 = (text: string): boolean => text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text)

const unlessEmpty = <T extends object>(value: T | undefined): T | undefined =>
  Object.keys(value ?? {}).length > 0 ? value : undefined

function stringsAt(object: unknown, field: string): Strings | undefined {
  const map = own(object, field) ?? {}
  // Go reads null as an empty string.
  const entries = Object.entries(map).map(([key, value]) => [key, value ?? ''])
  if (!isObject(map) || entries.some(([, value]) => typeof value !== 'string'))
    throw badRequest(`${field} must be a map of strings`)
  return unlessEmpty(Object.fromEntries(entries))
}

type Check = (field: string, isValid: unknown, problem?: string) => void

/** Throws a 422 for the first invalid field. */
export function validateObject(type: ResourceType, object: KubeObject, old?: KubeObject): void {
  const check: Check = (field, isValid, problem = 'Invalid value') => {
    if (!isValid) throw invalid(type.kind, object.metadata.name, field, problem)
  }
  checkMetadata(check, type, object.metadata)
  if (type.kind === 'Secret' || type.kind === 'ConfigMap') checkData(check, object, old)
  if (type.kind === 'Event') checkEvent(check, object)
}

const byteLength = (...texts: readonly string[]): number => utf8(texts.join('')).length
const tooLong = (maxBytes: number): string => `Too long: may not be more than ${maxBytes} bytes`

/** Validates the metadata, following `k8s.io/apimachinery/pkg/api/validation/objectmeta.go`. */
function checkMetadata(check: Check, type: ResourceType, metadata: Metadata): void {
  const { name, generateName, labels = {}, annotations = {}, ownerReferences = [] } = metadata
  const isName = type === NAMESPACES ? isDnsLabel : isDnsSubdomain
  if (generateName) check('metadata.generateName', isName(generateName.replace(/-$/, 'a')))
  check('metadata.name', type.group === ROLES.group ? /^[^/%]+$/.test(name) : isName(name))
  for (const [key, value] of Object.entries(labels))
    check('metadata.labels', isLabelKey(key) && isLabelValue(value))
  for (const key of Object.keys(annotations)) check('metadata.annotations', isLabelKey(key.toLowerCase()))
  const bytes = byteLength(...Object.keys(annotations), ...Object.values(annotations))
  check('metadata.annotations', bytes <= MAX_ANNOTATION_BYTES, tooLong(MAX_ANNOTATION_BYTES))
  for (const owner of ownerReferences) {
    for (const field of ['apiVersion', 'kind', 'name', 'uid'])
      check(`metadata.ownerReferences.${field}`, own(owner, field))
  }
  check('metadata.ownerReferences', ownerReferences.filter(({ controller }) => controller).length <= 1)
}

/** Validates a Secret or a ConfigMap, following `k8s.io/kubernetes/pkg/apis/core/validation`. */
function checkData(check: Check, object: KubeObject, old: KubeObject | undefined): void {
  if (old) check('type', object.type === old.type, 'field is immutable')
  if (old?.immutable) {
    const problem = 'Forbidden: field is immutable when `immutable` is set'
    check('immutable', object.immutable, problem)
    check('data', isSameJson(object.data, old.data), problem)
  }
  const data = stringsAt(object, 'data') ?? {}
  for (const key of Object.keys(data)) check(`data[${key}]`, DATA_KEY.test(key))
  const values = Object.values(data)
  const bytes =
    object.kind === 'Secret' ? values.map((value) => atob(value)).join('').length : byteLength(...values)
  check('data', bytes <= MAX_DATA_BYTES, tooLong(MAX_DATA_BYTES))
  if (object.type === 'kubernetes.io/basic-auth')
    check('data[username]', 'username' in data || 'password' in data, 'Required value')
}

/**
 * Validates an Event, following `k8s.io/kubernetes/pkg/apis/core/validation/events.go`, which uses the field names of
 * the old Events API.
 */
function checkEvent(check: Check, event: KubeObject): void {
  const text = (field: string) => textAt(event, field) ?? ''
  check('eventTime', event.eventTime)
  check('involvedObject.namespace', textAt(event, 'regarding', 'namespace'))
  check('reportingController', isLabelKey(text('reportingController')))
  for (const field of ['reportingInstance', 'action', 'reason']) {
    check(field, text(field) && byteLength(text(field)) <= MAX_EVENT_FIELD_BYTES)
  }
  check('message', byteLength(text('note')) <= MAX_NOTE_BYTES, tooLong(MAX_NOTE_BYTES))
  check('type', event.type === 'Normal' || event.type === 'Warning')
}
