/**
 * Handles *bypasses*: the objects through which PostgreSQL lets an access level exceed its limits, although it has only its
 * own privileges. The operator closes those that nobody but a team member can depend on, and reports the others.
 */
import type { Bypass } from '../../access.ts'
import type { DatabaseContext, Level } from '../database-context.ts'
import { type Granted, isBusy } from '../level-grants.ts'
import type { Inspected } from './finding.ts'
import { inspectPartitions } from './partitions.ts'
import { inspectRoutines } from './routines.ts'
import { inspectViews } from './views.ts'

export interface Bypasses {
  readonly reasons: readonly Bypass[]
  readonly warnings: readonly string[]
  /** Conditions on the relation `c`. If one holds, the relation would be a bypass, so the level is right to lack it. */
  readonly staysClosed: readonly string[]
  /** Another transaction held an object that the operator would have closed. */
  readonly isUnfinished: boolean
}

/** Call this after the grants, which can open a bypass. It writes nothing if there is nothing to close. */
export async function closeBypasses(
  context: DatabaseContext,
  level: Level,
  { sources }: Granted,
): Promise<Bypasses> {
  const all: Inspected[] = []
  // The marker role tells a hidden table from a new one, and records what the owner has accepted.
  if (context.catalog.roles.markerRole.marker !== undefined)
    for (const inspect of [inspectPartitions, inspectRoutines, inspectViews])
      all.push(await inspect(context, level, sources))
  const findings = all.flatMap(({ finding }) => finding ?? [])
  return {
    reasons: findings.map(({ reason }) => reason),
    warnings: [...findings.map(({ message }) => message), ...all.flatMap(({ notice }) => notice ?? [])],
    staysClosed: all.flatMap(({ staysClosed }) => staysClosed ?? []),
    isUnfinished: all.some(({ failures = [] }) => failures.some(isBusy)),
  }
}
