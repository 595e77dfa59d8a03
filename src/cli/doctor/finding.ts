/** The findings of the checks, and how they are formatted as a report. */

import { formatColumns } from '../../core/columns.ts'
import { cutBytes, visible } from '../../core/text.ts'

export type Check =
  | 'kubernetes'
  | 'authorization'
  | 'aggregation'
  | 'front-proxy'
  | 'installation'
  | 'network'
  | 'rights'
  | 'policies'
  | 'certificate'
  | 'pods'
  | 'ca-bundle'
  | 'api'
  | 'namespaces'
  | 'expiry'
  | 'overdue'
  | 'accounts'
  | 'helper'
  | 'logins'
  | 'operator'
  | 'account-sets'
  | 'definitions'
  | 'production'

export interface CheckResult {
  readonly level: 'ok' | 'warning' | 'error' | 'skipped'
  readonly object: string
  readonly problem: string
  /**
   * How to fix the problem: either one line for a shell, which starts with `kubectl` or `helm`, or instructions in
   * words.
   */
  readonly remedy: string
  /** The checks whose errors would explain this result. */
  readonly follows?: readonly Check[]
}

export interface Finding extends CheckResult {
  readonly check: Check
}

/** How long an operator, a rollout or Helm may take before it counts as stuck. */
export const PATIENCE_MS = 900_000

/** The length at which the object, the problem and the remedy are each cut. */
export const MAX_TEXT_BYTES = 2000

export const fine = (object: string): CheckResult => ({ level: 'ok', object, problem: '', remedy: '' })

const remark =
  (level: CheckResult['level']) =>
  (object: string, problem: string, remedy: string, follows: readonly Check[] = []): CheckResult => ({
    level,
    object,
    problem,
    remedy,
    follows,
  })

export const [error, warning, skipped] = [remark('error'), remark('warning'), remark('skipped')]

export const orOk = (object: string, remarks: readonly CheckResult[]): readonly CheckResult[] =>
  remarks.length > 0 ? remarks : [fine(object)]

/** Leaves only causes as errors, puts them first, and makes all text safe for a terminal. */
export function arrange(all: readonly Finding[]): readonly Finding[] {
  const findCause = ({ follows }: Finding, among: readonly Finding[]): Finding | undefined => {
    const cause = among.find(({ check }) => follows?.includes(check))
    return cause && (findCause(cause, among) ?? cause)
  }
  const errors = findFirstErrors(all)
  // Not every cluster enforces NetworkPolicies. One is an error only if nothing else explains a failure.
  const isBlocked = all.some(
    (each) => each.level === 'error' && each.follows?.includes('network') && !findCause(each, errors),
  )
  const findings = all.map(
    (each): Finding =>
      isBlocked && each.check === 'network' && each.level === 'warning' ? { ...each, level: 'error' } : each,
  )
  const causes = findFirstErrors(findings)
  const clean = (text: string) => cutBytes(visible(text), MAX_TEXT_BYTES)
  const arranged = findings.map((finding): Finding => {
    const cause = findCause(finding, causes)
    return {
      check: finding.check,
      level: cause ? 'warning' : finding.level,
      object: clean(finding.object),
      problem: clean(finding.problem),
      remedy: cause ? `first fix the error under "${cause.check}"` : clean(finding.remedy),
    }
  })
  // Each replica of a pod has the same problem.
  const distinct = [...new Map(arranged.map((each) => [JSON.stringify(each), each])).values()]
  return LEVELS.flatMap((level) => distinct.filter((each) => each.level === level))
}

/** The first error of each check. Only these can be named as a cause. */
function findFirstErrors(findings: readonly Finding[]): readonly Finding[] {
  const errors = findings.filter(({ level }) => level === 'error')
  return [...Map.groupBy(errors, ({ check }) => check).values()].flatMap(([first]) => first ?? [])
}

const LEVELS = ['error', 'warning', 'skipped', 'ok'] as const

export function formatTable(findings: readonly Finding[]): string {
  const heads = formatColumns(findings.map(({ level, check, object }) => [level, check, object])).split('\n')
  const blocks = findings.map(({ level, problem, remedy }, index) =>
    level === 'ok' ? heads[index] : `${heads[index]}\n  problem: ${problem}\n  remedy:  ${remedy}\n`,
  )
  const counts = LEVELS.map((level) => `${level}: ${findings.filter((each) => each.level === level).length}`)
  return `${blocks.join('\n').trimEnd()}\n\n${counts.join(', ')}`
}
