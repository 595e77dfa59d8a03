/** Checks the admission policy for protected AccountSets. The label that protects them has no effect without it. */

import { at } from '../../core/json.ts'
import { PROTECTED_LABEL } from '../../core/labels.ts'
import type { AccountSet } from '../../k8s/crds/account-set.ts'
import type { ClusterReader } from '../shared/cluster/reader.ts'
import type { CheckResult, warning } from './finding.ts'
import { type Installation, restore } from './installation.ts'
import { findPolicyDefect } from './permissions.ts'

export async function checkProtection(
  reader: ClusterReader,
  installation: Installation | undefined,
  sets: readonly AccountSet[],
  report: typeof warning,
): Promise<readonly CheckResult[]> {
  if (!sets.some(({ metadata }) => at(metadata, 'labels', PROTECTED_LABEL) === 'true')) return []
  const defect = await findPolicyDefect(reader, 'mintonce-protected')
  if (!defect) return []
  const problem = `${defect.problem}, so the label ${PROTECTED_LABEL} does not protect any AccountSet`
  const command = 'kubectl apply -f deploy/operator/risky-edits.yaml'
  return [
    report(
      'PolicyNotEnforced',
      defect.object,
      problem,
      installation ? restore(installation, command) : command,
    ),
  ]
}
