/** Evaluates the rules of roles and the subjects of bindings as the RBAC authorizer of Kubernetes does. */
import type { Access } from '../../../src/core/failure.ts'
import { own, textAt, textsOf } from '../../../src/core/json.ts'

const SERVICE_ACCOUNT = /^system:serviceaccount:([^:]+):[^:]+$/

/**
 * Whether a rule allows an action on at least some objects. The wildcard can stand for a resource, but not for only its
 * subresource.
 */
export function matchesAction(
  rule: unknown,
  { verb, group, resource, subresource }: Partial<Access>,
): boolean {
  const has = (field: string, value = '') =>
    textsOf(own(rule, field)).some((each) => each === '*' || each === value)
  if (!has('verbs', verb) || !has('apiGroups', group)) return false
  if (!subresource) return has('resources', resource)
  return has('resources', `${resource}/${subresource}`) || has('resources', `*/${subresource}`)
}

/** The objects that a rule is limited to. Empty if it applies to all. */
export const namesInRule = (rule: unknown): readonly string[] => textsOf(own(rule, 'resourceNames'))

/** The groups that every caller with this username has. An identity provider or a certificate can add others. */
export function impliedGroups(username: string): readonly string[] {
  const namespace = SERVICE_ACCOUNT.exec(username)?.[1]
  const ofServiceAccount = namespace ? ['system:serviceaccounts', `system:serviceaccounts:${namespace}`] : []
  return ['system:authenticated', ...ofServiceAccount]
}

export const toServiceAccountUser = (namespace: string, name: string): string =>
  `system:serviceaccount:${namespace}:${name}`

/** Whether a subject stands for a user. A ServiceAccount without a namespace is in that of its binding. */
export function isSubject(
  subject: unknown,
  { username, groups }: { readonly username: string; readonly groups: readonly string[] },
  bindingNamespace: string,
): boolean {
  const [kind, name = '', namespace] = ['kind', 'name', 'namespace'].map((key) => textAt(subject, key))
  if (kind === 'Group') return groups.includes(name)
  if (kind === 'User') return username === name
  return kind === 'ServiceAccount' && username === toServiceAccountUser(namespace || bindingNamespace, name)
}
