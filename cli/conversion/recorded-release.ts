/**
 * The format of one entry in the conversion record (`conversion-record.ts`). The hook records a release's chart version, so
 * that the job can tell when the chart has changed. Both add what they skipped, truncated to keep the entry small.
 */

import { OMITTED_SKIPS, omittedSkips } from '../../controllers/core/stored-phrases.ts'
import { isObject, listAt, parseJson, textAt, textsOf } from '../../src/core/json.ts'
import { utf8 } from '../../src/core/text.ts'
import type { HelmRelease } from '../../src/k8s/objects.ts'
import type { ReleaseName } from '../../src/platform/sync/sync.ts'
import type { CauseName, Skip } from './skip-causes.ts'

/** A release's entry in the record. Fields added by another version are preserved. */
export interface RecordedRelease {
  /** The HelmRelease's UID. A new release of the same name gets a new entry. */
  readonly uid: string
  readonly kind: string
  /** The chart version at the time of recording. Never overwritten once known. */
  readonly chartVersion: string
  /** When it was recorded, RFC 3339. */
  readonly at: string
  /** What was skipped in this release. Absent when nothing was. */
  readonly skipped?: readonly RecordedSkip[]
  /** When the job finished the release, RFC 3339. */
  readonly done?: string
  /** Usernames of platform accounts that have no rotator. */
  readonly notRotated?: readonly string[]
}

interface RecordedSkip extends Skip {
  /** When it was last seen, RFC 3339. */
  readonly at: string
}

const MAX_SKIPS = 3
/** The maximum size of a skip's message, measured as JSON and including escapes. */
const MAX_MESSAGE_BYTES = 200
const MAX_NOT_ROTATED_BYTES = 200

/** Returns a release's key in the record. It is unambiguous, because a namespace cannot contain a dot. */
export const keyOfRelease = (namespace: string, release: string): string => `${namespace}.${release}`

/** The inverse of `keyOfRelease`. A malformed key gives an empty name. */
export function releaseOfKey(key: string): ReleaseName {
  const [namespace = '', ...rest] = key.split('.')
  return { namespace, release: rest.join('.') }
}

/** Serialises an entry: typically 150 bytes, and at most 1,490. */
export function writeEntry(entry: RecordedRelease): string {
  const { skipped = [], notRotated = [], ...rest } = entry
  return JSON.stringify({
    ...rest,
    ...(skipped.length === 0 ? {} : { skipped: shortSkips(skipped) }),
    ...(notRotated.length === 0 ? {} : { notRotated: cutList(notRotated) }),
  })
}

const jsonBytes = (value: unknown): number => utf8(JSON.stringify(value)).length

/** The longest prefix whose JSON fits into `maxBytes`. */
function cutJson(text: string, maxBytes: number): string {
  let bytes = '""'.length
  let cut = ''
  for (const character of text) {
    bytes += jsonBytes(character) - '""'.length
    if (bytes > maxBytes) break
    cut += character
  }
  return cut
}

const cutList = (usernames: readonly string[]): readonly string[] =>
  usernames.filter((_, index) => jsonBytes(usernames.slice(0, index + 1)) <= MAX_NOT_ROTATED_BYTES)

/** The room that a message leaves for `omittedSkips`. */
const MAX_MORE_BYTES = 24

/**
 * Shortens the skips to fit an entry, preferring one of each cause. The last one counts the omitted skips,
 * including those omitted earlier.
 */
export function shortSkips<S extends Skip>(skips: readonly S[]): readonly S[] {
  const first = new Map<CauseName, S>()
  for (const each of skips) if (!first.has(each.cause)) first.set(each.cause, each)
  const others = skips.filter((each) => first.get(each.cause) !== each)
  const all = [...first.values(), ...others]
  const short = all
    .slice(0, MAX_SKIPS)
    .map((each) => ({ ...each, message: each.message.replace(OMITTED_SKIPS, '') }))
  const more = all.reduce((count, { message }) => count + Number(OMITTED_SKIPS.exec(message)?.[1] ?? 0), 0)
  const left = more + all.length - short.length
  return short.map((each, index) => ({
    ...each,
    message:
      left > 0 && index === short.length - 1
        ? cutJson(each.message, MAX_MESSAGE_BYTES - MAX_MORE_BYTES) + omittedSkips(left)
        : cutJson(each.message, MAX_MESSAGE_BYTES),
  }))
}

/** Parses an entry of the record. Returns undefined if it is corrupt. */
export function readEntry(value: unknown): RecordedRelease | undefined {
  const entry = typeof value === 'string' ? parseJson(value) : undefined
  if (!isObject(entry)) return undefined
  const [uid, kind, chartVersion, at] = ['uid', 'kind', 'chartVersion', 'at'].map((field) =>
    textAt(entry, field),
  )
  if (!uid || kind === undefined || chartVersion === undefined || at === undefined) return undefined
  const { skipped, notRotated, ...rest } = entry
  const skips = Array.isArray(skipped) ? skipped.filter(isSkip) : []
  const usernames = textsOf(notRotated)
  return {
    ...rest,
    uid,
    kind,
    chartVersion,
    at,
    ...(skips.length === 0 ? {} : { skipped: skips }),
    ...(usernames.length === 0 ? {} : { notRotated: usernames }),
  }
}

/**
 * Whether a value is a recorded skip. A cause from a later version counts too, and stays until the release is converted
 * again.
 */
const isSkip = (value: unknown): value is RecordedSkip =>
  isObject(value) &&
  /^[A-Z]\w{0,39}$/.test(textAt(value, 'cause') ?? '') &&
  typeof value.message === 'string' &&
  typeof value.at === 'string'

/** Replaces the entry's skips with `skips` and `kept`. */
export function withSkips(
  entry: RecordedRelease,
  skips: readonly Skip[],
  at: string,
  kept: readonly RecordedSkip[],
): RecordedRelease {
  const { skipped: _before, ...rest } = entry
  const skipped = [...skips.map((each) => ({ ...each, at })), ...kept]
  return skipped.length === 0 ? rest : { ...rest, skipped }
}

/** The size at which a chart version is truncated, because record entries have a size limit. */
const MAX_VERSION_BYTES = 128

/** The chart version of the newest Helm release, or else of the last attempt. Empty if Flux has made none. */
export function chartVersionOf({ status }: Pick<HelmRelease, 'status'>): string {
  const [newest] = listAt(status, 'history')
  const version = textAt(newest, 'chartVersion') || textAt(status, 'lastAttemptedRevision') || ''
  return cutJson(version, MAX_VERSION_BYTES)
}
