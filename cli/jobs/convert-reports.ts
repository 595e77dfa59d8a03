/**
 * Turns the result of `mintonce convert hook` or `mintonce convert job` into the report that `convert-output.ts`
 * prints. Only a dry run has table rows, which list the planned changes.
 */
import { countOf } from '../../src/core/text.ts'
import { countAccounts } from '../conversion/convert-release.ts'
import type { HookResult } from '../conversion/hook.ts'
import type { JobResult } from '../conversion/job.ts'
import type { JobReport } from '../conversion/job-release.ts'
import { type Findings, type ReleaseReport, type RunOptions, skipsOf } from '../conversion/run.ts'
import { hintOf, NOT_ROTATED_HINT, quoteAll, quoteName, type Skip } from '../conversion/skip-causes.ts'
import type { ConvertReport } from './convert-output.ts'

const DRY_RUN = ' (dry run: nothing was written)'

const WOULD_BE = {
  converted: 'created with the value of the existing password',
  replaced: 'given the value of the existing password',
  unchanged: 'left alone',
} as const

export function hookReport({ is, releases, total }: HookResult, { dryRun }: RunOptions): ConvertReport {
  const sum = sumOver(releases)
  const plan = releases.flatMap(({ namespace, release, accounts }) =>
    accounts.map(({ username, secret, result }) => [namespace, release, username, secret, WOULD_BE[result]]),
  )
  return {
    json: { part: 'hook', is, dryRun, total, releases: releases.map(withHints) },
    rows: dryRun && plan.length > 0 ? [['NAMESPACE', 'RELEASE', 'USER', 'SECRET', 'WOULD BE'], ...plan] : [],
    notes: releases.flatMap(notesOf),
    skipped: skipsOf(releases),
    summary: [
      [releases.length, `releases of the kinds to convert${dryRun ? DRY_RUN : ''}`],
      [sum((each) => countAccounts(each, 'converted')), 'accounts whose existing password was converted'],
      [sum((each) => countAccounts(each, 'replaced')), 'random seeds replaced by the existing password'],
      [sum((each) => countAccounts(each, 'unchanged')), 'existing account Secrets left alone'],
      [sum(({ isDone }) => isDone), 'releases that the job had already finished'],
      [sum(({ skips }) => skips.length > 0), 'releases left out, fully or partly'],
    ],
  }
}

export function jobReport(result: JobResult, { dryRun, namespace }: RunOptions): ConvertReport {
  const { releases, doneBefore, elsewhere, skipped } = result
  const sum = sumOver(releases)
  const plan = releases.flatMap(plannedRow)
  const done = sum(({ isGone, skips }) => !isGone && skips.length === 0)
  const summary: [number, string][] = [
    [releases.length, `recorded releases that were looked at${dryRun ? DRY_RUN : ''}`],
    [doneBefore, 'recorded releases that were done before'],
    [done, `releases that ${dryRun ? 'would be' : 'are'} done now`],
    [sum(({ isGone }) => isGone), 'releases that do not exist any more'],
    [sum((each) => countAccounts(each, 'converted', 'replaced')), 'account Secrets that were still missing'],
    [sum(({ passwords }) => passwords), 'passwords taken out of the values of releases'],
    [sum(({ keys }) => keys.length), 'tenant passwords deleted from the old Secrets'],
    [sum(({ deletedSecrets }) => deletedSecrets.length), 'of these Secrets deleted as a whole'],
    [sum(({ rotated }) => rotated.length), 'passwords of the platform rotated'],
    [sum(({ notRotated }) => notRotated.length), 'platform passwords that mintonce cannot rotate'],
    [sum(({ skips }) => skips.length > 0), 'releases left out, fully or partly'],
  ]
  if (namespace !== undefined) {
    summary.push([elsewhere, 'other recorded releases that are not done, and were not looked at'])
  }
  return {
    json: {
      part: 'job',
      dryRun,
      ...result,
      releases: releases.map(withHints),
      skipped: skipped.map(withHint),
    },
    rows: dryRun && plan.length > 0 ? [['NAMESPACE', 'RELEASE', 'CHART', 'WOULD'], ...plan] : [],
    notes: releases.flatMap(notesOf),
    skipped,
    summary,
  }
}

function plannedRow(report: JobReport): readonly (readonly string[])[] {
  const { namespace, release, chartVersion, passwords, keys, deletedSecrets, rotated } = report
  const written = countAccounts(report, 'converted', 'replaced')
  const steps: string[] = []
  if (written > 0) steps.push(`write ${countOf(written, 'account Secret')}`)
  if (passwords > 0) steps.push(`take ${countOf(passwords, 'password')} out of the values`)
  if (deletedSecrets.length > 1) steps.push(`delete the Secrets ${quoteAll(deletedSecrets)}`)
  else if (deletedSecrets.length === 1) steps.push('delete the Secret with the passwords')
  else if (keys.length > 0) steps.push(`delete the keys ${quoteAll(keys)} of the Secret with the passwords`)
  if (rotated.length > 0) steps.push(`rotate ${rotated.join(', ')}`)
  return steps.length === 0 ? [] : [[namespace, release, chartVersion, steps.join('; ')]]
}

function notesOf({ namespace, release, notes, notRotated = [] }: Findings): readonly string[] {
  const manual = notRotated.map((username) => `NotRotated: user ${quoteName(username)}: ${NOT_ROTATED_HINT}`)
  return [...notes, ...manual].map((note) => `${namespace}/${release}: ${note}`)
}

const withHint = (skip: Skip) => ({ ...skip, hint: hintOf(skip.cause) })
const withHints = (report: ReleaseReport) => ({ ...report, skips: report.skips.map(withHint) })

/** Returns a function that sums an amount over the items. `true` counts as one. */
const sumOver =
  <T>(items: readonly T[]) =>
  (amount: (item: T) => number | boolean): number =>
    items.reduce((total, item) => total + Number(amount(item)), 0)
