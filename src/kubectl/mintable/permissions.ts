/**
 * Asks Kubernetes which Credentials the caller may mint or revoke. Every authenticated user may review their own
 * permissions.
 */
import { isName } from '../../client/address.ts'
import { send } from '../../client/call.ts'
import type { Answer } from '../../client/client.ts'
import type { Fetch } from '../../core/deps.ts'
import { at, own, textsOf } from '../../core/json.ts'
import type { PluginVerb } from '../flags.ts'
import { BASE_URL } from '../kubectl.ts'

export interface Question {
  readonly verb: PluginVerb
  readonly group: string
  readonly namespace: string
}

export type Permissions =
  | { readonly to: 'all' }
  /**
   * Only these names are known to be allowed. `isComplete` is false if further names may be allowed, for example by an
   * authorizer besides RBAC.
   */
  | { readonly to: 'names'; readonly names: readonly string[]; readonly isComplete: boolean }
  /** The cluster does not answer the question. */
  | { readonly to: 'unknown' }

export async function askForPermissions(fetch: Fetch, question: Question): Promise<Permissions> {
  const answer = await review(fetch, 'SelfSubjectRulesReview', { namespace: question.namespace })
  if (!answer.ok) return { to: 'unknown' }

  const rules = [at(answer.value, 'status', 'resourceRules')].flat().filter((rule) => allows(rule, question))
  const namesOfRules = rules.map((rule) => textsOf(own(rule, 'resourceNames')))
  if (namesOfRules.some((names) => names.length === 0)) return { to: 'all' }

  // A webhook authorizer, as on EKS and GKE, cannot list its rules. It still answers a single question.
  const isComplete = at(answer.value, 'status', 'incomplete') !== true
  if (!isComplete && (await isAllowedAll(fetch, question))) return { to: 'all' }
  return { to: 'names', names: [...new Set(namesOfRules.flat())].filter(isName).sort(), isComplete }
}

/**
 * Whether a rule allows the verb on Credentials. As in RBAC, the wildcard can stand for a resource, but not for only
 * its subresource.
 */
function allows(rule: unknown, { verb, group }: Question): boolean {
  const has = (field: string, ...wanted: readonly string[]) =>
    textsOf(own(rule, field)).some((value) => value === '*' || wanted.includes(value))
  return (
    has('verbs', 'create') && has('apiGroups', group) && has('resources', `credentials/${verb}`, `*/${verb}`)
  )
}

async function isAllowedAll(fetch: Fetch, { verb, group, namespace }: Question): Promise<boolean> {
  const resourceAttributes = { verb: 'create', group, resource: 'credentials', subresource: verb, namespace }
  const answer = await review(fetch, 'SelfSubjectAccessReview', { resourceAttributes })
  return answer.ok && at(answer.value, 'status', 'allowed') === true
}

function review(fetch: Fetch, kind: string, spec: object): Promise<Answer<unknown>> {
  const apiVersion = 'authorization.k8s.io/v1'
  const url = `${BASE_URL}/apis/${apiVersion}/${kind.toLowerCase()}s`
  return send(fetch, undefined, { url, apiVersion, kind, body: { apiVersion, kind, spec } })
}
