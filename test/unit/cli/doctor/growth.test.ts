/** `check` and `doctor` do work in proportion to their input. bench/rows/check.ts measures the time. */
import { expect, test } from 'vitest'
import { examine } from '../../../../cli/doctor/doctor.ts'
import { readLive } from '../../../../cli/doctor/live.ts'
import { createClusterReader } from '../../../../cli/shared/cluster/reader.ts'
import { serveLists } from '../../../support/in-memory/listed-cluster.ts'
import type { Anything } from '../../../support/kube.ts'
import { checkObjects } from '../../../support/processes/check.ts'
import { asLive, bystanders, deployment, LAYOUTS } from '../../../support/samples/applications.ts'
import { expectLinear } from '../linear.ts'

const { 'in one namespace': inOne, 'in many namespaces': inMany, 'in one Cluster': inOneCluster } = LAYOUTS

const edit = (objects: readonly Anything[], pattern: RegExp, replacement: string): Anything[] =>
  JSON.parse(JSON.stringify(objects).replace(pattern, replacement))

/** Each account is a member of the one before it. */
function chained(count: number): Anything[] {
  const objects = inOneCluster(count)
  const { roles } = objects.at(-1).spec.managed
  for (const [index, role] of roles.slice(1, -1).entries()) role.inRoles = [roles[index].name]
  return objects
}

test.each(Object.entries(LAYOUTS))('check scales linearly with applications %s', (_, make) =>
  expectLinear(async (count) => {
    const { code, stdout } = await checkObjects(make(count))
    expect([code, stdout.match(/: ok: /g)?.length, stdout.includes('warning')]).toEqual([0, 3 * count, false])
  }),
)

test.each<[string, (count: number) => Anything[]]>([
  ['no role names its Secret', (count) => edit(inOne(count), /passwordSecret/g, 'misspelt')],
  ['each role lacks the ending', (count) => edit(inMany(count), /\.account"\}/g, '"}')],
  ['all Logins list the same accounts', (count) => edit(inOne(count), /"app\d+(\.[ab])"/g, '"app0$1"')],
  ['the roles form a chain', chained],
])('check scales linearly with applications where %s', (_, make) =>
  expectLinear(async (count) => {
    const { stdout, stderr } = await checkObjects(make(count))
    expect(stdout + stderr).toMatch(/warning|must name|also lists/)
  }),
)

const examineAll = (objects: readonly Anything[]) => examine(serveLists(objects.map(asLive)), undefined)

test.each<[string, (count: number) => Anything[]]>([
  [
    'in one namespace, beside other workloads',
    (count) => [...inOne(count), ...bystanders(2 * count, 'shop')],
  ],
  ['in many namespaces', inMany],
  ['in one Cluster', inOneCluster],
])('doctor scales linearly with applications %s', (_, make) =>
  expectLinear(async (count) => {
    const findings = await examineAll(make(count))
    expect(findings.filter(({ check }) => ['accounts', 'logins'].includes(check))).toMatchObject([
      { level: 'ok', object: `accounts: ${2 * count}` },
      { level: 'ok', object: `Logins: ${count}` },
    ])
  }),
)

test('doctor scales linearly when every account has a finding', () =>
  expectLinear(async (count) => {
    const findings = await examineAll(inOne(count).filter(({ kind }) => kind !== 'Login'))
    expect(findings.filter(({ problem }) => problem.includes('has no Login'))).toHaveLength(2 * count)
  }))

test('doctor reads workloads that overflow a page, and keeps only a summary of the relevant ones', async () => {
  const objects = inOne(1).map(asLive)
  const large = Array.from({ length: 40 }, (_, index) => {
    const workload = deployment(`large${index}`, 'shop', index % 2 ? 'app0' : 'other')
    workload.spec.template.spec.containers[0].args = ['x'.repeat(1_000_000)]
    return workload
  })
  const [accounts = [], logins = []] = ['Secret', 'Login'].map((kind) =>
    objects.filter((each) => each.kind === kind),
  )
  const { neighbors } = await readLive(
    createClusterReader(serveLists([...large, ...bystanders(5, 'shop')])),
    { accounts, logins, accountSets: [], names: [], isWholeCluster: true },
    (read) => read(),
  )
  expect(neighbors.map(({ name }) => name)).toEqual(
    large.flatMap(({ metadata }, index) => (index % 2 ? metadata.name : [])),
  )
  const kept = JSON.stringify(neighbors, (key, value) => {
    if (key === 'entry') return undefined
    return value instanceof Map ? [...value] : value
  })
  expect(kept.length).toBeLessThan(100_000)
})
