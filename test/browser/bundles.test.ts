/** The page as it ships: in workerd, and in the server's bundle. */
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { gzipSync } from 'node:zlib'
import { expect, onTestFinished, test } from 'vitest'
import { bundle } from '../../dev/bundles.ts'
import { loadWebUiFiles } from '../../dev/web-ui-files.ts'
import { startSandboxApiServer } from '../support/backends/sandbox-api-server.ts'
import { launchChromium } from '../support/browser/chromium.ts'
import { startVisit } from '../support/browser/visit.ts'
import { serveWorker } from '../support/processes/cli.ts'
import { succeed } from '../support/processes/command.ts'
import { startEntry } from '../support/processes/entry.ts'
import { ROOT } from '../support/root.ts'

async function makeFolder(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'mintonce-page.'))
  onTestFinished(() => rm(folder, { recursive: true }))
  return folder
}

test('workerd serves the web UI, and a user can mint a password in it', async () => {
  const [worker, browser] = await Promise.all([serveWorker([], { MINTONCE_UI: 'on' }), launchChromium()])
  onTestFinished(async () => void (await Promise.all([worker.stop('SIGTERM'), browser.close()])))
  // In place of a login proxy.
  const visit = await startVisit(browser, { extraHTTPHeaders: { Authorization: 'Bearer tenant-admin' } })
  await visit.page.goto(`${worker.origin}/ui/?namespace=tenant-acme`)
  await visit.page.getByRole('link', { name: 'orders.web', exact: true }).click()
  await visit.button('Mint…').click()
  await visit.button('Mint').click()
  expect(await visit.copy('password')).toMatch(/^\w{32}$/)
  await visit.sees('the engine does not report its status')
})

test('the server bundle keeps the web UI in a separate chunk, and serves it only when enabled', async () => {
  const folder = await makeFolder()
  const { outputs } = await bundle('node', folder, { outExtension: { '.js': '.mjs' } })
  const withPage = Object.values(outputs).filter(({ inputs }) => 'web-ui-files:built' in inputs)
  expect(withPage.map(({ inputs }) => ['src/app.ts' in inputs, 'src/handlers/web-ui.ts' in inputs])).toEqual([
    [false, true],
  ])

  const api = await startSandboxApiServer()
  onTestFinished(api.stop)
  async function fetchScript(settings: Readonly<Record<string, string>>): Promise<string> {
    const entry = await startEntry(api, settings, { file: join(folder, 'node.mjs') })
    const response = await fetch(`http://127.0.0.1:${entry.port}/ui/page.js`)
    return response.text().finally(entry.stop)
  }
  expect(await fetchScript({ MINTONCE_UI: 'on' })).toBe((await loadWebUiFiles()).script)
  expect(JSON.parse(await fetchScript({}))).toMatchObject({ code: 404 })
})

test('the web UI is smaller than 60 KiB when compressed', async () => {
  expect(gzipSync(Object.values(await loadWebUiFiles()).join('')).length).toBeLessThan(60 * 1024)
})

test('the script generates the README screenshot', async () => {
  const file = join(await makeFolder(), 'page.png')
  await succeed(process.execPath, [join(ROOT, 'test/support/browser/screenshot.ts'), file])
  // The signature, and the width and height.
  const header = async (path: string) => (await readFile(path)).subarray(0, 24)
  expect(await header(file)).toEqual(await header(join(ROOT, 'docs/people/web-ui.png')))
})
