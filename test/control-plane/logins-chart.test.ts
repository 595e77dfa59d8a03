/** The Login controller in the install files and in the chart. test/plain-node/1-install/from-a-release.test.ts runs its pod. */
import { readFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { parseCommandLine } from '../../cli/command-line.ts'
import { writeManifests } from '../../dev/release/manifests.ts'
import { definitionsAreServed } from '../support/control-plane/established.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import type { Anything } from '../support/kube.ts'
import { succeed } from '../support/processes/command.ts'
import { program } from '../support/tools/programs.ts'

const IMAGE = 'registry.example.org/mintonce:tried'
const CHART = 'mintonce-chart.tgz'
const CONTROLLER = 'Deployment/mintonce-logins'

let plane: ControlPlane

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  const tools = [plane.binaries.kubectl, await program('helm')].map(dirname)
  vi.stubEnv('PATH', [...tools, process.env.PATH].join(':'))
  vi.stubEnv('KUBECONFIG', plane.kubeconfig)
  vi.stubEnv('KUBECACHEDIR', join(plane.folder, 'helm-cache'))
  await writeManifests(plane.folder, IMAGE)
  const names = ['mintonce', 'shop', 'blog', 'db']
  await plane.apply(names.map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })))
})
afterAll(() => {
  vi.unstubAllEnvs()
  return plane?.stop()
})

const helm = (line: string, values: object = {}) =>
  succeed('helm', `${line} -n mintonce -f -`.split(' '), {
    cwd: plane.folder,
    stdin: JSON.stringify({ rbac: { allNamespaces: true }, ...values }),
  })
const kubectl = async (line: string) => (await plane.kubectl(line.split(' '))).stdout.trim()

/** The Login controller's manifests by `Kind/name`, followed by the namespace for a RoleBinding. */
const controllerIn = (yaml: string): Anything =>
  Object.fromEntries(
    objectsIn(yaml)
      .filter(({ metadata }) => metadata.name.includes('logins'))
      .map((each) => {
        const { name, namespace } = each.metadata
        return [`${each.kind}/${name}${each.kind === 'RoleBinding' ? ` in ${namespace}` : ''}`, each]
      }),
  )

/** Renders the Login controller, and checks that the API server accepts it. */
async function render({ logins, ...values }: Anything): Promise<Anything> {
  const objects = controllerIn(
    await helm(`template ${CHART}`, { ...values, logins: { enabled: true, ...logins } }),
  )
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items: Object.values(objects) })
  const dryRun = 'apply --server-side --dry-run=server --validate=strict -f -'.split(' ')
  expect(await plane.kubectl(dryRun, list)).toMatchObject({ code: 0, stderr: '' })
  return objects
}

test.each([
  ['standalone', 'install-logins.yaml'],
  ['platform-knative', 'install-logins-knative.yaml'],
])('the variant %s adds the objects of %s', async (variant, file) => {
  const text = await readFile(join(plane.folder, file), 'utf8')
  const objects = controllerIn(text)
  expect(Object.values(objects)).toEqual(objectsIn(text))
  expect(objects[CONTROLLER].spec.template.spec.containers).toMatchObject([{ image: IMAGE }])
  const { metadata } = objects['CustomResourceDefinition/logins.delivery.credentials.cozystack.io']
  metadata.annotations = { ...metadata.annotations, 'helm.sh/resource-policy': 'keep' }
  expect(await render({ variant })).toEqual(objects)
})

test('the Login controller gets the shared values and its own, but not those of the mint service', async () => {
  const pod = {
    imagePullSecrets: [{ name: 'pull' }],
    nodeSelector: { pool: 'system' },
    tolerations: [{ operator: 'Exists' }],
    priorityClassName: 'high',
  }
  const objects = await render({
    ...pod,
    image: 'other:1',
    networkPolicy: false,
    replicas: 3,
    resources: { requests: { cpu: '2' } },
    env: { MINTONCE_LOG_LEVEL: 'debug', MINTONCE_MAX_WAITS: '5' },
    logins: { resources: { limits: { memory: '1Gi' } } },
  })
  const container = {
    image: 'other:1',
    env: [{ name: 'MINTONCE_LOG_LEVEL', value: 'debug' }],
    resources: { requests: { cpu: '20m' }, limits: { memory: '1Gi' } },
  }
  expect(objects[CONTROLLER].spec).toMatchObject({
    replicas: 1,
    template: { spec: { ...pod, containers: [container] } },
  })
  expect(Object.keys(objects).join()).not.toContain('NetworkPolicy')
})

test('on Knative, the Login controller uses the group and the audiences of the mint service', async () => {
  const group = 'passwords.example.org'
  const objects = await render({
    variant: 'knative',
    env: { MINTONCE_API_GROUP: group, MINTONCE_AUDIENCES: ' first , second' },
    rbac: { allNamespaces: false },
    logins: { namespaces: ['shop', 'blog', 'shop'] },
  })
  const { containers, volumes } = objects[CONTROLLER].spec.template.spec
  expect(parseCommandLine(['deliver', ...containers[0].args])).toMatchObject({
    group,
    namespaces: ['shop', 'blog'],
    server: {},
  })
  expect(volumes[0].projected.sources).toMatchObject([{ serviceAccountToken: { audience: 'first' } }])
  for (const { apiGroups } of objects['ClusterRole/mintonce:logins:accounts'].rules)
    expect(apiGroups).toEqual([group])
  expect(Object.keys(objects).filter((name) => name.includes('RoleBinding'))).toEqual([
    'RoleBinding/mintonce:logins:accounts in shop',
    'RoleBinding/mintonce:logins:accounts in blog',
    'RoleBinding/mintonce:logins:applications in shop',
    'RoleBinding/mintonce:logins:applications in blog',
  ])
})

test.each([
  ['logins.enabled=true,logins.accountNamespaces={db}', 'accountNamespaces needs logins.namespaces'],
  ['logins.enabled=true,rbac.allNamespaces=false', 'allNamespaces=false needs logins.namespaces'],
  ['logins.namespaces={Shop}', 'does not match pattern'],
  ['logins.namespace=shop', "'namespace' not allowed"],
])('the chart rejects %s', (values, message) =>
  expect(helm(`template ${CHART} --set ${values}`)).rejects.toThrow(message),
)

test('an upgrade adds the Login controller for chosen namespaces, and Logins outlive both', async () => {
  await helm(`install mintonce ${CHART}`)
  const upgrade = (values: object) => helm(`upgrade mintonce ${CHART} --reuse-values`, values)
  const installed = () => kubectl('get crds,deployments -A -o name -l app.kubernetes.io/component=logins')
  expect(await installed()).toBe('')

  await upgrade({ logins: { enabled: true, namespaces: ['shop', 'blog'], accountNamespaces: ['db'] } })
  const allowedIn = async (resourceAttributes: object) => {
    const items = ['shop', 'blog', 'db', 'mintonce', ''].map((namespace) => ({
      apiVersion: 'authorization.k8s.io/v1',
      kind: 'SubjectAccessReview',
      spec: {
        user: 'system:serviceaccount:mintonce:mintonce-logins',
        resourceAttributes: { ...resourceAttributes, namespace },
      },
    }))
    const { stdout } = await plane.kubectl(
      ['create', '--validate=false', '-f', '-', '-o', 'jsonpath={.status.allowed} '],
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
    )
    const answers = stdout.split(' ')
    return items
      .filter((_, index) => answers[index] === 'true')
      .map(({ spec }) => spec.resourceAttributes.namespace)
  }
  expect(await allowedIn({ verb: 'list', resource: 'secrets' })).toEqual(['shop', 'blog'])
  const mint = {
    verb: 'create',
    group: 'credentials.cozystack.io',
    resource: 'credentials',
    subresource: 'mint',
  }
  expect(await allowedIn(mint)).toEqual(['db'])

  await definitionsAreServed(plane)
  await plane.apply([
    {
      apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
      kind: 'Login',
      metadata: { name: 'orders', namespace: 'shop' },
      spec: { credentials: { names: ['orders.web'] } },
    },
  ])
  await succeed('helm', ['uninstall', 'mintonce', '-n', 'mintonce'])
  const enabled = { logins: { enabled: true } }
  await expect(helm(`install other ${CHART}`, enabled)).rejects.toThrow('invalid ownership metadata')
  await helm(`install mintonce ${CHART}`, enabled)
  await upgrade({ logins: { enabled: false } })
  expect(await installed()).toMatch(/^customresourcedefinition\S+$/)
  expect(await kubectl('get logins -n shop -o jsonpath={.items[*].metadata.name}')).toBe('orders')
})
