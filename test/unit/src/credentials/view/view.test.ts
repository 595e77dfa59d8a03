/** The fields of a Credential that the page needs. */
import { afterAll, expect, test } from 'vitest'
import { declare, KEY } from '../../../../contract/suite/self-declared.ts'
import { createTenant } from '../../../../contract/tenant.ts'
import { inProcess } from '../../../../support/backends/in-process.ts'
import { startSandboxApiServer } from '../../../../support/backends/sandbox-api-server.ts'
import type { Anything } from '../../../../support/kube.ts'

const NAME = 'orders.web'
const backend = await inProcess(await startSandboxApiServer())
afterAll(backend.stop)

async function createAccount(says: object = {}, more: object = {}) {
  const tenant = await createTenant(backend)
  await declare(tenant, NAME, { says: { format: 'sha256', ...says }, ...more })
  return {
    mint: async () => expect((await tenant.mint(NAME)).status).toBe(201),
    edit: (change: (secret: Anything) => void) => tenant.admin.change(tenant.secretPath(NAME), change),
    read: async () => (await tenant.get(NAME)).body,
  }
}

test.each([
  [{}, undefined],
  [{ 'max-ttl': '1h30m' }, 5400],
  [{ 'max-ttl': 'soon' }, undefined],
  [{ 'max-ttl': '1h', 'deliver-to': 'shop/cart' }, undefined],
])('with the annotations %j, maxExpirationSeconds is %s', async (says, seconds) => {
  const { spec } = await (await createAccount(says)).read()
  expect([spec.format, spec.maxExpirationSeconds]).toEqual(['sha256', seconds])
})

test.each<[string, (secret: Anything) => void, string]>([
  ['replaced', ({ data }) => Object.assign(data, { password: btoa('chosen') }), 'Migrated'],
  ['removed', ({ data }) => delete data.password, 'NotIssued'],
])('a value that was %s is changedOutside until the next mint', async (how, change, origin) => {
  const { mint, edit, read } = await createAccount()
  await mint()
  await edit(change)
  const message = expect.stringContaining(`${how} from outside`)
  expect((await read()).status.password).toEqual({ origin, changedOutside: true, message })
  await mint()
  expect((await read()).status.password).not.toHaveProperty('changedOutside')
})

test('a password from before the first mint is not changedOutside', async () => {
  const { read } = await createAccount({}, { stringData: { username: 'web', password: 'chosen' } })
  expect((await read()).status.password).toEqual({ origin: 'Migrated' })
})

test('omits a password from the address options and keeps the other options', async () => {
  const { read } = await createAccount({ address: 'mysql://db/app?password=hunter2&ssl=true' })
  const credential = await read()
  expect(credential.spec.address).toBe('mysql://db/app?ssl=true')
  expect(credential.status.password.message).toContain('remove that option')
  expect(JSON.stringify(credential)).not.toContain('hunter2')
})

test('an edit that leaves the value alone is not changedOutside', async () => {
  const { mint, edit, read } = await createAccount()
  await mint()
  await edit(({ metadata }) => Object.assign(metadata.annotations, { [`${KEY}address`]: 'mysql://db' }))
  const { spec, status } = await read()
  expect([spec.address, status.password.changedOutside]).toEqual(['mysql://db', undefined])
})
