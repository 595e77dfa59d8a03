import { expect, test } from 'vitest'
import { deriveStored } from '../../src/formats/derive.ts'
import { formats } from '../../src/formats/index.ts'
import { exampleFunction, exampleTenant, exampleUsers, TENANT } from '../../src/sandbox/example.ts'
import { seedExampleAccounts } from '../../src/sandbox/example-accounts.ts'
import { shippedRoles } from '../contract/backends/manifests.ts'
import { asking } from './asking.ts'
import { NOW, testSandbox } from './fixture.ts'

const randomBytes = (length: number) => crypto.getRandomValues(new Uint8Array(length))

async function example() {
  const sandbox = testSandbox({ manifests: [...(await shippedRoles()), ...exampleTenant()] })
  return { sandbox, ask: asking(sandbox.admin) }
}

test('nobody of the tenant reads a Secret; the function does', async () => {
  const { sandbox } = await example()
  const path = `/api/v1/namespaces/${TENANT}/secrets`
  for (const user of exampleUsers) {
    expect((await asking(sandbox.fetchAs(user))('GET', path)).status).toBe(403)
  }
  expect((await asking(sandbox.fetchAs(exampleFunction))('GET', path)).status).toBe(200)
})

test('seeding gives every account but one a Secret that nobody knows the password of', async () => {
  const { sandbox, ask } = await example()
  const passwords: string[] = []
  await seedExampleAccounts(sandbox.admin, {
    now: () => NOW,
    randomBytes,
    derive: async (name, username, password) => {
      passwords.push(password)
      const format = formats.get(name)
      if (format === undefined) throw new Error(`no format ${name}`)
      const stored = await deriveStored(
        format,
        { username, password },
        { randomBytes },
        { valuesPath: undefined },
      )
      return stored.ok ? stored.value : ''
    },
  })
  const { items } = (
    await ask('GET', `/api/v1/namespaces/${TENANT}/secrets?labelSelector=credentials.cozystack.io/account`)
  ).body
  expect(items.map(({ metadata }: { metadata: { name: string } }) => metadata.name)).toEqual([
    'clickhouse-events.etl.account',
    'mariadb-shop.app.account',
    'postgres-orders.web.account',
    'redis-cache.default.account',
  ])
  expect(new Set(passwords).size).toBe(4)
  for (const { metadata, data } of items) {
    expect(metadata.annotations).toMatchObject({
      'credentials.cozystack.io/origin': 'NotIssued',
      'credentials.cozystack.io/history': expect.stringContaining('"operation":"Create"'),
      'credentials.cozystack.io/release-uid': metadata.ownerReferences[0].uid,
    })
    expect(data.password).not.toBe('')
  }
  // The owners are there: the collector finds nothing to do.
  sandbox.collect()
  expect((await ask('GET', `/api/v1/namespaces/${TENANT}/secrets`)).body.items).toHaveLength(4)
})
