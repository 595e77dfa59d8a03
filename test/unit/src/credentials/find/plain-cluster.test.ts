import { expect, test } from 'vitest'
import { noMetrics } from '../../../../../src/core/deps.ts'
import { readAccount } from '../../../../../src/credentials/find/find-account.ts'
import { createDefinitionLookup } from '../../../../../src/definitions/lookup.ts'
import { createKube } from '../../../../../src/k8s/adapter.ts'
import { sendOver } from '../../../../../src/k8s/send.ts'
import { createPlatformAccounts } from '../../../../../src/platform/accounts/platform-accounts.ts'

const SECRET = {
  kind: 'Secret',
  metadata: {
    name: 'orders.web.account',
    uid: 'a',
    resourceVersion: '1',
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: { 'credentials.cozystack.io/format': 'sha256' },
  },
  data: { username: btoa('web') },
}

/** A cluster with one Secret. Other resources answer with their code, or are not served. */
function clusterWith(codes: Record<string, number>) {
  const clock = { now: 0 }
  const now = () => clock.now
  const asked: string[] = []
  const send = sendOver(async ({ url }) => {
    const [resource = ''] = /secrets|helmreleases|\w+templates|\w+definitions/.exec(url) ?? []
    asked.push(resource)
    return resource === 'secrets'
      ? Response.json(SECRET)
      : new Response('no', { status: codes[resource] ?? 404 })
  })
  const kube = createKube({ send, now, timeoutMs: 60_000, reportingInstance: '', metrics: noMetrics })
  const definitions = createDefinitionLookup({ kube, now, maxAgeMs: 30_000, timeoutMs: 60_000 })
  const platformAccounts = createPlatformAccounts({ kube, definitions })
  const find = async () => {
    const resolve = await readAccount(
      { kube, platformAccounts },
      { namespace: 'shop', name: 'orders.web' },
      {},
    )
    return { found: (await resolve()).ok, asked: asked.splice(0).sort() }
  }
  return { clock, find }
}

test.each([
  [{}, true],
  [{ helmreleases: 403, credentialtemplates: 403 }, true],
  [{ applicationdefinitions: 403 }, false],
  [{ applicationdefinitions: 500 }, false],
  [{ credentialtemplates: 500 }, false],
])(
  'a self-declared account is found if the platform is absent, but not if it is unreadable: %j',
  async (codes, found) => {
    expect(await clusterWith(codes).find()).toMatchObject({ found })
  },
)

test('minting reads only the Secret, and checks for a platform every 30 seconds', async () => {
  const { find, clock } = clusterWith({})
  await find()
  expect((await find()).asked).toEqual(['secrets'])
  clock.now += 30_000
  expect((await find()).asked).toEqual(['applicationdefinitions', 'credentialtemplates', 'secrets'])
})
