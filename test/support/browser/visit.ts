/** A person's tab, with a record of everything in which a password must not appear. */
import type { Browser, BrowserContextOptions, Locator, Page } from 'playwright-core'
import { expect, onTestFinished } from 'vitest'

export const PATIENCE_MS = 90_000

/** Matches a mint request, but not the dry run with which the page checks a permission. */
export const MINT = /\/mint\?fieldValidation=Strict$/

export type Visit = Awaited<ReturnType<typeof startVisit>>

/** Ends with the test. The test fails if the page throws, or if the browser blocks something by the page's policy. */
export async function startVisit(browser: Browser, options: BrowserContextOptions = {}) {
  const context = await browser.newContext({ permissions: ['clipboard-read', 'clipboard-write'], ...options })
  context.setDefaultTimeout(PATIENCE_MS)
  const page = await context.newPage()
  const requests: { readonly method: string; readonly url: string }[] = []
  const consoleLines: string[] = []
  const crashes: string[] = []
  page.on('request', (request) => requests.push({ method: request.method(), url: request.url() }))
  page.on('console', (line) => consoleLines.push(line.text()))
  page.on('pageerror', (error) => crashes.push(error.message))
  onTestFinished(async () => {
    await context.close()
    expect([
      ...crashes,
      ...consoleLines.filter((line) => /Content Security Policy|Trusted/.test(line)),
    ]).toEqual([])
  })

  const button = (name: string): Locator => page.getByRole('button', { name, exact: true })
  return {
    page,
    button,
    dialog: page.getByRole('dialog'),
    sees: (text: string | RegExp) => page.getByText(text).first().waitFor(),
    /** The mints and revokes that the page has sent, without dry runs. */
    writes: () =>
      requests.filter(
        ({ method, url }) => method === 'POST' && /\/(mint|revoke)\?fieldValidation=Strict$/.test(url),
      ),

    /** Presses "Copy WHAT", and returns what it has copied. */
    async copy(what: string): Promise<string> {
      await page.evaluate('navigator.clipboard.writeText("")')
      await button(`Copy ${what}`).click()
      const read = () => page.evaluate<string>('navigator.clipboard.readText()')
      await expect.poll(read, { timeout: PATIENCE_MS }).not.toBe('')
      return read()
    },

    /** Every URL, console line and kind of storage. */
    async traces(): Promise<string> {
      const inPage = await page.evaluate(
        'caches.keys().then((cached) => [location.href, history.state, window.name, { ...sessionStorage }, cached])',
      )
      return JSON.stringify([requests, consoleLines, inPage, await context.storageState({ indexedDB: true })])
    },
  }
}

/** The first cell of each row. */
export const listedNames = (page: Page): Promise<readonly string[]> =>
  page.locator('tbody th a').allTextContents()
