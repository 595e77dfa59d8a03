/** How `check` and `doctor` grow with their input. Both sides run in this process, so that Node's start hides nothing. */
import { stringify } from 'yaml'
import { examine } from '../../src/cli/doctor/doctor.ts'
import { serveLists } from '../../test/support/in-memory/listed-cluster.ts'
import type { Anything } from '../../test/support/kube.ts'
import { check as runCheck } from '../../test/support/processes/check.ts'
import { asLive, bystanders, LAYOUTS } from '../../test/support/samples/applications.ts'
import type { Figure } from '../figures.ts'
import { inPairs, type Row, timed } from '../measure.ts'

/** Prepares an input of some size, and returns the work to time. */
type Prepare = (count: number) => () => Promise<void>

function prepareCheck(objects: readonly Anything[]) {
  const text = objects.map((object) => stringify(object, { aliasDuplicateObjects: false })).join('---\n')
  return async () => {
    const { code, stderr } = await runCheck([text])
    if (code !== 0) throw new Error(stderr)
  }
}

function prepareDoctor(objects: readonly Anything[]) {
  const send = serveLists(objects.map(asLive))
  return async () => {
    const findings = (await examine(send, undefined)).filter(({ check }) =>
      ['accounts', 'logins'].includes(check),
    )
    if (findings.length !== 2 || findings.some(({ level }) => level !== 'ok'))
      throw new Error(JSON.stringify(findings[0]))
  }
}

const CASES: readonly (readonly [what: string, prepare: Prepare])[] = [
  ...Object.entries(LAYOUTS).map(
    ([layout, make]) =>
      [`\`check\` of 1,000 applications ${layout}`, (count: number) => prepareCheck(make(count))] as const,
  ),
  [
    '`doctor` of 1,000 applications in one Cluster, beside 5,000 Deployments and pods',
    (count) => prepareDoctor([...LAYOUTS['in one Cluster'](count), ...bystanders(5 * count, 'shop')]),
  ],
  [
    '`doctor` of 1,000 applications in many namespaces',
    (count) => prepareDoctor(LAYOUTS['in many namespaces'](count)),
  ],
]

export const check: Row = async (bench) => {
  const count = bench.isQuick ? 1 : 100
  const figures: Figure[] = []
  for (const [what, prepare] of CASES) {
    const [large, small] = [prepare(10 * count), prepare(count)]
    // Ten small runs make as much garbage as a large one, and are as likely to be disturbed.
    async function tenSmall(): Promise<void> {
      for (let run = 0; run < 10; run += 1) await small()
    }
    const sides = { ours: () => timed(large), baseline: async () => (await timed(tenSmall)) / 10 }
    figures.push({ what, against: 'a tenth', goal: 12, ...(await inPairs(bench, { rounds: 5 }, sides)) })
  }
  return figures
}
