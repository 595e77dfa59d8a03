/** "When the new password works" in docs/operations/troubleshooting.md, with the real CloudNativePG. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { KubeConfig } from '@kubernetes/client-node'
import { beforeAll, expect, inject, onTestFinished, test } from 'vitest'
import { WebSocket } from 'ws'
import { apply, get, kubectl, retry, rolledOut } from '../../support/node/cluster.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { sized } from '../../support/soak.ts'
import { watchClients } from '../../support/tools/watch-clients.ts'
import { openAfterReadme, withReadmeCluster } from '../states.ts'

const CREDENTIALS = '/apis/credentials.cozystack.io/v1alpha1/namespaces/default/credentials'
const SOON = { timeout: 90_000 }
const MINTS = sized({ usual: 5, soak: 100 })

/** Runs a program until the test ends. Returns what it has printed so far. */
function inBackground(program: string, ...args: readonly string[]): () => string {
  const child = spawn(program, args)
  const chunks: Buffer[] = []
  child.stdout.on('data', (chunk) => chunks.push(chunk))
  onTestFinished(() => void child.kill())
  return () => Buffer.concat(chunks).toString()
}

const post = async (spec: object) =>
  JSON.parse(
    await succeed('kubectl', ['create', '--raw', `${CREDENTIALS}/orders.web/mint`, '-f', '-'], {
      stdin: JSON.stringify({ spec }),
    }),
  ).status

/** Straight from this machine: `kubectl exec` would give the operator more time. */
async function loginTo() {
  const host = (await get('pod orders-1')).status.podIP
  return async (password: string) =>
    (
      await command('psql', [
        `host=${host} user=web dbname=app password=${password}`,
        '-Atc',
        'select session_user',
      ])
    ).stdout === 'web\n'
}

beforeAll(withReadmeCluster)

const mint = (...flags: readonly string[]) =>
  command('kubectl-mint', ['orders.web', '-o', 'password', ...flags])
const isApplied = () => kubectl('wait --for=condition=Applied --timeout=3m credential/orders.web')

test('kubectl can wait for and watch the Applied condition', async () => {
  const page = await openAfterReadme('docs/operations/troubleshooting.md')
  onTestFinished(page.remove)
  await page.run('#applied-waiting')
  expect(await post({ waitSeconds: 30 })).toMatchObject({ applied: true })
  expect(await page.run('#applied-watching')).toMatch(/condition met\n.*APPLIED\n.*orders.web .* True\n/)
})

test(`after each of ${MINTS} mints with --wait, the first login works`, { timeout: 900_000 }, async () => {
  const logsIn = await loginTo()
  for (let round = 0; round < MINTS; round += 1) {
    const { code, stdout, stderr } = await mint('--wait=2m')
    expect([code, await logsIn(stdout.trim())], `${round}: ${stderr}`).toEqual([0, true])
  }
})

test('while the operator is stopped, the password is shown and reported as not applied', async () => {
  // The part of the operator that runs beside PostgreSQL. Its process is visible from the node.
  const pid = Number(await succeed('pgrep', ['--full', '--oldest', '^/controller/manager instance run']))
  const logsIn = await loginTo()
  process.kill(pid, 'SIGSTOP')
  const whileStopped = async () => {
    expect(await mint('--wait=1s')).toMatchObject({ code: 8, stdout: expect.stringMatching(/^\w{32}\n$/) })
    const { password, ...status } = await post({ waitSeconds: 1 })
    expect([status, await logsIn(password)]).toMatchObject([
      { applied: false, conditions: [{ reason: 'Pending' }] },
      false,
    ])
    return password
  }
  const password = await whileStopped().finally(() => process.kill(pid, 'SIGCONT'))
  await isApplied()
  expect(await logsIn(password)).toBe(true)
})

test('kubectl --watch, k9s and a WebSocket observe a newly minted password', async () => {
  const { k9s } = await watchClients()
  const table = inBackground('kubectl', 'get', 'credentials', '--watch')
  const screen = inBackground(
    'script',
    '-qfc',
    `stty cols 200 rows 30; HOME=${inject('clone')} TERM=xterm exec ${k9s} --readonly --splashless -c credentials`,
    '/dev/null',
  )
  await expect.poll(screen, SOON).toMatch(/APPLIED.*orders\.web.*Minted/s)
  await expect.poll(table, SOON).toContain('orders.web')
  await kubectl(`create --raw ${CREDENTIALS}/orders.web/revoke -f /dev/null`)
  await expect.poll(table, SOON).toMatch(/Revoked .* True\n/)
  await expect.poll(screen, SOON).toContain('Revoked')

  // As Headlamp asks.
  const [config, tls] = [new KubeConfig(), {}]
  config.loadFromDefault()
  await config.applyToHTTPSOptions(tls)
  const socket = new WebSocket(
    `${config.getCurrentCluster()?.server}${CREDENTIALS}?watch=1`,
    'base64.binary.k8s.io',
    tls,
  )
  onTestFinished(() => socket.close())
  expect(JSON.parse((await once(socket, 'message'))[0])).toMatchObject({
    type: 'ADDED',
    object: { kind: 'Credential' },
  })
})

test('an informer of client-go misses no mint across a rolling update', async () => {
  const seen = inBackground((await watchClients()).informer)
  await expect.poll(seen, SOON).toContain('orders.web')
  const old = (await kubectl('-n mintonce get pods -o name')).trim().split('\n')
  await kubectl('-n mintonce rollout restart deployment')
  const versions: string[] = []
  for (let isLast = false; !isLast;) {
    isLast = (await kubectl('-n mintonce get --ignore-not-found -o name', ...old)) === ''
    await post({ waitSeconds: 30 })
    versions.push((await get('secret orders.web.account')).metadata.resourceVersion)
  }
  await rolledOut('mintonce')
  await expect.poll(seen, SOON).toMatch(new RegExp(`"resourceVersion":"${versions.at(-1)}".*"status":"True"`))
  expect(versions.filter((version) => !seen().includes(`"resourceVersion":"${version}"`))).toEqual([])
  expect(seen()).not.toContain('SCRAM')
})

test('without the role mintonce:engines, the condition is Unknown', async () => {
  const binding = await get('clusterrolebinding mintonce:engines')
  await kubectl('delete clusterrolebinding mintonce:engines')
  // The files that follow need the operator's reports.
  onTestFinished(async () => {
    const { name, labels } = binding.metadata
    await apply([{ ...binding, metadata: { name, labels } }])
    await retry(async () => expect(await mint('--wait')).toMatchObject({ code: 0 }))
  })
  await retry(async () =>
    expect(await mint('--wait')).toMatchObject({
      code: 9,
      stderr: expect.stringContaining('mintonce:engines'),
    }),
  )
})
