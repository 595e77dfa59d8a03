/** Parses CloudEvents from an HTTP request for `routes.ts`. `parse.ts` then turns each event into a hint. */
import { isObject, own, parseJson, textAt } from '../../core/json.ts'
import { fail, malformed, ok, type Result } from '../../core/result.ts'
import { fromBase64, fromUtf8 } from '../../core/text.ts'
import { parseMediaType } from '../../handlers/body.ts'

/** The parts of a CloudEvent 1.0 that are used here. */
export interface CloudEvent {
  readonly type: string
  /** A string attribute, by its lower-case name. */
  readonly attribute: (name: string) => string | undefined
  /** The event's data, parsed on access. Undefined if it is missing or is not JSON. */
  readonly data: unknown
}

/** How a request carries its events (CloudEvents HTTP protocol binding 1.0.2, section 3). */
export type ContentMode = 'binary' | 'structured' | 'batched'

/** The most events in one batch. */
const MAX_EVENTS = 1000
const REQUIRED = ['id', 'source', 'type'] as const

export function detectContentMode(headers: Headers): ContentMode {
  const mediaType = parseMediaType(headers.get('content-type') ?? '')
  if (mediaType.startsWith('application/cloudevents-batch')) return 'batched'
  return mediaType.startsWith('application/cloudevents') ? 'structured' : 'binary'
}

/**
 * Parses one event or a batch. Fails with `request_malformed` if any event is invalid, and with
 * `media_type_unsupported` for an event format other than JSON.
 */
export function parseCloudEvents(headers: Headers, body: Uint8Array): Result<readonly CloudEvent[]> {
  const mode = detectContentMode(headers)
  if (mode === 'binary') return asList(binaryEvent(headers, body))
  const contentType = headers.get('content-type') ?? ''
  if (!parseMediaType(contentType).endsWith('+json')) {
    return fail({ reason: 'media_type_unsupported', contentType })
  }
  const parsed = parseJson(fromUtf8(body) ?? '')
  return mode === 'structured' ? asList(jsonEvent(parsed)) : batchOf(parsed)
}

const asList = (event: Result<CloudEvent>): Result<readonly CloudEvent[]> =>
  event.ok ? ok([event.value]) : event

function batchOf(parsed: unknown): Result<readonly CloudEvent[]> {
  if (!Array.isArray(parsed)) return malformed('the body must be a JSON array of CloudEvents')
  if (parsed.length > MAX_EVENTS) return malformed(`a batch may have at most ${MAX_EVENTS} events`)
  const events: CloudEvent[] = []
  for (const item of parsed) {
    const event = jsonEvent(item)
    if (!event.ok) return event
    events.push(event.value)
  }
  return ok(events)
}

/** Parses an event in binary mode, with attributes in the headers and data in the body (section 3.1). */
function binaryEvent(headers: Headers, body: Uint8Array): Result<CloudEvent> {
  const attribute = (name: string) => headerAttribute(headers, name)
  return validEvent(attribute, () => (isJsonType(headers.get('content-type')) ? jsonIn(body) : undefined))
}

/**
 * The attribute of an event in binary mode. Quotes are taken off, and one round of percent-encoding is undone (section
 * 3.1.3.2).
 */
export function headerAttribute(headers: Headers, name: string): string | undefined {
  const value = headers.get(`ce-${name}`)
  if (value === null) return undefined
  const quoted = /^"(.*)"$/.exec(value)?.[1]
  const text = quoted === undefined ? value : quoted.replace(/\\(.)/g, '$1')
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** Parses an event in the JSON event format (1.0.2, section 3). */
function jsonEvent(event: unknown): Result<CloudEvent> {
  if (!isObject(event)) return malformed('an event must be a JSON object')
  return validEvent(
    (name) => textAt(event, name),
    () => {
      if (!isJsonType(textAt(event, 'datacontenttype') ?? null)) return undefined
      const bytes = fromBase64(textAt(event, 'data_base64') ?? '')
      return own(event, 'data') ?? jsonIn(bytes ?? new Uint8Array())
    },
  )
}

/** Whether a content type is JSON. A missing type counts as JSON. */
function isJsonType(contentType: string | null): boolean {
  if (contentType === null) return true
  const mediaType = parseMediaType(contentType)
  return mediaType.endsWith('/json') || mediaType.endsWith('+json')
}

const jsonIn = (bytes: Uint8Array): unknown => parseJson(fromUtf8(bytes) ?? '')

/** Builds the event, or fails if it lacks a required attribute (specification 1.0.2, "Required Attributes"). */
function validEvent(attribute: CloudEvent['attribute'], readData: () => unknown): Result<CloudEvent> {
  if (attribute('specversion') !== '1.0') {
    return malformed('this is not a CloudEvent of version 1.0: specversion must be "1.0"')
  }
  const missing = REQUIRED.find((name) => !attribute(name))
  if (missing !== undefined) return malformed(`this is not a CloudEvent: ${missing} is missing`)
  return ok({
    type: attribute('type') ?? '',
    attribute,
    get data() {
      return readData()
    },
  })
}
