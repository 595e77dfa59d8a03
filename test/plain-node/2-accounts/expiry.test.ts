/** docs/people/offboarding-and-access-reviews.md, and a plugin that cannot revoke. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { beforeAll, expect, onTestFinished, test } from 'vitest'
import { get, kubectl, retry, retryAndReport, rolledOut } from '../../support/node/cluster.ts'
import { API_PODS, open } from '../../support/node/install.ts'
import { command } from '../../support/processes/command.ts'
import { withReadmeCluster } from '../states.ts'

beforeAll(withReadmeCluster)

test('a person logs in to CloudNativePG, and the documented commands work', async () => {
  const [again, page] = [
    await open('docs/databases/using-cloudnativepg.md'),
    await open('docs/people/offboarding-and-access-reviews.md'),
  ]
  onTestFinished(async () => {
    await kubectl('annotate secret orders.web.account credentials.cozystack.io/max-ttl-')
    await Promise.all([again.remove(), page.remove()])
  })
  expect(await again.run('#readme-for-person')).toBe('web\n')
  expect(await page.run('#expiry-ttl')).toMatch(/expiresAt: (\S+)\n.*EXPIRES\n.* \1\n/)
  expect(await page.run('#expiry-limit')).toContain('expiresAt: ')
  expect(await page.run('#expiry-overdue-passwords')).toContain('orders.web.account')
  expect(page.left('expiry')).toEqual([])
})

test.each([false, true])(
  'the password expires after the plugin is killed (both pods restart: %s)',
  async (restarts) => {
    const host = (await get('pod orders-1')).status.podIP
    // The command logs in and prints the password. It ends when its input does.
    const script = `psql -h ${host} app -Atc 'select' >/dev/null && echo "$PGPASSWORD" && exec cat`
    const password = await retryAndReport(async () => {
      const plugin = spawn('kubectl-mint', ['orders.web', '--ttl=12s', '--', 'sh', '-c', script])
      const [printed] = await Promise.race([once(plugin.stdout, 'data'), once(plugin, 'exit')])
      plugin.kill('SIGKILL')
      plugin.stdin.end()
      // On a busy machine, the password can end before the first login.
      expect(String(printed)).toMatch(/^\w{32}\n$/)
      if (restarts) {
        await kubectl(`delete --grace-period=1 --wait=false ${API_PODS}`)
        const { annotations } = (await get('secret orders.web.account')).metadata
        expect(annotations['credentials.cozystack.io/origin']).toBe('Minted')
      }
      return String(printed).trim()
    })

    if (restarts) {
      await retry(() => kubectl(`wait --for=condition=Ready --timeout=5s ${API_PODS}`))
      await rolledOut('mintonce')
      await retry(() => get('credential orders.web'))
    }
    const login = [`host=${host} user=web dbname=app password=${password}`, '-c', 'select']
    await retry(
      async () => expect((await command('psql', login)).stderr).toContain('authentication failed'),
      250,
    )
    const refusedAt = Date.now()
    const [revoke, mint] = (await retry(() => get('credential orders.web'))).status.history
    expect(revoke).toMatchObject({ operation: 'Revoke', by: 'system:mintonce:expiry' })
    const deadline = Date.parse(mint.expiresAt)
    console.log(`refused ${(refusedAt - deadline) / 1000} s after the deadline`)
    expect(Date.parse(revoke.at)).toBeGreaterThanOrEqual(deadline)
  },
)
