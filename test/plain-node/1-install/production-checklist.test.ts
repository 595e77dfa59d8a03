/** The production checklist, on what the quick start leaves. account-sets.test.ts checks that this setup is hardened. */
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { createAuthority } from '../../support/certificates.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { command } from '../../support/processes/command.ts'
import { hostOf, query, uriOf } from '../session.ts'
import { withoutMintonce, withoutOperator, withPlugins } from '../states.ts'
import {
  expectApplicationAs,
  expectHealthy,
  expectLeastPrivilege,
  openWithBuild,
  queryFromPods,
  readDelivered,
  withEmptyCluster,
} from './quick-start.ts'

const EXAMPLE = 'examples/getting-started'
const ACCOUNT_SET = '-n db accountset/orders'

let page: Followed

async function expectNoDrift(): Promise<void> {
  for (const args of [
    ['-k', `${EXAMPLE}/installation`],
    ['-f', EXAMPLE],
  ])
    expect(await command('kubectl', ['diff', ...args])).toMatchObject({ code: 0, stdout: '' })
}

beforeAll(async () => {
  withPlugins()
  page = await openWithBuild('docs/installation/production-checklist.md')
  await withEmptyCluster()
  await page.run(
    '#tutorial-install',
    '#tutorial-deploy',
    '#tutorial-start',
    '#tutorial-rotate',
    '#tutorial-psql',
  )
})
afterAll(async () => {
  await withoutOperator()
  await withoutMintonce()
  await page?.remove()
})

test('doctor finds no error, with or without --production', async () => {
  for (const id of ['#doctor-run', '#checklist-doctor'] as const)
    expect(await page.run(id)).toContain('error: 0,')
})

test('the script for the certificate changes nothing if one of its Secrets exists', async () => {
  const { metadata, ...secret } = await get('-n db secret orders-ca')
  await kubectl('-n db delete secret orders-ca')
  const { code, stderr } = await command('sh', [`${EXAMPLE}/create-certificate.sh`])
  expect([code, stderr]).toEqual([1, expect.stringContaining('secret/orders-tls')])
  expect(await kubectl('-n db get secrets -o name')).not.toContain('orders-ca')
  await apply([{ ...secret, metadata: { name: metadata.name, namespace: metadata.namespace } }])
  await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)
})

test('the application and the operator reject a certificate from another CA', async () => {
  const { certFile } = await createAuthority(page.folder, 'other')
  const other = await readFile(certFile, 'utf8')
  const script = 'echo "$0" > /tmp/other.crt; psql "$DATABASE_URL&sslrootcert=/tmp/other.crt" -c select'
  await expect(kubectl('-n shop exec deployment/orders -- sh -c', script, other)).rejects.toThrow(
    'certificate verify failed',
  )

  const { data } = await get('-n db secret orders-ca')
  const useCa = (ca: string) => patch('-n db secret orders-ca', { data: { 'ca.crt': btoa(ca) } })
  const reason = '--for=jsonpath={.status.conditions[0].reason}=CertificateRefused'
  await useCa(other)
  await kubectl(`wait ${reason} --timeout=3m ${ACCOUNT_SET}`)
  await expectApplicationAs('web-b')
  await useCa(atob(data['ca.crt']))
  await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)
})

test('the AccountSet has no warnings', async () => {
  const { warnings, otherUsers } = (await get(ACCOUNT_SET)).status
  expect([warnings, otherUsers.names]).toEqual([undefined, ['mintonce', 'postgres']])
})

test('the report includes namespaced and cluster-wide bindings, and omits other roles', async () => {
  await kubectl('-n db create rolebinding minters --clusterrole=mintonce:mint --user=jane --group=oncall')
  onTestFinished(async () => void (await kubectl('-n db delete rolebinding minters')))
  const list = await page.run('#checklist-bindings')
  for (const subject of ['User jane', 'Group oncall'])
    expect(list).toMatch(new RegExp(`^${subject} +mint all +orders/app +owner.* db +minters$`, 'm'))
  expect(list).toMatch(/^Group system:masters +everything +\* +\* +\* +cluster-admin$/m)
  expect(list).not.toContain('mintonce:engines')
})

test('a rotation revokes the previous password', async () => {
  const uri = uriOf(await hostOf('-n db pods -l app=orders'), await readDelivered())
  expect(await query(uri)).toBe('web-b')
  expect(await page.run('#checklist-rotate')).toContain('ROTATABLE')
  await expectApplicationAs('web-a')
  expect(await query(uri)).toContain('password authentication failed')
})

test('applying the manifests again after a rotation replaces no pod', async () => {
  const listPods = async () => {
    const { items } = await get('pods -A')
    const ours = items.filter(({ metadata }: Anything) =>
      ['mintonce', 'db', 'shop'].includes(metadata.namespace),
    )
    return ours.map(({ metadata }: Anything) => metadata.uid)
  }
  const pods = await listPods()
  await expectNoDrift()
  await page.run('#tutorial-install')
  await kubectl(`apply -f ${EXAMPLE}`)
  expect(pods).toEqual(expect.arrayContaining(await listPods()))
  await expectApplicationAs('web-a')
})

test('a restore brings back the admin and CA Secrets, and the application keeps working', async () => {
  await page.run('#operations-back-up')
  expect(await readFile(join(page.folder, 'backup/accounts.yaml'), 'utf8')).toContain('orders.web-a.account')
  await kubectl('-n db delete secrets orders-admin orders-ca')
  await kubectl(`wait --for=condition=Ready=False --timeout=3m ${ACCOUNT_SET}`)
  await page.run('#operations-restore', '#operations-restore-resources')
  await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)
  await expectApplicationAs('web-a')
})

test('if a restore locks out the pods and their rollout stalls, the Login reports it with a fix that works', async () => {
  const retired = uriOf(await hostOf('-n db pods -l app=orders'), await readDelivered())
  await page.run('#operations-back-up', '#checklist-rotate')
  await kubectl('-n shop create quota pods --hard=pods=2')
  onTestFinished(async () => {
    await kubectl('-n shop delete quota pods')
    // The blocked rollout would otherwise resume during a later test, when its backoff ends.
    await kubectl('-n shop rollout restart deployment/orders')
    await kubectl('-n shop rollout status deployment/orders --timeout=3m')
  })
  // A container that started just before the restore might have read the restored password.
  await sleep(5000)
  await page.run('#operations-restore')

  await kubectl('-n shop wait --for=condition=Degraded --timeout=3m login/orders')
  await expect(queryFromPods('select')).rejects.toThrow('password authentication failed')
  const { conditions } = (await get('-n shop login/orders')).status
  const { reason, message } = conditions.find(({ type }: Anything) => type === 'Degraded')
  expect(reason).toBe('PodsLockedOut')

  await kubectl(message.split('run: kubectl ').at(-1))
  await kubectl('-n shop wait --for=condition=Ready --timeout=3m login/orders')
  const { username } = await readDelivered()
  await retry(() => expectApplicationAs(username))
  expect(await query(retired)).toContain('password authentication failed')
})

test('a team member and a new account can use a new table', async () => {
  await kubectl('-n shop exec deployment/orders -- sh -c', 'psql "$DATABASE_URL" -c "create table t (a int)"')
  const entry = {
    op: 'add',
    path: '/spec/accounts/-',
    value: { name: 'jane', access: 'write', maxTTL: '1h' },
  }
  await kubectl(`patch ${ACCOUNT_SET} --type=json -p`, JSON.stringify([entry]))
  await retry(() => kubectl('-n db get credential orders.jane'))

  await kubectl('mint -n db orders.jane -- psql -c', 'insert into t values (7)')
  expect(await kubectl('mint -n db orders.analysts -- psql -Atc', 'select a from t')).toBe('7\n')
})

test('the admin password can be rotated, also across a restart of the server, and doctor has no warning', async () => {
  await page.run('#admin-password-rotate')
  await kubectl('-n db delete pod orders-0')
  await kubectl('-n db rollout status statefulset/orders --timeout=5m')
  await expectLeastPrivilege()
  await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)
  await expectHealthy()
  expect(page.left('checklist')).toEqual([])
})
