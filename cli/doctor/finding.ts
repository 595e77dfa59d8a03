/** The findings of the checks, and how they are formatted as a report. */

import type { Finding } from '../../src/core/finding.ts'
import { cutBytes, visible } from '../../src/core/text.ts'
import { formatColumns } from '../shared/columns.ts'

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

type Level = 'ok' | 'warning' | 'error' | 'skipped'

/** A finding about an object in the cluster. */
export interface CheckResult extends Finding {
  readonly level: Level
  readonly object: string
  /**
   * How to fix the problem: either one line for a shell, which starts with `kubectl` or `helm`, or instructions in
   * words.
   */
  readonly remedy: string
  /** The checks whose errors would explain this result. */
  readonly follows?: readonly Check[]
}

export interface ResultOfCheck extends CheckResult {
  readonly check: Check
}

/** A finding as the report shows it. These are the documented fields of the JSON output. */
export interface ReportedFinding {
  readonly check: Check
  readonly level: Level
  readonly object: string
  readonly reason: string
  readonly problem: string
  readonly remedy: string
}

/** How long an operator, a rollout or Helm may take before it counts as stuck. */
export const PATIENCE_MS = 900_000

/** The length at which the object, the problem and the remedy are each cut. */
export const MAX_TEXT_BYTES = 2000

export const fine = (object: string): CheckResult => ({
  level: 'ok',
  object,
  reason: '',
  message: '',
  remedy: '',
})

const atLevel =
  (level: Level) =>
  (
    reason: string,
    object: string,
    message: string,
    remedy: string,
    follows: readonly Check[] = [],
  ): CheckResult => ({
    level,
    object,
    reason,
    message,
    remedy,
    follows,
  })

export const [error, warning, skipped] = [atLevel('error'), atLevel('warning'), atLevel('skipped')]

/** Reports a check that the user may not run. `permission` is that of a `ReadError`. */
export function skipForbidden(permission: string): CheckResult {
  const narrow = /^list .* in the cluster$/.test(permission) ? ', or name a namespace with -n' : ''
  const remedy = `ask for that permission${narrow}`
  return {
    ...skipped('Forbidden', 'your permissions', `you may not ${permission}`, remedy),
    subject: permission,
  }
}

export const orOk = (object: string, remarks: readonly CheckResult[]): readonly CheckResult[] =>
  remarks.length > 0 ? remarks : [fine(object)]

/** The reasons for skipping a check that count as errors with `--production`. */
const KEPT_FROM_CHECKING = ['Forbidden', 'StatusMissing']

/** Leaves only causes as errors, puts them first, and makes all text safe for a terminal. */
export function arrange(
  all: readonly ResultOfCheck[],
  { isProduction = false } = {},
): readonly ReportedFinding[] {
  const findCause = (
    { follows }: ResultOfCheck,
    among: readonly ResultOfCheck[],
  ): ResultOfCheck | undefined => {
    const cause = among.find(({ check }) => follows?.includes(check))
    return cause && (findCause(cause, among) ?? cause)
  }
  const errors = findFirstErrors(all)
  // Not every cluster enforces NetworkPolicies. One is an error only if nothing else explains a failure.
  const isBlocked = all.some(
    (each) => each.level === 'error' && each.follows?.includes('network') && !findCause(each, errors),
  )
  const findings = all.map(
    (each): ResultOfCheck =>
      isBlocked && each.check === 'network' && each.level === 'warning' ? { ...each, level: 'error' } : each,
  )
  const causes = findFirstErrors(findings)
  const clean = (text: string) => cutBytes(visible(text), MAX_TEXT_BYTES)
  const arranged = findings.map((finding): ReportedFinding => {
    const cause = findCause(finding, causes)
    // A skipped check explains no other finding, so it becomes an error only after the causes are known.
    const isUnchecked = isProduction && KEPT_FROM_CHECKING.includes(finding.reason)
    return {
      check: finding.check,
      level: cause ? 'warning' : isUnchecked ? 'error' : finding.level,
      object: clean(finding.object),
      reason: clean(finding.reason),
      problem: clean(finding.message),
      remedy: cause ? `first fix the error under "${cause.check}"` : clean(finding.remedy),
    }
  })
  // Each replica of a pod has the same problem.
  const distinct = [...new Map(arranged.map((each) => [JSON.stringify(each), each])).values()]
  return LEVELS.flatMap((level) => distinct.filter((each) => each.level === level))
}

/** The first error of each check. Only these can be named as a cause. */
function findFirstErrors(findings: readonly ResultOfCheck[]): readonly ResultOfCheck[] {
  const errors = findings.filter(({ level }) => level === 'error')
  return [...Map.groupBy(errors, ({ check }) => check).values()].flatMap(([first]) => first ?? [])
}

const LEVELS = ['error', 'warning', 'skipped', 'ok'] as const

export function formatTable(findings: readonly ReportedFinding[]): string {
  const heads = formatColumns(findings.map(({ level, check, object }) => [level, check, object])).split('\n')
  const blocks = findings.map(({ level, problem, remedy }, index) =>
    level === 'ok' ? heads[index] : `${heads[index]}\n  problem: ${problem}\n  remedy:  ${remedy}\n`,
  )
  const counts = LEVELS.map((level) => `${level}: ${findings.filter((each) => each.level === level).length}`)
  return `${blocks.join('\n').trimEnd()}\n\n${counts.join(', ')}`
}
