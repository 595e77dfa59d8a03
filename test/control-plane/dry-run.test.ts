import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { applyForeignCrds } from '../support/control-plane/crds.ts'
import {
  build,
  buildOverlay,
  forgottenFiles,
  objectsIn,
  shippedFiles,
  shippedFolders,
} from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { type Anything, APPLY_INPUT } from '../support/kube.ts'

const DRY_RUN = [...APPLY_INPUT, '--dry-run=server']
const LOGIN_CONTROLLERS = ['deploy/logins', 'knative/logins']

const folders = await shippedFolders()

let plane: ControlPlane

const builds = new Map<string, Promise<string>>()

/** Several tests need each folder, and kustomize builds it only once. */
function built(folder: string): Promise<string> {
  const text = builds.get(folder) ?? build(folder, plane)
  builds.set(folder, text)
  return text
}

beforeAll(async () => {
  plane = await startControlPlane()
  await applyForeignCrds(plane)
  // Nothing can be tried in a namespace that is not there.
  const texts = await Promise.all(folders.map(built))
  await plane.apply(texts.flatMap(objectsIn).filter(({ kind }) => kind === 'Namespace'))
})

afterAll(() => plane?.stop())

test('every manifest is part of a kustomization', async () => {
  expect(await shippedFiles()).toEqual(
    expect.arrayContaining(['deploy/standalone/service/deployment.yaml', 'knative/serving/service.yaml']),
  )
  expect(await forgottenFiles()).toEqual([])
})

test.each(folders)(
  '%s: the API server accepts everything in a dry run, without a warning',
  async (folder) => {
    const text = await built(folder)
    const { code, stdout, stderr } = await plane.kubectl(DRY_RUN, text)
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    const applied = stdout.trim().split('\n')
    expect(applied).toHaveLength(objectsIn(text).length)
    for (const line of applied) expect(line).toMatch(/ serverside-applied \(server dry run\)$/)
  },
)

test.each([
  ['knative', 'serving.knative.dev/v1', 'containerConcurrency: 50', 'containerConcurrencies: 50'],
  ['deploy/apiserver', 'cert-manager.io/v1', 'isCA: true', 'isCa: true'],
  ['deploy/apiserver', 'apps/v1', 'matchLabelKeys:', 'matchLabelsKeys:'],
  ['deploy/flux', 'notification.toolkit.fluxcd.io/v1beta3', 'matchLabels:', 'matchLabel:'],
])('a field of %s that %s does not have would be noticed', async (folder, _version, right, wrong) => {
  const text = await built(folder)
  expect(text).toContain(right)
  const { code, stderr } = await plane.kubectl(DRY_RUN, text.replace(right, wrong))
  expect(code).toBe(1)
  expect(stderr).toMatch(/unknown field|field not declared in schema/)
})

test.each([
  'knative',
  'deploy/apiserver',
  'deploy/platform',
  ...LOGIN_CONTROLLERS,
  'deploy/operator',
  'deploy/complete',
  'knative/complete',
])('%s: one line of an overlay names the image', async (folder) => {
  // Of every container: the mint service itself, and its sweep where there is one.
  const imagesIn = (text: string) => [
    ...new Set([...text.matchAll(/ image: (.*)/g)].map(([, image]) => image)),
  ]
  const { version } = JSON.parse(await readFile(join(import.meta.dirname, '../../package.json'), 'utf8'))
  expect(imagesIn(await built(folder))).toEqual([`ghcr.io/mintonce/mintonce:${version}`])
  const images = [
    { name: 'ghcr.io/mintonce/mintonce', newName: 'registry.example.org/mintonce', newTag: 'tried' },
  ]
  const overlaid = await buildOverlay({ resources: [folder], images }, plane)
  expect(imagesIn(overlaid)).toEqual(['registry.example.org/mintonce:tried'])
})

test.each([
  ['deploy/complete', ['deploy/standalone', 'deploy/logins', 'deploy/operator']],
  ['knative/complete', ['knative/standalone', 'knative/logins', 'deploy/operator']],
])('%s has the objects of %j', async (folder, parts) => {
  const texts = await Promise.all(parts.map(built))
  expect(new Set(objectsIn(await built(folder)))).toEqual(new Set(texts.flatMap(objectsIn)))
})

test('deploy/apiserver with deploy/self-signed equals deploy/platform', async () => {
  const overlay = { resources: ['deploy/apiserver'], components: ['deploy/self-signed'] }
  expect(await buildOverlay(overlay, plane)).toBe(await built('deploy/platform'))
})

test.each([
  ['knative/sweep', ['CronJob', 'NetworkPolicy']],
  ['deploy/webhooks-by-url', ['MutatingWebhookConfiguration', 'ValidatingWebhookConfiguration']],
])('%s has only %j', async (folder, kinds) => {
  expect(objectsIn(await built(folder)).map(({ kind }) => kind)).toEqual(kinds)
})

test.each([
  ...LOGIN_CONTROLLERS.map((folder) => [folder, 'deploy/logins/chosen-namespaces']),
  ['deploy/operator', 'deploy/operator/chosen-namespaces'],
])(
  '%s: %s omits only the cluster-wide permissions, except for reading Logins and the id of the cluster',
  async (folder, component) => {
    const text = await buildOverlay({ resources: [folder], components: [component] }, plane)
    const all = objectsIn(await built(folder))
    const kept = all.filter(
      ({ kind, metadata }) =>
        kind !== 'ClusterRoleBinding' ||
        ['mintonce:cluster-id', 'mintonce:operator:logins'].includes(metadata.name),
    )
    expect(objectsIn(text)).toEqual(kept)
  },
)

describe('publishing CAs', () => {
  const EVENTING = ['knative/eventing', 'deploy/trust-anchor', 'knative/eventing/trust-anchor']
  const kindsOf = (text: string, kind: string) => objectsIn(text).filter((each) => each.kind === kind)
  const isOn = /- name: MINTONCE_TRUST_ANCHORS\n +value: "on"\n/g

  test.each([
    // The CronJob for expiry publishes nothing.
    ['knative', 2, 1],
    // The mint service, and the CronJob that walks all declarations.
    ['deploy/apiserver', 2, 2],
  ])('is enabled by a component on %s, and disabled without it', async (folder, containers, switched) => {
    const text = await buildOverlay({ resources: [folder], components: ['deploy/trust-anchor'] }, plane)
    expect(text.match(/ image: /g)).toHaveLength(containers)
    expect(text.match(isOn)).toHaveLength(switched)
    const { code, stderr } = await plane.kubectl(DRY_RUN, text)
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    expect(await built(folder)).not.toMatch(/TRUST_ANCHOR|tenantprojections/)
  })

  test.each([
    [EVENTING, ['HelmRelease', 'TenantProjection']],
    [
      [...EVENTING, 'knative/eventing/trust-anchor-secrets'],
      ['HelmRelease', 'TenantProjection', 'Secret'],
    ],
  ])('gets events from a source with %j', async (components, kinds) => {
    const text = await buildOverlay({ resources: ['knative'], components }, plane)
    const { code, stderr } = await plane.kubectl(DRY_RUN, text)
    expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
    const [source] = kindsOf(text, 'ApiServerSource') as readonly { readonly spec: Anything }[]
    expect(source?.spec.mode).toBe('Reference')
    expect(source?.spec.resources.map(({ kind }: Anything) => kind)).toEqual(kinds)
  })

  test('does not allow watching Secrets with a source that sends whole objects', async () => {
    const secrets = 'knative/eventing/trust-anchor-secrets'
    const patches = [
      {
        target: { kind: 'ApiServerSource' },
        patch: JSON.stringify([{ op: 'replace', path: '/spec/mode', value: 'Resource' }]),
      },
    ]
    const whole = await buildOverlay({ resources: ['knative'], components: EVENTING, patches }, plane)
    expect(whole).toContain('mode: Resource')
    await expect(applyComponent(whole, secrets)).rejects.toThrow('test failed')
  })
})

/** What a component makes of objects that are there already. Throws what kustomize complains about. */
async function applyComponent(text: string, component: string): Promise<string> {
  return buildOverlay(
    { resources: ['objects.yaml'], components: [component], files: { 'objects.yaml': text } },
    plane,
  )
}
