import { expect, test } from 'vitest'
import { complaints, login } from './cases.ts'
import { addAccountSet, createCluster } from './cluster.ts'

const SUMMARY = 'The users "web-a" and "web-b" differ.'

/** Without `warning`, doctor does not see the AccountSet. */
async function findReports(warning?: string): Promise<readonly string[]> {
  const cluster = createCluster('apiserver')
  const { metadata, spec, status } = login(cluster)
  const condition = { type: 'Rotatable', status: 'Unknown', reason: 'UnequalUsers', message: SUMMARY }
  status.conditions.push({ ...condition, observedGeneration: metadata.generation })
  if (warning) {
    const users = [
      { credential: 'orders.web-a', state: 'Applied', unequalUsers: SUMMARY, warnings: [warning] },
      { credential: 'orders.web-b', state: 'Applied', unequalUsers: SUMMARY },
    ]
    addAccountSet(cluster, spec.credentials.namespace ?? metadata.namespace, { users })
  }
  return (await complaints(cluster)).filter((line) => line.includes(SUMMARY))
}

test('reports unequal users once, with the SQL of the AccountSet', async () => {
  expect(await findReports(`${SUMMARY} Run: GRANT x;`)).toEqual([
    expect.stringMatching(/^warning account-sets .*GRANT x;/),
  ])
})

test("reports the Login's condition if it does not see the AccountSet", async () => {
  expect(await findReports()).toEqual([expect.stringMatching(/^warning logins .*UnequalUsers/)])
})

test('a schedule that unequal users will block is an error, although the AccountSet reports them too', async () => {
  const cluster = createCluster('apiserver')
  const { metadata, spec, status } = login(cluster)
  spec.rotation = { schedule: '@monthly' }
  const condition = { type: 'Rotatable', status: 'False', reason: 'UnequalUsers', message: 'only web-a' }
  status.conditions.push({ ...condition, observedGeneration: metadata.generation })
  const users = [{ credential: 'orders.web-a', state: 'Applied', unequalUsers: SUMMARY }]
  addAccountSet(cluster, spec.credentials.namespace ?? metadata.namespace, { users })
  expect(await complaints(cluster)).toContainEqual(expect.stringMatching(/^error logins .*only web-a/))
})

test('does not print a part of a long script', async () => {
  const reports = await findReports(`${SUMMARY} Run: ${'GRANT x; '.repeat(300)}`)
  expect(reports).toEqual([expect.not.stringContaining('GRANT')])
})

test('reports blocking code once, with the SQL of the AccountSet', async () => {
  const cluster = createCluster('apiserver')
  const { metadata, spec, status } = login(cluster)
  const code = 'the event cleanup'
  const condition = { type: 'Rotatable', status: 'Unknown', reason: 'BlockingCode', message: code }
  status.conditions.push({ ...condition, observedGeneration: metadata.generation })
  const users = [
    { credential: 'orders.web-a', state: 'Applied', blockingCode: code, warnings: [`${code}: ALTER x;`] },
  ]
  addAccountSet(cluster, spec.credentials.namespace ?? metadata.namespace, { users })
  expect((await complaints(cluster)).filter((line) => line.includes(code))).toEqual([
    expect.stringMatching(/^warning account-sets .*ALTER x;/),
  ])
})
