/** docs/installation/running-on-knative.md, with the default settings of Knative. The tests build on each other. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Anything } from '../support/kube.ts'
import { get, inToolbox, kubectl } from '../support/node/cluster.ts'
import { open } from '../support/node/install.ts'
import { installKnativeServing, resetDefinitions } from '../support/node/platform.ts'
import type { Followed } from '../support/pages/follow.ts'

const PAGE = 'docs/installation/running-on-knative.md'
const MINT_SERVICE = '-n mintonce pods -l serving.knative.dev/service=mintonce'

let page: Followed
let first: Anything

const mint = async () => JSON.parse(await page.run('#serverless-mint')).status

/** Returns the user of the session, or the error. */
function logIn({ username, password }: Anything): Promise<string> {
  const uri = `postgresql://${username}:${password}@orders.db.svc/app`
  return inToolbox('psql', 'psql', uri, '-Atc', 'select user').then((user) => user.trim(), String)
}

beforeAll(async () => {
  // Earlier files leave definitions that declare accounts, and those need a platform variant.
  await resetDefinitions()
  await installKnativeServing({ hasDefaults: true })
  page = await open(PAGE)
})
afterAll(async () => {
  if (page?.left().includes('#serverless-cleanup')) await page.run('#serverless-cleanup')
  await page?.remove()
})

test('a curl command mints a password that logs in', async () => {
  await page.run('#serverless-install')
  await page.run('#serverless-database')
  await page.run('#serverless-caller')
  first = await mint()
  expect(first).toMatchObject({ applied: true, person: 'system:serviceaccount:db:pipeline' })
  expect(await logIn(first)).toBe(first.username)
})

test('the mint service scales to zero, and the password keeps working', async () => {
  expect((await get(MINT_SERVICE)).items).not.toEqual([])
  await page.run('#serverless-zero')
  expect((await get(MINT_SERVICE)).items).toEqual([])
  expect(await logIn(first)).toBe(first.username)
})

test('the next request starts a pod and replaces the password', async () => {
  const second = await mint()
  expect(second).toMatchObject({ applied: true, username: first.username })
  expect(await logIn(second)).toBe(first.username)
  expect(await logIn(first)).toContain('password authentication failed')
})

test('the same request to /revoke revokes it', async () => {
  const current = await mint()
  const revoking = await open(PAGE, (block) => block.replace('analysts/mint', 'analysts/revoke'))
  await revoking.run('#serverless-mint').finally(revoking.remove)
  expect(await logIn(current)).toContain('password authentication failed')
})

test('the cleanup removes the example and mintonce', async () => {
  await page.run('#serverless-cleanup')
  expect(await kubectl('get namespaces db shop mintonce --ignore-not-found -o name')).toBe('')
  expect(page.left('serverless')).toEqual([])
})
