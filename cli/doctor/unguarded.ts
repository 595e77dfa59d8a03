/**
 * Finds the mintonce ServiceAccounts that the admission policies miss. The policies name them inside an expression.
 * Setting `namespace:` in kustomize moves a ServiceAccount and its permissions, but does not update the expression.
 */
import type { V1ValidatingAdmissionPolicy } from '@kubernetes/client-node'
import { shellQuote } from '../../src/core/text.ts'
import { fullName, type Name } from '../../src/k8s/crds/login.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, error } from './finding.ts'

const SERVICE_ACCOUNT = /system:serviceaccount:([-a-z0-9]+):([-a-z0-9.]+)/g

/**
 * Reports the policies that name a mintonce ServiceAccount only in another namespace. It takes no installation, because
 * `doctor` finds one only in the shipped namespace.
 */
export async function findUnguardedServiceAccounts(reader: ClusterReader): Promise<readonly CheckResult[]> {
  const ours = await reader.collect(
    'v1/serviceaccounts',
    undefined,
    { labelSelector: 'app.kubernetes.io/name=mintonce' },
    ({ metadata }) => ({ namespace: metadata?.namespace ?? '', name: metadata?.name ?? '' }),
  )
  if (ours.length === 0) return []
  const policies = await reader.list('admissionregistration.k8s.io/v1/validatingadmissionpolicies', undefined)
  return policies
    .filter(({ metadata }) => metadata?.name?.startsWith('mintonce-'))
    .flatMap((policy) => checkPolicy(policy, ours))
}

function checkPolicy({ metadata, spec }: V1ValidatingAdmissionPolicy, ours: readonly Name[]) {
  return (spec?.matchConditions ?? []).flatMap(({ expression }, index) => {
    const missed = findMissed(expression, ours)
    if (missed.length === 0) return []
    const names = missed.map(fullName).join(' and ')
    const problem = `does not guard the ServiceAccount ${names}, because it names another namespace, so only RBAC limits what mintonce may do`
    // The old name stays, because that ServiceAccount may still be in use.
    const value = [expression, ...missed.map(toCondition)].join(' || ')
    const patch = JSON.stringify([
      { op: 'replace', path: `/spec/matchConditions/${index}/expression`, value },
    ])
    const object = `validatingadmissionpolicy/${metadata?.name}`
    const remedy = `kubectl patch ${object} --type=json -p ${shellQuote(patch)} # and in your overlay, whose "namespace:" does not change a policy`
    return [error('ServiceAccountUnguarded', object, problem, remedy)]
  })
}

/** Those of our ServiceAccounts whose name the expression has, but only with another namespace. */
function findMissed(expression: string, ours: readonly Name[]): readonly Name[] {
  const named = [...expression.matchAll(SERVICE_ACCOUNT)].map(([, namespace, name]) => ({ namespace, name }))
  return ours.filter(({ namespace, name }) => {
    const namesakes = named.filter((each) => each.name === name)
    return namesakes.length > 0 && namesakes.every((each) => each.namespace !== namespace)
  })
}

const toCondition = ({ namespace, name }: Name): string =>
  `request.userInfo.username == 'system:serviceaccount:${namespace}:${name}'`
