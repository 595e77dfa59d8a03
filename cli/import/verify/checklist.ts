/** What `verify` and `finish` print. */

import type { ExplainedError } from '../../../controllers/core/message.ts'
import { nameOf } from '../../../controllers/databases/errors.ts'
import { andMore } from '../../../src/core/lists.ts'
import { ImportError } from '../findings.ts'
import { pathIn } from '../output/commands.ts'
import { wrap } from '../output/layout.ts'
import { distinct, listOf, oneLine } from '../wording.ts'
import type { Assessment } from './assess.ts'
import type { Check, VerifyFinding } from './check.ts'
import type { State } from './state.ts'

const MAX_FINDINGS_PER_CHECK = 25
const LABEL_WIDTH = 12

const line = (label: string, text: string): readonly string[] => wrap(`  ${label}`.padEnd(LABEL_WIDTH), text)

const lines = (label: string, texts: readonly string[]): readonly string[] =>
  distinct(texts).flatMap((text) => line(label, text))

export function describeChecks(
  { server, set }: State,
  { checks }: Assessment,
  accepted: readonly string[],
  notes: readonly string[] = [],
): readonly string[] {
  function describeFinding({ id, message, command }: VerifyFinding, { subject }: Check): readonly string[] {
    const label = subject === 'credentials' ? 'FAILED' : 'to do'
    const remedy = command === undefined ? [] : [`${' '.repeat(LABEL_WIDTH)}Run: ${oneLine(command)}`]
    return [...line(accepted.includes(id) ? 'accepted' : label, `${message} [${id}]`), ...remedy]
  }
  function describeCheck(check: Check): readonly string[] {
    const { title, findings, isSkipped } = check
    const hidden = findings.length - MAX_FINDINGS_PER_CHECK
    return [
      ...(isSkipped || findings.length === 0 ? line(isSkipped ? 'skipped' : 'ok', title) : []),
      ...findings.slice(0, MAX_FINDINGS_PER_CHECK).flatMap((finding) => describeFinding(finding, check)),
      ...(hidden > 0 ? line('', andMore(hidden)) : []),
    ]
  }
  const ids = checks.flatMap(({ findings }) => findings).map(({ id }) => id)
  const unused = accepted.filter((id) => !ids.includes(id)).map((id) => `--accept ${id} matches no finding.`)
  const skipped = checks.flatMap((check) => check.skipped ?? [])
  const warnings = checks.flatMap((check) => check.warnings ?? [])
  const { namespace, name } = set.metadata
  return [
    oneLine(`${server.found.version} at ${nameOf(server.endpoint)}, AccountSet ${namespace}/${name}`),
    '',
    ...checks.flatMap(describeCheck),
    ...lines('skipped', skipped),
    ...lines('note', [...notes, ...unused]),
    ...lines('WARNING', warnings),
    '',
  ]
}

export const WAIVER = 'To waive a finding, give its id, shown in brackets, in --accept.'

/** Empty unless a client still depends on a password that is already revoked. */
export function describeLockouts(
  { plan }: State,
  { lockouts }: Assessment,
  folder: string,
): readonly string[] {
  if (lockouts.length === 0) return []
  const usernames = listOf(distinct(lockouts.flatMap(({ username }) => username ?? [])))
  const upgrade =
    plan.helmRevisions.length > 0
      ? `if a Helm upgrade or rollback has dropped the change, repeat the upgrade as ${pathIn(folder, 'README.md')} describes. Otherwise `
      : ''
  return wrap(
    '',
    `The old password of ${usernames} is revoked, and the clients above that still use it cannot log in. Next step: ${upgrade}make each read the username and password from the Secret of a Login, or add an entry for it to ${pathIn(folder, 'accountset.yaml')} and mint its own password.`,
  )
}

/** Adds the advice to run the command again. `verify`, `prepare` and `finish` are all safe to repeat. */
export const withRetry = (cause: string): string =>
  `${cause.replace(/\.$/, '')}. Resolve that, and run this command again`

/**
 * Returns the message for an error that stops the command. One from the cluster or the server may have only a cause, so
 * it gets advice.
 */
export const describeStop = (error: ExplainedError): string =>
  error instanceof ImportError ? error.message : withRetry(error.message)
