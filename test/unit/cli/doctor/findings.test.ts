/** The shape that the findings of `check` and `doctor` share. */
import { expect, test } from 'vitest'
import { checkObjects } from '../../../support/processes/check.ts'
import { account, check, PREFIX, set } from './cases.ts'
import { addAccountSet, type Cluster, createCluster, OPERATOR } from './cluster.ts'

function addServer(cluster: Cluster, server: object): void {
  addAccountSet(cluster, 'db', {})
  cluster.add(...OPERATOR.filter(({ kind }) => kind.startsWith('ValidatingAdmissionPolicy')))
  set(cluster.find('AccountSet', 'orders').spec.server, server)
}

const READER = 'orders.cluster-ro-abc123.eu-west-1.rds.amazonaws.com'

check('apiserver', [
  [
    "Aurora's reader endpoint in replicas gets its own remedy",
    (c) => addServer(c, { replicas: [READER] }),
    /would survive a revocation => list the instance endpoint of every instance instead/,
  ],
  [
    'a remedy need not start with a verb',
    (c) => addServer(c, { adminAuth: 'token', replicas: ['replica.example.org'] }),
    /sessions on spec.server.replicas => on RDS, use an admin password/,
  ],
  [
    'a warning of the mint service keeps its remedy',
    (c) =>
      set(account(c).metadata.annotations, {
        'kubectl.kubernetes.io/last-applied-configuration': '{"stringData":{"password":"hunter2"}}',
      }),
    /the next kubectl apply undoes this => remove the key from the manifest/,
  ],
  [
    'a finding without a remedy gets no advice about another kind',
    (c) => addServer(c, { database: 'shop_*' }),
    /takes "shop_\*" for the name of one database.* => correct the manifest, and apply it again$/,
  ],
])

test('doctor prints the two parts of the sentence that check prints', async () => {
  const cluster = createCluster('apiserver')
  addServer(cluster, { replicas: [READER] })
  const found = (await cluster.examine()).find(({ reason }) => reason === 'BalancedEndpoint')
  const { stdout } = await checkObjects([cluster.find('AccountSet', 'orders')])
  expect(stdout).toContain(`: warning: ${found?.problem}: ${found?.remedy}`)
})

test('a finding has exactly the documented fields', async () => {
  const cluster = createCluster('apiserver')
  delete account(cluster).metadata.labels['cnpg.io/reload']
  expect((await cluster.examine())[0]).toEqual({
    check: 'accounts',
    level: 'warning',
    object: 'secret/orders.web-a.account in db',
    reason: 'MissingLabel',
    problem: expect.stringContaining('only with the label cnpg.io/reload'),
    remedy: expect.stringMatching(/^kubectl -n db label secret orders.web-a.account cnpg.io\/reload=true/),
  })
})

test('every finding that is not ok has a reason and a remedy', async () => {
  const cluster = createCluster('apiserver')
  set(account(cluster).metadata.annotations, { [`${PREFIX}tls-mode`]: 'strict' })
  const open = (await cluster.examineForProduction()).filter(({ level }) => level !== 'ok')
  expect(open.map(({ reason }) => reason)).toContain('Invalid')
  for (const { reason, remedy } of open) expect(`${reason} ${remedy}`).toMatch(/^([A-Z][a-z]*)+ \S/)
})
