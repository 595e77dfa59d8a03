/** The files and the chart of docs/installation/installing.md, on an ordinary cluster. test/platform-node/release.test.ts installs the files for platforms. */
import { readFile } from 'node:fs/promises'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { createAuthority } from '../../support/certificates.ts'
import { ASSIGNED_USER, REFUSES_FIXED_USERS } from '../../support/control-plane/openshift.ts'
import { buildOverlay, objectsIn } from '../../support/control-plane/shipped.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, passwordsIn, retry, rolledOut } from '../../support/node/cluster.ts'
import { API_PODS, everything, openRelease } from '../../support/node/install.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { accepts } from '../../support/passwords/verify.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { withoutMintonce } from '../states.ts'
import { installReleasedChart } from './released-chart.ts'

const MINT = '/apis/credentials.cozystack.io/v1alpha1/namespaces/trial/credentials/web/mint'

let page: Followed
let adapt: ((block: string) => string) | undefined

beforeAll(async () => {
  page = await openRelease((block) => adapt?.(block) ?? block)
  await withoutMintonce()
})
afterAll(() => page?.remove())

async function expectMintWorks(): Promise<void> {
  const output = await retry(() => succeed('kubectl', ['create', '--raw', MINT, '-f', '-'], { stdin: '{}' }))
  const { data } = await get('-n trial secret web.account')
  expect(accepts(atob(data.password), passwordsIn(output)[0] ?? '')).toBe(true)
}

test.each([
  ['#release-with-kubectl', '#release-controllers-from-files', ['#release-delete-files']],
  ['#release-with-helm', '#release-controllers-from-chart', ['#release-chart', '#release-logins-too']],
] as const)(
  '%s: installs, mints, and keeps the account Secret until it is explicitly deleted',
  async (install, controllers, uninstall) => {
    onTestFinished(async () => void (await kubectl('delete namespace trial trial-shop --ignore-not-found')))
    const isRestricted = install === '#release-with-helm'
    if (isRestricted) for (const name of ['trial', 'trial-shop']) await kubectl(`create namespace ${name}`)
    // The page tells the reader to replace the namespaces, and then to omit `kubectl create namespace`.
    adapt = (block) =>
      isRestricted
        ? block
            .replace('{db}', '{trial}')
            .replace('{shop}', '{trial-shop}')
            .replace('kubectl create namespace trial', '')
        : block
    onTestFinished(() => {
      adapt = undefined
    })
    const start = performance.now()
    await page.run(install)
    const [password = ''] = passwordsIn(await page.run('#install-try-it'))
    console.log(`${install}: ${Math.round((performance.now() - start) / 1000)} s to the first password`)

    const ca = async () => (await get('-n mintonce secret mintonce-ca')).data['ca.crt']
    const before = await ca()
    await page.run(install)
    expect(await ca()).toBe(before)

    const available = await page.run(controllers)
    for (const name of ['logins', 'operator'])
      expect(available).toContain(`deployment.apps/mintonce-${name} condition met`)

    for (const id of uninstall) await page.run(id)
    expect((await everything()).match(/.*(mintonce|cozystack).*/g)).toBeNull()
    expect(accepts(atob((await get('-n trial secret web.account')).data.password), password)).toBe(true)

    await kubectl('-n trial create secret generic unrelated')
    await page.run('#release-account-secrets-too')
    expect(await kubectl('-n trial get secrets -o name')).toBe('secret/unrelated\n')
  },
)

test('Helm upgrades from the chart of the last release', async () => {
  onTestFinished(async () => {
    await page.run('#release-chart', '#release-logins-too')
    await kubectl('delete namespace trial --ignore-not-found')
  })
  const { KUBECONFIG = '', TEST_IMAGE = '' } = process.env
  const readCa = async () => (await get('-n mintonce secret mintonce-ca')).data['ca.crt']
  async function expectRunning(image: unknown): Promise<void> {
    await rolledOut('mintonce')
    const images = await kubectl('-n mintonce get deployments -o jsonpath={..containers[0].image}')
    expect(images.split(' ')).toEqual([image, image, image])
  }

  await installReleasedChart(KUBECONFIG, TEST_IMAGE)
  await expectRunning(TEST_IMAGE)
  await kubectl('wait --for=condition=Available --timeout=3m apiservice/v1alpha1.credentials.cozystack.io')
  await page.run('#install-try-it')
  const ca = await readCa()

  await page.run('#release-upgrading-with-helm')
  await expectRunning(expect.stringMatching(/^ghcr\.io\//))
  await expectMintWorks()
  expect(await readCa()).toBe(ca)
})

// test/release-tools/release.test.ts shows that the chart's values equal these components.
describe('the settings of docs/installation/production-checklist.md, under a user that the cluster assigns', () => {
  const applied: object[] = [...REFUSES_FIXED_USERS]

  async function render(resources: readonly string[], components: readonly string[]): Promise<Anything[]> {
    const [newName, newTag] = (process.env.TEST_IMAGE ?? '').split(/:(?=[^:]+$)/)
    const images = [{ name: 'ghcr.io/mintonce/mintonce', newName, newTag }]
    const overlay = { resources, components, images, replicas: [{ name: 'mintonce-apiserver', count: 1 }] }
    const objects: Anything[] = [
      ...objectsIn(await buildOverlay(overlay, { kubectl: (args) => command('kubectl', args) })),
    ]
    // OpenShift also assigns an fsGroup. Here that would hide a volume that only a group can read.
    for (const { spec } of objects.filter(({ kind }) => kind === 'Deployment'))
      spec.template.spec.securityContext.runAsUser ??= ASSIGNED_USER
    return objects
  }

  /** Mints once every older pod is gone, and returns the pod that answered. */
  async function installAndMint(objects: readonly object[]): Promise<Anything> {
    applied.push(...objects)
    await apply(objects)
    await rolledOut('mintonce')
    await retry(async () => expect((await get(API_PODS)).items).toHaveLength(1))
    await expectMintWorks()
    await expectAssignedUser('mintonce-apiserver')
    return (await get(API_PODS)).items[0]
  }

  async function expectAssignedUser(deployment: string): Promise<void> {
    const script = "process.getuid() + ':' + process.getgid()"
    expect(await kubectl(`-n mintonce exec deployment/${deployment} -- node -p`, script)).toBe(
      `${ASSIGNED_USER}:0\n`,
    )
  }

  const endpointPort = (service: string) =>
    kubectl(`-n mintonce get endpointslices -l kubernetes.io/service-name=${service} -o jsonpath={..port}`)

  beforeAll(async () => {
    const namespaces = ['mintonce', 'trial'].map((name) => ({
      apiVersion: 'v1',
      kind: 'Namespace',
      metadata: { name },
    }))
    const metadata = {
      name: 'web.account',
      namespace: 'trial',
      labels: { 'credentials.cozystack.io/account': 'true' },
      annotations: { 'credentials.cozystack.io/format': 'scram-sha-256' },
    }
    applied.push(...namespaces)
    await apply([...applied, { apiVersion: 'v1', kind: 'Secret', metadata, stringData: { username: 'web' } }])
  })
  afterAll(async () => {
    const stdin = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: applied })
    await succeed('kubectl', ['delete', '--ignore-not-found', '-f', '-'], { stdin })
  })

  test('GKE: works with only ports 10250 and 443, no objects in kube-system, and the key in a mounted Secret', async () => {
    const authority = await createAuthority(page.folder, 'ca')
    const { certFile, keyFile } = await authority.serverFor(['mintonce-apiserver.mintonce.svc'])
    const [caBundle, crt, key] = await Promise.all(
      [authority.certFile, certFile, keyFile].map((file) => readFile(file, 'base64')),
    )
    const metadata = { name: 'mintonce-apiserver-tls', namespace: 'mintonce' }
    const secret = { apiVersion: 'v1', kind: 'Secret', metadata, data: { 'tls.crt': crt, 'tls.key': key } }
    // This cluster has no cert-manager, and no applications to sweep.
    const objects = (
      await render(['deploy/apiserver'], ['deploy/port-10250', 'deploy/outside-kube-system'])
    ).filter(({ apiVersion }) => !/^(cert-manager|batch)/.test(apiVersion))
    objects.find(({ kind }) => kind === 'APIService').spec.caBundle = caBundle
    await installAndMint([secret, ...objects])

    expect(await kubectl('-n kube-system get roles,rolebindings -o name')).not.toContain('mintonce')
    expect(await endpointPort('mintonce-apiserver')).toBe('10250')
    expect(await endpointPort('mintonce-admission')).toBe('443')
    const webhook =
      '/api/v1/namespaces/mintonce/services/https:mintonce-admission:443/proxy/admission/validate'
    await expect(
      succeed('kubectl', ['create', '--raw', webhook, '-f', '-'], { stdin: '{}' }),
    ).rejects.toThrow('AdmissionReview')
  })

  test('EKS with an overlay: runs on the host network without metrics, and a new pod replaces the old one', async () => {
    const objects = await render(['deploy/standalone'], ['deploy/host-network'])
    const { metadata, status } = await installAndMint(objects)
    expect(status.podIP).toBe(status.hostIP)
    const metrics =
      "net.connect(9090, '127.0.0.1', process.exit).on('error', ({ code }) => console.log(code))"
    expect(await kubectl(`-n mintonce exec ${metadata.name} -- node -e`, metrics)).toBe('ECONNREFUSED\n')

    await kubectl('-n mintonce rollout restart deployment/mintonce-apiserver')
    expect((await installAndMint(objects)).metadata.name).not.toBe(metadata.name)
  })

  test('OpenShift: the mint service and the Login controller work with the default settings', async () => {
    await installAndMint(await render(['deploy/standalone', 'deploy/logins'], []))
    await expectAssignedUser('mintonce-logins')
    await kubectl('-n trial annotate secret web.account credentials.cozystack.io/deliver-to=trial/web')
    await apply([
      {
        apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
        kind: 'Login',
        metadata: { name: 'web', namespace: 'trial' },
        spec: { credentials: { names: ['web'] } },
      },
    ])
    await kubectl('-n trial wait --for=condition=Ready --timeout=3m login/web')
    const [account, delivered] = (await get('-n trial secrets web.account web')).items
    expect(accepts(atob(account.data.password), atob(delivered.data.password))).toBe(true)
  })
})
