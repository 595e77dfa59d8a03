/** `npm run screenshot [-- FILE]` makes the README's picture from the sandbox. */
import { join } from 'node:path'
import { serveCommand } from '../processes/cli.ts'
import { ROOT } from '../root.ts'
import { launchChromium } from './chromium.ts'

const [, , path = join(ROOT, 'docs/people/web-ui.png')] = process.argv

const [sandbox, browser] = await Promise.all([serveCommand([]), launchChromium()])
try {
  const page = await browser.newPage({ viewport: { width: 1280, height: 940 }, deviceScaleFactor: 1.5 })
  await page.goto(`${sandbox.origin}/ui/`)
  await page.getByRole('table').waitFor()
  await page.screenshot({ path })
  console.log(path)
} finally {
  await Promise.all([browser.close(), sandbox.stop()])
}
