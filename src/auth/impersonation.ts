import type { Access } from '../core/failure.ts'
import type { HeaderLines } from '../core/headers.ts'
import { ok, type Result } from '../core/result.ts'
import type { CallOptions } from '../k8s/kube.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
import type { Caller } from './authenticator.ts'
import { withAuthenticated } from './identity.ts'
import { type Wanted, wantedBy } from './impersonation-headers.ts'

/** Fails with `forbidden` unless access is allowed. */
type Authorize = (caller: Caller, access: Access, options: CallOptions) => Promise<Result<undefined>>

interface ServiceAccount {
  readonly namespace: string
  readonly name: string
}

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
  options: CallOptions = {},
): Promise<Result<Caller>> {
  const wanted = wantedBy(headers)
  if (!wanted.ok) return wanted
  if (wanted.value === undefined) return ok(caller)
  const reviews = accessesOf(wanted.value).map((access) => authorize(caller, access, options))
  const refused = (await Promise.all(reviews)).find((reviewed) => !reviewed.ok)
  return refused ?? ok(callerAs(wanted.value, caller))
}

/** In upstream's order, so that a refusal names the same value. */
function accessesOf({ username, uid, groups, extra }: Wanted): readonly Access[] {
  return [
    userAccess(username),
    ...(uid === undefined ? [] : [authenticationAccess('uids', uid)]),
    ...groups.map((name) => coreAccess('groups', name)),
    ...[...extra].flatMap(([key, values]) =>
      values.map((value) => ({ ...authenticationAccess('userextras', value), subresource: key })),
    ),
  ]
}

function userAccess(username: string): Access {
  const account = serviceAccountOf(username)
  if (account === undefined) return coreAccess('users', username)
  return { ...coreAccess('serviceaccounts', account.name), namespace: account.namespace }
}

const coreAccess = (resource: string, name: string): Access => ({
  verb: 'impersonate',
  group: '',
  version: 'v1',
  resource,
  name,
})

const authenticationAccess = (resource: string, name: string): Access => ({
  ...coreAccess(resource, name),
  group: 'authentication.k8s.io',
})

/** Undefined unless namespace and name are valid (`k8s.io/apiserver/pkg/authentication/serviceaccount`). */
function serviceAccountOf(username: string): ServiceAccount | undefined {
  const [, namespace = '', name = ''] = SERVICE_ACCOUNT.exec(username) ?? []
  return isDnsLabel(namespace) && isDnsSubdomain(name) ? { namespace, name } : undefined
}

/** Keeps only the real caller's name, for the record. */
function callerAs({ username, uid, groups, extra }: Wanted, caller: Caller): Caller {
  const account = groups.length === 0 ? serviceAccountOf(username) : undefined
  const own = account === undefined ? groups : groupsOf(account)
  return {
    username,
    uid,
    groups: withAuthenticated(own),
    extra: Object.fromEntries(extra),
    impersonator: caller.username,
  }
}

/** A ServiceAccount's default groups, used when the request names none. */
const groupsOf = ({ namespace }: ServiceAccount): readonly string[] => [
  'system:serviceaccounts',
  `system:serviceaccounts:${namespace}`,
]
