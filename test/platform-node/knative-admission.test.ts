import { cp } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import {
  ADMISSION_PAGE,
  type Gateway,
  localize,
  NODE_ADMISSION,
  startGateway,
  TOKEN_FILE,
} from '../support/control-plane/admission-by-url.ts'
import { apply, get, inToolbox, kubectl, retry, TENANT } from '../support/node/cluster.ts'
import { installOnKnative, open, sweep, uninstall } from '../support/node/install.ts'
import { installKnativeServing } from '../support/node/platform.ts'
import type { Followed } from '../support/pages/follow.ts'
import { createOf, wireOf } from '../support/samples/admission.ts'

const HOST = 'mintonce.mintonce.svc.cluster.local'

/** The chart does not exist, which saves starting a database. */
const postgres = (name: string, users: object) => ({
  apiVersion: 'helm.toolkit.fluxcd.io/v2',
  kind: 'HelmRelease',
  metadata: {
    name: `postgres-${name}`,
    namespace: TENANT,
    labels: {
      'apps.cozystack.io/application.group': 'apps.cozystack.io',
      'apps.cozystack.io/application.kind': 'Postgres',
      'apps.cozystack.io/application.name': name,
    },
  },
  spec: { interval: '5m', chartRef: { kind: 'OCIRepository', name: 'none' }, values: { users } },
})

const pods = () => kubectl('-n mintonce get pods -o name -l serving.knative.dev/service=mintonce')

// On another cluster, the tests cannot configure kube-apiserver.
describe.runIf(process.env.ON_TEST_NODE)('admission on Knative', () => {
  let page: Followed
  let gateway: Gateway

  beforeAll(async () => {
    await installKnativeServing()
    const installation = await installOnKnative()
    page = await open(ADMISSION_PAGE, (block) => localize(block, NODE_ADMISSION))
    await cp(join(installation.folder, 'overlay'), join(page.folder, 'overlay'), { recursive: true })
    await installation.remove()

    await page.run('#admission-token', '#admission-knative')
    await cp(join(page.folder, TOKEN_FILE), join(NODE_ADMISSION.folder, TOKEN_FILE))
    gateway = await startGateway({
      port: NODE_ADMISSION.port,
      caFolder: page.folder,
      upstream: `http://${(await get('-n toolbox service toolbox')).spec.clusterIP}`,
      headers: { host: HOST },
    })
    await page.run('#admission-webhooks')
    const invalid = postgres('probe', { '-a': {} })
    await retry(async () => {
      expect(await apply([invalid], '--dry-run=server').catch(String)).toContain('is invalid')
    })
  })

  afterAll(async () => {
    await uninstall('knative')
    await kubectl(`-n ${TENANT} delete helmrelease postgres-cold --ignore-not-found`)
    gateway?.stop()
    await page?.remove()
  })

  test('a review without a token, or with the token of a tenant, writes nothing', async () => {
    const { metadata, spec } = postgres('forged', { web: {} })
    const review = { ...createOf({ metadata: { ...metadata, uid: 'forged' }, spec }), namespace: TENANT }
    const curl = [
      'curl',
      '-sS',
      '--json',
      JSON.stringify(wireOf(review)),
      `http://${HOST}/admission/validate`,
    ]
    const token = await kubectl(`-n ${TENANT} create token pipeline --audience mintonce`)
    for (const headers of [[], ['-H', `Authorization: Bearer ${token.trim()}`]])
      expect(JSON.parse(await inToolbox('node', ...curl, ...headers))).toMatchObject({ code: 401 })
    expect(await kubectl(`-n ${TENANT} get secrets -o name`)).not.toContain('postgres-forged')
  })

  test('the sweep CronJob runs while the mint service is scaled to zero', async () => {
    await retry(async () => expect(await pods()).toBe(''))
    expect(await sweep()).toContain('releases')
    expect(await pods()).toBe('')
  })

  test('from zero pods, a new release has its Secret and loses its inline password', async () => {
    await retry(async () => expect(await pods()).toBe(''))
    const warnings = await apply([postgres('cold', { web: { password: 'chosen-by-the-tenant' } })])
    expect(warnings).toContain('password is ignored')
    // The sweep is suspended and no event source is installed, so only the webhook can have created it.
    expect((await get(`-n ${TENANT} secret postgres-cold.web.account`)).data).toHaveProperty('password')
    expect((await get(`-n ${TENANT} helmrelease postgres-cold`)).spec.values).toEqual({ users: { web: {} } })
  })
})
