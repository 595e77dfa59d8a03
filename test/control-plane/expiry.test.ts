/** Expiry on a real API server, with the permissions and the admission policy of `knative/standalone`. */

import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { backdate } from '../contract/suite/expiry.ts'
import { declare, HTPASSWD, KEY } from '../contract/suite/self-declared.ts'
import { PATIENT } from '../support/backends/settings.ts'
import { build, objectsIn } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { type Anything, adminOf, decode } from '../support/kube.ts'
import { accepts } from '../support/passwords/verify.ts'
import { command } from '../support/processes/command.ts'
import { startEntry } from '../support/processes/entry.ts'
import { builtFile } from '../support/tools/own-build.ts'

const AS_SHIPPED = { MINTONCE_EXPIRY: '' }
const SOON = { timeout: 60_000 }

let plane: ControlPlane
let access: { url: string; caFile: string; tokenFile: string }
let token: string

const kubectl = (line: string) => succeed(plane, line.split(' '))
const admin = () => adminOf(plane.adminFetch)
const pathOf = (namespace: string, name: string) => `/api/v1/namespaces/${namespace}/secrets/${name}.account`
const originOf = async (namespace: string, name: string) =>
  (await admin().get(pathOf(namespace, name))).metadata.annotations[`${KEY}origin`]
const account = (namespace: string, name: string, more?: object) =>
  declare({ admin: admin(), namespace } as Anything, name, more)

async function serve(settings: Record<string, string> = {}) {
  const entry = await startEntry({ forProcess: async () => access }, { ...AS_SHIPPED, ...settings })
  onTestFinished(entry.stop)
  async function mint(namespace: string, name: string, expirationSeconds?: number): Promise<Anything> {
    const api = `http://127.0.0.1:${entry.port}/apis/core.cozystack.io/v1alpha1/namespaces/${namespace}`
    const answer = await fetch(`${api}/credentials/${name}/mint`, {
      method: 'POST',
      headers: { Authorization: `Bearer ${token}`, 'Content-Type': 'application/json' },
      body: JSON.stringify({ spec: { expirationSeconds } }),
    })
    return answer.json()
  }
  return { ...entry, mint }
}

/** As the CronJob runs it. */
const expire = async () =>
  command('env', [
    `MINTONCE_KUBE_URL=${access.url}`,
    `MINTONCE_KUBE_CA_FILE=${access.caFile}`,
    `MINTONCE_KUBE_TOKEN_FILE=${access.tokenFile}`,
    ...Object.entries(PATIENT).map((pair) => pair.join('=')),
    process.execPath,
    await builtFile('cli.js'),
    'expire',
  ])

beforeAll(async () => {
  plane = await startControlPlane()
  const objects = objectsIn(await build('knative/standalone', plane))
  await plane.apply(objects.filter(({ kind }) => !['Service', 'CronJob'].includes(kind)))
  await kubectl('create serviceaccount jane')
  await kubectl('create clusterrolebinding jane --clusterrole=mintonce:mint --serviceaccount=default:jane')
  token = await plane.tokenOf('default', 'jane', ['mintonce'])
  access = { url: plane.url, caFile: plane.caFile, tokenFile: join(plane.folder, 'function.token') }
  await writeFile(access.tokenFile, await plane.tokenOf('mintonce', 'mintonce'))
})
afterAll(() => plane?.stop())

test('rejects a TTL on Knative when the tick is not installed', async () => {
  const { mint } = await serve({ K_SERVICE: 'mintonce' })
  await account('default', 'limited', { annotations: { [`${KEY}max-ttl`]: '1h' } })
  await expect
    .poll(() => mint('default', 'limited'), SOON)
    .toMatchObject({ code: 422, message: expect.stringContaining('MINTONCE_EXPIRY is off') })
  expect(await originOf('default', 'limited')).toBeUndefined()
})

test('mintonce expire revokes a password whose Secret has lost its label, and fails for an immutable one', async () => {
  const { mint } = await serve({ MINTONCE_EXPIRY: 'tick' })
  for (const name of ['unlabelled', 'frozen']) {
    await account('default', name, HTPASSWD)
    await mint('default', name, 3600)
    await backdate(admin(), pathOf('default', name))
  }
  await kubectl(`label secret unlabelled.account ${KEY}account-`)
  await kubectl('patch secret frozen.account -p {"immutable":true}')
  await expect.poll(expire, SOON).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/"expiry_failed".*"name":"frozen".*secret_immutable/),
  })
  await expect.poll(async () => (await expire()) && originOf('default', 'unlabelled'), SOON).toBe('Revoked')

  const { output } = await serve({ MINTONCE_METRICS_PORT: '0' })
  const metrics = `http://127.0.0.1:${/"metrics_listening".*"port":(\d+)/.exec(output())?.[1]}/metrics`
  const scrape = async () => (await fetch(metrics)).text()
  await expect.poll(scrape, SOON).toMatch(/^mintonce_overdue_passwords 1$.*_look_timestamp_seconds \d{10}/ms)
  await kubectl('delete secret frozen.account')
  await expect.poll(scrape, SOON).toMatch(/^mintonce_overdue_passwords 0$/m)
  expect(await expire()).toMatchObject({ code: 0, stdout: '{"expired":0,"failures":0}\n' })
})

test('no returned password is lost while two processes mint and expire passwords concurrently', async () => {
  const servers = await Promise.all([serve(), serve()])
  const expiries = () => servers.flatMap(({ output }) => output().match(/"event":"expired"/g) ?? []).length
  let answered = 0
  // Each account is overdue most of the time, so a look nearly always finds it, and a mint often comes in between.
  async function race(name: string, lane: number) {
    await account('default', name)
    const path = pathOf('default', name)
    for (let round = 0; expiries() < 12; round += 1) {
      const mint = async (seconds?: number) => servers[(round + lane) % 2]?.mint('default', name, seconds)
      const due = await mint(3600)
      expect(due.code ?? 409).toBe(409)
      await backdate(admin(), path)
      await sleep(lane * 40)
      const { code, status } = await mint(round % 2 ? 3600 : undefined)
      expect(code ?? 409).toBe(409)
      if (code) continue
      await sleep(50)
      expect(accepts(decode((await admin().get(path)).data.password), status.password)).toBe(true)
      answered += 1
    }
  }
  await Promise.all([0, 1, 2, 3, 4, 5, 6, 7].map((lane) => race(`race-${lane}`, lane)))
  expect(answered).toBeGreaterThan(0)
})

test('with selected namespaces, expiry requires the documented binding, and picks up a new one without a restart', async () => {
  await kubectl('delete clusterrolebinding mintonce:accounts')
  const { mint, output } = await serve()
  const bind = (namespace: string, name: string) =>
    kubectl(
      `-n ${namespace} create rolebinding ${name} --clusterrole=mintonce:accounts --serviceaccount=mintonce:mintonce`,
    )
  await kubectl('create rolebinding mintonce:accounts --clusterrole=view --user=somebody')
  for (const namespace of ['one', 'two']) {
    await kubectl(`create namespace ${namespace}`)
    await account(namespace, 'web')
    await bind(namespace, 'another-name')
    await expect
      .poll(async () => (await mint(namespace, 'web', 3600)).message, SOON)
      .toContain('needs a RoleBinding that is named mintonce:accounts')
    await bind(namespace, 'mintonce:accounts')
    await expect
      .poll(async () => (await mint(namespace, 'web', 3600)).status, SOON)
      .toHaveProperty('expiresAt')
    await backdate(admin(), pathOf(namespace, 'web'))
    await expect.poll(() => originOf(namespace, 'web'), SOON).toBe('Revoked')
  }
  expect(output()).not.toMatch(/expiry_failed|"kube_refused".*"list Secrets"/)
})
