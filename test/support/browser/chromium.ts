import { type Browser, chromium } from 'playwright-core'
import { fromDebian } from '../tools/debian.ts'
import { installed } from '../tools/path.ts'

/** `TEST_CHROMIUM`, or `chromium` on the PATH. Root on Debian installs it. */
export async function findChromium(): Promise<string> {
  const found = process.env.TEST_CHROMIUM || installed('chromium')
  if (found) return found
  await fromDebian(['chromium', 'fonts-inter', 'fonts-dejavu-core'])
  return '/usr/bin/chromium'
}

export const launchChromium = async (): Promise<Browser> =>
  chromium.launch({
    executablePath: await findChromium(),
    // Chromium resolves no name but localhost, so it cannot call its makers' servers.
    args: ['--disable-gpu', '--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE localhost, EXCLUDE 127.0.0.1'],
    // Users have this cache, and it keeps a page that they have left.
    ignoreDefaultArgs: ['--disable-back-forward-cache'],
  })
