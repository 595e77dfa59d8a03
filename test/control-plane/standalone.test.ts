import { afterAll, beforeAll, expect, test } from 'vitest'
import { applyForeignCrds } from '../support/control-plane/crds.ts'
import { build, buildOverlay, objectsIn } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { type Followed, follow } from '../support/pages/follow.ts'

let plane: ControlPlane
let page: Followed

beforeAll(async () => {
  plane = await startControlPlane()
  await applyForeignCrds(plane)
  page = await follow('docs/mint-service/running-on-knative.md', plane)
})
afterAll(() => Promise.all([page?.remove(), plane?.stop()]))

/** What the mint service may do in a namespace, beyond what every ServiceAccount may. */
async function permissions(): Promise<readonly string[]> {
  const of = async (name: string) => {
    const table = await succeed(plane, [
      'auth',
      'can-i',
      '--list',
      `--as=system:serviceaccount:mintonce:${name}`,
    ])
    return new Set(table.replaceAll('[]', '').replaceAll(/ +/g, ' ').split('\n'))
  }
  const [own, common] = await Promise.all([of('mintonce'), of('default')])
  return [...own].filter((row) => !common.has(row)).sort()
}

const COMMON = [
  'accountsets.delivery.credentials.cozystack.io [list watch]',
  'clusters.postgresql.cnpg.io [list watch]',
  'configmaps [get]',
  'databaseroles.postgresql.cnpg.io [list watch]',
  'users.k8s.mariadb.com [list watch]',
  'applicationdefinitions.cozystack.io [list]',
  'credentialtemplates.cozystack.io [get list]',
  'events.events.k8s.io [create]',
  'rolebindings.rbac.authorization.k8s.io [mintonce:accounts] [list]',
  'subjectaccessreviews.authorization.k8s.io [create]',
  'tokenreviews.authentication.k8s.io [create]',
]

test('on Knative, the mint service can neither create Secrets nor read HelmReleases', async () => {
  await page.run('#install-on-knative')
  await expect.poll(permissions).toEqual([...COMMON, 'secrets [get list watch update]'].sort())
})

test('on Knative, the monitoring manifests install the alerts, and scrape only the controllers', async () => {
  await page.run('#knative-monitoring')
  const names = await succeed(plane, 'get servicemonitors,prometheusrules -n mintonce -o name'.split(' '))
  expect(names.trim().split('\n')).toEqual([
    'servicemonitor.monitoring.coreos.com/mintonce-logins',
    'servicemonitor.monitoring.coreos.com/mintonce-operator',
    'prometheusrule.monitoring.coreos.com/mintonce',
  ])
})

test('for CredentialTemplates, the mint service can create Secrets and read HelmReleases, but cannot delete', async () => {
  await page.run('#install-on-cozystack')
  const more = [
    'apiservices.apiregistration.k8s.io [v1alpha1.credentials.cozystack.io] [get patch]',
    'credentialtemplates.cozystack.io/finalizers [update]',
    'helmreleases.helm.toolkit.fluxcd.io [get list]',
    'secrets [get list watch update create]',
  ]
  await expect.poll(permissions).toEqual([...COMMON, ...more].sort())
})

test('deploy/standalone has no webhooks, no sweep and no cert-manager objects', async () => {
  expect(await build('deploy/standalone', plane)).not.toMatch(
    /WebhookConfiguration|mintonce-admission|: admission$|ADMISSION|sweep|cert-manager/m,
  )
})

test.each(['deploy/standalone', 'knative/standalone'])(
  '%s for chosen namespaces does not bind the role for Secrets',
  async (folder) => {
    const components = ['deploy/standalone/chosen-namespaces', 'deploy/standalone/credential-templates']
    const objects = objectsIn(await buildOverlay({ resources: [folder], components }, plane))
    expect(objects.filter(({ metadata }) => metadata.name === 'mintonce:accounts')).toMatchObject([
      { kind: 'ClusterRole' },
    ])
  },
)
