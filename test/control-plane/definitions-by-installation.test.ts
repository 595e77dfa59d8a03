/** A definition with accounts, under the roles and admission policies of each installation. The app runs in this process. */
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest'
import { examine } from '../../cli/doctor/doctor.ts'
import { openKubeconfig } from '../../cli/shared/k8s/node-kubeconfig.ts'
import type { Backend } from '../contract/backend.ts'
import { declare } from '../contract/suite/self-declared.ts'
import { createSyncing, deployedLongAgo, SEEDABLE } from '../contract/syncing.ts'
import { createTenant } from '../contract/tenant.ts'
import { inProcess } from '../support/backends/in-process.ts'
import { type RealApiServer, startRealApiServer } from '../support/backends/real-api-server.ts'
import { applyForeignCrds } from '../support/control-plane/crds.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { expectConfined } from './confined.ts'

let api: RealApiServer
beforeAll(async () => {
  api = await startRealApiServer()
  await applyForeignCrds(api.plane)
})
afterAll(() => api?.stop())

/** Each installation gets a new app, which does not remember the permissions of the one before. */
async function install(folder: string, mayReadReleases: 'yes' | 'no'): Promise<Backend> {
  const { plane } = api
  await succeed(plane, ['apply', '-k', folder])
  const canI = ['auth', 'can-i', 'get', 'helmreleases', '--as=system:serviceaccount:mintonce:mintonce']
  const hasLoadedRoles = async () => (await plane.kubectl(canI)).stdout.trim() === mayReadReleases
  await vi.waitUntil(hasLoadedRoles, { timeout: 120_000, interval: 300 })
  return inProcess({ ...api, stop: async () => undefined })
}

async function definitionErrors() {
  const findings = await examine((await openKubeconfig({ path: api.plane.kubeconfig })).fetch, undefined)
  const ofDefinitions = findings.filter(({ check }) => check === 'definitions')
  expect(ofDefinitions).not.toEqual([])
  return ofDefinitions.filter(({ level }) => level === 'error').map(({ problem }) => problem)
}

// doctor prefers a Deployment to a Knative Service, so deploy/standalone comes second.
describe.each(['knative/standalone', 'deploy/standalone'])('%s', (folder) => {
  let backend: Backend
  beforeAll(async () => {
    backend = await install(folder, 'no')
  })
  afterAll(() => backend?.stop())

  test('mints and revokes an account that cannot belong to a release', async () => {
    const acme = await createTenant(backend)
    await declare(acme, 'orders.web')
    expect((await acme.mint('orders.web')).status).toBe(201)
    expect((await acme.revoke('orders.web')).status).toBe(201)
    expect((await acme.mint('orders.typo')).status).toBe(404)
  })

  test('does not let a Secret declare an account of a release', async () => {
    const acme = await createTenant(backend)
    await acme.release('MariaDB', 'shop', {})
    const before = await declare(acme, 'mariadb-shop.root', { stringData: { username: 'root' } })
    expect((await acme.mint('mariadb-shop.root')).body).toMatchObject({
      code: 500,
      message: expect.stringMatching(/get HelmRelease.*kind MariaDB.*mintonce doctor/),
    })
    expect(await acme.secret('mariadb-shop.root')).toEqual(before)
  })

  test('doctor names the missing permission', async () => {
    expect(await definitionErrors()).toEqual([expect.stringContaining('mintonce may not get helmreleases')])
  })
})

describe('knative, which has no admission webhooks', () => {
  let backend: Backend
  beforeAll(async () => {
    backend = await install('knative', 'yes')
  })
  afterAll(() => backend?.stop())

  test('seeds a user that is added to an old release with the seed annotation', async () => {
    await expectConfined(api.plane, `--token=${await api.plane.tokenOf('mintonce', 'mintonce')}`)
    const acme = await createSyncing({ backend: () => backend, tenant: () => createTenant(backend) })
    await acme.shop({}, SEEDABLE)
    await acme.report(() => deployedLongAgo)
    await acme.declare({ report: {} })
    expect(await acme.counts()).toEqual({ Created: 1 })
  })

  test('doctor finds no missing permission', async () => {
    expect(await definitionErrors()).toEqual([])
  })
})
