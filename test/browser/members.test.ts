/** The page of a team in a real browser, on the sandbox of `npm run dev`. */
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { createClient } from '../../src/client/client.ts'
import { expectAccessible } from '../support/browser/accessible.ts'
import { launchChromium } from '../support/browser/chromium.ts'
import { listedNames, PATIENCE_MS, startVisit, type Visit } from '../support/browser/visit.ts'
import { type Served, serveCommand } from '../support/processes/cli.ts'

const SOON = { timeout: PATIENCE_MS, interval: 100 }
const TEAM = { namespace: 'shop', name: 'orders.analysts' }

let sandbox: Served
let browser: Browser

beforeAll(async () => {
  ;[sandbox, browser] = await Promise.all([serveCommand([]), launchChromium()])
})
afterAll(() => Promise.all([browser?.close(), sandbox?.stop()]))

const asJane = () => createClient({ baseUrl: sandbox.origin, token: 'tenant-admin' })

async function openTeam(): Promise<Visit> {
  const visit = await startVisit(browser)
  await visit.page.goto(`${sandbox.origin}/ui/?namespace=${TEAM.namespace}&account=${TEAM.name}`)
  return visit
}

test("a member's first mint adds them to the people who have access", async () => {
  const { page, button, sees, copy } = await openTeam()
  await sees('1 of 2 people has access')
  await sees('INC-2041')
  await expectAccessible(page)

  await page.getByLabel('Sandbox user').selectOption('member')
  await sees('You can view only your own account')
  await page.reload()
  await button('Mint my password…').click()
  expect(await page.getByLabel('Sandbox user').inputValue()).toBe('member')
  await page.getByLabel('Reason (required)').fill('A first look')
  await page.keyboard.press('Enter')
  expect(await copy('user')).toMatch(/^mia_analysts_/)
  await sees('The password works')
  await button('Done').click()

  await page.getByLabel('Sandbox user').selectOption('tenant-viewer')
  await expect.poll(() => listedNames(page), SOON).toEqual(['li@example.org', 'mia@example.org'])
})

test('revoking your own team password shows no warning, and keeps the focus in the view', async () => {
  await asJane().mint(TEAM, { reason: 'A second look' })
  const { page, button, sees } = await openTeam()
  await button('Revoke my password…').click()
  await button('Revoke').click()
  await sees('Revoked your password')
  expect(await page.getByRole('dialog').textContent()).not.toContain('kubectl revoke --everyone')
  await button('Done').press('Enter')
  await expect.poll(() => page.evaluate('document.activeElement.tagName'), SOON).toBe('MAIN')
})

test('a search of the members also finds those without access', async () => {
  const { page, sees } = await openTeam()
  await page.getByLabel('Search members').pressSequentially('OMAR report')
  await expect.poll(() => listedNames(page), SOON).toEqual(['omar@example.org'])
  await page.getByLabel('Search members').fill('nobody')
  await sees('No matching members')
})

test('revoking a member warns of their parallel passwords', async () => {
  for (const parallel of [false, true]) await asJane().mint(TEAM, { reason: 'A job', parallel })
  const { page, button, sees } = await openTeam()
  await page.getByRole('link', { name: 'jane@example.org', exact: true }).click()
  await button('Revoke…').click()
  await button('Revoke').click()
  await sees('parallel passwords in this team were not revoked (1 in use)')
})
