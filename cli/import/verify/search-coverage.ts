/** Reports the limits of the search: its kinds, missing permissions, and Secrets whose consumers it cannot see. */
import { fullName } from '../../../src/k8s/crds/login.ts'
import { listReferences } from '../cluster/inputs.ts'
import { SEARCHED_KINDS } from '../cluster/inventory.ts'
import { listOf } from '../wording.ts'
import type { Check } from './check.ts'
import type { OldSecret } from './old-secret-uses.ts'
import type { State } from './state.ts'

/** Reports what the search may have missed. Run it last, because the other checks can also lack a permission. */
export function checkSearch(state: State, oldSecrets: readonly OldSecret[]): Check {
  const warnings = describeUnmounted(state, oldSecrets)
  const denied = state.inventory.listDenied()
  const message = `A client may have been missed, because you may not ${listOf(denied)}. Run this command with more permissions.`
  return {
    title: `The search covers ${SEARCHED_KINDS.map(({ kind }) => `${kind}s`).join(', ')}, Helm hooks and Secrets. Check other kinds manually.`,
    subject: 'clients',
    findings: denied.length > 0 ? [{ id: 'incomplete-search:cluster', message }] : [],
    warnings,
  }
}

/**
 * Warns about Secrets with an old password that no workload mounts. Nothing shows whether such a Secret is in use, so
 * it does not stop `finish`.
 */
function describeUnmounted({ inventory, users }: State, oldSecrets: readonly OldSecret[]): readonly string[] {
  const references = [
    ...[...inventory.workloads, ...inventory.pastRuns].flatMap(listReferences),
    ...users.flatMap(({ passwordSources }) => passwordSources),
  ]
  const known = new Set(references.filter(({ kind }) => kind === 'Secret').map(fullName))
  return [...Map.groupBy(oldSecrets, fullName)]
    .filter(([name]) => !known.has(name))
    .map(
      ([name, own]) =>
        `The Secret ${name} has the old password of ${listOf(own.map(({ username }) => username))}, and no workload mounts it. If an operator or another program reads it, give that client its own credentials, because the revocation locks it out.`,
    )
}
