/** Checks the admission policies that protect AccountSets from risky edits. */

import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import { type CheckResult, warning } from './finding.ts'
import { type Installation, restore } from './installation.ts'
import { findPolicyDefect } from './permissions.ts'

/** The policy that enforced the label `protected`. `kubectl apply` does not remove it during an upgrade. */
const FORMER_POLICY = 'mintonce-protected'

/** `report` sets the level of a missing protection. */
export async function checkProtection(
  reader: ClusterReader,
  installation: Installation | undefined,
  sets: readonly AccountSet[],
  report: typeof warning,
): Promise<readonly CheckResult[]> {
  if (!installation?.operator && sets.length === 0) return []
  const defect = await findPolicyDefect(reader, 'mintonce-risky-edits')
  // Until the current policy denies, the former one is the only protection.
  if (!defect) return findFormerPolicy(reader)
  const problem = `${defect.problem}, so an edit of an AccountSet can break its applications without a confirmation`
  const command = 'kubectl apply -f deploy/operator/risky-edits.yaml'
  const remedy = installation ? restore(installation, command) : command
  return [report('PolicyNotEnforced', defect.object, problem, remedy)]
}

async function findFormerPolicy(reader: ClusterReader): Promise<readonly CheckResult[]> {
  const policy = await reader.get(
    'admissionregistration.k8s.io/v1/validatingadmissionpolicies',
    FORMER_POLICY,
  )
  if (!policy) return []
  return [
    warning(
      'PolicyLeftOver',
      `validatingadmissionpolicy/${FORMER_POLICY}`,
      'is left over from an earlier version, and denies even confirmed edits of an AccountSet with the label credentials.cozystack.io/protected',
      `kubectl delete --ignore-not-found validatingadmissionpolicybinding,validatingadmissionpolicy ${FORMER_POLICY}`,
    ),
  ]
}
