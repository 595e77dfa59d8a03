/** "With kustomize" in docs/installation/installing.md. account-sets.test.ts calls it, because that file has the example's database. */
import { expect, onTestFinished } from 'vitest'
import { get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { succeed } from '../../support/processes/command.ts'

/** For each program's ServiceAccount, a namespace whose Secrets it does not need. */
const CLOSED = { mintonce: 'shop', 'mintonce-logins': 'db', 'mintonce-operator': 'shop' }

export async function expectSecretsClosed(): Promise<void> {
  for (const [account, namespace] of Object.entries(CLOSED)) {
    const read = `-n ${namespace} get secrets --as=system:serviceaccount:mintonce:${account}`
    await retry(() => expect(kubectl(read)).rejects.toThrow('Forbidden'))
  }
}

async function expectConfined(): Promise<void> {
  await expectSecretsClosed()
  const path = '/apis/credentials.cozystack.io/v1alpha1/namespaces/shop/credentials/web/mint'
  const mint = succeed('kubectl', ['create', '--raw', path, '-f', '-'], { stdin: '{}' })
  await expect(mint).rejects.toThrow('mintonce:accounts')
  const listed = await kubectl('get credentials -A -o jsonpath={.items[*].metadata.namespace}')
  expect(new Set(listed.split(' '))).toEqual(new Set(['db']))
}

/** mintonce creates the person's Secret, and the operator creates their user. */
async function expectNewTeamLogsIn(): Promise<void> {
  await patch('-n db accountset orders', {
    spec: { teams: [{ name: 'guests', access: 'read', maxTTL: '1h' }] },
  })
  await retry(() => kubectl('-n db get credential orders.guests'))
  expect(await kubectl('mint -n db orders.guests -- psql -Atc', 'select user')).toContain('_guests_')
}

async function expectRotation(): Promise<void> {
  const readUser = async () => atob((await get('-n shop secret orders')).data.username)
  const before = await readUser()
  await patch('-n shop login/orders', { spec: { rotation: { request: 'confined' } } })
  await kubectl('-n shop wait --for=condition=Ready --timeout=3m login/orders')
  expect(await readUser()).not.toBe(before)
  expect(await kubectl('-n shop logs deployment/orders --tail=1')).toBe(`${await readUser()}|app_owner\n`)
}

/** Expects all three programs and the quick start's example to be running. */
export async function expectConfinedAndWorking(page: Followed): Promise<void> {
  // Later files keep mintonce itself, and use it in other namespaces.
  onTestFinished(async () => void (await kubectl('apply -k deploy/standalone')))
  // The steps start from an installation for all namespaces.
  await kubectl('delete rolebindings -A -l app.kubernetes.io/name=mintonce')
  await kubectl('apply -k deploy/complete')
  await page.run('#chosen-bindings', '#chosen-overlay', '#chosen-rollout')
  await expectConfined()
  await expectNewTeamLogsIn()
  await expectRotation()
}
