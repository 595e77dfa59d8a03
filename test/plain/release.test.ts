/** docs/install-release.md on an ordinary cluster. test/pods/release.test.ts runs the sections about platforms. */
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Followed } from '../cluster/follow.ts'
import { accepts } from '../contract/verify.ts'
import { get, kubectl, passwordsIn } from '../pods/cluster.ts'
import { everything, open, openRelease } from '../pods/install.ts'

let page: Followed
let trial: Followed

beforeAll(async () => {
  page = await openRelease()
  trial = await open('docs/install.md')
  // Another test may have left an installation.
  await trial.run('Uninstall')
})
afterAll(() => Promise.all([page?.remove(), trial?.remove()]))

test.each([
  ['With kubectl', 'The helper from a file', ["The helper's file", 'An install file']],
  ['With Helm', 'The helper from the chart', ['The chart', 'The Logins too']],
])(
  '%s: it installs, mints, and leaves the account Secret until asked',
  async (install, helper, uninstall) => {
    onTestFinished(async () => void (await kubectl('delete namespace trial --ignore-not-found')))
    const start = performance.now()
    await page.run(install)
    const [password = ''] = passwordsIn(await trial.run('Try it'))
    console.log(`${install}: ${Math.round((performance.now() - start) / 1000)} s to the first password`)

    const ca = async () => (await get('-n mintonce secret mintonce-ca')).data['ca.crt']
    const before = await ca()
    await page.run(install)
    expect(await ca()).toBe(before)

    expect(await page.run(helper)).toContain('deployment.apps/mintonce-logins condition met')

    for (const heading of uninstall) await page.run(heading)
    expect((await everything()).match(/.*(mintonce|cozystack).*/g)).toBeNull()
    expect(accepts(atob((await get('-n trial secret web.account')).data.password), password)).toBe(true)

    await kubectl('-n trial create secret generic unrelated')
    await page.run('The account Secrets too')
    expect(await kubectl('-n trial get secrets -o name')).toBe('secret/unrelated\n')
  },
)
