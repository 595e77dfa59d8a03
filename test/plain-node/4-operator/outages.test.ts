/** "The application is down" in docs/applications/rotation-problems.md, with the quick start's example and real pods. */

import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry, rolledOut } from '../../support/node/cluster.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { messageOf } from '../../support/node/remedies.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { openAfterReadme, withOperator } from '../states.ts'

const LOGIN = '-n shop login/orders'
const DEPLOYMENT = '-n shop deployment/orders'
const ENFORCE = 'pod-security.kubernetes.io/enforce'

beforeAll(async () => {
  await removeExamples()
  await withOperator()
  const page = await openAfterReadme('docs/getting-started/quick-start.md')
  await page.run('#tutorial-deploy', '#tutorial-start').finally(page.remove)
})
afterAll(removeExamples)

const mintonce = (line: string) => command('mintonce', line.split(' '))
const degradedOf = async () =>
  (await get(LOGIN)).status.conditions.find(({ type }: Anything) => type === 'Degraded')

/** Returns the command that the message ends with. */
async function expectReported(reason: string, cause: string): Promise<string> {
  const message = await messageOf(LOGIN, { type: 'Degraded', status: 'True', reason })
  expect(message).toMatch(new RegExp(`^deployment/orders .*${cause}`))
  const { lastRotationTime } = (await get(LOGIN)).status
  const seconds = (Date.parse((await degradedOf()).lastTransitionTime) - Date.parse(lastRotationTime)) / 1000
  console.log(`${reason} after ${seconds} s: ${message}`)
  const doctor = await mintonce('doctor')
  expect(doctor.code, doctor.stdout).toBe(1)
  expect(doctor.stdout.replace(/\s+/g, ' ')).toContain(`(${reason}): deployment/orders`)
  return message.split(' run: ').at(-1) ?? ''
}

async function expectRecovery(): Promise<void> {
  await retry(async () => expect(await degradedOf()).toBeUndefined())
  await retry(async () =>
    expect(await kubectl('-n shop logs -l app=orders --tail=1')).toMatch(/^(web-[ab]\|app_owner\n){2}$/),
  )
}

test('a Recreate Deployment whose new pods are rejected is reported until the advice is followed', async () => {
  await patch(DEPLOYMENT, { spec: { strategy: { type: 'Recreate', rollingUpdate: null } } })
  onTestFinished(
    async () => void (await patch(DEPLOYMENT, { spec: { strategy: { type: 'RollingUpdate' } } })),
  )
  await kubectl(`label namespace shop ${ENFORCE}=restricted`)

  const { code, stderr } = await mintonce('rotate orders -n shop --wait')
  expect([code, stderr.trim().split('\n').at(-1)]).toEqual([1, expect.stringContaining('has no ready pod')])
  expect((await get('-n shop pods')).items).toEqual([])
  await messageOf(LOGIN, { type: 'Rotatable', status: 'Unknown', reason: 'DowntimeOnRestart' })
  const remedy = await expectReported('WorkloadDown', 'violates PodSecurity')

  await kubectl(`label namespace shop ${ENFORCE}-`)
  await succeed('sh', ['-c', remedy])
  await expectRecovery()
})

test('pods that a quota keeps locked out after a leak are reported until the advice is followed', async () => {
  await rolledOut('shop')
  await retry(async () => expect((await get('-n shop pods')).items).toHaveLength(2))
  const metadata = { namespace: 'shop', name: 'pods' }
  await apply([{ apiVersion: 'v1', kind: 'ResourceQuota', metadata, spec: { hard: { pods: '2' } } }])
  await retry(async () => expect((await get('-n shop resourcequota pods')).status.used.pods).toBe('2'))

  const rotation = mintonce('rotate orders -n shop --leaked --timeout=5m')
  const remedy = await expectReported('PodsLockedOut', 'exceeded quota')
  expect(await kubectl('-n shop logs -l app=orders --tail=1')).not.toContain('app_owner')

  await kubectl('-n shop delete resourcequota pods')
  await succeed('sh', ['-c', remedy])
  await expectRecovery()
  const { code, stdout } = await rotation
  expect([code, stdout]).toEqual([0, expect.stringContaining(remedy)])
  expect(stdout).not.toContain('Wait for')
})
