/** What `verify` and `finish` print. */

import { andMore } from '../../../core/lists.ts'
import { nameOf } from '../../../databases/errors.ts'
import { wrap } from '../output/layout.ts'
import { distinct, oneLine } from '../wording.ts'
import type { Assessment } from './assess.ts'
import type { Check, Finding } from './check.ts'
import type { State } from './state.ts'

const MAX_FINDINGS_PER_CHECK = 25
const LABEL_WIDTH = 12

const line = (label: string, text: string): readonly string[] => wrap(`  ${label}`.padEnd(LABEL_WIDTH), text)

export function describeChecks(
  { server, set }: State,
  { checks }: Assessment,
  accepted: readonly string[],
): readonly string[] {
  function describeFinding({ id, message, command }: Finding, { subject }: Check): readonly string[] {
    const label = subject === 'credentials' ? 'FAILED' : 'to do'
    const remedy = command === undefined ? [] : [`${' '.repeat(LABEL_WIDTH)}Run: ${oneLine(command)}`]
    return [...line(accepted.includes(id) ? 'accepted' : label, `${message} [${id}]`), ...remedy]
  }
  function describeCheck(check: Check): readonly string[] {
    const { title, findings } = check
    const hidden = findings.length - MAX_FINDINGS_PER_CHECK
    return [
      ...(findings.length === 0 ? line('ok', title) : []),
      ...findings.slice(0, MAX_FINDINGS_PER_CHECK).flatMap((finding) => describeFinding(finding, check)),
      ...(hidden > 0 ? line('', andMore(hidden)) : []),
    ]
  }
  const ids = checks.flatMap(({ findings }) => findings).map(({ id }) => id)
  const unused = accepted.filter((id) => !ids.includes(id)).map((id) => `--accept ${id} matches no finding.`)
  const { namespace, name } = set.metadata
  return [
    oneLine(`${server.found.version} at ${nameOf(server.endpoint)}, AccountSet ${namespace}/${name}`),
    '',
    ...checks.flatMap(describeCheck),
    ...distinct([...checks.flatMap(({ notes = [] }) => notes), ...unused]).flatMap((note) =>
      line('note', note),
    ),
    '',
  ]
}

export const WAIVER = 'To waive a finding, give its id, shown in brackets, in --accept.'
