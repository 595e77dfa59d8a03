/** Adds the findings of `check` to the report. */

import type { Finding } from '../../src/core/finding.ts'
import { shellWord } from '../../src/core/text.ts'
import type { Outcome } from '../check/outcome.ts'
import type { CheckResult } from './finding.ts'

interface Named {
  readonly name: string
  readonly namespace?: string | undefined
}

export function toResults(
  kind: string,
  named: Named,
  { problems, warnings }: Outcome,
): readonly CheckResult[] {
  const atLevel =
    (level: CheckResult['level']) =>
    (found: Finding): CheckResult => ({
      ...found,
      level,
      object: `${kind}/${named.name} in ${named.namespace}`,
      remedy: chooseRemedy(kind, named, found),
    })
  return [...problems.map(atLevel('error')), ...warnings.map(atLevel('warning'))]
}

function chooseRemedy(kind: string, { name, namespace }: Named, { reason, remedy, label }: Finding): string {
  if (label)
    return `kubectl -n ${namespace} label ${kind} ${shellWord(name)} ${label}=true --overwrite # and in its manifest`
  if (remedy) return remedy
  const caveat = reason === 'NotDeclared' ? "; a Secret's name or type changes only with a new Secret" : ''
  return `correct the manifest, and apply it again${caveat}`
}
