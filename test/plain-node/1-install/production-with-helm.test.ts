/**
 * Starts with a Helm release for all namespaces, three application namespaces and an existing server that accepts only TLS, and follows the
 * remedies of `doctor --production`. The tests build on each other.
 */
import { readFile } from 'node:fs/promises'
import { delimiter, dirname } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { parse } from 'yaml'
import type { ReportedFinding } from '../../../cli/doctor/finding.ts'
import { createAuthority } from '../../support/certificates.ts'
import { confirmation } from '../../support/control-plane/confirmation.ts'
import { scriptsIn } from '../../support/databases/printed-scripts.ts'
import { newPassword } from '../../support/databases/server.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry, rolledOut } from '../../support/node/cluster.ts'
import { codeOf } from '../../support/pages/code.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { readObjects } from '../../support/pages/page.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { program } from '../../support/tools/programs.ts'
import { withoutMintonce, withoutOperator, withPlugins } from '../states.ts'
import { openWithBuild } from './quick-start.ts'

const APPLICATIONS = { shop: 'owner', billing: 'write', reports: 'read' }
const NAMESPACES = Object.keys(APPLICATIONS)
const ACCOUNT_SET = '-n db accountset/orders'
const UPGRADE = 'helm upgrade --install mintonce ./deploy/charts/mintonce --namespace mintonce'

let page: Followed
/** The logs of the pods that have been replaced. Each promise resolves when its pod has stopped. */
const oldLogs: Promise<string>[] = []

const inClone = (script: string) => succeed('bash', ['-ec', script], { cwd: page.folder })
const inEachApplication = <T>(work: (namespace: string) => Promise<T>) => Promise.all(NAMESPACES.map(work))
const queryFrom = (namespace: string, sql: string, options = '') =>
  kubectl(`-n ${namespace} exec deployment/orders -- sh -c`, `psql "$DATABASE_URL${options}" -qAtc "${sql}"`)

function asMaster(sql: string, database = 'postgres'): Promise<string> {
  const uri = `postgresql://master:master@127.0.0.1:5432/${database}?sslmode=require`
  const psql = ['psql', uri, '-qAt', '-v', 'ON_ERROR_STOP=1']
  return succeed('kubectl', [...'-n db exec -i orders-0 --'.split(' '), ...psql], { stdin: sql })
}

async function startServer(): Promise<void> {
  const stringData = { username: 'mintonce', password: newPassword() }
  const metadata = { name: 'orders-admin', namespace: 'db' }
  await kubectl('apply -f examples/getting-started/database.yaml')
  await apply([{ apiVersion: 'v1', kind: 'Secret', metadata, stringData }])
  await inClone('sh examples/getting-started/create-certificate.sh')
  await kubectl('-n db rollout status statefulset/orders --timeout=5m')
  // As on a managed service, a master user creates the admin user.
  const createMaster = `DROP ROLE mintonce; CREATE ROLE master LOGIN CREATEROLE CREATEDB PASSWORD 'master';
    GRANT pg_signal_backend, pg_monitor TO master WITH ADMIN OPTION`
  await kubectl('-n db exec orders-0 -- psql -U postgres -c', createMaster)

  await asMaster('CREATE ROLE legacy LOGIN; GRANT legacy TO master; CREATE DATABASE app OWNER legacy;')
  await asMaster(
    `SET ROLE legacy; CREATE TABLE orders AS SELECT 'a teapot' AS item; REVOKE ALL ON DATABASE app FROM PUBLIC;
    RESET ROLE; REVOKE legacy FROM master;`,
    'app',
  )
  await asMaster(codeOf('#login-postgresql').replace('CHANGE-ME', stringData.password))
}

async function deployApplication(namespace: string): Promise<void> {
  const [created, login, deployment] = await readObjects('examples/getting-started/shop.yaml')
  created.metadata.name = namespace
  login.spec.credentials.names = [`orders.${namespace}-a`, `orders.${namespace}-b`]
  deployment.spec.replicas = 1
  // The application has no CA yet.
  const pod = deployment.spec.template.spec
  delete login.spec.secret
  delete pod.volumes
  delete pod.containers[0].volumeMounts
  for (const { metadata } of [login, deployment]) metadata.namespace = namespace
  await apply([created, login, deployment])
  await rolledOut(namespace)
}

/** Runs a change that replaces the pods of an application, and keeps their logs. */
async function replacePods(namespace: string, change: () => Promise<unknown>): Promise<void> {
  const { items } = await get(`-n ${namespace} pods`)
  for (const { metadata } of items.filter(({ metadata }: Anything) => !metadata.deletionTimestamp))
    oldLogs.push(kubectl(`-n ${namespace} logs --follow ${metadata.name}`))
  await change()
  await rolledOut(namespace)
}

/** "Enabling TLS for a running application" in docs/databases/tls-for-clients.md. */
async function enableClientTls(): Promise<void> {
  const { containers, volumes } = parse(codeOf('#connecting-pod'))
  volumes[0].secret.optional = true
  const pod = { volumes, containers: [{ name: 'orders', volumeMounts: containers[0].volumeMounts }] }
  await inEachApplication(async (namespace) => {
    await patch(`-n ${namespace} login/orders`, {
      spec: { secret: parse(codeOf('#connecting-login')).spec.secret },
    })
    const change = JSON.stringify({ spec: { template: { spec: pod } } })
    await replacePods(namespace, () => kubectl(`-n ${namespace} patch deployment/orders -p`, change))
  })
  await patch(ACCOUNT_SET, {
    metadata: confirmation(),
    spec: { server: { clientTLS: { mode: 'verify-full' } } },
  })
  await inEachApplication(async (namespace) => {
    await retry(async () =>
      expect((await get(`-n ${namespace} secret orders`)).data).toHaveProperty(['ca.crt']),
    )
    await replacePods(namespace, () => kubectl(`-n ${namespace} rollout restart deployment/orders`))
  })
}

async function followRemedy(remedy: string): Promise<unknown> {
  if (/^(helm|kubectl) /.test(remedy)) return inClone(remedy).then(() => rolledOut('mintonce'))
  if (/^set spec.server.tls.mode to verify-full.*clientTLS.mode to require/.test(remedy)) {
    const server = { tls: { mode: 'verify-full', caSecret: 'orders-ca' }, clientTLS: { mode: 'require' } }
    return patch(ACCOUNT_SET, { metadata: confirmation(), spec: { server } })
  }
  if (remedy.includes('"Enabling TLS for a running application"')) return enableClientTls()
  throw new Error(`unexpected remedy: ${remedy}`)
}

async function listErrors(...flags: readonly string[]): Promise<readonly ReportedFinding[]> {
  const { code, stdout } = await command('mintonce', ['doctor', '-o', 'json', ...flags])
  const errors = JSON.parse(stdout).findings.filter(({ level }: ReportedFinding) => level === 'error')
  expect(code).toBe(errors.length > 0 ? 1 : 0)
  return errors
}

const mayReadKubeSystem = () =>
  Promise.all(
    ['mintonce', 'mintonce-logins', 'mintonce-operator'].map(async (name) => {
      const line = `auth can-i get secrets -n kube-system --as=system:serviceaccount:mintonce:${name}`
      return (await command('kubectl', line.split(' '))).stdout.trim()
    }),
  )

beforeAll(async () => {
  withPlugins()
  process.env.PATH = [process.env.PATH, dirname(await program('helm'))].join(delimiter)
  await withoutOperator()
  await withoutMintonce()
  page = await openWithBuild('docs/installation/production-checklist.md')
  const values = `image=${process.env.TEST_IMAGE},logins.enabled=true,operator.enabled=true,rbac.allNamespaces=true`
  await Promise.all([inClone(`${UPGRADE} --create-namespace --wait --set ${values}`), startServer()])
})

afterAll(async () => {
  await kubectl(`delete namespace --ignore-not-found db ${NAMESPACES.join(' ')}`)
  await inClone('helm uninstall mintonce --namespace mintonce --ignore-not-found --wait')
  await withoutOperator()
  await withoutMintonce()
  await page.remove()
})

test('the existing database takes one round of SQL', async () => {
  const [set] = await readObjects('examples/getting-started/orders.yaml')
  Object.assign(set.spec.server, { createDatabase: false, tls: { mode: 'require' }, clientTLS: undefined })
  set.spec.accounts = Object.entries(APPLICATIONS).map(([name, access]) => ({
    name,
    access,
    deliverTo: `${name}/orders`,
  }))
  await apply([set])
  const message: string = await retry(async () => {
    const { message } = (await get(ACCOUNT_SET)).status.users.find(({ message }: Anything) => message)
    expect(message).toMatch(/owners: \["legacy"\]$/)
    return message
  })
  await asMaster(scriptsIn(message).join('\n'))
  await patch(ACCOUNT_SET, { spec: { server: { owners: ['legacy'] } } })
  await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)

  await inEachApplication(deployApplication)
  expect(await inEachApplication((each) => queryFrom(each, 'TABLE orders'))).toEqual(
    Array(3).fill('a teapot\n'),
  )
})

test('doctor reports errors only with --production, and its remedies remove them', async () => {
  expect([await listErrors(), await mayReadKubeSystem()]).toEqual([[], ['yes', 'yes', 'yes']])
  const fixed: string[] = []
  for (let [first] = await listErrors('--production'); first; [first] = await listErrors('--production')) {
    expect(fixed).not.toContain(first.problem)
    await followRemedy(first.remedy)
    fixed.push(first.problem)
  }
  expect(fixed).toEqual(
    [/every Secret/, /the operator does not verify/, /its clients/].map((each) =>
      expect.stringMatching(each),
    ),
  )
})

test('no login has failed along the way', async () => {
  const current = await inEachApplication((each) => kubectl(`-n ${each} logs deployment/orders`))
  const logs = [...(await Promise.all(oldLogs)), ...current]
  expect(logs).toHaveLength(9)
  for (const log of logs) expect(log).toMatch(/^(\w+-[ab]\|[-\w]+\n)+$/)
})

test('no component can read a Secret in kube-system', async () => {
  expect(await mayReadKubeSystem()).toEqual(['no', 'no', 'no'])
})

test('the applications reject a server with another CA', async () => {
  const other = await createAuthority(page.folder, 'other')
  const { certFile, keyFile } = await other.serverFor(['orders.db.svc'])
  const original = await get('-n db secret orders-tls')
  async function serve(data: object): Promise<void> {
    await patch('-n db secret orders-tls', { data })
    await kubectl('-n db delete pod orders-0')
    await kubectl('-n db rollout status statefulset/orders --timeout=5m')
  }

  await serve({ 'tls.crt': await readFile(certFile, 'base64'), 'tls.key': await readFile(keyFile, 'base64') })
  for (const namespace of NAMESPACES)
    await retry(() => expect(queryFrom(namespace, 'SELECT')).rejects.toThrow('certificate verify failed'))
  await serve(original.data)
  await retry(() => queryFrom('shop', 'SELECT'))
})

test('a rotation and a team member work in the restricted release', async () => {
  await kubectl(`wait --for=condition=Ready --timeout=3m ${ACCOUNT_SET}`)
  await succeed('mintonce', 'rotate orders -n billing --wait'.split(' '))
  expect(await kubectl('mint -n db orders.analysts -- psql -Atc', 'TABLE orders')).toBe('a teapot\n')
})

test('Helm takes over the bindings that were created manually, with the documented flag', async () => {
  onTestFinished(async () => void (await kubectl('delete namespace manual')))
  await kubectl('create namespace manual')
  for (const role of ['mintonce:accounts', 'mintonce:engines']) {
    await kubectl(
      `-n manual create rolebinding ${role} --clusterrole=${role} --serviceaccount=mintonce:mintonce`,
    )
    await kubectl(`-n manual label rolebinding ${role} app.kubernetes.io/name=mintonce`)
  }
  const upgrade = `${UPGRADE} --reuse-values --set 'rbac.namespaces={db,manual}'`
  await expect(inClone(upgrade)).rejects.toThrow('cannot be imported')
  await inClone(`${upgrade} --take-ownership`)
  const { items } = await get('-n manual rolebindings')
  expect(items.map(({ metadata }: Anything) => metadata.annotations['meta.helm.sh/release-name'])).toEqual(
    Array(5).fill('mintonce'),
  )
})
