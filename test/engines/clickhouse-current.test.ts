/** The users files of the ClickHouse examples, on the current version of the engine. Debian's server is from 2018. */
import { hash } from 'node:crypto'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import type { Backend } from '../contract/backend.ts'
import { createTenant, type Tenant } from '../contract/tenant.ts'
import { inProcess } from '../support/backends/in-process.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { type Anything, decode } from '../support/kube.ts'
import { succeed } from '../support/processes/command.ts'
import { freePorts } from '../support/processes/ports.ts'
import { program } from '../support/tools/programs.ts'
import { pythonWith } from '../support/tools/python.ts'

/** Contents by path, relative to /etc/clickhouse-server. */
type Files = Readonly<Record<string, string>>

/** Declares the user `web`. `filesOf` returns what the server gets from the data of the account Secret. */
type Example = (tenant: Tenant) => Promise<{
  readonly credential: string
  readonly filesOf: (data: Anything) => Files | Promise<Files>
}>

const objectsIn = (yaml: string): Anything[] => parseAllDocuments(yaml).map((document) => document.toJS())

/** Creates the Secret of an example, and returns its other object. */
async function declare({ admin, namespace }: Tenant, example: string): Promise<Anything> {
  const [secret, server] = objectsIn(await readFile(`examples/any-cluster/${example}.yaml`, 'utf8'))
  await admin.create(`/api/v1/namespaces/${namespace}/secrets`, secret)
  return server
}

const EXAMPLES: Readonly<Record<string, Example>> = {
  async 'clickhouse.yaml'(tenant) {
    await declare(tenant, 'clickhouse')
    return { credential: 'events.web', filesOf: (data) => ({ 'users.d/web.xml': decode(data['web.xml']) }) }
  },
  async 'clickhouse-altinity.yaml'(tenant) {
    const { files } = (await declare(tenant, 'clickhouse-altinity')).spec.configuration
    const { name, key } = files.account.valueFrom.secretKeyRef
    return {
      credential: 'reports.web',
      filesOf: (data) => ({
        'users.d/web.xml': files['users.d/web.xml'],
        [`secrets.d/account/${name}/${key}`]: decode(data[key]),
      }),
    }
  },
  async 'clickhouse-chart'(tenant) {
    const users = { web: {} }
    await tenant.release('ClickHouse', 'events', { users })
    return {
      credential: 'clickhouse-events.web',
      async filesOf(data) {
        const stdin = JSON.stringify({
          users,
          _accounts: { [`u${hash('sha256', 'web')}`]: decode(data.password) },
        })
        const args = ['template', 'events', 'examples/clickhouse-chart', '--values', '-']
        const rendered = objectsIn(await succeed(await program('helm'), args, { stdin }))
        const { stringData } = rendered.find(({ metadata }) => metadata.name === 'events-users')
        return { 'users.d/accounts.xml': stringData['accounts.xml'] }
      },
    }
  },
}

/** As in the image, `default` has no password. */
const STOCK_USERS = `<clickhouse>
  <profiles><default/></profiles><quotas><default/></quotas><users><default><password/></default></users>
</clickhouse>`

/** The embedded engine runs its own session as `default`. This file sorts last, and adds that user back. */
const WITH_DEFAULT: Files = { 'users.d/zz-default.xml': STOCK_USERS }

let backend: Backend
let python: string

beforeAll(async () => {
  python = await pythonWith('chdb', join(import.meta.dirname, 'chdb/requirements.txt'))
  backend = await inProcess(await startSandboxApiServer())
})
afterAll(() => backend?.stop())

/** Starts the engine with these files. Returns the session's user for each password of `web`, or null if it is rejected. */
async function logIn(files: Files, passwords: readonly string[]): Promise<readonly (string | null)[]> {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-chdb.'))
  onTestFinished(() => rm(folder, { recursive: true, force: true }))
  // Nothing listens on this port. The engine only uses it to recognize its own address.
  const [port] = await freePorts(1)
  const config = `<clickhouse><tcp_port>${port}</tcp_port><users_config>${folder}/users.xml</users_config></clickhouse>`
  for (const [path, text] of Object.entries({ 'config.xml': config, 'users.xml': STOCK_USERS, ...files })) {
    await mkdir(dirname(join(folder, path)), { recursive: true })
    await writeFile(join(folder, path), text.replaceAll('/etc/clickhouse-server', folder))
  }
  const args = [join(import.meta.dirname, 'chdb/login.py'), join(folder, 'config.xml'), `${port}`]
  const stdin = JSON.stringify(passwords.map((password) => ['web', password]))
  return JSON.parse(await succeed(python, args, { stdin }))
}

describe.each(Object.entries(EXAMPLES))('%s', (_, example) => {
  async function createAccount() {
    const tenant = await createTenant(backend)
    const { credential, filesOf } = await example(tenant)
    return {
      mint: async (): Promise<string> => (await tenant.mint(credential)).body.status.password,
      revoke: () => tenant.revoke(credential),
      files: async () => filesOf((await tenant.secret(credential)).data),
    }
  }

  test('accepts only the last minted password, and none after a revocation', async () => {
    const { mint, revoke, files } = await createAccount()
    const passwords = [await mint(), await mint(), '']
    expect(await logIn({ ...(await files()), ...WITH_DEFAULT }, passwords)).toEqual([null, 'web', null])
    await revoke()
    expect(await logIn({ ...(await files()), ...WITH_DEFAULT }, passwords)).toEqual([null, null, null])
  })

  test('removes the default user', async () => {
    const { mint, files } = await createAccount()
    await mint()
    await expect(logIn(await files(), [])).rejects.toThrow('default: Authentication failed')
  })
})
