/**
 * Asks Kubernetes which Credentials the caller may mint or revoke. Every authenticated user may review their own
 * permissions.
 */

import { isName } from '../../../src/client/address.ts'
import { send } from '../../../src/client/call.ts'
import type { Answer } from '../../../src/client/client.ts'
import type { Exchange } from '../../../src/client/exchange.ts'
import { at, listAt } from '../../../src/core/json.ts'
import { matchesAction, namesInRule } from '../../shared/k8s/rbac.ts'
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

export async function askForPermissions(exchange: Exchange, question: Question): Promise<Permissions> {
  const answer = await review(exchange, 'SelfSubjectRulesReview', { namespace: question.namespace })
  if (!answer.ok) return { to: 'unknown' }

  const namesOfRules = listAt(answer.value, 'status', 'resourceRules')
    .filter((rule) => matchesAction(rule, toAction(question)))
    .map(namesInRule)
  if (namesOfRules.some((names) => names.length === 0)) return { to: 'all' }

  // A webhook authorizer, as on EKS and GKE, cannot list its rules. It still answers a single question.
  const isComplete = at(answer.value, 'status', 'incomplete') !== true
  if (!isComplete && (await isAllowedAll(exchange, question))) return { to: 'all' }
  return { to: 'names', names: [...new Set(namesOfRules.flat())].filter(isName).sort(), isComplete }
}

const toAction = ({ verb, group }: Question) => ({
  verb: 'create',
  group,
  resource: 'credentials',
  subresource: verb,
})

async function isAllowedAll(exchange: Exchange, question: Question): Promise<boolean> {
  const resourceAttributes = { ...toAction(question), namespace: question.namespace }
  const answer = await review(exchange, 'SelfSubjectAccessReview', { resourceAttributes })
  return answer.ok && at(answer.value, 'status', 'allowed') === true
}

function review(exchange: Exchange, kind: string, spec: object): Promise<Answer<unknown>> {
  const apiVersion = 'authorization.k8s.io/v1'
  const url = `${BASE_URL}/apis/${apiVersion}/${kind.toLowerCase()}s`
  return send(exchange, undefined, { url, apiVersion, kind, body: { apiVersion, kind, spec } })
}
