/** The manual as a site, built and served by the commands of CONTRIBUTING.md. */
import type { Browser } from 'playwright-core'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { fileOnSite, readSource, SOURCES } from '../../site/pages.ts'
import { findBrokenWords } from '../support/browser/broken-words.ts'
import { launchChromium } from '../support/browser/chromium.ts'
import { startVisit } from '../support/browser/visit.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { freePorts } from '../support/processes/ports.ts'
import { type Running, startProgram } from '../support/processes/program.ts'
import { ROOT } from '../support/root.ts'

let browser: Browser
let server: Running
let origin: string

beforeAll(async () => {
  // With vitest's NODE_ENV, the generator would only warn of a dead link.
  await succeed('env', ['-u', 'NODE_ENV', 'bash', '-ec', codeOf('#contributing-site')], { cwd: ROOT })
  const [port] = await freePorts(1)
  origin = `http://127.0.0.1:${port}`
  server = await startProgram(['npm', '--prefix', 'site', 'run', 'preview', '--', '--port', `${port}`], {
    cwd: ROOT,
    ready: /Local/,
  })
  browser = await launchChromium()
})
afterAll(async () => void (await Promise.all([browser?.close(), server?.stop()])))

async function open(path: string) {
  const visit = await startVisit(browser, { viewport: { width: 1440, height: 900 } })
  await visit.page.goto(`${origin}${path}`, { waitUntil: 'networkidle' })
  return visit.page
}

test.each([
  ['leaked', '/docs/operations/leaked-passwords', 'Leaked passwords'],
  ['existing database', '/docs/databases/importing-an-existing-database', 'Importing an existing database'],
  ['troubleshooting', '/docs/operations/troubleshooting', 'Troubleshooting'],
  ['permissions', '/docs/operations/security-and-permissions', 'Security and permissions'],
  ['high availability', '/docs/installation/production-checklist', 'Production checklist'],
  ['least privilege', '/docs/databases/admin-user', 'Admin user'],
  ['PgBouncer', '/docs/databases/pgbouncer', 'PgBouncer'],
  ['Knative', '/docs/mint-service/running-on-knative', 'Running on Knative'],
])('the first result for "%s" is %s', async (words, path, title) => {
  const page = await open('/')
  await page
    .getByRole('button', { name: /^Search/ })
    .first()
    .click()
  await page.getByPlaceholder('Search').fill(words)
  await page.locator('.rp-suggest-item a').first().click()
  await page.getByRole('heading', { level: 1, name: title }).waitFor()
  expect(new URL(page.url()).pathname).toBe(path)
})

test('at 1,360 pixels, no table scrolls, cuts off its text or breaks a word', async () => {
  // The pages are prerendered, and load faster without their scripts.
  const { page } = await startVisit(browser, {
    viewport: { width: 1360, height: 900 },
    javaScriptEnabled: false,
  })
  const tables = page.locator('main table')
  for (const source of SOURCES.filter((each) => /^\|[-:| ]+\|$/m.test(readSource(each)))) {
    await page.goto(`${origin}/${fileOnSite(source).replace(/\.md$/, '.html')}`)
    const overflows = await tables.evaluateAll((all) =>
      all.flatMap((table) => [table, table.parentElement]).map((box) => box.scrollWidth - box.clientWidth),
    )
    expect.soft(Math.max(...overflows), `the overflow in ${source}`).toBe(0)
    expect.soft(await findBrokenWords(tables, /[A-Za-z][a-z]+/g), `broken words in ${source}`).toEqual([])
  }
})

test('the sidebar expands only the group of the current page', async () => {
  const page = await open('/docs/operations/leaked-passwords.html')
  const expanded = page.locator('.rp-sidebar-group:has(+ [style*="1fr"])')
  expect(await expanded.allTextContents()).toEqual(['Operations'])
  expect(await page.locator('.rp-sidebar-item--active').allTextContents()).toEqual(['Leaked passwords'])
})

test('the home page is the README, with its screenshot and without test markers', async () => {
  const page = await open('/')
  const picture = page.getByRole('img', { name: /web UI/ })
  expect(await picture.evaluate((image) => Reflect.get(image, 'naturalWidth'))).toBeGreaterThan(0)
  const text = await page.locator('main').textContent()
  expect(text).toContain(codeOf('#readme-try-it').trim())
  expect(text).not.toContain('#readme-try-it')
})

test('the diagram on the home page is drawn, and its labels are not clipped', async () => {
  const page = await open('/')
  const diagram = page.locator('[data-diagram] svg').first()
  await diagram.getByText('AccountSet operator').first().waitFor()
  const clipped = await diagram
    .locator('foreignObject')
    .evaluateAll((labels) =>
      labels
        .filter((label) => label.firstElementChild.offsetHeight > label.height.baseVal.value + 1)
        .map((label) => label.textContent),
    )
  expect(clipped).toEqual([])
})
