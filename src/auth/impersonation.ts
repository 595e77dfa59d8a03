/**
 * Implements Kubernetes impersonation (the `Impersonate-*` headers) for callers that reach the mint service directly.
 * `handlers/identity.ts` applies it after authentication. *Upstream* means kube-apiserver's own implementation.
 */
import type { Access } from '../core/failure.ts'
import { decodeUtf8Value, type HeaderLines, valuesOf } from '../core/headers.ts'
import { fail, malformed, ok, type Result } from '../core/result.ts'
import { cutBytes } from '../core/text.ts'
import type { KubeCallOptions } from '../k8s/kube.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
import { type Caller, isAnonymous, isCleanName, withAuthenticated } from './authenticator.ts'

/** Runs an access review. Fails with `forbidden` unless access is allowed. */
type Authorize = (caller: Caller, access: Access, options: KubeCallOptions) => Promise<Result<undefined>>

const SERVICE_ACCOUNT = /^system:serviceaccount:([^:]*):([^:]*)$/

/**
 * Applies the impersonation headers, if any. The caller needs the `impersonate` verb for every value
 * (`k8s.io/apiserver/pkg/endpoints/filters/impersonation`); the constrained verbs of KEP-5284 grant nothing
 * here.
 *
 * Do not call this behind the front proxy, where kube-apiserver has already applied them.
 */
export async function impersonated(
  caller: Caller,
  headers: HeaderLines,
  authorize: Authorize,
  options: KubeCallOptions = {},
): Promise<Result<Caller>> {
  const wanted = readIdentity(headers)
  if (!wanted.ok) return wanted
  if (wanted.value === undefined) return ok(caller)
  const reviews = listRequiredAccess(wanted.value).map((access) => authorize(caller, access, options))
  const rejection = (await Promise.all(reviews)).find((reviewed) => !reviewed.ok)
  return rejection ?? ok(callerAs(wanted.value, caller))
}

/**
 * Lists the permissions that the impersonation requires. They are in the upstream order, so that a denial reports the
 * same value.
 */
function listRequiredAccess({ username, uid, groups, extra }: Identity): readonly Access[] {
  const core = { verb: 'impersonate', group: '', version: 'v1' } as const
  const authentication = { ...core, group: 'authentication.k8s.io' }
  const account = parseServiceAccount(username)
  return [
    account
      ? { ...core, resource: 'serviceaccounts', ...account }
      : { ...core, resource: 'users', name: username },
    ...(uid === undefined ? [] : [{ ...authentication, resource: 'uids', name: uid }]),
    ...groups.map((name) => ({ ...core, resource: 'groups', name })),
    ...[...extra].flatMap(([subresource, values]) =>
      values.map((name) => ({ ...authentication, resource: 'userextras', subresource, name })),
    ),
  ]
}

/**
 * Parses the username of a ServiceAccount. Undefined unless its namespace and name are valid
 * (`k8s.io/apiserver/pkg/authentication/serviceaccount`).
 */
function parseServiceAccount(username: string) {
  const [, namespace = '', name = ''] = SERVICE_ACCOUNT.exec(username) ?? []
  return isDnsLabel(namespace) && isDnsSubdomain(name) ? { namespace, name } : undefined
}

/** Returns the impersonated caller. Of the real caller, it keeps only the username, for the record. */
function callerAs({ username, uid, groups, extra }: Identity, caller: Caller): Caller {
  // A ServiceAccount gets its default groups when the request names none.
  const account = groups.length === 0 ? parseServiceAccount(username) : undefined
  const own = account ? ['system:serviceaccounts', `system:serviceaccounts:${account.namespace}`] : groups
  return {
    username,
    uid,
    groups: withAuthenticated(own),
    extra: Object.fromEntries(extra),
    impersonator: caller.username,
  }
}

/** The identity that a request asks to impersonate. Not yet authorized. */
interface Identity {
  readonly username: string
  readonly uid: string | undefined
  readonly groups: readonly string[]
  readonly extra: ReadonlyMap<string, readonly string[]>
}

const PREFIX = 'impersonate-'
const USER = 'impersonate-user'
const UID = 'impersonate-uid'
const GROUP = 'impersonate-group'
const EXTRA = 'impersonate-extra-'

/** The maximum number of impersonation headers. Each costs an access review, even for a caller without any permission. */
const MAX_VALUES = 32
const MAX_SHOWN_BYTES = 128
const ASCII = /^[\x20-\x7e]*$/

type Line = HeaderLines['lines'][number]

/**
 * Reads `Impersonate-User`, `-Uid`, `-Group` and `-Extra-<key>`. Returns undefined if there are none.
 *
 * Upstream ignores an empty header, a second user and an unknown header name. We reject them, because the
 * caller would act under an identity that it did not intend.
 */
function readIdentity({ lines: all, areJoined }: HeaderLines): Result<Identity | undefined> {
  const lines = all.filter(([name]) => name.startsWith(PREFIX))
  if (lines.length === 0) return ok(undefined)
  const unknown = lines.find(([name]) => !isKnown(name))
  if (unknown !== undefined) return fail({ reason: 'impersonation_unknown', header: shown(unknown[0]) })
  if (lines.length > MAX_VALUES) return malformed(`more than ${MAX_VALUES} impersonation headers`)
  const read: Line[] = []
  for (const line of lines) {
    const value = readValue(line, areJoined)
    if (!value.ok) return value
    read.push([line[0], value.value])
  }
  const headers = { lines: read, areJoined: false }
  const groups = valuesOf(headers, GROUP)
  const [username, ...otherUsers] = valuesOf(headers, USER)
  const [uid, ...otherUids] = valuesOf(headers, UID)
  if (username === undefined) return malformed(`impersonation without ${USER}`)
  if (otherUsers.length > 0) return malformed(`${USER} may be given only once`)
  if (otherUids.length > 0) return malformed(`${UID} may be given only once`)
  if (isAnonymous({ username, groups })) return malformed('the anonymous user cannot be impersonated')
  const extra = parseImpersonatedExtra(headers)
  return extra.ok ? ok({ username, uid, groups, extra: extra.value }) : extra
}

const isKnown = (name: string): boolean => [USER, UID, GROUP].includes(name) || name.startsWith(EXTRA)

/** Decodes a header value and rejects it if it is ambiguous. */
function readValue([name, value]: Line, areJoined: boolean): Result<string> {
  if (value === '') return malformed(`${shown(name)} is empty`)
  if (areJoined && value.includes(',')) {
    return malformed(`${shown(name)} is repeated, or has a comma: this runtime cannot tell the two apart`)
  }
  if (areJoined && !ASCII.test(value)) {
    return malformed(`${shown(name)} is not ASCII: its encoding is ambiguous in this runtime`)
  }
  const text = decodeUtf8Value(value)
  if (text === undefined) return malformed(`${shown(name)} is not valid UTF-8`)
  if (!isCleanName(text)) return malformed(`${shown(name)} has surrounding white space or control characters`)
  return ok(text)
}

function parseImpersonatedExtra({ lines }: HeaderLines): Result<Identity['extra']> {
  const extra = new Map<string, readonly string[]>()
  for (const [name, value] of lines) {
    if (!name.startsWith(EXTRA)) continue
    const key = decodeKey(name.slice(EXTRA.length))
    if (key === undefined) return malformed(`${shown(name)} has an empty or malformed key`)
    extra.set(key, [...(extra.get(key) ?? []), value])
  }
  return ok(extra)
}

/**
 * Decodes the percent-encoded key of an extra. Undefined if it is empty, unclean or has a broken escape, which upstream
 * keeps unchanged although it is ambiguous.
 */
function decodeKey(encoded: string): string | undefined {
  try {
    const key = decodeURIComponent(encoded)
    return key !== '' && isCleanName(key) ? key : undefined
  } catch {
    return undefined
  }
}

const shown = (name: string): string => cutBytes(name, MAX_SHOWN_BYTES)
