import { expect, test } from 'vitest'
import { complaints } from './cases.ts'
import { addAccountSet, createCluster } from './cluster.ts'

async function findReports(status: object): Promise<readonly string[]> {
  const cluster = createCluster('apiserver')
  addAccountSet(cluster, 'db', status)
  return (await complaints(cluster)).filter((line) => line.includes('The table'))
}

const rowOf = (name: string, ...warnings: readonly string[]) => ({
  credential: `orders.${name}`,
  state: 'Applied',
  warnings,
})

test('reports a warning once, with the users and teams that share it', async () => {
  const [shared, own] = ['The table a has another owner.', 'The table b is hidden.']
  const users = [rowOf('web-a', shared), rowOf('web-b', shared, own)]
  expect(await findReports({ users, teams: [rowOf('analysts', shared)] })).toEqual([
    expect.stringContaining(`orders.web-a, orders.web-b, orders.analysts: ${shared}`),
    expect.stringContaining(`orders.web-b: ${own}`),
  ])
})

test.each([
  [{ needsClientTLS: true }, ['warning']],
  [{ inheritedClientTLS: 'verify-full' }, []],
])('asks for clientTLS only if the clients could not inherit TLS: %j', async (status, levels) => {
  const cluster = createCluster('apiserver')
  addAccountSet(cluster, 'db', status)
  const findings = (await cluster.examine()).filter(({ reason }) => reason === 'NeedsClientTls')
  const remedy = expect.stringMatching(/caFile.*verify-full.*unspecified/)
  expect(findings).toMatchObject(levels.map((level) => ({ level, remedy })))
})

const LONG = `The table a is hidden. Run: ${'GRANT x; '.repeat(300)}`

test.each([
  ['a warning', { users: [rowOf('web', LONG)] }],
  [
    'a failure',
    {
      conditions: [
        { type: 'Ready', status: 'False', reason: 'UserFailed', message: LONG, observedGeneration: 1 },
      ],
    },
  ],
])('points to the status instead of printing a part of the long script in %s', async (_, status) => {
  expect(await findReports(status)).toEqual([expect.stringContaining("Run: … The AccountSet's status has")])
})
