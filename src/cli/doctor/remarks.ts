/** Turns the messages of `check` into remarks. */

import { shellWord } from '../../core/text.ts'
import type { Outcome } from '../check/outcome.ts'
import { type CheckResult, error, warning } from './finding.ts'

interface Named {
  readonly name: string
  readonly namespace?: string | undefined
}

const ADVICE =
  /^(.+): ((?:add|choose|correct|declare|delete|give|make|mint|mount|name|remove|revoke|run|set|use)\b.*)$/

/** Converts a message of `check` to a result, with the advice at the end of the message as the remedy. */
export function toRemark(
  level: typeof error,
  kind: string,
  { name, namespace }: Named,
  text: string,
): CheckResult {
  const object = `${kind}/${name} in ${namespace}`
  const label = /the label ([\w./-]+): "true"$/.exec(text)?.[1]
  if (label && kind === 'secret')
    return level(
      object,
      text,
      `kubectl -n ${namespace} label secret ${shellWord(name)} ${label}=true --overwrite # and in its manifest`,
    )
  const [, problem = text, advice] = ADVICE.exec(text) ?? []
  return level(
    object,
    problem,
    advice ??
      "correct the manifest, and apply it again; a Secret's name or type changes only with a new Secret",
  )
}

export const toRemarks = (
  kind: string,
  object: Named,
  { problems, warnings }: Outcome,
): readonly CheckResult[] => [
  ...problems.map((text) => toRemark(error, kind, object, text)),
  ...warnings.map((text) => toRemark(warning, kind, object, text)),
]
