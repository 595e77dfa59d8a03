/** docs/operations/backup-and-restore.md on a plain cluster. It has no node, so the mint service and the Login controller are processes. */

import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import {
  API_SERVICE,
  onLoopback,
  read,
  reportPods,
  startPod,
  succeed,
} from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { type Anything, decode } from '../support/kube.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { readObjects } from '../support/pages/page.ts'
import { accepts } from '../support/passwords/verify.ts'
import { command } from '../support/processes/command.ts'
import type { RunningEntry } from '../support/processes/entry.ts'
import { buildPlugins, type Plugins } from '../support/processes/plugins.ts'
import { freePorts } from '../support/processes/ports.ts'
import { startProgram } from '../support/processes/program.ts'

const SOON = { timeout: 60_000, interval: 200 }

let plane: ControlPlane
let page: Followed
let plugins: Plugins
let port: number
let entry: RunningEntry | undefined
let helper: Awaited<ReturnType<typeof startProgram>> | undefined
let stopReporting: (() => Promise<void>) | undefined
/** What the reader has in Git: the accounts and the Login of the README, and an account for a guest. */
let manifests: string

const kubectl = (line: string, stdin?: string) => succeed(plane, line.split(' '), stdin)
const get = (line: string) => read(plane, ...line.split(' '))

async function plugin(verb: string, ...args: readonly string[]) {
  const flags = ['--kubeconfig', plane.kubeconfig]
  const result = await command(join(plugins.bin, `kubectl-${verb}`), [...args, ...flags])
  expect(result.code, result.stderr).toBe(0)
  return result
}
const mint = async (...args: readonly string[]) =>
  (await plugin('mint', ...args, '-o', 'password')).stdout.trim()

async function works(password: string, credential: string, namespace = 'default'): Promise<boolean> {
  const { data } = await get(`-n ${namespace} secret ${credential}.account`)
  return data.password !== undefined && accepts(decode(data.password), password)
}

/** The application's login, once the helper has nothing left to do. */
async function delivered() {
  await kubectl('-n shop wait --for=condition=Ready --timeout=60s login/orders')
  const { data } = await get('-n shop secret orders-login')
  return [decode(data.password), `orders.${decode(data.username)}`, 'db'] as const
}

async function startMintService(): Promise<void> {
  const settings = {
    MINTONCE_TLS_CERT_FILE: join(plane.folder, 'pod.crt'),
    MINTONCE_TLS_KEY_FILE: join(plane.folder, 'pod.key'),
    MINTONCE_METRICS_PORT: '0',
    MINTONCE_EXPIRY: 'timer',
  }
  entry = await startPod(plane, 'deployment/mintonce-apiserver', { port, settings })
  await expect
    .poll(() => kubectl('get --raw /apis/credentials.cozystack.io/v1alpha1'), SOON)
    .toContain('mint')
}

async function startHelper(): Promise<void> {
  const file = join(plane.folder, 'helper.kubeconfig')
  const name = 'helper'
  const config = {
    clusters: [{ name, cluster: { server: plane.url, 'certificate-authority': plane.caFile } }],
    users: [{ name, user: { token: await plane.tokenOf('mintonce', 'mintonce-logins') } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    'current-context': name,
  }
  await writeFile(file, JSON.stringify(config))
  helper = await startProgram([join(plugins.bin, 'mintonce'), 'deliver', `--kubeconfig=${file}`], {
    ready: /"event":"started"/,
  })
}

/**
 * No engine reports here, so the default of `settleSeconds` would only make the test wait. The request is there against
 * the manual's advice, because a restore must cope with it.
 */
const adaptLogin = ({ spec, ...login }: Anything) => ({
  ...login,
  spec: { ...spec, settleSeconds: 0, rotation: { ...spec.rotation, request: 1 } },
})

async function readManifests(): Promise<string> {
  const files = ['any-cluster/postgres', 'logins/database', 'logins/shop']
  const objects = (await Promise.all(files.map((file) => readObjects(`examples/${file}.yaml`)))).flat()
  const [web] = objects
  const [jane, guest] = ['jane', 'guest'].map((name) => ({
    ...web,
    metadata: { ...web.metadata, name: `orders.${name}.account` },
  }))
  const accountSet = (await readObjects('examples/getting-started/orders.yaml')).find(
    ({ kind }) => kind === 'AccountSet',
  )
  const metadata = { name: 'orders-admin', namespace: 'db' }
  const adminSecret = { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { password: 'by hand' } }
  const caSecret = {
    ...adminSecret,
    metadata: { ...metadata, name: 'orders-ca' },
    stringData: { 'ca.crt': 'CA' },
  }
  const items = [...objects, jane, guest, accountSet, adminSecret, caSecret]
    .filter(({ kind }) => kind !== 'Cluster' && kind !== 'Deployment')
    .map((each) => (each.kind === 'Login' ? adaptLogin(each) : each))
  return JSON.stringify({ apiVersion: 'v1', kind: 'List', items })
}

beforeAll(async () => {
  ;[plane, plugins, manifests, [port = 0]] = await Promise.all([
    startControlPlane({ isPlain: true, controllerManagerFlags: ['--controllers=replicaset-controller'] }),
    buildPlugins(),
    readManifests(),
    freePorts(1),
  ])
  page = await follow(
    'docs/operations/backup-and-restore.md',
    plane,
    (block) => `PATH=${plugins.bin}:$PATH\n${block.replace(' --context rehearsal', '')}`,
  )
  await onLoopback(page.folder, port)
  for (const folder of ['standalone', 'logins', 'operator'])
    await kubectl(`apply -k ${page.folder}/deploy/${folder}`)
  stopReporting = reportPods(plane)
})

afterAll(async () => {
  await Promise.all([stopReporting?.(), helper?.stop()])
  await entry?.stop()
  await Promise.all([page?.remove(), plugins?.remove(), plane?.stop()])
})

test('namespace deletion hangs while no pod responds, until the emergency procedure is run', async () => {
  await kubectl(`wait --for=condition=Available=False --timeout=60s ${API_SERVICE}`)
  await kubectl('create namespace leaving')
  await kubectl('delete namespace leaving --wait=false')
  await kubectl('wait --for=condition=NamespaceDeletionDiscoveryFailure --timeout=60s namespace/leaving')
  expect(await page.run('#operations-emergency-exit')).toMatch(/False \(FailedDiscoveryCheck\)/)
  await kubectl('wait --for=delete --timeout=60s namespace/leaving')
})

test('applying the installation again brings the APIService back', async () => {
  await page.run('#upgrading-apply')
  await startMintService()
})

/** The passwords at the time of the backup. */
let saved: { person: string; guest: string; application: Awaited<ReturnType<typeof delivered>> }

test('the backup has the password of the Login, and not that of a person', async () => {
  await startHelper()
  await kubectl('apply -f -', manifests)
  const [person, application] = await Promise.all([mint('orders.jane'), delivered()])
  saved = { person, application, guest: await mint('orders.guest', '--ttl=10s') }
  await page.run('#operations-back-up')
  const file = (name: string) => readFile(join(page.folder, `backup/${name}.yaml`), 'utf8')
  expect(await file('login-secrets')).toContain(btoa(application[0]))
  expect(await file('accounts')).not.toContain(btoa(person))
})

test('after the backup, both passwords are revoked, and no engine confirms it', async () => {
  expect([await works(saved.person, 'orders.jane'), await works(...saved.application)]).toEqual([true, true])
  await plugin('revoke', 'orders.jane')
  const flags = ['-n', 'shop', '--leaked', '--kubeconfig', plane.kubeconfig]
  const { code, stderr } = await command(join(plugins.bin, 'mintonce'), ['rotate', 'orders', ...flags])
  expect(stderr).toContain('the old password of db/orders.web-a may still work')
  expect(stderr).toContain('has set spec.rotation.request')
  expect(code).toBe(3)
  expect([await works(saved.person, 'orders.jane'), await works(...saved.application)]).toEqual([
    false,
    false,
  ])
  expect(await works(...(await delivered()))).toBe(true)
})

test('a restore over newer Secrets brings a revoked password back, and the Login recovers', async () => {
  const later = await mint('orders.jane')
  await page.run('#operations-restore')
  expect([await works(saved.person, 'orders.jane'), await works(later, 'orders.jane')]).toEqual([true, false])
  await expect.poll(async () => works(...(await delivered())), SOON).toBe(true)
})

async function loseEverything(): Promise<void> {
  await kubectl('delete logins --all -A')
  await kubectl('delete secrets -A -l credentials.cozystack.io/account')
  await kubectl('-n shop delete secret orders-login')
  await kubectl('-n db delete accountset/orders secret/orders-admin')
}

test('after a loss, the passwords of the backup work again', async () => {
  await loseEverything()
  await page.run('#operations-restore', '#operations-restore-resources')
  expect(await works(saved.person, 'orders.jane')).toBe(true)
  expect(await delivered()).toEqual(saved.application)
  const { adminSecret } = (await get('-n db accountset orders')).spec.server
  expect((await get(`-n db secret ${adminSecret}`)).data).toHaveProperty('password')
  expect(await works(...saved.application)).toBe(true)
})

test('a restored Login has no rotation request, so mintonce rotate does not warn about a manifest', async () => {
  expect(await readFile(join(page.folder, 'backup/resources/logins.yaml'), 'utf8')).toMatch(/^ +request: /m)
  const flags = ['-n', 'shop', '--kubeconfig', plane.kubeconfig]
  const result = await command(join(plugins.bin, 'mintonce'), ['rotate', 'orders', ...flags])
  expect(result).toMatchObject({ code: 0, stderr: '' })
})

test.each(['apply', 'apply --server-side'])(
  'kubectl %s removes a restored team that is no longer in the manifest',
  async (apply) => {
    await kubectl('-n db delete accountset orders')
    await page.run('#operations-restore-resources')
    expect((await get('-n db accountset orders')).spec.teams).toMatchObject([{ name: 'analysts' }])

    const accountSet = JSON.parse(manifests).items.find(({ kind }: { kind: string }) => kind === 'AccountSet')
    delete accountSet.spec.teams
    await kubectl(`${apply} -f -`, JSON.stringify(accountSet))
    expect((await get('-n db accountset orders')).spec).not.toHaveProperty('teams')
  },
)

test('a restore fills the Secrets that GitOps has created, and later applies keep them', async () => {
  await loseEverything()
  await kubectl('apply --server-side -f -', manifests)
  await delivered()
  expect(await works(saved.person, 'orders.jane')).toBe(false)
  await page.run('#operations-restore')
  for (const apply of ['apply --server-side --force-conflicts', 'apply']) {
    await kubectl(`${apply} -f -`, manifests)
    expect(await works(saved.person, 'orders.jane'), apply).toBe(true)
  }
  await expect.poll(async () => works(...(await delivered())), SOON).toBe(true)
})

test('a restored password still expires on time', async () => {
  await expect.poll(() => works(saved.guest, 'orders.guest'), SOON).toBe(false)
  const [last] = (await get('credential orders.guest')).status.history
  expect(last).toMatchObject({ operation: 'Revoke', by: 'system:mintonce:expiry' })
})

test('a restored Secret does not trigger the warning about manifests', async () => {
  expect((await plugin('revoke', 'orders.jane')).stderr).not.toContain('manifest')
})

test('a rehearsal from etcd removes what connects to the database, and nothing else', async () => {
  await kubectl(`apply -k ${page.folder}/deploy/rotate-admin`)
  const listWorkloads = async () => (await kubectl('get deployments,cronjobs -A -o name')).trim().split('\n')
  const before = await listWorkloads()
  await page.run('#operations-rehearse')
  const after = await listWorkloads()
  expect(before.filter((name) => !after.includes(name))).toEqual([
    'deployment.apps/mintonce-operator',
    'cronjob.batch/mintonce-rotate-admin',
  ])
})

test('every command on the page was run', () => {
  // second-cluster.test.ts runs that block, which needs an operator.
  expect(page.left('operations')).toEqual(['#operations-take-over'])
})
