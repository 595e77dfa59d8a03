import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { letSync } from '../support/control-plane/seed.ts'
import type { Anything } from '../support/kube.ts'
import {
  apply,
  get,
  inToolbox,
  kubectl,
  logsIn,
  passwordsIn,
  patch,
  psql,
  retry,
  TENANT,
} from '../support/node/cluster.ts'
import { IMAGES } from '../support/node/images.ts'
import { installOnKnative, open, uninstall } from '../support/node/install.ts'
import {
  delivered,
  installLoginController,
  LOGIN_CONTROLLER_PODS,
  uninstallLoginController,
} from '../support/node/logins.ts'
import { deployed, installKnativeServing, order } from '../support/node/platform.ts'
import { followRemedies, messageOf } from '../support/node/remedies.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import type { Followed } from '../support/pages/follow.ts'
import { failuresDuring } from './stream.ts'

const API = `http://mintonce.mintonce.svc.cluster.local/apis/core.cozystack.io/v1alpha1/namespaces/${TENANT}`

let page: Followed
let token: string

const curl = (bearer: string, ...args: readonly string[]) =>
  inToolbox('node', 'curl', '-sS', '-H', `Authorization: Bearer ${bearer}`, ...args)
const noPodOf = (revision: string) =>
  retry(async () =>
    expect(await kubectl(`-n mintonce get pods -o name -l serving.knative.dev/revision=${revision}`)).toBe(
      '',
    ),
  )

async function tokenOf(path: string, id: BlockId): Promise<string> {
  const other = await open(path, (block) => `${block}\nprintf %s "$TOKEN"`)
  return other.run(id).finally(other.remove)
}

beforeAll(async () => {
  await installKnativeServing()
  page = await installOnKnative()
  token = await tokenOf('docs/platform/installing-on-a-platform.md', '#knative-token')
})
afterAll(async () => {
  await page?.remove()
  await uninstall('knative')
})

test('a password expires while the mint service is scaled to zero', async () => {
  const suspend = (isSuspended: boolean) =>
    patch('-n mintonce cronjob mintonce-expiry', { spec: { suspend: isSuspended } })
  await suspend(true)
  await kubectl('-n mintonce delete jobs --all --cascade=foreground')
  const mint = [
    '-H',
    'Content-Type: application/json',
    '-d',
    '{"spec":{"expirationSeconds":10}}',
    `${API}/credentials/postgres-orders.web/mint`,
  ]
  const password = await retry(async () => {
    const answer = await curl(token, ...mint)
    expect(answer).toContain('"expiresAt"')
    return passwordsIn(answer)[0] ?? ''
  })
  await logsIn('web', password)
  await noPodOf('mintonce-00001')
  const scale = async () =>
    (await get('-n mintonce deployment mintonce-00001-deployment')).metadata.generation
  const atZero = await scale()

  await suspend(false)
  await retry(async () => expect(await psql('web', password)).toContain('password authentication failed'))
  expect(await scale()).toBe(atZero)
})

test('scales to zero, and the first documented request starts a pod and returns a working password', async () => {
  await noPodOf('mintonce-00001')
  const block = codeOf('#knative-first-password')
  const output = await inToolbox('node', 'env', `TOKEN=${token}`, 'bash', '-ec', block)
  expect(passwordsIn(output), output).toHaveLength(1)
  expect(output).toContain(`"by":"system:serviceaccount:${TENANT}:pipeline"`)
  await logsIn('web', passwordsIn(output)[0] ?? '')
})

test.each([
  ['docs/reference/api.md', '#api-tokens'],
  ['docs/mint-service/running-as-a-worker.md', '#worker-token'],
] as const)('the token of %s is accepted', async (path, id) => {
  await kubectl('create serviceaccount pipeline')
  await kubectl('create rolebinding pipeline --clusterrole=mintonce:view --serviceaccount=default:pipeline')
  onTestFinished(async () => void (await kubectl('delete serviceaccount,rolebinding pipeline')))
  const [bearer, list] = [await tokenOf(path, id), `${API.replace(TENANT, 'default')}/credentials`]
  await retry(async () => expect(await curl(bearer, list)).toContain('"kind":"CredentialList"'))
})

test('a new application is seeded although Flux deployed it first', async () => {
  await letSync({ apply: async (manifests) => void (await apply(manifests)) }, TENANT, {
    kind: 'ServiceAccount',
    name: 'pipeline',
  })
  await order('Postgres', 'quick', ['web'])
  onTestFinished(async () => void (await kubectl(`-n ${TENANT} delete helmrelease postgres-quick`)))
  await deployed('postgres-quick')
  expect(await curl(token, '-X', 'POST', `${API}/helmreleases/postgres-quick/sync`)).toContain('created 1,')
})

test('a new revision under load loses no responses', async () => {
  const failures = await failuresDuring(`${API}/credentials`, token, async () => {
    await patch('-n mintonce ksvc mintonce', {
      spec: { template: { metadata: { annotations: { 'example.org/again': 'yes' } } } },
    })
    await noPodOf('mintonce-00001')
  })
  expect(failures).toEqual([])
  expect((await get('-n mintonce ksvc mintonce')).status.traffic).toMatchObject([
    { revisionName: 'mintonce-00002' },
  ])
})

describe('knative/logins', () => {
  const ACCOUNT = `-n ${TENANT} secret postgres-orders.web.account`
  const DELIVER_TO = 'credentials.cozystack.io/deliver-to'
  const FUNCTION = '-l serving.knative.dev/service=mintonce'
  let password: string

  /** The Deployment of each revision. Scaling one changes its generation, so even a short start shows. */
  const scales = async (): Promise<readonly { generation: number; replicas: number }[]> =>
    (await get(`-n mintonce deployments ${FUNCTION}`)).items.map(({ metadata, spec }: Anything) => ({
      generation: metadata.generation,
      replicas: spec.replicas,
    }))

  beforeAll(async () => {
    await installLoginController('knative/logins')
    await kubectl(`annotate --overwrite ${ACCOUNT} ${DELIVER_TO}=${TENANT}/web`)
    await apply([
      {
        apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
        kind: 'Login',
        metadata: { name: 'web', namespace: TENANT },
        spec: {
          credentials: { names: ['postgres-orders.web'] },
          secret: { name: 'web-login' },
          rotation: { request: 1 },
        },
      },
    ])
  })
  afterAll(async () => {
    // Other files mint this account.
    await kubectl(`annotate ${ACCOUNT} ${DELIVER_TO}-`)
    await uninstallLoginController('knative/logins')
    await kubectl(`-n ${TENANT} delete secret web-login --ignore-not-found`)
  })

  test('a Login gets a password that logs in', async () => {
    password = (await delivered(TENANT, 'web', 1)).password
    expect(await psql('web', password)).toBe('web')
  })

  test('the mint service stays scaled to zero while the Login controller runs', async () => {
    const atZero = await retry(async () => {
      const now = await scales()
      expect(Math.max(...now.map(({ replicas }) => replicas))).toBe(0)
      return now
    })
    await Promise.all([
      retry(async () => expect(await kubectl(`-n mintonce get pods -o name ${FUNCTION}`)).toBe('')),
      // The last pod drains for about this long. The helper may wake the function again at its resync, after ten minutes.
      sleep(35_000),
    ])
    expect(await scales()).toEqual(atZero)
    expect((await get(LOGIN_CONTROLLER_PODS)).items).toMatchObject([
      { status: { containerStatuses: [{ ready: true, restartCount: 0 }] } },
    ])
  })

  test('a new rotation.request wakes the mint service and replaces the password', async () => {
    await patch(`-n ${TENANT} login web`, { spec: { rotation: { request: 2 } } })
    const next = await delivered(TENANT, 'web', 2)
    expect(await psql('web', next.password)).toBe('web')
    expect(await psql('web', password)).toContain('password authentication failed')
  })

  test("the suggested command completes a rotation that waits for a Knative Service's pod", async () => {
    const login = `-n ${TENANT} login/web`
    const template = {
      metadata: { annotations: { 'autoscaling.knative.dev/min-scale': '1' } },
      // The time limit of a request is also the pod's grace period.
      spec: {
        timeoutSeconds: 2,
        containers: [{ image: IMAGES.smallest, envFrom: [{ secretRef: { name: 'web-login' } }] }],
      },
    }
    const metadata = { name: 'reader', namespace: TENANT }
    await apply([{ apiVersion: 'serving.knative.dev/v1', kind: 'Service', metadata, spec: { template } }])
    onTestFinished(async () => void (await kubectl(`-n ${TENANT} delete ksvc reader --wait=false`)))
    await retry(() =>
      kubectl(`-n ${TENANT} wait --for=condition=Ready pods -l serving.knative.dev/service=reader`),
    )

    await patch(login, { spec: { rotation: { request: 3 } } })
    expect((await followRemedies(login))[0]).toContain('belongs to Knative')
    await messageOf(login, { type: 'Rotatable', status: 'Unknown', reason: 'ManualRestart' })
    const { password: current } = await delivered(TENANT, 'web', 3)
    expect(await psql('web', current)).toBe('web')
  })
})
