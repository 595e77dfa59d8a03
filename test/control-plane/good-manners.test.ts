/** Argo CD, Tanka and backup tools walk over every kind of a cluster. One kind that fails stops them. */
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { GROUP } from '../support/control-plane/aggregated.ts'
import { registerApiService, SERVICE_HOST } from '../support/control-plane/api-service.ts'
import { applyForeignCrds } from '../support/control-plane/crds.ts'
import { buildOverlay, objectsIn } from '../support/control-plane/shipped.ts'
import { succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'
import type { Anything } from '../support/kube.ts'
import { type RunningEntry, startEntry } from '../support/processes/entry.ts'
import { IS_SOAK } from '../support/soak.ts'

const CHOSEN = 'deploy/standalone/chosen-namespaces'
/** More than three: above that, mintonce tries to list the operators' objects in all namespaces at once. */
const BOUND = ['a', 'b', 'c', 'd']
const ALL = [...BOUND, 'unbound']
const PRUNE_LABEL = 'tanka.dev/environment'
const CREDENTIALS = `/apis/${GROUP}/v1alpha1/credentials`
const AS_FUNCTION = '--as=system:serviceaccount:mintonce:mintonce'

let plane: ControlPlane
let entry: RunningEntry

/** An account as GitOps tools leave it, with their marks of ownership. */
const accountIn = (namespace: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: 'web.account',
    namespace,
    labels: {
      'credentials.cozystack.io/account': 'true',
      'app.kubernetes.io/instance': 'shop',
      [PRUNE_LABEL]: 'shop',
    },
    annotations: {
      'credentials.cozystack.io/format': 'scram-sha-256',
      'argocd.argoproj.io/tracking-id': `shop:/Secret:${namespace}/web.account`,
    },
  },
  stringData: { username: 'web' },
})

const get = (path: string) => plane.adminFetch(new Request(plane.url + path))
const read = async (path: string): Promise<Anything> => (await get(path)).json()
const bind = (namespace: string, role: string) =>
  succeed(plane, [
    '-n',
    namespace,
    'create',
    'rolebinding',
    role,
    `--clusterrole=${role}`,
    '--serviceaccount=mintonce:mintonce',
  ])

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  await applyForeignCrds(plane)
  await plane.apply(
    ALL.flatMap((name) => [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name } }, accountIn(name)]),
  )
  await install(['deploy/standalone', 'deploy/logins'], [])
  for (const namespace of BOUND)
    await Promise.all(['mintonce:accounts', 'mintonce:engines'].map((role) => bind(namespace, role)))
  const tokenFile = join(plane.folder, 'function.token')
  await writeFile(tokenFile, await plane.tokenOf('mintonce', 'mintonce'))
  const { certFile, keyFile } = await plane.serverCertificateFor([SERVICE_HOST])
  entry = await startEntry(
    { forProcess: async () => ({ url: plane.url, caFile: plane.caFile, tokenFile }) },
    {
      MINTONCE_API_GROUP: GROUP,
      MINTONCE_TLS_CERT_FILE: certFile,
      MINTONCE_TLS_KEY_FILE: keyFile,
      MINTONCE_FRONT_PROXY: 'on',
    },
  )
})
afterAll(() => entry?.stop().finally(plane.stop))

/** Replaces the installation. A process stands in for the pods, with the permissions of their ServiceAccount. */
async function install(resources: readonly string[], components: readonly string[]): Promise<boolean> {
  const objects = objectsIn(await buildOverlay({ resources, components }, plane))
  await succeed(plane, ['delete', 'clusterrolebindings', '-l', 'app.kubernetes.io/name=mintonce'])
  await succeed(plane, ['delete', 'apiservice', `v1alpha1.${GROUP}`, '--ignore-not-found'])
  await plane.apply(objects.filter(({ kind }) => kind !== 'APIService'))
  await eventually('the new permissions hold', async () => {
    const { stdout } = await plane.kubectl(['auth', 'can-i', 'list', 'secrets', '-A', AS_FUNCTION])
    return stdout === (components.includes(CHOSEN) ? 'no\n' : 'yes\n')
  })
  return objects.some(({ kind }) => kind === 'APIService')
}

/** The path of every kind that can be listed and watched. kubectl fails if a group's discovery does. */
async function advertised(): Promise<readonly string[]> {
  const { resources } = JSON.parse(
    await succeed(plane, ['api-resources', '--verbs=list,watch', '-o', 'json']),
  )
  return resources.map(({ group, version, name }: Anything) =>
    group ? `/apis/${group}/${version}/${name}` : `/api/v1/${name}`,
  )
}

/** Lists a kind and watches it from there, as an informer does. Returns the items. */
async function listAndWatch(path: string, selector = ''): Promise<readonly Anything[]> {
  const query = `${path}?labelSelector=${encodeURIComponent(selector)}`
  const list = await read(`${query}&limit=500`)
  expect(list.metadata.resourceVersion, `${query}: ${list.message}`).toMatch(/^[1-9]\d*$/)
  const watch = await get(
    `${query}&watch&allowWatchBookmarks=true&timeoutSeconds=1&resourceVersion=${list.metadata.resourceVersion}`,
  )
  expect(watch.status, query).toBe(200)
  expect(await watch.text(), query).not.toContain('"type":"ERROR"')
  return list.items
}

/** Other kinds are not mintonce's to break, so only `SOAK=1` walks over them too. */
const isWalked = (path: string) => IS_SOAK || path.includes('cozystack.io/') || path === '/api/v1/secrets'

const namespacesOf = (items: readonly Anything[]) => items.map(({ metadata }) => metadata.namespace)

// The chart and the install files are rendered from the same folders.
test.each([
  ['deploy/standalone', []],
  ['deploy/standalone', ['deploy/standalone/credential-templates', 'deploy/without-engines']],
  ['deploy/standalone', [CHOSEN]],
  ['deploy/apiserver', []],
  ['deploy/apiserver', ['deploy/self-signed']],
  ['knative/standalone', []],
  ['knative/standalone', [CHOSEN]],
  ['knative', []],
])(
  '%s with %j: discovery works, the kinds can be listed and watched, and no Credential can be pruned',
  async (folder, components) => {
    const isAggregated = await install([folder], components)
    if (isAggregated) await registerApiService(plane, entry.port, GROUP)
    await expect.poll(async () => (await advertised()).includes(CREDENTIALS)).toBe(isAggregated)
    const paths = (await advertised()).filter(isWalked)
    expect(paths).toContain('/apis/delivery.credentials.cozystack.io/v1alpha1/logins')
    const walk = (selector?: string) => Promise.all(paths.map((path) => listAndWatch(path, selector)))
    const [everything, owned, unowned] = await Promise.all([
      walk(),
      walk(`${PRUNE_LABEL}=shop`),
      walk(`!${PRUNE_LABEL}`),
    ])

    expect(owned.flat().map(({ metadata }) => metadata.name)).toEqual(ALL.map(() => 'web.account'))
    const credentials = everything[paths.indexOf(CREDENTIALS)] ?? []
    if (isAggregated) expect(namespacesOf(credentials)).toEqual(components.includes(CHOSEN) ? BOUND : ALL)
    expect(unowned[paths.indexOf(CREDENTIALS)] ?? []).toEqual(credentials)
    expect(JSON.stringify(credentials)).not.toMatch(/shop|ownerReferences|last-applied/)
    expect(
      await succeed(plane, ['api-resources', '--verbs=delete', `--api-group=${GROUP}`, '-o', 'name']),
    ).toBe('')
  },
)

describe('an installation for chosen namespaces', () => {
  beforeAll(async () => {
    await install(['deploy/standalone'], [CHOSEN])
    await registerApiService(plane, entry.port, GROUP)
  })

  test('warns that a list is partial, and shows what a list of each namespace shows', async () => {
    const minted = ['create', '--raw', `/apis/${GROUP}/v1alpha1/namespaces/a/credentials/web/mint`, '-f', '-']
    expect(await plane.kubectl(minted, '{}')).toMatchObject({ code: 0 })
    const all = await get(`${CREDENTIALS}?limit=1`)
    expect(all.headers.get('warning')).toContain('only those that have a RoleBinding mintonce:accounts')
    const each = await Promise.all(
      BOUND.map((name) => read(`/apis/${GROUP}/v1alpha1/namespaces/${name}/credentials`)),
    )
    expect(((await all.json()) as Anything).items).toEqual(each.flatMap(({ items }) => items))
  })

  test('has no Credentials in another namespace, and reports the missing permission', async () => {
    const path = `/apis/${GROUP}/v1alpha1/namespaces/unbound/credentials`
    expect(await listAndWatch(path)).toEqual([])
    expect((await get(path)).headers.get('warning')).toContain('not installed for namespace \\"unbound\\"')
  })

  test('sends an informer its initial events, and warns that no others follow', async () => {
    const query =
      'watch&sendInitialEvents=true&allowWatchBookmarks=true&resourceVersionMatch=NotOlderThan&timeoutSeconds=5'
    const watch = await get(`${CREDENTIALS}?${query}`)
    expect(watch.headers.get('warning')).toContain('will not report changes')
    const types = (await watch.text()).match(/^\{"type":"\w+/gm)?.map((start) => start.slice(9))
    expect(types).toEqual([...BOUND.map(() => 'ADDED'), 'BOOKMARK'])
  })
})
