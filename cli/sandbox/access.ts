/**
 * Authentication and authorization in the sandbox: token reviews against the registered tokens, and RBAC from the
 * stored roles and bindings. The same RBAC answers access reviews and guards the sandbox's own API.
 */
import type { Access } from '../../src/core/failure.ts'
import { type Json, own, textAt, textsOf } from '../../src/core/json.ts'
import { isSubject, matchesAction, namesInRule } from '../shared/k8s/rbac.ts'
import { CLUSTER_ROLE_BINDINGS, CLUSTER_ROLES, ROLE_BINDINGS, ROLES } from './objects.ts'
import { badRequest, forbidden, invalid } from './status.ts'
import type { Store } from './store.ts'

export interface User {
  readonly username: string
  readonly groups: readonly string[]
  readonly uid?: string
}

export interface TokenUser extends User {
  readonly audiences: readonly string[]
}

export const ANONYMOUS: User = { username: 'system:anonymous', groups: ['system:unauthenticated'] }

/** The API server's `--api-audiences`. */
export const API_AUDIENCES = ['https://kubernetes.default.svc.cluster.local', 'api']

/** Returns the status of a TokenReview. */
export function reviewToken(tokens: ReadonlyMap<string, TokenUser>, spec: unknown): Json {
  const token = textAt(spec, 'token')
  if (!token) throw badRequest('token is required for TokenReview in authentication')
  const asked = textsOf(own(spec, 'audiences'))
  const wanted = asked.length > 0 ? asked : API_AUDIENCES
  // kube-apiserver reads a token with a leading space as no token, and so as the anonymous user.
  if (/^\s/.test(token)) return { authenticated: true, user: ANONYMOUS, audiences: wanted }
  const known = tokens.get(token)
  if (known === undefined) return { user: {}, error: 'invalid bearer token' }
  const audiences = wanted.filter((audience) => known.audiences.includes(audience))
  if (audiences.length === 0)
    return { user: {}, error: `the token is invalid for the target audiences ${wanted}` }
  const { username, uid, groups } = known
  return { authenticated: true, user: { username, uid, groups }, audiences }
}

/** Returns the status of a SubjectAccessReview. */
export function reviewAccess(store: Store, spec: unknown): Json {
  const user = { username: textAt(spec, 'user') ?? '', groups: textsOf(own(spec, 'groups')) }
  const access = own(spec, 'resourceAttributes')
  const missing = (field: string) => invalid('SubjectAccessReview', '', field, 'Required value')
  if (!access) throw missing('spec.resourceAttributes')
  if (user.username === '' && user.groups.length === 0) throw missing('spec.user')
  return { allowed: isAllowed(store, user, access) }
}

/** Throws a 403 unless RBAC allows the request. */
export function enforceRbac(store: Store, user: User, access: Access): void {
  if (isAllowed(store, user, access)) return
  const { verb, group, resource, subresource, namespace, name = '' } = access
  const what = subresource ? `${resource}/${subresource}` : resource
  const where = namespace ? `in the namespace "${namespace}"` : 'at the cluster scope'
  const why = `User "${user.username}" cannot ${verb} resource "${what}" in API group "${group}" ${where}`
  throw forbidden({ type: { group, plural: resource }, name }, why)
}

/**
 * Whether the stored roles and bindings allow the access. There are no default roles, and ClusterRoles are not
 * aggregated.
 */
function isAllowed(store: Store, user: User, access: Partial<Access>): boolean {
  if (user.groups.includes('system:masters')) return true
  if (access.resource === 'selfsubjectreviews') return user.groups.includes('system:authenticated')
  const bindings = [
    ...store.list(CLUSTER_ROLE_BINDINGS),
    ...(access.namespace ? store.list(ROLE_BINDINGS, access.namespace) : []),
  ]
  return bindings.some(({ subjects, roleRef, metadata: { namespace = '' } }) => {
    if (!itemsOf(subjects).some((subject) => isSubject(subject, user, namespace))) return false
    const type = own(roleRef, 'kind') === 'Role' ? ROLES : CLUSTER_ROLES
    const role = store.find(type, namespace, textAt(roleRef, 'name') ?? '')
    return itemsOf(role?.rules).some((rule) => permits(rule, access))
  })
}

const itemsOf = (value: unknown): readonly Json[] => (Array.isArray(value) ? value : [])

function permits(rule: Json, access: Partial<Access>): boolean {
  const names = namesInRule(rule)
  return matchesAction(rule, access) && (names.length === 0 || names.includes(access.name ?? ''))
}
