/** `doctor` on what the real helper and a real API server write. test/unit/cli/doctor/accounts.test.ts has the many cases. */
import { delimiter, dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { examine } from '../../src/cli/doctor/doctor.ts'
import { openKubeconfig } from '../../src/k8s/node-kubeconfig.ts'
import { type Place, runningShop, startPlace } from '../support/control-plane/logins-place.ts'
import { command } from '../support/processes/command.ts'
import { buildPlugins } from '../support/processes/plugins.ts'

let place: Place
beforeAll(async () => {
  place = await startPlace()
})
afterAll(() => place?.stop())

/** What `doctor -n` says about Logins. Nothing runs the helper's Deployment here, and its findings are left out. */
async function complaints(namespace: string) {
  const findings = await examine((await openKubeconfig({ path: place.plane.kubeconfig })).fetch, namespace)
  return findings.filter(
    ({ level, check, object }) =>
      level !== 'ok' && ['accounts', 'logins'].includes(check) && object !== 'deployment/mintonce-logins',
  )
}

test('an obstacle is listed once, although Ready, Rotatable and the checks all report it', async () => {
  const { shop, helper } = await runningShop(place)
  await place.admin.change(shop.paths.deployment, ({ spec }) => {
    const env = [{ name: 'PASSWORD', valueFrom: { secretKeyRef: { name: 'orders', key: 'password' } } }]
    spec.replicas = 1
    spec.template.spec.containers = [{ name: 'app', image: 'app', env }]
  })
  await shop.edit({ rotation: { request: 2 } })
  await helper.until('RotationBlocked')
  expect(await complaints(shop.namespace)).toMatchObject([
    { level: 'error', problem: expect.stringMatching(/^RotationBlocked .* but not the username/) },
  ])
})

test('the remedy for an account whose Login was deleted revokes its password and frees the account', async () => {
  const { shop } = await runningShop(place)
  expect(await complaints(shop.db)).toEqual([])
  await place.admin.remove(shop.paths.login)
  const found = await complaints(shop.db)
  expect(found).toMatchObject([{ level: 'warning', object: `credential/a in ${shop.db}` }])
  expect(await shop.lockedOut()).toEqual([])

  const plugins = await buildPlugins()
  onTestFinished(plugins.remove)
  const { kubeconfig, folder, binaries } = place.plane
  const env = {
    KUBECONFIG: kubeconfig,
    KUBECACHEDIR: join(folder, 'kubectl-cache'),
    PATH: [plugins.bin, dirname(binaries.kubectl), process.env.PATH].join(delimiter),
  }
  expect(await command('sh', ['-c', found[0]?.remedy ?? ''], { env })).toMatchObject({ code: 0 })
  expect(await shop.lockedOut()).toContain('the Secret')
  expect((await shop.credential('a')).spec.deliverTo).toBeUndefined()
  expect(await complaints(shop.db)).toEqual([])
})
