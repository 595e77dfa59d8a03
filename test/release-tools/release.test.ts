/** Releases a copy of the project, up to the upload. */
import { hash } from 'node:crypto'
import { cp, mkdir, readdir, readFile, symlink, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse, parseAllDocuments } from 'yaml'
import { ROOT, scratchFolder } from '../../dev/release/common.ts'
import { VARIANTS } from '../../dev/release/manifests.ts'
import { VERSION } from '../../src/version.ts'
import type { Anything } from '../support/kube.ts'
import { CONTAINED, debian, IMAGES } from '../support/node/images.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { fromCondaForge } from '../support/tools/conda.ts'
import { program } from '../support/tools/programs.ts'

const scratch = await scratchFolder()
const clone = join(scratch.path, 'clone')
const tools = [
  ...[process.execPath, await program('kubectl'), await program('helm')].map(dirname),
  await fromCondaForge('actionlint=1.7.12', 'shellcheck', 'syft=1.44.0'),
]
const env = { PATH: [...tools, process.env.PATH].join(':'), GIT_CONFIG_GLOBAL: '/dev/null' }

const sh = (script: string) => succeed('bash', ['-euo', 'pipefail', '-c', script], { cwd: clone, env })
const read = (path: string) => readFile(join(clone, path), 'utf8')

/** Manifests by `Kind/name`. */
const byName = (yaml: string): Anything =>
  Object.fromEntries(
    parseAllDocuments(yaml)
      .map((each) => each.toJS())
      .map((each) => [`${each.kind}/${each.metadata.name}`, each]),
  )
const ALL = '--set rbac.allNamespaces=true'
const chart = async (flags = '') =>
  byName(await sh(`helm template release/mintonce-chart.tgz -n mintonce ${ALL} ${flags}`))

let version: string

beforeAll(async () => {
  for (const name of await readdir(ROOT)) {
    if (!/^(\.git|node_modules|dist|release|overlay)$/.test(name))
      await cp(join(ROOT, name), join(clone, name), { recursive: true })
  }
  await symlink(join(ROOT, 'node_modules'), join(clone, 'node_modules'))
  await writeFile(
    join(clone, 'CHANGELOG.md'),
    `## [Unreleased]\n\n### Added\n\n- New.\n\n## [${VERSION}]\n\n- Old.\n`,
  )
  await sh(
    'git init && git config user.name test && git config user.email test@example.org && git add . && git commit -m start',
  )
  await sh(codeOf('#releasing-version'))
  version = JSON.parse(await read('package.json')).version
})
afterAll(() => scratch.remove())

test('npm version commits and tags the new version, and the changelog provides the release notes', async () => {
  expect(await sh('git status --short && git describe')).toBe(`v${version}\n`)
  expect(await sh(`git grep -lE '(mintonce[:-]|newTag: )${VERSION}' -- . ':!test/fixtures' || true`)).toBe('')
  expect(await read('release/NOTES.md')).toBe('### Added\n\n- New.\n')
  expect(await read('release/install.yaml')).toContain(`image: ghcr.io/mintonce/mintonce:${version}\n`)
  const checked = await sh('cd release && sha256sum --check SHA256SUMS')
  for (const name of ['install', 'install-logins', 'install-logins-knative', 'install-operator'])
    expect(checked).toContain(`${name}.yaml: OK`)
})

test('npm version keeps the committed chart up to date', async () => {
  expect(parse(await sh('helm show chart deploy/charts/mintonce'))).toMatchObject({
    version,
    appVersion: version,
  })
  const rendered = await sh(
    `helm template deploy/charts/mintonce -n mintonce ${ALL} --set operator.enabled=true`,
  )
  expect(byName(rendered)).toEqual(await chart('--set operator.enabled=true'))
})

test('an empty changelog or a wrong tag is rejected, and changes nothing', async () => {
  await expect(sh('npm version patch')).rejects.toThrow('CHANGELOG.md has no entries')
  await expect(sh('npm run release -- --tag v0.0.1')).rejects.toThrow(`the version is ${version}`)
  expect(await sh('git status --short')).toBe('')
})

test('the npm package runs', async () => {
  expect(
    await sh(`tar -xf release/mintonce-${version}.tgz -C .. && node ../package/dist/cli.js --version`),
  ).toContain(version)
})

describe('the chart', () => {
  test.each([
    ...Object.keys(VARIANTS).map((name) => [`install-${name}`.replace('-standalone', ''), `variant=${name}`]),
    ['install-platform-fail-closed', 'variant=platform,webhooks.failurePolicy=Fail'],
  ])('equals %s.yaml without the Namespace', async (file, values) => {
    const { 'Namespace/mintonce': _, ...objects } = byName(await read(`release/${file}.yaml`))
    expect(await chart(`--set ${values}`)).toEqual(objects)
  })

  test.each([
    ['rbac.engines=false', 'without-engines'],
    ['rbac.allNamespaces=false', 'standalone/chosen-namespaces'],
  ])('%s equals the component %s', async (values, component) => {
    const overlay = `{resources: [../deploy/standalone], components: [../deploy/${component}]}`
    const { 'Namespace/mintonce': _, ...objects } = byName(
      await sh(
        `mkdir -p overlay && echo '${overlay}' > overlay/kustomization.yaml && kubectl kustomize overlay`,
      ),
    )
    expect(Object.keys(objects)).not.toContain('ClusterRoleBinding/mintonce:engines')
    expect(await chart(`--set ${values}`)).toEqual(objects)
  })

  describe.each([
    ['standalone', 'standalone', ''],
    ['platform-cert-manager', 'apiserver', ',webhooks.failurePolicy=Fail'],
  ])('as %s', (variant, base, more) => {
    /** Kustomize moves a patched variable to the front. */
    function withSortedEnv(objects: Anything): Anything {
      const [{ env }] = objects['Deployment/mintonce-apiserver'].spec.template.spec.containers
      env.sort((a: Anything, b: Anything) => a.name.localeCompare(b.name))
      return objects
    }

    test.each([
      ['port=10250', 'port-10250'],
      ['hostNetwork=true', 'host-network'],
      ['rbac.kubeSystem=false', 'outside-kube-system'],
    ])('%s equals the component %s', async (values, component) => {
      const overlay = `{resources: [../deploy/${base}], components: [../deploy/${component}]}`
      const { 'Namespace/mintonce': _, ...objects } = byName(
        await sh(
          `mkdir -p overlay && echo '${overlay}' > overlay/kustomization.yaml && kubectl kustomize overlay`,
        ),
      )
      const flags = `--set variant=${variant}${more}`
      expect(withSortedEnv(await chart(`${flags},${values}`))).toEqual(withSortedEnv(objects))
      expect(withSortedEnv(await chart(flags))).not.toEqual(objects)
    })
  })

  test('marks its objects for doctor only when it is a subchart', async () => {
    await sh(`mkdir -p release/parent/charts && cp release/mintonce-chart.tgz release/parent/charts
      echo '{apiVersion: v2, name: parent, version: 1.0.0}' > release/parent/Chart.yaml`)
    const mark = 'credentials.cozystack.io/subchart'
    const template = 'helm template release/parent -n mintonce --set mintonce.rbac.allNamespaces=true'
    expect(await sh(`${template} && rm -r release/parent`)).toContain(mark)
    expect(JSON.stringify(await chart())).not.toContain(mark)
  })

  test("on the node's network, env.MINTONCE_METRICS_PORT brings the metrics back", async () => {
    const objects = await chart(
      '--set hostNetwork=true,port=8444 --set-string env.MINTONCE_METRICS_PORT=9464',
    )
    expect(objects['Deployment/mintonce-apiserver'].spec.template.spec.containers[0]).toMatchObject({
      ports: [
        { name: 'https', containerPort: 8444 },
        { name: 'metrics', containerPort: 9464 },
      ],
      env: expect.arrayContaining([
        { name: 'PORT', value: '8444' },
        { name: 'MINTONCE_METRICS_PORT', value: '9464' },
      ]),
    })
  })

  test.each([[['prometheus']], [[]]])('only the namespaces %j may read the metrics', async (values) => {
    const objects = await chart(
      `--set logins.enabled=true --set-json 'monitoring.namespaces=${JSON.stringify(values)}'`,
    )
    const from = [{ namespaceSelector: { matchExpressions: [{ values }] } }]
    const metrics = values.map(() => ({ from, ports: [{ port: 'metrics' }] }))
    expect(objects['NetworkPolicy/mintonce-logins'].spec.ingress).toMatchObject(metrics)
    expect(objects['NetworkPolicy/mintonce-apiserver'].spec.ingress).toMatchObject([
      { ports: [{ port: 'https' }] },
      ...metrics,
    ])
  })

  test('applies every value', async () => {
    const pod = {
      imagePullSecrets: [{ name: 'pull' }],
      nodeSelector: { pool: 'system' },
      tolerations: [{ operator: 'Exists' }],
      priorityClassName: 'high',
    }
    const image = 'registry.example.org/other:1'
    const values = {
      ...pod,
      image,
      replicas: 3,
      env: { MINTONCE_LOG_LEVEL: 'debug' },
      resources: { limits: { memory: '1Gi' } },
      networkPolicy: false,
      webhooks: { timeoutSeconds: 3, kinds: ['Kafka'] },
    }
    const render = (variant: string) => chart(`--set variant=${variant} -f - <<<'${JSON.stringify(values)}'`)
    const objects = await render('platform')
    const deployment = objects['Deployment/mintonce-apiserver']
    const knative = (await render('knative'))['Service/mintonce']
    for (const { spec } of [deployment, knative, objects['CronJob/mintonce-sweep'].spec.jobTemplate]) {
      expect(spec.template.spec).toMatchObject({ ...pod, containers: [{ image }] })
      const levels = spec.template.spec.containers[0].env.filter(({ name }: Anything) => name in values.env)
      expect(levels).toMatchObject([{ value: 'debug' }])
    }
    expect(deployment.spec.replicas).toBe(3)
    expect(deployment.spec.template.spec.containers[0].resources).toMatchObject({
      ...values.resources,
      requests: { cpu: '50m' },
    })
    expect(Object.keys(objects).join()).not.toContain('NetworkPolicy')
    const webhook = { timeoutSeconds: 3, objectSelector: { matchExpressions: [{ values: ['Kafka'] }] } }
    expect(objects['MutatingWebhookConfiguration/mintonce'].webhooks).toMatchObject([webhook, webhook])
  })

  test.each([
    ['--set ui.enabled=true,logins.enabled=true', { 'Deployment/mintonce-apiserver': ['on'] }],
    ['--set ui.enabled=true,variant=knative', { 'Service/mintonce': ['on'] }],
    ['--set ui.enabled=true,env.MINTONCE_UI=off', { 'Deployment/mintonce-apiserver': ['off'] }],
    ['--set ui.enabled=false', {}],
  ])('with %s, MINTONCE_UI is %j', async (flags, expected) => {
    const found = Object.entries<Anything>(await chart(flags)).flatMap(([name, { spec }]) => {
      const env: Anything[] = spec?.template?.spec.containers[0].env ?? []
      const values = env.filter((each) => each.name === 'MINTONCE_UI').map(({ value }) => value)
      return values.length > 0 ? [[name, values]] : []
    })
    expect(Object.fromEntries(found)).toEqual(expected)
  })

  test.each([
    ['--set replicaCount=3', "'replicaCount' not allowed"],
    ['--set variant=other', 'must be one of'],
    ['--set variant=platform,rbac.allNamespaces=false', 'serve every namespace'],
    ['--set hostNetwork=true,port=10250', 'the kubelet listens there'],
    ['--set hostNetwork=true,monitoring.serviceMonitor=true', 'turns metrics off'],
    ['--set hostNetwork=true,monitoring.alerts=true', 'turns metrics off'],
    ['--set variant=platform,port=9443', 'port=9443 is the admission port'],
    ['-n default', 'install with --namespace mintonce'],
  ])('rejects %s', (flags, message) => expect(chart(flags)).rejects.toThrow(message))
})

test.each(['mint', 'revoke'])('kubectl %s runs from both archives, linked as krew links it', async (name) => {
  const { platforms } = parse(await read(`release/${name}.yaml`)).spec
  expect(platforms).toHaveLength(2)
  for (const { uri, sha256, bin } of platforms) {
    const archive = join(clone, 'release', uri.split(`/releases/download/v${version}/`)[1])
    expect(hash('sha256', await readFile(archive))).toBe(sha256)
    const store = join(scratch.path, bin)
    await mkdir(join(store, 'bin'), { recursive: true })
    await sh(`tar -xf ${archive} -C ${store} && ln -s ../${bin} ${store}/bin/kubectl-${name}`)
    if (bin.endsWith('.exe')) {
      expect(await sh(`go version -m ${store}/${bin}`)).toContain('GOOS=windows')
      expect(await sh(`cat ${store}/third-party/go/LICENSE`)).toContain('The Go Authors')
      await sh(`go build -o ${store}/${bin} dev/release/launcher.go`)
    }
    const plugin = `PATH=${store}/bin:$PATH kubectl ${name}`
    expect(await sh(`${plugin} --version`)).toContain(version)
    await expect(sh(`${plugin} --unknown`)).rejects.toThrow('ended with 2')
    // Without kubectl, the archive's own kubeconfig reader runs.
    const alone = `PATH=/nowhere ${process.execPath} ${store}/kubectl-${name}.js web --kubeconfig /dev/null`
    expect(await sh(`KUBERNETES_SERVICE_HOST= ${alone} 2>&1 || true`)).toContain('no current context')
    for (const library of ['@kubernetes/client-node', 'stream-buffers'])
      expect(await sh(`ls ${store}/third-party/${library}`)).toContain('LICENSE')
  }
})

test('the image builds, and its SBOM names Node, libc and the bundled libraries', async () => {
  // The mount and the images in it end with the script.
  const script = `mount -t tmpfs tmpfs /mnt
    export TMPDIR=/mnt CONTAINERS_STORAGE_CONF=/mnt/storage.conf
    printf '[storage]\ndriver="overlay"\ngraphroot="/mnt/storage"\nrunroot="/mnt/run"' > /mnt/storage.conf
    buildah pull docker-archive:${(await debian()).file}
    ARCHITECTURES=amd64 dev/release/image.sh ../image --build-arg NODE=${IMAGES.node} --pull-never --isolation=chroot --network=host
    buildah manifest push --all --digestfile ../image/digest mintonce oci:/mnt/registry`
  await succeed('setpriv', [...CONTAINED, 'bash', '-ec', script], { cwd: clone, env })
  const names = JSON.parse(await read('../image/sbom-amd64.spdx.json')).packages.map(
    ({ name }: Anything) => name,
  )
  expect(names).toEqual(expect.arrayContaining(['node', 'libc6', 'hono', 'jose', 'pg', '@noble/hashes']))
  expect(names).not.toContain('vitest')

  const image = `registry.example.org/mintonce@${await read('../image/digest')}`
  await sh(`npm run release -- --manifests-only --image ${image}`)
  expect(await sh("grep -ho 'image: .*' release/install*.yaml | sort -u")).toBe(`image: ${image}\n`)
})

test('the workflows and the script pass their linters', async () => {
  expect(await sh('actionlint >&2 && shellcheck --external-sources dev/release/image.sh .ci/run >&2')).toBe(
    '',
  )
})
