/** The web UI of `mintonce dev --database` in a real browser. */
import pg from 'pg'
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { launchChromium } from '../support/browser/chromium.ts'
import { startVisit } from '../support/browser/visit.ts'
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

test("an application's account links to the status of its Login", async () => {
  const { page, sees } = await startVisit(browser)
  await page.goto(`${dev.origin}/ui/?namespace=db&account=orders.web-a`)
  await page.getByRole('link', { name: 'shop/orders' }).click()
  await sees('Delivered')
})
