/**
 * Parses the query parameters of a list or watch of Credentials, for `credentials.ts`. Credentials are derived from
 * Secrets, so the selectors are translated into selectors for Secrets, which the Kubernetes API then evaluates.
 */
import { ACCOUNT_LABEL, TEAM_LABEL } from '../core/labels.ts'
import { malformed, ok, type Result } from '../core/result.ts'
import { SHOWN_LABELS } from '../credentials/view/view.ts'

export interface ListQuery {
  readonly labelSelector: string
  readonly fieldSelector?: string
  /** The only Credential that the selector allows, if it names one. */
  readonly exactName?: string
  /** Set if the selector asks for the teams themselves, and therefore not for the caller's account in one. */
  readonly selectsTeams?: true
  readonly limit?: number
  readonly continue?: string
  readonly watch?: WatchQuery
}

export interface WatchQuery {
  /** The resourceVersion after which the watch starts. Undefined to start at the current state. */
  readonly after: string | undefined
  readonly sendsInitialEvents: boolean
  /** Whether a bookmark marks the end of the initial events, as informers ask (KEP-3157). */
  readonly marksInitialEvents: boolean
  readonly allowsBookmarks: boolean
  /**
   * Whether the caller wants regular bookmarks as proof that the watch works, instead of closing it after
   * `timeoutSeconds`.
   */
  readonly wantsHeartbeat: boolean
  /** The requested duration of the watch, or 0 if none was given. */
  readonly timeoutSeconds: number
}

/** The parameters that must not be repeated. */
const ONCE = ['labelSelector', 'fieldSelector', 'limit', 'continue', 'watch', 'resourceVersionMatch']
/**
 * The accepted values of `resourceVersionMatch`. A list always shows the newest state, which satisfies `NotOlderThan`.
 */
const SERVED_MATCH = new Set(['', 'NotOlderThan'])

/**
 * Parses the query of a list or watch request. Fails with `request_malformed`. Ignores unknown parameters, as
 * kube-apiserver does.
 */
export function parseListQuery(parameters: URLSearchParams): Result<ListQuery> {
  const repeated = ONCE.find((name) => parameters.getAll(name).length > 1)
  if (repeated !== undefined) return malformed(`${repeated} may be given once only`)
  const watch = isTrue(parameters.get('watch')) ? parseWatch(parameters) : undefined
  if (watch?.ok === false) return watch
  if (!SERVED_MATCH.has(parameters.get('resourceVersionMatch') ?? '')) {
    return malformed(
      'resourceVersionMatch must be "NotOlderThan" or left out: lists always show the newest state',
    )
  }
  const labelSelector = parseLabelSelector(parameters.get('labelSelector') ?? '')
  if (!labelSelector.ok) return labelSelector
  const fieldSelector = parseFieldSelector(parameters.get('fieldSelector') ?? '')
  if (!fieldSelector.ok) return fieldSelector
  const { fields, selectsTeams } = fieldSelector.value
  const exactName = exactNameIn(parameters.get('fieldSelector') ?? '')
  const limit = parameters.get('limit') ?? ''
  if (!/^\d{0,9}$/.test(limit)) return malformed('limit must be a whole number')
  const next = parameters.get('continue')
  const page = { ...(Number(limit) > 0 && { limit: Number(limit) }), ...(next && { continue: next }) }
  return ok({
    labelSelector: [labelSelector.value, selectsTeams && TEAM_LABEL].filter(Boolean).join(),
    ...(fields && { fieldSelector: fields }),
    ...(exactName && { exactName }),
    ...(selectsTeams && { selectsTeams }),
    ...(watch ? { watch: watch.value } : page),
  })
}

function parseWatch(parameters: URLSearchParams): Result<WatchQuery> {
  const wrong = ['resourceVersion', 'timeoutSeconds'].find(
    (name) => !/^\d{0,19}$/.test(parameters.get(name) ?? ''),
  )
  if (wrong !== undefined) return malformed(`${wrong} must be a whole number`)
  const version = parameters.get('resourceVersion')?.replace(/^0+/, '') || undefined
  const initial = parameters.get('sendInitialEvents')
  const sendsInitialEvents = initial === null ? version === undefined : isTrue(initial)
  return ok({
    after: sendsInitialEvents ? undefined : version,
    sendsInitialEvents,
    marksInitialEvents: isTrue(initial),
    allowsBookmarks: isTrue(parameters.get('allowWatchBookmarks')),
    wantsHeartbeat: isTrue(parameters.get('heartbeat')),
    timeoutSeconds: Number(parameters.get('timeoutSeconds')),
  })
}

/**
 * Reads a Boolean query parameter as kube-apiserver does (`k8s.io/apimachinery/pkg/runtime/conversion.go`). An empty
 * value, as in `?watch=`, is true.
 */
const isTrue = (value: string | null): boolean =>
  value !== null && value !== '0' && value.toLowerCase() !== 'false'

const KEY = '([A-Za-z0-9./_-]+)'
const VALUE = '[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?'
/**
 * The pattern of a set of values in parentheses, any of which may be empty. Each space has only one place in the
 * pattern, or matching would take exponential time.
 */
const SET = `\\(\\s*(${VALUE}\\s*)?(,\\s*(${VALUE}\\s*)?)*\\)`
/**
 * The maximum length of a selector. It allows large sets, and bounds the patterns below, which can take quadratic time.
 */
const MAX_SELECTOR = 4096
/** The forms of a requirement. Each specifies whether it holds for an object that lacks the label. */
const REQUIREMENTS = [
  { form: KEY, holds: false },
  { form: `!\\s*${KEY}`, holds: true },
  { form: `${KEY}\\s*==?\\s*(${VALUE})?`, holds: false },
  { form: `${KEY}\\s*!=\\s*(${VALUE})?`, holds: true },
  { form: `${KEY}\\s+in\\s*${SET}`, holds: false },
  { form: `${KEY}\\s+notin\\s*${SET}`, holds: true },
  { form: `${KEY}\\s*[<>]\\s*\\d{1,18}`, holds: false },
].map(({ form, holds }) => ({ pattern: new RegExp(`^${form}$`), holds }))

/** A requirement that matches no Credential, because every account Secret has this label. */
const NOTHING = `!${ACCOUNT_LABEL}`

/**
 * Turns a label selector over Credentials into one over their Secrets. A label that Credentials do not show counts as
 * absent, even if the Secret has it. Fails with `request_malformed`.
 */
function parseLabelSelector(selector: string): Result<string> {
  if (selector.length > MAX_SELECTOR)
    return malformed(`labelSelector is longer than ${MAX_SELECTOR} characters`)
  if (selector.trim() === '') return ok('')
  const parts = new Set<string>()
  for (const requirement of splitOutsideParentheses(selector)) {
    const form = REQUIREMENTS.find(({ pattern }) => pattern.test(requirement))
    if (form === undefined) return malformed('labelSelector is not a valid label selector')
    if (SHOWN_LABELS.includes(form.pattern.exec(requirement)?.[1] ?? '')) parts.add(requirement)
    else if (!form.holds) parts.add(NOTHING)
  }
  return ok([...parts].join())
}

/** Selects the teams themselves, which have no user. Of the Secrets with a team's label, only theirs are Opaque. */
const WITHOUT_USER = /^spec\.user\s*==?$/

/**
 * Turns a field selector over Credentials into one over their Secrets. `metadata.name` and `metadata.namespace` are
 * selectable, with `=`, `==` and `!=`, and so is an empty `spec.user`. Fails with `request_malformed`.
 */
function parseFieldSelector(selector: string): Result<{ fields: string; selectsTeams: boolean }> {
  if (selector.length > MAX_SELECTOR)
    return malformed(`fieldSelector is longer than ${MAX_SELECTOR} characters`)
  const requirements = selector.split(',').map((part) => part.trim())
  const selectsTeams = requirements.some((requirement) => WITHOUT_USER.test(requirement))
  const parts = selectsTeams ? ['type=Opaque'] : []
  for (const requirement of requirements) {
    if (requirement === '' || WITHOUT_USER.test(requirement)) continue
    const match = /^(metadata\.name|metadata\.namespace)\s*(==|=|!=)\s*([a-z0-9.-]*)$/.exec(requirement)
    if (match === null) {
      return malformed(
        'fieldSelector may only compare metadata.name and metadata.namespace, and select teams with "spec.user="',
      )
    }
    const [, field = '', operator = '', value = ''] = match
    parts.push(`${field}${operator}${value}${field === 'metadata.name' ? '.account' : ''}`)
  }
  return ok({ fields: parts.join(), selectsTeams })
}

/**
 * The single name that a field selector matches. Like kube-apiserver, the access review includes it, so that a role
 * with `resourceNames` allows the list.
 */
const exactNameIn = (selector: string): string | undefined =>
  selector
    .split(',')
    .map((requirement) => /^\s*metadata\.name\s*==?\s*([a-z0-9.-]+)\s*$/.exec(requirement)?.[1])
    .find((name) => name !== undefined && name !== '.' && name !== '..')

const splitOutsideParentheses = (selector: string): readonly string[] =>
  selector.split(/,(?![^(]*\))/).map((requirement) => requirement.trim())
