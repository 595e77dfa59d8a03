/** A generated change alters nothing but the credentials. The real kubectl, kustomize and Helm apply it to random pods. */
import { mkdir, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { pick, type Random, seeded } from '../../support/fuzz/http.ts'
import { deployment, secret, toEnv } from '../../support/in-memory/import-world.ts'
import type { Anything } from '../../support/kube.ts'
import { succeed } from '../../support/processes/command.ts'
import { sized } from '../../support/soak.ts'
import { program } from '../../support/tools/programs.ts'
import { createCluster, templateOf } from './cluster.ts'
import { HOST, tryImport } from './kit.ts'
import { startContainer } from './kubelet.ts'
import { SERVERS, setUp } from './postgresql-setting.ts'
import { insertAnywhere, withoutInputs } from './property/pods.ts'
import { fromManifest, install, isWorkload, toManifest } from './property/release.ts'
import { drawPatchable } from './property/workloads.ts'

const LAYOUTS = sized({ usual: IS_USUAL_RUN ? 2 : 10, soak: 50 })
const SEEDS =
  process.env.MINTONCE_FUZZ_SEED?.split(',').map(Number) ??
  Array.from({ length: LAYOUTS }, (_, index) => index + 1)

const OLD = { username: 'old_user', password: 'Old-password-0123456789', database: 'shop' }
const NEW = { username: 'new_user', password: 'New-password-0123456789' }
const FLUX = { 'helm.toolkit.fluxcd.io/name': 'store', 'helm.toolkit.fluxcd.io/namespace': 'shop' }
const COMPONENT = 'shop/components/shop'

const { kit, state } = setUp(SERVERS[0])
beforeAll(async () => {
  await kit.asAdmin(`CREATE USER ${OLD.username} PASSWORD '${OLD.password}'`)
  await kit.asAdmin(`CREATE DATABASE shop OWNER ${OLD.username}`)
})

async function plan(objects: readonly Anything[]) {
  const { code, stdout, stderr, folder, files } = await tryImport({ ...state, database: 'shop', objects })
  expect(code, stderr).toBe(0)
  const cwd = dirname(folder)
  const tools = await Promise.all([program('kubectl'), program('helm')])
  const env = {
    PATH: [...tools.map(dirname), process.env.PATH].join(':'),
    HOME: cwd,
    KUBECONFIG: '/dev/null',
    HELM_PLUGINS: join(cwd, 'plugins'),
    CHART: './chart',
  }
  /** Writes the files next to the import's folder first. */
  async function run(line: string, inputs: Readonly<Record<string, string | object>> = {}): Promise<string> {
    for (const [path, content] of Object.entries(inputs)) {
      await mkdir(dirname(join(cwd, path)), { recursive: true })
      await writeFile(join(cwd, path), typeof content === 'string' ? content : JSON.stringify(content))
    }
    return succeed('sh', ['-ec', line], { cwd, env })
  }
  return { stdout, files, run }
}

type Plan = Awaited<ReturnType<typeof plan>>

/** The printed upgrade, as a command that requires no cluster. */
const templateLineOf = ({ stdout }: Plan): string =>
  (/.* helm upgrade .*/.exec(stdout)?.[0] ?? 'false')
    .replace('helm upgrade', 'helm template')
    .replace(' --reuse-values', '')

const chartOf = (manifest: string) => ({
  'chart/Chart.yaml': { apiVersion: 'v2', name: 'shop', version: '1.0.0' },
  'chart/templates/web.yaml': manifest,
})

const kustomize = ({ run }: Plan, manifest: string, fields: object) =>
  run('kubectl kustomize', {
    'web.yaml': manifest,
    'kustomization.yaml': { resources: ['web.yaml'], ...fields },
  })

interface Output {
  readonly name: string
  readonly deploy: (objects: readonly Anything[]) => readonly Anything[]
  readonly apply: (planned: Plan, manifest: string) => Promise<string>
}

const PATCH_FILE: Output = {
  name: 'the patch file',
  deploy: (objects) => objects,
  apply: ({ run }, manifest) =>
    run('kubectl patch --local -f web.yaml -o yaml --patch-file shop/patches/*', { 'web.yaml': manifest }),
}
const POST_RENDERER: Output = {
  name: 'the post-renderer',
  deploy: (objects) => install(objects, OLD.password),
  apply: (planned, manifest) => planned.run(templateLineOf(planned), chartOf(manifest)),
}
const OUTPUTS: readonly Output[] = [
  PATCH_FILE,
  POST_RENDERER,
  {
    name: 'the component',
    deploy: (objects) => objects,
    apply: (planned, manifest) => kustomize(planned, manifest, { components: [COMPONENT] }),
  },
  {
    name: 'the Flux post-renderer',
    deploy: (objects) => install(objects, OLD.password, FLUX),
    apply: (planned, manifest) =>
      kustomize(
        planned,
        manifest,
        parse(planned.files['flux/shop.store.yaml'] ?? '').spec.postRenderers[0].kustomize,
      ),
  },
]

function loginSecretOf({ files }: Plan): object {
  const [{ metadata, spec }] = fromManifest(files['logins.yaml'] ?? '')
  const data = JSON.stringify(spec.secret?.data ?? {})
    .replaceAll('{username}', NEW.username)
    .replaceAll('{password}', NEW.password)
  return secret('shop', metadata.name, { ...NEW, ...JSON.parse(data) })
}

/** The pod and what each of its containers gets. */
function startPod(workload: Anything, secrets: readonly object[]): object {
  const cluster = createCluster(kit, state.admin, [workload, ...secrets])
  const { spec } = templateOf(workload)
  const inputs = [...spec.initContainers, ...spec.containers].map(({ name }) =>
    startContainer(cluster, `shop/${workload.kind}/web`, name),
  )
  return { fields: Object.keys({ apiVersion: '', ...workload }).toSorted(), pod: withoutInputs(spec), inputs }
}

/** The Login's Secret has no line break after the password. */
const withNewCredentials = (started: object): object =>
  JSON.parse(
    JSON.stringify(started)
      .replaceAll(OLD.username, NEW.username)
      .replaceAll(`${OLD.password}\\n`, NEW.password)
      .replaceAll(OLD.password, NEW.password),
  )

/** A later version of the chart adds a container, a volume and variables. */
function drawNextVersion(random: Random, workload: Anything): Anything {
  const next = structuredClone(workload)
  const { spec } = templateOf(next)
  const list = pick(random, ['initContainers', 'containers'])
  spec[list] = insertAnywhere(random, spec[list], { name: 'added', image: 'shop' })
  spec.volumes = insertAnywhere(random, spec.volumes, { name: 'added', emptyDir: {} })
  for (const container of [...spec.initContainers, ...spec.containers])
    container.env = insertAnywhere(random, container.env ?? [], { name: 'ADDED', value: '1' })
  return next
}

describe.each(OUTPUTS)('$name', (output) => {
  test.each(SEEDS)('changes only the credentials in layout %i, and in its next version', async (seed) => {
    const random = seeded(seed)
    const { objects } = drawPatchable(random, OLD)
    const planned = await plan(output.deploy(objects))
    const secrets = [...objects.filter(({ kind }) => kind === 'Secret'), loginSecretOf(planned)]
    async function expectOnlyNewCredentials(workload: Anything): Promise<void> {
      const [patched] = fromManifest(await output.apply(planned, toManifest([workload])))
      expect(startPod(patched, secrets)).toEqual(withNewCredentials(startPod(workload, secrets)))
    }
    const workload = objects.find(isWorkload)
    await expectOnlyNewCredentials(workload)
    await expectOnlyNewCredentials(drawNextVersion(random, workload))
  })
})

const ENV = toEnv({ PGHOST: HOST, PGUSER: OLD.username, PGPASSWORD: OLD.password })

function webWith(initNames: readonly string[], name = 'web'): readonly Anything[] {
  const initContainers = initNames.map((each) => ({ name: each, ...(each === 'migrate' && { env: ENV }) }))
  return deployment(`shop/${name}`, {}, { initContainers }).filter(isWorkload)
}

const WEB = webWith(['proxy', 'config', 'migrate'])

function expectMoved(manifest: string, initNames = ['proxy', 'config', 'migrate']): void {
  const { initContainers } = templateOf(fromManifest(manifest)[0]).spec
  expect(initContainers.map(({ name }: Anything) => name)).toEqual(initNames)
  expect(manifest).not.toContain(OLD.password)
}

test('the post-renderer explains how to follow a container that was renamed', async () => {
  const planned = await plan(POST_RENDERER.deploy(WEB))
  const next = toManifest(WEB).replace('name: migrate', 'name: schema')
  await expect(POST_RENDERER.apply(planned, next)).rejects.toThrow('change its name in these patches')

  const file = 'post-renderers/shop-store/kustomization.yaml'
  const edited = planned.files[file]?.replaceAll('migrate', 'schema') ?? ''
  const manifest = await planned.run(templateLineOf(planned), { [`shop/${file}`]: edited })
  expectMoved(manifest, ['proxy', 'config', 'schema'])
})

const SIDECAR = { name: 'sidecar', image: 'proxy' }
const mergeInto = (list: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: { template: { spec: { [list]: [SIDECAR] } } },
})
const insertAt = (path: string) => [{ op: 'add', path: `/spec/template/spec/${path}`, value: SIDECAR }]

test.each([
  ['a sidecar', mergeInto('containers')],
  ['a native sidecar', mergeInto('initContainers')],
  ['an init container with a JSON patch', insertAt('initContainers/1')],
])('the component works in an overlay that adds %s', async (_, patch) => {
  const initContainers = [{ name: 'config' }, { name: 'migrate', env: ENV }]
  const base = toManifest(deployment('shop/web', { env: ENV }, { initContainers }).filter(isWorkload))
  const overlay = { patches: [{ target: { kind: 'Deployment' }, patch: JSON.stringify(patch) }] }
  const [live] = fromManifest(await kustomize(await plan(WEB), base, overlay))

  const planned = await plan([live])
  const [patched] = fromManifest(await kustomize(planned, base, { ...overlay, components: [COMPONENT] }))
  const secrets = [loginSecretOf(planned)]
  expect(startPod(patched, secrets)).toEqual(withNewCredentials(startPod(live, secrets)))
})

test('the component ignores a workload that another kustomization deploys', async () => {
  const planned = await plan([...WEB, ...webWith(['migrate'], 'worker')])
  expectMoved(await kustomize(planned, toManifest(WEB), { components: [COMPONENT] }))
})

test('the component works above a kustomization that adds the patched container, as the README describes', async () => {
  const { run } = await plan(WEB)
  const migrate = {
    op: 'add',
    path: '/spec/template/spec/initContainers/-',
    value: { name: 'migrate', env: ENV },
  }
  const prod = {
    resources: ['web.yaml'],
    patches: [{ target: { kind: 'Deployment' }, patch: JSON.stringify([migrate]) }],
  }
  const together = run('kubectl kustomize prod', {
    'prod/web.yaml': toManifest(webWith(['proxy', 'config'])),
    'prod/kustomization.yaml': { ...prod, components: [`../${COMPONENT}`] },
  })
  await expect(together).rejects.toThrow('test failed')
  const manifest = await run('kubectl kustomize', {
    'prod/kustomization.yaml': prod,
    'kustomization.yaml': { resources: ['prod'], components: [COMPONENT] },
  })
  expectMoved(manifest)
})

test('the printed upgrade can use an installed Helm plugin', async () => {
  const planned = await plan(POST_RENDERER.deploy(WEB))
  const downloaders = [{ command: 'get.sh', protocols: ['secrets'] }]
  const manifest = await planned.run(
    `chmod +x plugins/secrets/get.sh; ${templateLineOf(planned)} -f secrets://values`,
    {
      ...chartOf(toManifest(WEB).replace('proxy', '{{ .Values.first }}')),
      'plugins/secrets/plugin.yaml': { name: 'secrets', version: '1.0.0', downloaders },
      'plugins/secrets/get.sh': '#!/bin/sh\necho "first: decrypted"\n',
    },
  )
  expectMoved(manifest, ['decrypted', 'config', 'migrate'])
})

test('the post-renderer works after a checkout that converts line endings', async () => {
  const planned = await plan(POST_RENDERER.deploy(WEB))
  await planned.run('git init -q; git add shop; rm -r shop; git -c core.autocrlf=true checkout -- shop')
  expectMoved(await POST_RENDERER.apply(planned, toManifest(WEB)))
})

test('the component works above a kustomization with a namePrefix, as the README describes', async () => {
  const { run, files } = await plan(webWith(['proxy', 'config', 'migrate'], 'prod-web'))
  expect(files['README.md']).toContain('namePrefix')
  const manifest = await run('kubectl kustomize', {
    'prod/web.yaml': toManifest(WEB),
    'prod/kustomization.yaml': { namePrefix: 'prod-', resources: ['web.yaml'] },
    'kustomization.yaml': { resources: ['prod'], components: [COMPONENT] },
  })
  expectMoved(manifest)
})
