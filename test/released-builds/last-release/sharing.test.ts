/** Plugins of two versions run on one machine. As with Teleport, one URL leads to two clusters, depending on the user. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { startApiProxy } from '../../support/network/api-proxy.ts'
import { kubeconfig } from '../../support/network/kubeconfig-file.ts'
import { socketFolder } from '../../support/network/socket-folder.ts'
import { ended } from '../../support/processes/cli.ts'
import { bareEnv } from '../../support/processes/program.ts'
import { LAST_RELEASE, type Version } from '../../support/tools/releases.ts'
import { folderOf } from '../builds.ts'
import { startCluster } from '../installation.ts'

const GROUP = 'credentials.cozystack.io'
const NAMESPACE = 'tenant-acme'
const CREDENTIAL = `/apis/${GROUP}/v1alpha1/namespaces/${NAMESPACE}/credentials/orders.analysts`

const withPrefix = (values: Readonly<Record<string, string>>) =>
  Object.fromEntries(Object.entries(values).map(([key, value]) => [`${GROUP}/${key}`, value]))

/** Returns the URL of its mint service. */
async function startClusterWithTeam(): Promise<string> {
  const { admin, serve } = await startCluster()
  await admin.create(`/api/v1/namespaces/${NAMESPACE}/secrets`, {
    metadata: {
      name: 'orders.analysts.account',
      labels: {
        ...withPrefix({ account: 'true', team: 'analysts' }),
        [`delivery.${GROUP}/account-set`]: 'orders',
      },
      annotations: withPrefix({ 'team-owner': 'db/orders', 'team-format': 'scram-sha-256', 'max-ttl': '8h' }),
    },
  })
  return `http://127.0.0.1:${(await serve('today', { MINTONCE_API_GROUP: GROUP })).port}`
}

async function startMachine() {
  const clusters = {
    staging: await startClusterWithTeam(),
    production: await startClusterWithTeam(),
  }
  type Name = keyof typeof clusters
  const headers = { Authorization: 'Bearer root', 'Content-Type': 'application/json' }
  const gateway = await startApiProxy(async (request) => {
    const { pathname, search } = new URL(request.url)
    const name = request.headers.get('Authorization')?.replace('Bearer ', '') as Name
    const body = (await request.text()) || null
    return fetch(`${clusters[name]}${pathname}${search}`, { method: request.method, headers, body })
  })
  onTestFinished(gateway.stop)
  const folder = await socketFolder()
  for (const token of Object.keys(clusters))
    await kubeconfig(join(folder, token), { cluster: { server: gateway.url }, user: { token } })

  /** Resolves when the command runs. */
  async function start(version: Version, cluster: Name, ...flags: readonly string[]) {
    const plugin = join(folderOf(version), 'dist/kubectl-mint.js')
    const args = ['-n', NAMESPACE, 'orders.analysts', '--wait=0', ...flags]
    const env = bareEnv({ PATH: folder, KUBECONFIG: join(folder, cluster), HOME: folder, TMPDIR: folder })
    const child = spawn(process.execPath, [plugin, ...args, '--', '/bin/sh', '-c', 'echo; read line'], {
      env,
    })
    onTestFinished(() => {
      child.stdin.destroy()
      child.kill('SIGKILL')
    })
    const result = ended(child)
    await Promise.race([once(child.stdout, 'readable'), result])
    return async function exit(): Promise<void> {
      child.stdin.end('\n')
      const { code, stderr } = await result
      // The team has no AccountSet, which the plugin reports if it is the one that revokes.
      const hasRevoked = stderr.includes('AccountSet tenant-acme/orders does not exist')
      expect(code, stderr).toBe(hasRevoked ? 8 : 0)
    }
  }

  /** Oldest first. */
  async function readOperations(cluster: Name): Promise<readonly string[]> {
    const response = await fetch(`${clusters[cluster]}${CREDENTIAL}`, { headers })
    const { status } = JSON.parse(await response.text())
    return status.history.map(({ operation }: { operation: string }) => operation).toReversed()
  }
  const listFiles = () => readdir(join(folder, `mintonce-${process.geteuid?.()}`))
  return { start, readOperations, listFiles }
}

test.each([
  ['a member', []],
  ['a member who uses --ttl', ['--ttl=1h']],
])('revokes the password of %s while a command runs on the other cluster', async (_, flags) => {
  const { start, readOperations, listFiles } = await startMachine()
  const exitStaging = await start('today', 'staging', ...flags)
  // The first run creates the member's Secret, and the second finds it.
  for (let run = 0; run < 2; run++) await (await start('today', 'production', ...flags))()
  expect(await readOperations('production')).toEqual(['Mint', 'Revoke', 'Mint', 'Revoke'])
  expect(await readOperations('staging')).toEqual(['Mint'])

  await exitStaging()
  expect(await readOperations('staging')).toEqual(['Mint', 'Revoke'])
  expect(await listFiles()).toEqual([])
})

const orders = [
  [LAST_RELEASE, 'today'],
  ['today', LAST_RELEASE],
] as const

test.each(orders)(
  '%s lends its password to %s, and the last to exit revokes it',
  async (lender, borrower) => {
    const { start, readOperations, listFiles } = await startMachine()
    const exitLender = await start(lender, 'production')
    const exitBorrower = await start(borrower, 'production')
    await exitLender()
    expect(await readOperations('production')).toEqual(['Mint'])
    await exitBorrower()
    expect(await readOperations('production')).toEqual(['Mint', 'Revoke'])
    expect(await listFiles()).toEqual([])
  },
)

test.each(orders)('%s revokes the password that %s has left to it', async (first, second) => {
  const { start, readOperations } = await startMachine()
  const exitFirst = await start(first, 'production')
  await (await start(second, 'production', '--ttl=1h'))()
  expect(await readOperations('production')).toEqual(['Mint', 'Mint'])
  await exitFirst()
  expect(await readOperations('production')).toEqual(['Mint', 'Mint', 'Revoke'])
})

test('parallel commands of both versions mint once, for a new member and for a known one', async () => {
  const { start, readOperations } = await startMachine()
  for (let round = 0; round < 2; round++) {
    const exits = await Promise.all(orders.flat().map((version) => start(version, 'production')))
    await Promise.all(exits.map((exit) => exit()))
  }
  expect(await readOperations('production')).toEqual(['Mint', 'Revoke', 'Mint', 'Revoke'])
})
