/** Staging is refreshed from a dump of production, which replaces its admin password and its ownership markers. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import {
  type AccountSetPlace,
  setsIn,
  startAccountSetPlace,
} from '../support/control-plane/account-set-place.ts'
import { startMariadb } from '../support/databases/mysql.ts'
import { startPostgresql } from '../support/databases/postgresql.ts'
import type { DatabaseServer, Login } from '../support/databases/server.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { builtFile } from '../support/tools/own-build.ts'
import { logsIn } from './leak-holder.ts'

let place: AccountSetPlace
let operator: Running

beforeAll(async () => {
  place = await startAccountSetPlace()
  const flags = [`--kubeconfig=${place.kubeconfig}`, '--port=0', '--resync=2s']
  operator = await startProgram([process.execPath, await builtFile('cli.js'), 'operator', ...flags], {
    ready: /"event":"started"/,
    env: { MINTONCE_LISTEN_ADDRESS: '127.0.0.1' },
  })
})
afterAll(async () => {
  await operator?.stop()
  await place?.stop()
})

/** A server with the AccountSet `orders`, whose accounts `web` and `idle` have no password yet. */
async function startEnvironment(namespace: string, start: () => Promise<DatabaseServer>) {
  const server = await start()
  const path = `${setsIn(namespace)}/orders`
  onTestFinished(async () => {
    await place.admin.remove(path)
    await server.stop()
  })
  async function readReady(): Promise<Anything> {
    const { metadata, status } = await place.admin.get(path)
    return status.observedGeneration === metadata.generation && status.conditions[0]
  }

  await place.createNamespace(namespace, server.endpoint)
  const { engine } = server.endpoint
  if (engine === 'postgresql') await server.asAdmin(codeOf('#login-postgresql-createdb'))
  const spec = { engine, ...(engine === 'postgresql' && { database: 'shop', createDatabase: true }) }
  const accounts = ['web', 'idle'].map((name) => ({ name, access: 'owner' }))
  await place.createSet(namespace, 'orders', accounts, spec)
  await expect.poll(readReady).toMatchObject({ reason: 'Applied' })

  async function mint(account: string): Promise<Login> {
    const { value }: Anything = await place.mintonce.mint({ namespace, name: `orders.${account}` })
    await expect.poll(() => logsIn(server, value.status)).toBe(true)
    return value.status
  }
  return { server, path, mint, readReady }
}

test.each([
  ['postgresql', () => startPostgresql('debian'), 'PASSWORD'],
  ['mariadb', () => startMariadb(), 'IDENTIFIED BY'],
])('on %s, the status names the restore, and its remedies recover staging', async (engine, start, clause) => {
  const production = await startEnvironment(`production-${engine}`, start)
  const staging = await startEnvironment(`staging-${engine}`, start)
  const [own, copied, idle] = [
    await staging.mint('web'),
    await production.mint('web'),
    await production.mint('idle'),
  ]
  const { username, password } = staging.server.endpoint
  await staging.server.restore(await production.server.dump())

  await expect.poll(staging.readReady).toMatchObject({
    reason: 'LoginRefused',
    message: expect.stringMatching(/If the Secret is correct, a restore .* ALTER USER/),
  })
  await staging.server.asAdmin(`ALTER USER ${username} ${clause} '${password}'`)

  await expect.poll(staging.readReady).toMatchObject({
    reason: 'UserFailed',
    message: expect.stringMatching(/If this server was restored from a backup .* set adopt: true/),
  })
  await place.admin.change(staging.path, ({ spec }) => {
    for (const account of spec.accounts) account.adopt = true
  })

  await expect.poll(staging.readReady).toMatchObject({ reason: 'Applied' })
  expect(await logsIn(staging.server, own)).toBe(true)
  expect(await logsIn(staging.server, copied)).toBe(false)
  expect(await logsIn(staging.server, idle)).toBe(true)
  expect(await logsIn(production.server, copied)).toBe(true)
})
