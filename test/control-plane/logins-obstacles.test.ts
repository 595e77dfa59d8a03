/** What only a real API server and the real function show about obstacles to a rotation. The unit tests have the rules. */
import { hash } from 'node:crypto'
import { mkdir, readdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { stringify } from 'yaml'
import { examine } from '../../cli/doctor/doctor.ts'
import {
  accountSecret,
  createLoginController,
  openShop,
  type Place,
  READS_SECRET,
  runningShop,
  type Shop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { eventually } from '../support/eventually.ts'
import type { Anything } from '../support/kube.ts'
import { temporaryFolder } from '../support/network/loopback.ts'
import { answering, testAuthority, webhookServer } from '../support/network/webhook-server.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { program } from '../support/tools/programs.ts'
import { expectNoLeak, expectOnly, request } from './logins-checks.ts'

let place: Place
beforeAll(async () => {
  place = await startPlace()
})
afterAll(() => place?.stop())

const conditionOf = async (shop: Shop, wanted: string) =>
  (await shop.login()).status.conditions.find(({ type }: Anything) => type === wanted)
const warningsOf = async (shop: Shop) =>
  (await shop.events()).filter(({ type }) => type === 'Warning').map(({ reason }) => reason)

describe.concurrent('a rollout of the application', () => {
  test('keeps the old password until the pods have switched to the Secret of a recreated Login', async () => {
    const { admin } = place
    const { shop } = await runningShop(place)
    shop.controls.isRolloutOn = false
    await admin.remove(shop.paths.login)
    await shop.createLogin()
    await shop.edit({ secret: { name: 'renamed' } })
    await admin.change(shop.paths.deployment, ({ spec }) => {
      spec.template.spec.containers[0].envFrom = [{ secretRef: { name: 'renamed' } }]
    })
    const controller = createLoginController(place, shop)
    expect((await controller.until('WaitingForPods')).waitingFor).toBe('pod/orders-1')
    expect([await controller.idle(), await shop.lockedOut()]).toEqual([['WaitingForPods'], []])

    await shop.stopPod('orders-1')
    await controller.until()
    expect([await shop.origins(), await shop.restartId()]).toEqual([['Revoked', 'Minted'], undefined])
  })

  test('delays the rotation of the only account until it is rolled back', async () => {
    const { admin } = place
    const { shop, helper } = await runningShop(place, { accounts: ['a'] })
    // The Deployment controller is real, and derives the status of the Deployment from that of its ReplicaSets.
    const replicaSets = `/apis/apps/v1/namespaces/${shop.namespace}/replicasets`
    const deploy = (image: string) =>
      admin.change(shop.paths.deployment, ({ spec }) => {
        spec.replicas = 1
        spec.template.spec.containers[0].image = image
      })
    async function reportPods(image: string, replicas: number): Promise<void> {
      const find = async () =>
        (await admin.get(replicaSets)).items.find(
          ({ spec }: Anything) => spec.template.spec.containers[0].image === image,
        )
      await expect.poll(find).toBeDefined()
      await admin.change(`${replicaSets}/${(await find()).metadata.name}/status`, ({ status }) =>
        Object.assign(status, { replicas }),
      )
    }
    const untilStatus = (status: object) =>
      expect.poll(() => admin.get(shop.paths.deployment)).toMatchObject({ status })

    await reportPods('app', 1)
    await deploy('broken')
    const { metadata, spec } = await admin.get(`${shop.paths.pods}/orders-1`)
    await admin.create(shop.paths.pods, {
      metadata: { name: 'broken', ownerReferences: metadata.ownerReferences },
      spec,
    })
    await reportPods('broken', 1)
    await untilStatus({ replicas: 2, updatedReplicas: 1 })
    await request(shop, 1)
    expect([await helper.idle(), await shop.lockedOut()]).toEqual([['WaitingForRollout'], []])

    await deploy('app')
    await shop.stopPod('broken')
    await reportPods('broken', 0)
    await untilStatus({ replicas: 1, updatedReplicas: 1 })
    await helper.until()
    expect([await shop.mints(), await shop.lockedOut()]).toEqual([2, []])
  })
})

/** Like a sidecar injector, it changes each Deployment that is updated. */
async function addMutatingWebhook({ namespace }: Shop): Promise<() => Promise<void>> {
  const authority = await testAuthority()
  const server = await webhookServer(await authority.serverFor(['127.0.0.1']))
  const patch = (uid: string) => [{ op: 'add', path: '/metadata/labels', value: { seen: uid } }]
  server.behave(
    answering(({ request: { uid } }) => ({
      allowed: true,
      patchType: 'JSONPatch',
      patch: btoa(JSON.stringify(patch(uid))),
    })),
  )
  const path = '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations'
  const webhook = {
    name: 'labels.example.org',
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    clientConfig: { url: `https://127.0.0.1:${server.port}`, caBundle: authority.caBundle },
    namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': namespace } },
    rules: [{ apiGroups: ['apps'], apiVersions: ['v1'], operations: ['UPDATE'], resources: ['deployments'] }],
  }
  await place.admin.create(path, { metadata: { name: namespace }, webhooks: [webhook] })
  return async () => {
    await place.admin.remove(`${path}/${namespace}`)
    await Promise.all([server.stop(), authority.remove()])
  }
}

describe.concurrent('a mutating webhook changes the workload too', () => {
  async function refusingShop(accounts: readonly string[], cleanUp: (work: () => Promise<void>) => void) {
    const { shop } = await runningShop(place, { accounts })
    cleanUp(await addMutatingWebhook(shop))
    await eventually('the API server calls the webhook', async () => {
      await createLoginController(place, shop).pass()
      return (await conditionOf(shop, 'Rotatable')).reason === 'RestartRefused'
    })
    await request(shop, 1)
    return { shop, helper: createLoginController(place, shop) }
  }

  test('with one account, a dry run finds it, and nothing is minted', async ({ onTestFinished }) => {
    const { shop, helper } = await refusingShop(['a'], onTestFinished)
    expect((await helper.until('RotationBlocked')).message).toContain('a mutating webhook or policy')
    expect([await shop.mints(), await shop.lockedOut()]).toEqual([1, []])
    expect(await conditionOf(shop, 'Stalled')).toMatchObject({ status: 'True' })
    expect(await warningsOf(shop)).toEqual(['RestartRefused', 'RotationBlocked'])
  })

  test('with two accounts, the suggested command completes the rotation', async ({ onTestFinished }) => {
    const { shop, helper } = await refusingShop(['a', 'b'], onTestFinished)
    const { message } = await helper.until('WaitingForPods')
    expect([await helper.idle(), await shop.lockedOut()]).toEqual([['WaitingForPods'], []])
    const command = message.split('Run: kubectl ')[1]?.split(' ') ?? []
    expect(await place.plane.kubectl(command)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('restarted'),
    })
    // This cluster has no kubelet.
    await shop.stopPod('orders-1')
    shop.controls.isRolloutOn = false
    await helper.until()
    await expectOnly(shop, 'b')
    expect(await shop.restartId()).toBeUndefined()
  })
})

describe.concurrent('an operator controls the Deployment', () => {
  const diagnose = async ({ namespace }: Shop) =>
    (await examine(place.plane.adminFetch, namespace)).filter(
      ({ object }) => object === `login/orders in ${namespace}`,
    )

  /** The owner must exist, or the garbage collector would delete the Deployment. Its kind does not matter. */
  async function ownedShop(options?: Parameters<typeof runningShop>[1]) {
    const { shop } = await runningShop(place, options)
    const { apiVersion, kind, metadata } = await place.admin.create(
      `/api/v1/namespaces/${shop.namespace}/configmaps`,
      { metadata: { name: 'sso' } },
    )
    const ownerReferences = [{ apiVersion, kind, name: metadata.name, uid: metadata.uid, controller: true }]
    await place.admin.change(shop.paths.deployment, (object) =>
      Object.assign(object.metadata, { ownerReferences }),
    )
    const helper = createLoginController(place, shop)
    await helper.until()
    expect(await conditionOf(shop, 'Rotatable')).toMatchObject({ status: 'Unknown', reason: 'ManualRestart' })
    expect(await diagnose(shop)).toMatchObject([
      { level: 'warning', problem: expect.stringContaining('deployment/orders belongs to configmap/sso') },
    ])
    return { shop, helper }
  }

  test('if it keeps the restart, the warning ends with the first rotation and does not return', async () => {
    const { shop, helper } = await ownedShop()
    for (const round of [1, 2]) {
      await request(shop, round)
      await helper.until()
      expect([(await conditionOf(shop, 'Rotatable')).status, await diagnose(shop)]).toEqual(['True', []])
    }
    expect(await warningsOf(shop)).toEqual(['ManualRestart'])
  })

  test('if it undoes the restart, the advice avoids an outage, and the warning stays', async () => {
    const { shop, helper } = await ownedShop({ accounts: ['a'], roles: ['a', 'b'] })
    const { message } = await conditionOf(shop, 'Rotatable')
    expect(message).toContain('add a second account to spec.credentials.names')
    await shop.addAccount('b')
    await shop.edit({ credentials: { namespace: shop.db, names: ['a', 'b'] } })
    await helper.until()

    shop.controls.isRolloutOn = false
    await request(shop, 1)
    await helper.until('WaitingForPods')
    await place.admin.change(shop.paths.deployment, ({ spec }) => delete spec.template.metadata.annotations)
    expect([await helper.idle(), await shop.lockedOut()]).toEqual([['WaitingForPods'], []])

    const command = /run "kubectl ([^"]+)"/.exec(message)?.[1]?.split(' ') ?? []
    expect((await conditionOf(shop, 'Ready')).message).toContain(`Run: kubectl ${command.join(' ')}. `)
    expect(await place.plane.kubectl(command)).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('restarted'),
    })
    // This cluster has no kubelet.
    await shop.stopPod('orders-1')
    await helper.until()
    expect([(await shop.delivered())?.username, await shop.lockedOut()]).toEqual(['b', []])
    expect((await shop.credential('a')).status.password.origin).toBe('Revoked')
    expect(await conditionOf(shop, 'Rotatable')).toMatchObject({ status: 'Unknown', reason: 'ManualRestart' })
  })
})

describe.concurrent('a Login', () => {
  test('warns while nothing reads its Secret, and counts a CronJob as a consumer', async () => {
    const shop = await openShop(place)
    shop.controls.isRolloutOn = false
    await place.admin.remove(shop.paths.deployment)
    const helper = createLoginController(place, shop)
    await helper.until()
    expect([await helper.idle(), await warningsOf(shop)]).toEqual([['Delivered'], ['NoReaders']])

    const template = { spec: { ...READS_SECRET, restartPolicy: 'Never' } }
    await place.admin.create(`/apis/batch/v1/namespaces/${shop.namespace}/cronjobs`, {
      metadata: { name: 'report' },
      spec: { schedule: '@daily', jobTemplate: { spec: { template } } },
    })
    await createLoginController(place, shop).pass()
    expect(await conditionOf(shop, 'Rotatable')).toMatchObject({ status: 'True' })
  })

  test('whose Secret can never be written is stalled, and resumes when its label is corrected', async () => {
    const shop = await openShop(place, { spec: { secret: { labels: { team: 'Order Team' } } } })
    const helper = createLoginController(place, shop)
    expect((await helper.until('SecretUnusable')).message).toMatch(/metadata\.labels.*correct spec\.secret/)
    expect([await shop.mints(), (await conditionOf(shop, 'Stalled')).status]).toEqual([0, 'True'])
    await shop.edit({ secret: { labels: { team: 'orders' } } })
    await helper.until()
  })

  test('abandons a rotation that the engine rejects once the account is removed from the spec', async () => {
    const { shop, helper } = await runningShop(place, { roles: ['a'] })
    const before = await shop.delivered()
    await request(shop, 1)
    expect((await helper.until('EngineRefuses')).message).toContain('remove b from spec.credentials.names')
    await shop.edit({ credentials: { namespace: shop.db, names: ['a'] } })
    expect([await helper.idle(), await shop.delivered(), await shop.lockedOut()]).toEqual([
      ['Delivered'],
      before,
      [],
    ])
  })

  test.for<[string, object, string]>([
    ['RabbitMQ', { format: 'rabbitmq-sha512', key: 'passwordHash' }, 'Revoked'],
    [
      'a mounted file',
      { format: 'redis-acl', key: 'acl', template: 'user {username} on {value}' },
      'Revoked',
    ],
    ['MariaDB', { format: 'mysql-native' }, 'NotIssued'],
  ])('for %s leaves its idle account with %j as %s', async ([, declared, origin]) => {
    const shop = await openShop(place, { hasAccounts: false, spec: { settleSeconds: 0 } })
    Object.assign(shop.controls, { isEngineOn: false, isRolloutOn: false })
    await place.admin.remove(shop.paths.cluster)
    for (const name of ['a', 'b']) {
      const { metadata, stringData } = accountSecret(name, `${shop.namespace}/orders`)
      const annotations = Object.entries(declared).map(([key, value]) => [
        `credentials.cozystack.io/${key}`,
        value,
      ])
      Object.assign(metadata.annotations, Object.fromEntries(annotations))
      const labels = { 'credentials.cozystack.io/account': 'true' }
      await place.admin.create(shop.paths.accounts, { metadata: { ...metadata, labels }, stringData })
    }
    await createLoginController(place, shop).until()
    const { data } = await place.admin.get(`${shop.paths.accounts}/b.account`)
    expect([await shop.origins(), Object.keys(data).length]).toEqual([
      ['Minted', origin],
      origin === 'Revoked' ? 2 : 1,
    ])
  })

  test.for(['active', 'retiring'])(
    'with a forged record reveals nothing about an unrelated %s account',
    async (field) => {
      /** Everything that the Login's author sees, if the stranger's account has this data or does not exist. */
      async function probe(data: object | undefined) {
        const { shop, helper } = await runningShop(place, { accounts: ['a'] })
        shop.controls.isRolloutOn = false
        await shop.stopPod('orders-1')
        if (data)
          await place.admin.create(shop.paths.accounts, {
            ...accountSecret('x'),
            stringData: { username: 'x', ...data },
          })
        const stranger = { namespace: shop.db, name: 'x', id: '' }
        const forged = field === 'active' ? { ...stranger, revision: 2 } : { retiring: [stranger] }
        await shop.edit({ credentials: { namespace: shop.db, names: ['a', 'x'] } })
        await place.admin.change(shop.paths.secret, (secret) => forgeRecord(secret, forged))
        const reasons = await helper.idle()
        const { metadata } = await place.admin.get(shop.paths.secret)
        const { retiring } = JSON.parse(metadata.annotations[RECORD])
        return [reasons, (await shop.events()).map(({ reason }) => reason), retiring.length]
      }
      const [handSet, unissued, missing] = await Promise.all(
        [{ password: 'by hand' }, {}, undefined].map(probe),
      )
      expect([handSet, unissued]).toEqual([missing, missing])
    },
  )
})

describe("the manual's patch makes a chart's variable come from the Secret", () => {
  let helmPath: string
  beforeAll(async () => {
    helmPath = await program('helm')
  })

  /** A folder with the chart `blog` and the manual's kustomization, and a namespace to install it in. */
  async function prepareChart() {
    const { namespace } = await openShop(place)
    const labels = { app: 'blog' }
    const container = { name: 'app', image: 'blog', env: [{ name: 'DB_USER', value: 'web-a' }] }
    const manifest = stringify({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'blog', namespace },
      spec: {
        selector: { matchLabels: labels },
        template: { metadata: { labels }, spec: { containers: [container] } },
      },
    })
    const folder = await temporaryFolder()
    await mkdir(join(folder, 'blog/templates'), { recursive: true })
    await writeFile(join(folder, 'blog/Chart.yaml'), '{apiVersion: v2, name: blog, version: 1.0.0}')
    await writeFile(join(folder, 'blog/templates/deployment.yaml'), manifest)
    await writeFile(join(folder, 'kustomization.yaml'), codeOf('#rotation-username-patch'))
    async function readVariables() {
      const { spec } = await place.admin.get(`/apis/apps/v1/namespaces/${namespace}/deployments/blog`)
      return spec.template.spec.containers[0].env
    }
    return { namespace, folder, manifest, readVariables }
  }
  const PATCHED = [{ name: 'DB_USER', valueFrom: { secretKeyRef: { name: 'blog-login', key: 'username' } } }]

  test('with kustomize', async () => {
    const { folder, manifest, readVariables } = await prepareChart()
    const rendered = join(folder, 'rendered.yaml')
    await writeFile(rendered, manifest)
    expect(await place.plane.kubectl(['apply', '--server-side', '-f', rendered])).toMatchObject({ code: 0 })
    expect(await place.plane.kubectl(['apply', '--server-side', '-k', folder])).toMatchObject({ code: 0 })
    expect(await readVariables()).toEqual(PATCHED)
  })

  test('with Helm', async () => {
    const { namespace, folder, readVariables } = await prepareChart()
    const env = {
      KUBECONFIG: place.plane.kubeconfig,
      PATH: [dirname(place.plane.binaries.kubectl), process.env.PATH].join(':'),
      HELM_NAMESPACE: namespace,
      HELM_DATA_HOME: join(folder, 'helm'),
      HELM_CACHE_HOME: join(folder, 'helm'),
      KUBECACHEDIR: join(folder, 'kube'),
    }
    const helm = (args: string) => succeed(helmPath, args.split(' '), { cwd: folder, env })
    await mkdir(join(folder, 'plugin'))
    await writeFile(join(folder, 'plugin/plugin.yaml'), codeOf('#rotation-username-helm'))
    await helm('install blog ./blog')
    await helm('plugin install ./plugin')
    await helm('upgrade blog ./blog --post-renderer kustomize')
    expect(await readVariables()).toEqual(PATCHED)
    expect(await readdir(folder)).not.toContain('rendered.yaml')
  })
})

const RECORD = 'delivery.credentials.cozystack.io/record'

/** Anyone who can write the Secret can compute the digest. `isRolling` makes the helper say when it has finished. */
function forgeRecord({ metadata: { annotations }, data }: Anything, change: object): void {
  const record = { ...JSON.parse(annotations[RECORD]), ...change, isRolling: true }
  record.digest = hash('sha256', JSON.stringify([record.id, atob(data.username), atob(data.password)])).slice(
    0,
    16,
  )
  annotations[RECORD] = JSON.stringify(record)
}

test('no password is in a log, an Event, a status or any other Secret', () => expectNoLeak(place))
