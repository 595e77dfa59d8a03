/** The web UI of `mintonce dev --database` in a real browser. */
import { readFile } from 'node:fs/promises'
import pg from 'pg'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { launchChromium } from '../support/browser/chromium.ts'
import { MINT, startVisit } from '../support/browser/visit.ts'
import { pathWithPostgresql } from '../support/databases/for-demo.ts'
import { type Served, serveCommand } from '../support/processes/cli.ts'

let dev: Served
let browser: Browser

beforeAll(async () => {
  dev = await serveCommand(['--database'], { env: { PATH: await pathWithPostgresql() } })
  browser = await launchChromium()
})
afterAll(() => Promise.all([browser?.close(), dev?.stop('SIGINT')]))

async function logIn(uri: string): Promise<pg.Client> {
  expect(uri).toMatch(/@127\.0\.0\.1:\d+\//)
  const client = new pg.Client(uri)
  client.on('error', () => undefined)
  onTestFinished(() => client.end())
  await client.connect()
  return client
}

test('a password minted in the web UI logs in, and revoking it there terminates the session', async () => {
  const { page, button, sees, copy } = await startVisit(browser)
  await page.goto(`${dev.origin}/ui/`)
  await page.getByRole('link', { name: 'orders.analysts' }).click()
  await button('Mint my password…').click()
  await button('Mint').click()
  await sees('The password works')
  const uri = await copy('URI')
  await button('Done').click()

  const session = await logIn(uri)
  expect((await session.query('select * from orders')).rows).toHaveLength(2)
  const running = session.query('select pg_sleep(600)').catch((error: unknown) => error)

  await button('Revoke my password…').click()
  await button('Revoke').click()
  await sees('The old password is rejected')
  expect(await running).toMatchObject({ code: '57P01' })
  await expect(logIn(uri)).rejects.toMatchObject({ code: '28P01' })
  expect(dev.output()).not.toContain(new URL(uri).password)
})

test('a password that has expired reads "Expired" with its time, on its page, in the list and in the CSV file', async () => {
  const { page, button, sees, copy } = await startVisit(browser)
  // The dialog offers no TTL that is short enough.
  await page.route(MINT, (route) => {
    const body = route.request().postDataJSON()
    return route.continue({ postData: { ...body, spec: { ...body.spec, expirationSeconds: 10 } } })
  })
  await page.goto(`${dev.origin}/ui/?namespace=db&account=orders.analysts`)
  await button('Mint my password…').click()
  const [response] = await Promise.all([page.waitForResponse(MINT), button('Mint').click()])
  const { expiresAt, username } = (await response.json()).status
  const uri = await copy('URI')
  await sees('The password has expired')
  await button('Done').click()

  const facts = page.locator('dl')
  await facts.locator('.badge', { hasText: 'Expired' }).waitFor()
  await facts.getByText('Rejected').waitFor()
  expect(await facts.locator('time').getAttribute('datetime')).toBe(expiresAt)
  expect(await page.locator('.timeline strong').first().textContent()).toBe('Expired')
  await expect(logIn(uri)).rejects.toMatchObject({ code: '28P01' })

  await page.getByRole('link', { name: 'Accounts in db' }).click()
  const row = page.getByRole('row', { name: username })
  expect(await row.locator('.badge').textContent()).toBe('Expired')
  expect(await row.locator('time').getAttribute('datetime')).toBe(expiresAt)
  const [download] = await Promise.all([page.waitForEvent('download'), button('Save as CSV').click()])
  expect(await readFile(await download.path(), 'utf8')).toContain(`"Expired","Rejected","","","${expiresAt}"`)
})

test("an application's account links to the status of its Login", async () => {
  const { page, sees } = await startVisit(browser)
  await page.goto(`${dev.origin}/ui/?namespace=db&account=orders.web-a`)
  await page.getByRole('link', { name: 'shop/orders' }).click()
  await sees('Delivered')
  await sees('No rotation in progress')
})
