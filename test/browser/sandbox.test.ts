/** The page in a real browser, on the sandbox of `npm run dev`. */
import { once } from 'node:events'
import { readFile } from 'node:fs/promises'
import { createServer, request as forward } from 'node:http'
import type { AddressInfo } from 'node:net'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Browser, Page } from 'playwright-core'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createClient } from '../../src/client/client.ts'
import { expectAccessible } from '../support/browser/accessible.ts'
import { findBrokenWords } from '../support/browser/broken-words.ts'
import { launchChromium } from '../support/browser/chromium.ts'
import { listedNames, MINT, PATIENCE_MS, startVisit, type Visit } from '../support/browser/visit.ts'
import type { Anything } from '../support/kube.ts'
import { type Served, serveCommand } from '../support/processes/cli.ts'
import { AUTHORITIES } from '../support/samples/authorities.ts'

const SOON = { timeout: PATIENCE_MS, interval: 100 }
const STALE = 'This may be out of date'
const API = '**/apis/**'

let sandbox: Served
let browser: Browser

beforeAll(async () => {
  ;[sandbox, browser] = await Promise.all([serveCommand([]), launchChromium()])
})
afterAll(() => Promise.all([browser?.close(), sandbox?.stop()]))

const asJane = () => createClient({ baseUrl: sandbox.origin, token: 'tenant-admin' })
const read = async (name: string): Promise<Anything> =>
  Object(await asJane().get({ namespace: 'shop', name })).value
const linkTo = (name: string, origin = sandbox.origin) => `${origin}/ui/?namespace=shop&account=${name}`

async function open(url = `${sandbox.origin}/ui/`): Promise<Visit> {
  const visit = await startVisit(browser)
  await visit.page.goto(url)
  return visit
}

describe('the table', () => {
  test('shows accounts in every state, and can be searched, filtered and sorted', async () => {
    const { page, button, sees } = await open(sandbox.origin)
    const names = () => listedNames(page)
    await sees('13 accounts')
    for (const state of [
      'Minted',
      'Revoked',
      'Not minted',
      'Overdue',
      'Changed outside',
      'Plaintext',
      'Works',
      'May work',
      'Team',
    ])
      expect(await page.getByRole('table').textContent()).toContain(state)
    await expectAccessible(page)

    const filtered = {
      '1 Overdue': ['orders.contractor'],
      '1 Not applied': ['billing.export'],
      '1 Changed outside': ['events.etl'],
      '1 Plaintext': ['cache.default'],
      '2 Older than': ['events.etl', 'orders.reports'],
    }
    for (const [filter, expected] of Object.entries(filtered)) {
      await button(filter).click()
      await expect.poll(names, SOON).toEqual(expected)
      await button(filter).click()
    }
    await page.getByLabel('Search accounts').pressSequentially('WEB orders')
    await button('Age').click()
    await expect.poll(names, SOON).toEqual(['orders.web-b', 'orders.web-a'])
    await button('Age ↑').click()
    await expect.poll(names, SOON).toEqual(['orders.web-a', 'orders.web-b'])
    await page.reload()
    await expect.poll(names, SOON).toEqual(['orders.web-a', 'orders.web-b'])
    await page.getByRole('link', { name: 'orders.web-a' }).click()
    await page.getByRole('link', { name: 'Accounts in shop' }).click()
    expect(page.url()).toContain('search=WEB+orders&sort=age&order=descending')
    await page.getByLabel('Search accounts').fill('nothing')
    await sees('No matching accounts')
    await page.getByLabel('Minimum age in days').fill('')
    await page.getByLabel('Minimum age in days').pressSequentially('0.5')
    await expect.poll(() => page.url(), SOON).toContain('days=0.5')
  })

  test('rejects a negative number of days, and returns to the one in effect', async () => {
    const { page, sees } = await open()
    const days = page.getByLabel('Minimum age in days')
    await days.fill('-3')
    await sees('The number of days cannot be negative')
    await days.blur()
    await page.getByRole('alert').waitFor({ state: 'detached' })
    expect(await days.inputValue()).toBe('90')
  })

  test('keeps the field after an invalid namespace, and leaves that out of its links', async () => {
    const { page, button, sees } = await open()
    await page.getByLabel('Namespace').fill('Shop')
    await button('Apply').click()
    await sees('Invalid namespace')
    expect(await page.getByLabel('Namespace').inputValue()).toBe('Shop')
    expect(await page.locator('a[href*="Shop"]').count()).toBe(0)
    await page.getByLabel('Namespace').fill('shop')
    await button('Apply').click()
    await sees('13 accounts')
  })

  test('leaves "Save as CSV" above the bar for stale data, at 320 pixels', async () => {
    const { page, button, sees } = await open()
    await page.setViewportSize({ width: 320, height: 568 })
    await sees('13 accounts')
    await page.route(API, (route) => route.abort())
    await sees(STALE)
    await page.evaluate('scrollTo(0, document.body.scrollHeight)')
    const [save, bar] = [
      await button('Save as CSV').boundingBox(),
      await page.locator('.stale').boundingBox(),
    ]
    expect(Number(save?.y) + Number(save?.height)).toBeLessThanOrEqual(Number(bar?.y))
  })

  test('stays current, and keeps what the user is typing', async () => {
    const { page } = await open()
    const row = page.getByRole('row', { name: /orders\.support/ })
    await row.getByText('Not minted').waitFor()
    await page.getByLabel('Namespace').fill('half-ty')
    await asJane().mint({ namespace: 'shop', name: 'orders.support' })
    await row.getByText('jane@example.org').waitFor()
    expect(await page.getByLabel('Namespace').inputValue()).toBe('half-ty')
  })

  test('fits on a phone screen', async () => {
    const { page, sees } = await open()
    await page.setViewportSize({ width: 360, height: 740 })
    await sees('13 accounts')
    expect(
      await page.evaluate(
        '[document.documentElement, document.querySelector(".sheet")].map((each) => each.scrollWidth - each.clientWidth)',
      ),
    ).toEqual([0, 0])
  })

  test.each([1360, 1200, 900])('fits in %i pixels without breaking a word, in a wide font', async (width) => {
    const { page, sees } = await open()
    await page.setViewportSize({ width, height: 900 })
    await sees('shop/orders')
    await page.evaluate('document.documentElement.style.fontFamily = "DejaVu Sans"')
    expect(await findBrokenWords(page.getByRole('table'), /[\w/]+/g)).toEqual([])
    expect(await page.locator('.sheet').evaluate((sheet) => sheet.scrollWidth - sheet.clientWidth)).toBe(0)
  })

  test('shows the loading, empty, forbidden and unreachable states, and recovers automatically', async () => {
    const { page, button, sees } = await startVisit(browser)
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    await page.route(API, (route) => released.then(() => route.abort()))
    await page.goto(`${sandbox.origin}/ui/`)
    await sees('Loading accounts in namespace shop')
    release()
    await sees('Check that npm run dev is still running')
    await page.unroute(API)
    await page.evaluate('document.dispatchEvent(new Event("visibilitychange"))')
    await sees('13 accounts')

    await page.route(API, (route) => route.abort())
    await sees(STALE)
    expect(await listedNames(page)).toHaveLength(13)
    await page.unroute(API)

    await page.getByLabel('Namespace').fill('default')
    await button('Apply').click()
    await sees('permission to view accounts in namespace default')
    await expectAccessible(page)

    const empty = {
      apiVersion: 'core.cozystack.io/v1alpha1',
      kind: 'CredentialList',
      metadata: {},
      items: [],
    }
    await page.route(API, (route) => route.fulfill({ json: empty }))
    await page.reload()
    await sees('No accounts found in namespace default')
    await page.goto(`${sandbox.origin}/ui/?namespace=shop&account=../secrets`)
    await sees('Invalid URL')
  })
})

describe('minting', () => {
  test('works by keyboard alone, and the password is in the document only while it is shown', async () => {
    const visit = await open(linkTo('orders.ana'))
    const { page, button, sees } = visit
    const press = async (...keys: string[]) => {
      for (const key of keys) await page.keyboard.press(key)
    }
    await button('Mint…').waitFor()
    await expectAccessible(page)
    await button('Mint…').press('Enter')
    await sees('This replaces the password that ana@example.org minted 2 hours ago')
    await expectAccessible(page)
    await page.getByLabel('TTL').press('ArrowDown')
    await press('Tab', 'Tab', 'Tab', 'Enter')
    await sees(/^(0:5\d:\d\d|1:00:00) left$/)
    await press('Tab', 'Tab', 'Tab', 'Enter')
    await button('Copied').waitFor({ state: 'attached' })
    const password = await page.evaluate<string>('navigator.clipboard.readText()')
    expect(password).toMatch(/^\w{32}$/)
    expect(await visit.copy('URI')).toBe(`postgresql://ana:${password}@orders.example.org:5432/app`)
    expect(await visit.copy('command')).toBe('psql postgresql://ana@orders.example.org:5432/app')
    await sees('The password works')
    expect(await page.content()).not.toContain(password)
    await expectAccessible(page)

    await button('Show').press('Enter')
    await sees(password)
    await press('Escape')
    await expect.poll(() => page.content(), SOON).not.toContain(password)
    for (const text of [await visit.traces(), sandbox.output()]) expect(text).not.toContain(password)
  })

  test("an account's TLS mode is in the URI, and its CA can be saved", async () => {
    const { page, button, copy } = await open(linkTo('orders.jane'))
    await page.route(MINT, async (route) => {
      const response = await route.fetch()
      const json = await response.json()
      json.status.tls = { mode: 'verify-full', ca: AUTHORITIES.first }
      await route.fulfill({ response, json })
    })
    await button('Mint…').click()
    await button('Mint').click()
    const [download] = await Promise.all([page.waitForEvent('download'), button('Download CA').click()])
    const saved = [download.suggestedFilename(), await readFile(await download.path(), 'utf8')]
    expect(saved).toEqual(['ca.crt', AUTHORITIES.first])
    expect(await copy('URI')).toMatch(/\/app\?sslmode=verify-full$/)
  })

  test('a double click mints once, and does not close the result dialog', async () => {
    const { page, button, writes, sees } = await open(linkTo('orders.jane'))
    await button('Mint…').dblclick()
    await button('Mint').waitFor()
    expect(writes()).toHaveLength(0)
    // Two clicks before anything can be rendered, and then the second half of a slow double click.
    await page.evaluate(
      '{ const mint = document.querySelector("dialog .primary"); mint.click(); mint.click() }',
    )
    await button('Done').dispatchEvent('click', { detail: 2 })
    await sees('The password works')
    expect(writes()).toHaveLength(1)
  })

  test('pressing Escape does not discard a pending response', async () => {
    const { page, button, sees } = await open(linkTo('orders.jane'))
    const { promise: released, resolve: release } = Promise.withResolvers<void>()
    await page.route(MINT, (route) => released.then(() => route.continue()))
    await button('Mint…').click()
    await button('Mint').click()
    await button('Sending…').waitFor()
    await page.keyboard.press('Escape')
    release()
    await sees('Your password for orders.jane')
  })

  test.each(['Copy password', 'Copy URI', 'Show'])(
    'Escape closes the dialog only after "%s" was selected',
    async (label) => {
      const { page, button, dialog, copy } = await open(linkTo('orders.jane'))
      const warning = dialog.getByRole('alert').getByText('You have not copied the password yet')
      await button('Mint…').click()
      await button('Mint').click()
      await copy('user')
      // Chromium lets a page cancel only the first Escape.
      for (let presses = 0; presses < 4; presses++) await page.keyboard.press('Escape')
      await warning.waitFor()

      await button(label).click()
      await warning.waitFor({ state: 'detached' })
      await page.keyboard.press('Escape')
      await page.locator('dialog').waitFor({ state: 'detached' })
    },
  )

  test('Done discards a password that was neither shown nor copied', async () => {
    const { page, button } = await open(linkTo('orders.jane'))
    await button('Mint…').click()
    await button('Mint').click()
    await button('Done').click()
    await page.locator('dialog').waitFor({ state: 'detached' })
  })

  const LEAVING: Record<string, (page: Page) => Promise<unknown>> = {
    'a reload': (page) => page.reload(),
    'back and forward': (page) => page.goBack().then(() => page.goForward()),
    'the back button after another page': async (page) => {
      await page.goto(`${sandbox.origin}/livez`)
      await page.goBack({ waitUntil: 'commit' })
    },
  }
  test.each(Object.entries(LEAVING))('%s neither mints again nor shows the password', async (_, leave) => {
    const visit = await open()
    const { page, button, writes } = visit
    await page.getByRole('link', { name: 'orders.jane' }).click()
    await button('Mint…').click()
    await button('Mint').click()
    const password = await visit.copy('password')
    await button('Show').click()
    await visit.sees(password)
    const { id } = (await read('orders.jane')).status.password

    await leave(page)
    await button('Mint…').waitFor()
    expect(await page.content()).not.toContain(password)
    expect(await page.locator('dialog').count()).toBe(0)
    expect(writes()).toHaveLength(1)
    expect((await read('orders.jane')).status.password.id).toBe(id)
  })

  test('shows a conflict if another user has minted in the meantime, and keeps their password', async () => {
    const { page, button, sees } = await open(linkTo('orders.reports'))
    await button('Mint…').click()
    const { value } = Object(await asJane().mint({ namespace: 'shop', name: 'orders.reports' }))
    // The view behind the dialog has the new version by now, but the user has not seen it.
    await page.getByText('Minted by jane@example.org').waitFor({ state: 'attached' })
    await button('Mint').click()
    await sees('The account has changed')
    await sees('409 Conflict')
    await expectAccessible(page)
    expect((await read('orders.reports')).status.password.id).toBe(value.status.id)
  })

  test('turns the status indicator red when another user mints afterwards', async () => {
    const { button, sees } = await open(linkTo('orders.reports'))
    await button('Mint…').click()
    await button('Mint').click()
    await button('Done').waitFor()
    await asJane().mint({ namespace: 'shop', name: 'orders.reports' })
    await sees('Replaced afterward')
  })

  test('stops the countdown when the password is revoked', async () => {
    const { page, button, sees } = await open(linkTo('orders.reports'))
    await button('Mint…').click()
    await page.getByLabel('TTL').selectOption('8 hours')
    await button('Mint').click()
    await page.getByRole('timer').waitFor()
    await asJane().revoke({ namespace: 'shop', name: 'orders.reports' })
    await sees('Revoked afterward')
    expect(await page.getByRole('timer').count()).toBe(0)
  })

  test.each([
    ['a new connection', false, /might no longer be valid, and the new one was not received/],
    [
      'a reused connection, where the browser sends the request again',
      true,
      /the response was lost|might no longer be valid/,
    ],
  ])('reports a response that is lost on %s, and mints only once', async (_, keepsAlive, words) => {
    let losses = 0
    const proxy = createServer((request, response) => {
      const { method, headers, url } = request
      response.shouldKeepAlive = keepsAlive
      const passed = forward(`${sandbox.origin}${url}`, { method, headers }, (answer) => {
        if (MINT.test(url ?? '') && losses++ === 0) return void request.socket.destroy()
        const { connection: _, ...kept } = answer.headers
        answer.pipe(response.writeHead(answer.statusCode ?? 500, kept))
      })
      request.pipe(passed)
    })
    await once(proxy.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void proxy.close().closeAllConnections())
    const isMint = (line: string) =>
      /"credential":"orders.support".*"code":201/.test(line) && !/dryRun/.test(line)
    const mints = () => sandbox.output().split('\n').filter(isMint).length
    const before = mints()

    const { button, sees } = await open(
      linkTo('orders.support', `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`),
    )
    await button('Mint…').click()
    await button('Mint').click()
    await sees(words)
    await expect.poll(mints, SOON).toBe(before + 1)
  })

  test('is not offered to a read-only user, who learns which permission is missing', async () => {
    const { page, button, sees } = await open(linkTo('orders.reports'))
    await page.getByLabel('Sandbox user').selectOption('tenant-viewer')
    await sees('You don’t have permission to mint this password')
    await sees('User "victor@example.org" cannot create resource "credentials/mint"')
    await sees('You don’t have permission to revoke this password')
    expect(await button('Mint…').or(button('Revoke…')).count()).toBe(0)
  })
})

test("a Login's account cannot be minted, and leads to the steps of its rotation", async () => {
  const { page, button, sees } = await open(linkTo('orders.web-a'))
  await page.getByRole('link', { name: 'shop/orders' }).waitFor()
  expect(await button('Mint…').count()).toBe(0)
  await page.getByRole('link', { name: 'shop/orders' }).click()
  expect(await page.locator('[aria-current=step]').textContent()).toMatch(
    /application to switch.*deployment\/orders/s,
  )
  await sees('mintonce rotate orders -n shop')
  await sees('@monthly (UTC)')
  await expectAccessible(page)
  await page.getByRole('link', { name: 'orders', exact: true }).click()
  await sees('Admin Secret')
  await page.getByRole('link', { name: 'AccountSets', exact: true }).click()
  await sees('cannot connect to billing.example.org:3306')
})

test("a Login's account and its revoke dialog name the command that rotates the password", async () => {
  const { button, dialog, sees } = await open(linkTo('orders.web-a'))
  await sees('To get a new password, run mintonce rotate orders -n shop.')
  await button('Revoke…').click()
  await dialog.getByText('locked out until you run mintonce rotate orders -n shop.').waitFor()
})

test('HTML, javascript: URLs and formulas are escaped in the web UI and in the CSV file', async () => {
  const [html, address, formula] = [
    '<img src=x onerror="window.hit=1"><b>',
    'javascript://x/%0Awindow.hit=1',
    '=1+1',
  ]
  const credential = await read('orders.ana')
  const conditions = [{ type: 'Applied', status: 'False', reason: 'Failed', message: html }]
  const hostile = {
    ...credential,
    spec: { user: html, team: html, person: `${html}\n${formula}`, address, deliverTo: address },
    status: {
      password: { ...credential.status.password, by: formula, message: html },
      history: [{ operation: html, at: '2026-01-01T00:00:00Z', by: html, impersonator: html, reason: html }],
      conditions,
    },
  }
  const { page, button, sees } = await startVisit(browser)
  const list = { apiVersion: credential.apiVersion, kind: 'CredentialList', metadata: {}, items: [hostile] }
  await page.route('**/credentials?*', (route) => route.fulfill({ json: list }))
  await page.route('**/credentials/orders.ana', (route) => route.fulfill({ json: hostile }))
  async function expectOnlyText(): Promise<void> {
    await sees(html)
    expect(await page.locator('main img, main b, a:not([href^="?"])').count()).toBe(0)
    expect(await page.evaluate('window.hit')).toBeUndefined()
  }

  await page.goto(`${sandbox.origin}/ui/`)
  await expectOnlyText()
  const [download] = await Promise.all([page.waitForEvent('download'), button('Save as CSV').click()])
  const csv = await readFile(await download.path(), 'utf8')
  expect(csv).toContain(`"'=1+1"`)
  expect(csv).toContain(`"${html.replaceAll('"', '""')}"`)
  expect(csv.trimEnd().split('\n')).toHaveLength(2)
  await page.getByRole('link', { name: `${html} ${formula}` }).click()
  await button('Revoke…').click()
  await expectOnlyText()
})

test('an AccountSet shows its databases and the other users with access, and exports those users', async () => {
  const { page, button, sees } = await open()
  await page.getByRole('link', { name: 'AccountSets' }).click()
  expect(await page.locator('[data-label="Other users"]').first().textContent()).toBe('–')
  expect(await page.locator('[data-label="Other users"]').last().textContent()).toBe('3')
  await page.getByRole('link', { name: 'orders', exact: true }).click()
  await sees('app_queue')
  await sees('3 users not managed by an AccountSet')
  expect(await page.locator('.users code').allTextContents()).toEqual(['backup', 'metabase', 'postgres'])
  await expectAccessible(page)
  const [download] = await Promise.all([page.waitForEvent('download'), button('Save as CSV').click()])
  expect(download.suggestedFilename()).toBe('orders-other-users.csv')
  expect(await readFile(await download.path(), 'utf8')).toContain('"shop","orders","metabase","Other"')
})

test("an AccountSet's stray users and other users are shown as text", async () => {
  const html = '<img src=x onerror="window.hit=1">'
  const { page, sees } = await startVisit(browser)
  await page.route('**/accountsets/orders', async (route) => {
    const set = await (await route.fetch()).json()
    set.status.strayUsers = [{ username: `${html}\u202e`, state: 'Failed', message: '<b>run GRANT' }]
    set.status.otherUsers = { count: 22, names: ['<b>\u202eroot'] }
    await route.fulfill({ json: set })
  })
  await page.goto(`${sandbox.origin}/ui/`)
  await page.getByRole('link', { name: 'AccountSets' }).click()
  await page.getByRole('link', { name: 'orders', exact: true }).click()
  await sees(`${html}\ufffd`)
  await sees('<b>run GRANT')
  await sees('<b>\ufffdroot')
  await sees('21 more users not listed')
  expect(await page.locator('main img, main b').count()).toBe(0)
  await page.unrouteAll({ behavior: 'ignoreErrors' })
})

test('opens the namespace in which a password was last minted with the API', async () => {
  const { origin, stop } = await serveCommand([])
  onTestFinished(async () => void (await stop()))
  const client = createClient({ baseUrl: origin, token: 'tenant-admin' })
  await client.mint({ namespace: 'tenant-acme', name: 'postgres-orders.web' })
  const { page } = await open(origin)
  expect(await page.getByRole('row', { name: 'postgres-orders.web' }).textContent()).toContain('Minted')
})

test('the label of a copy button fits in a wide font', async () => {
  const { button } = await open(linkTo('orders.reports'))
  await button('Mint…').click()
  await button('Mint').click()
  const overflow = await button('Copy password').evaluate((element) => {
    // Wider than DejaVu Sans, whichever fonts are installed.
    element.style.letterSpacing = '0.4em'
    return element.scrollWidth - element.clientWidth
  })
  expect(overflow).toBe(0)
})

test('a full history says that older operations are missing', async () => {
  const { page, sees } = await open(linkTo('orders.contractor'))
  await sees('Minted by')
  expect(await page.getByText('Only the last ten').count()).toBe(0)
  for (let mints = 0; mints < 10; mints++)
    await asJane().mint({ namespace: 'shop', name: 'orders.contractor' })
  await sees('Only the last ten operations are kept')
})

test('shows the end date, and does not offer minting after it', async () => {
  const { apiVersion, kind, metadata, spec, status } = await read('orders.ana')
  const json = { apiVersion, kind, metadata, spec: { ...spec, notAfter: '2020-01-03T17:00:00Z' }, status }
  const { page, button, sees } = await startVisit(browser, { timezoneId: 'UTC', locale: 'en-US' })
  await page.route('**/credentials/orders.ana', (route) => route.fulfill({ json }))
  await page.goto(linkTo('orders.ana'))
  await sees(/Access to this account ended on Jan 3, 2020, 5:00:00\sPM UTC/)
  await button('Revoke…').waitFor()
  expect(await button('Mint…').count()).toBe(0)
})

test('never shows an old state as current: in a hidden tab, or after a read that hangs, fails or is slow', async () => {
  const account = { namespace: 'shop', name: 'orders.reports' }
  await asJane().mint(account)
  const { page, button, sees } = await startVisit(browser)
  const setHidden = (value: boolean) =>
    page.evaluate(`Object.defineProperty(document, 'hidden', { value: ${value}, configurable: true })
      document.dispatchEvent(new Event('visibilitychange'))`)
  const [read, stale, works] = [
    '**/credentials/orders.reports',
    page.getByText(STALE),
    page.getByText('Works'),
  ]
  await page.clock.install()
  await page.goto(linkTo(account.name))
  await works.waitFor()

  // The tab returns after an hour, and its first read never gets a response.
  await setHidden(true)
  await page.clock.setSystemTime(Date.now() + 3_600_000)
  await page.route(read, () => undefined)
  await setHidden(false)
  await stale.waitFor()
  await expectAccessible(page)

  await page.route(read, (route) => route.abort())
  await button('Refresh').click()
  await sees('Cannot connect to mintonce')
  expect(await stale.count()).toBe(1)

  // One read takes three seconds, and the password is revoked meanwhile.
  let isFirst = true
  await page.route(read, async (route) => {
    if (!isFirst) return route.continue()
    isFirst = false
    const response = await route.fetch()
    await Promise.all([asJane().revoke(account), sleep(3000)])
    await route.fulfill({ response })
  })
  await page.getByText('Rejected').waitFor({ timeout: 30_000 })
  await stale.waitFor({ state: 'detached' })
})
