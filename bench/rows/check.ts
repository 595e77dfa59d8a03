/** How the CPU time of `check` and `doctor` grows with their input. They run in this process, so that Node's start hides nothing. */
import { stringify } from 'yaml'
import { examine } from '../../cli/doctor/doctor.ts'
import { serveLists } from '../../test/support/in-memory/listed-cluster.ts'
import type { Anything } from '../../test/support/kube.ts'
import { checkObjects, check as checkTexts } from '../../test/support/processes/check.ts'
import { asLive, bystanders, LAYOUTS } from '../../test/support/samples/applications.ts'
import type { Figure } from '../figures.ts'
import { inPairs, type Row } from '../measure.ts'

type Work = () => Promise<void>

/** `prepare` makes an input with this many applications, and returns the work to measure. */
type Case = readonly [what: string, prepare: (count: number) => Work]

const succeeding =
  (run: () => ReturnType<typeof checkObjects>): Work =>
  async () => {
    const { code, stderr } = await run()
    if (code !== 0) throw new Error(stderr)
  }

const prepareCheck = (objects: readonly Anything[]): Work => succeeding(() => checkObjects(objects))

function prepareYaml(objects: readonly Anything[]): Work {
  const text = objects.map((object) => stringify(object, { aliasDuplicateObjects: false })).join('---\n')
  return succeeding(() => checkTexts([text]))
}

function prepareDoctor(objects: readonly Anything[]): Work {
  const fetch = serveLists(objects.map(asLive))
  return async () => {
    const findings = await examine(fetch, undefined)
    const ours = findings.filter(({ check }) => check === 'accounts' || check === 'logins')
    if (ours.length !== 2 || ours.some(({ level }) => level !== 'ok'))
      throw new Error(JSON.stringify(ours[0]))
  }
}

const CASES: readonly Case[] = [
  [
    '`check` of 1,000 applications in one namespace',
    (count) => prepareYaml(LAYOUTS['in one namespace'](count)),
  ],
  ...Object.entries(LAYOUTS).map(
    ([layout, make]): Case => [`part: without parsing YAML, ${layout}`, (count) => prepareCheck(make(count))],
  ),
  [
    '`doctor` of 1,000 applications in one Cluster, beside 5,000 Deployments and 5,000 pods',
    (count) => prepareDoctor([...LAYOUTS['in one Cluster'](count), ...bystanders(5 * count, 'shop')]),
  ],
  [
    '`doctor` of 1,000 applications in many namespaces',
    (count) => prepareDoctor(LAYOUTS['in many namespaces'](count)),
  ],
]

/** The mean CPU time of one run, in milliseconds. */
async function cpuTime(work: Work, runs: number): Promise<number> {
  const start = process.cpuUsage()
  for (let run = 0; run < runs; run += 1) await work()
  const { user, system } = process.cpuUsage(start)
  return (user + system) / 1000 / runs
}

export const check: Row = async (bench) => {
  const count = bench.isQuick ? 1 : 100
  const figures: Figure[] = []
  for (const [what, prepare] of CASES) {
    const [large, small] = [prepare(10 * count), prepare(count)]
    // Ten small runs make as much garbage as a large one.
    const sides = { ours: () => cpuTime(large, 1), baseline: () => cpuTime(small, 10) }
    figures.push({
      what,
      against: 'a tenth of each',
      goal: 12,
      ...(await inPairs(bench, { rounds: 8 }, sides)),
    })
  }
  return figures
}
