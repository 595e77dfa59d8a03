/** After each thing that people and tools do to an account Secret, a revoke ends the login. */

import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterEach, beforeAll, expect, test } from 'vitest'
import { get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { inTemporaryFolder } from '../../support/node/platform.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { sized } from '../../support/soak.ts'
import { curl, psql, traefikAddress } from '../clients.ts'
import { withReadmeCluster, withWiki } from '../states.ts'

const KEY = 'credentials.cozystack.io/'
const [WIKI, ORDERS] = ['wiki.admin', 'orders.web']

const manifest = async (name: string) =>
  (await readFile(`examples/any-cluster/${name === WIKI ? 'traefik' : 'postgres'}.yaml`, 'utf8')).split(
    '---',
  )[0] ?? ''
const annotate = (change: string) => (name: string) =>
  kubectl(`annotate --overwrite secret ${name}.account ${KEY}${change}`)
const unlabel = (name: string) => kubectl(`label secret ${name}.account ${KEY}account-`)
const file = async () => atob((await get(`secret ${WIKI}.account`)).data.users)
const setFile = (users: string) => patch(`secret ${WIKI}.account`, { stringData: { users } })
const shown = async (name: string) => (await get(`credential ${name}`)).status.password

/** Whether Traefik or PostgreSQL lets the user in. Throws if it does not answer. */
async function logsIn(credential: string, password: string, user?: string): Promise<boolean> {
  const answer =
    credential === ORDERS ? await psql(password) : await curl(password, await traefikAddress(), user)
  expect(answer).toMatch(/^(web\n|200|401)$|authentication failed/)
  return answer === 'web\n' || answer === '200'
}

const becomes = (isIn: boolean, ...login: Parameters<typeof logsIn>) =>
  retry(async () => expect(await logsIn(...login)).toBe(isIn), 200)
async function run(verb: string, ...args: readonly string[]) {
  const { code, stdout, stderr } = await command(`kubectl-${verb}`, args)
  expect(code, stderr).toBe(0)
  return { password: stdout.trim(), warnings: stderr }
}
async function mint(name: string) {
  const minted = await run('mint', name, '-o', 'password')
  await becomes(true, name, minted.password)
  return minted
}
async function revoke(name: string, password: string): Promise<string> {
  // After some of these edits, CloudNativePG backs off for longer than the default wait.
  const { warnings } = await run('revoke', name, '--wait=0')
  await becomes(false, name, password)
  return warnings
}

beforeAll(async () => {
  await withReadmeCluster()
  await withWiki()
})
afterEach(async () => {
  // With a value, because CloudNativePG backs off while a Secret has none.
  const stdin = `${await manifest(WIKI)}---\n${await manifest(ORDERS)}  password: between-tests\n`
  await succeed('kubectl', ['replace', '-f', '-'], { stdin })
})

type Edit = readonly [account: string, what: string, edit: (name: string) => Promise<unknown>]

const EDITS: readonly Edit[] = [
  [WIKI, 'a renamed user', annotate('username=root')],
  [ORDERS, 'a format that CloudNativePG cannot take', annotate('format=sha256')],
  [ORDERS, 'a removed username', (name) => patch(`secret ${name}.account`, { data: { username: null } })],
]
/** The contract has these too, and checks what the revoke stores. */
const MORE_EDITS: readonly Edit[] = [
  [WIKI, 'a misspelt format', annotate('format=bcrpyt')],
  [WIKI, 'another key', annotate('htpasswd-key=auth')],
  [WIKI, 'a removed label', unlabel],
  [ORDERS, 'a misspelt format', annotate('format=scram-sha256')],
  [ORDERS, 'a removed label', unlabel],
]

test.each(sized({ usual: EDITS, soak: [...EDITS, ...MORE_EDITS] }))('%s with %s', async (name, _, edit) => {
  const { password } = await mint(name)
  await edit(name)
  await revoke(name, password)
})

test('another user of the file keeps their credentials, even as its only line', async () => {
  const { password } = await mint(WIKI)
  const guest = `guest:${await succeed('openssl', ['passwd', '-apr1', 'welcome'])}`
  await setFile((await file()) + guest)
  await revoke(WIKI, password)
  await becomes(true, WIKI, 'welcome', 'guest')
  await setFile(guest)
  await revoke(WIKI, password)
  expect(await file()).toContain(guest)
})

test('detects and reports a chart that restores a revoked password', async () => {
  const { password } = await mint(WIKI)
  await inTemporaryFolder(async (chart) => {
    await mkdir(join(chart, 'templates'))
    await writeFile(join(chart, 'Chart.yaml'), '{apiVersion: v2, name: wiki, version: 1.0.0}')
    await writeFile(
      join(chart, 'templates/secret.yaml'),
      `${await manifest(WIKI)}data:\n  users: ${btoa(await file())}\n`,
    )
    const upgrade = () =>
      succeed('helm', ['upgrade', '--install', '--take-ownership', '--server-side=false', 'wiki', chart])
    await upgrade()
    await revoke(WIKI, password)
    await upgrade()
  })
  await becomes(true, WIKI, password)
  expect(await shown(WIKI)).toEqual({
    origin: 'Migrated',
    changedOutside: true,
    message: expect.stringContaining('replaced from outside'),
  })
  expect(await revoke(WIKI, password)).toContain('the next helm upgrade undoes this')
})

test('a bare "data:" line gets a warning, and its effect is shown', async () => {
  const apply = async () =>
    succeed('kubectl', ['apply', '-f', '-'], { stdin: `${await manifest(WIKI)}data:\n` })
  await apply()
  const { password, warnings } = await mint(WIKI)
  expect(warnings).toContain('the next kubectl apply erases')
  await apply()
  expect((await command('kubectl', ['get', 'credentials'])).stderr).toContain(
    `${WIKI}: the stored value was removed`,
  )
  await revoke(WIKI, password)
})

test('identifies Terraform and an ExternalSecret by their metadata', async () => {
  const owner = {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    name: 'db',
    uid: 'db',
    controller: true,
  }
  await patch(`secret ${ORDERS}.account --field-manager=HashiCorp`, {
    metadata: { ownerReferences: [owner] },
  })
  const { password, warnings } = await mint(ORDERS)
  for (const said of [warnings, await revoke(ORDERS, password)])
    expect(said).toMatch(/Terraform.*ExternalSecret "db"/s)
})

test('a record without a digest, as older versions wrote it, still shows a replaced value', async () => {
  const { password } = await mint(ORDERS)
  const { data } = await get(`secret ${ORDERS}.account`)
  await revoke(ORDERS, password)
  const history = JSON.stringify((await get(`credential ${ORDERS}`)).status.history)
  await patch(`secret ${ORDERS}.account --field-manager=mintonce`, {
    metadata: { annotations: { [`${KEY}history`]: history } },
  })
  expect((await shown(ORDERS)).origin).toBe('Revoked')
  await patch(`secret ${ORDERS}.account`, { data })
  expect((await shown(ORDERS)).origin).toBe('Migrated')
})
