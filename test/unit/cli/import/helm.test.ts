/** How `import` changes a Helm release, and what `verify` requires of it. test/control-plane/import-helm.test.ts runs Helm. */
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import {
  deployment,
  fetchOver,
  runInProcess,
  secret,
  toEnv,
} from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { HOST, importWith, PASSWORD, postgresql, role, SERVER, serverWith } from './findings.ts'
import { DB_ENV, helmRecord, helmRelease, job, managedDeployment, type ReleaseSpec } from './helm-release.ts'
import { mysql } from './mysql-catalog.ts'
import { PATCH } from './planning.ts'

const FOUND = postgresql([role('app'), role('other')], ['app', 'other'])
const KUSTOMIZATION = 'post-renderers/shop-store/kustomization.yaml'
const UPGRADE = 'helm upgrade store "$CHART" -n shop --version 1.2.3 --reuse-values'
const FLUX = { 'helm.toolkit.fluxcd.io/name': 'store', 'helm.toolkit.fluxcd.io/namespace': 'flux' }

const fromSecret = (name: string, key: string, secretName = 'web-login') => ({
  name,
  valueFrom: { secretKeyRef: { name: secretName, key } },
})

const mergePatchesIn = ({ patches = [] }: Anything = {}): Anything[] =>
  patches.filter(({ patch }: Anything) => parse(patch).spec !== undefined)

async function plan(
  objects: readonly object[],
  found: Parameters<typeof importWith>[0] = FOUND,
  flags: readonly string[] = [],
) {
  const result = await importWith(found, objects, flags)
  expect(result.code, result.stderr).toBe(0)
  expect([result.stdout, ...Object.values(result.files)].join()).not.toContain(PASSWORD)
  return {
    ...result,
    upgrade: result.steps.flatMap(({ lines }) => lines).find((line) => line.includes('helm upgrade')),
    patches: mergePatchesIn(result.read(KUSTOMIZATION)[0]),
    strategy: JSON.parse(result.files['import.json'] ?? '').applications[0]?.strategy,
  }
}

const envOf = ({ patch }: Anything) => parse(patch).spec.template.spec.containers[0].env

/** Its username is in a configuration file, which only the recipe can override. */
const GRAFANA = {
  chart: 'grafana',
  defaults: { envValueFrom: {}, env: {} },
  container: {
    env: [fromSecret('GF_DATABASE_PASSWORD', 'password', 'db')],
    volumeMounts: [{ name: 'config', mountPath: '/etc/grafana' }],
  },
  volumes: [{ name: 'config', configMap: { name: 'config' } }],
} satisfies ReleaseSpec
const GRAFANA_DATA = [
  secret('shop', 'db', { password: PASSWORD }),
  {
    kind: 'ConfigMap',
    metadata: { namespace: 'shop', name: 'config' },
    data: { 'grafana.ini': `host = ${HOST}\nuser = app` },
  },
]

const AUTHENTIK_ENV = toEnv({
  AUTHENTIK_POSTGRESQL__HOST: HOST,
  AUTHENTIK_POSTGRESQL__USER: 'app',
  AUTHENTIK_POSTGRESQL__PASSWORD: PASSWORD,
})
const AUTHENTIK = {
  chart: 'authentik',
  defaults: { global: { env: [] }, postgresql: { enabled: false } },
  container: { env: AUTHENTIK_ENV },
} satisfies ReleaseSpec

describe('a known chart', () => {
  test('gets values, and two users although its username is in a file', async () => {
    const { upgrade, read, strategy, files } = await plan([...helmRelease(GRAFANA), ...GRAFANA_DATA])
    expect(upgrade).toBe(`${UPGRADE} -f shop/values/store.yaml`)
    expect(read('values/store.yaml')).toEqual([
      {
        envValueFrom: {
          GF_DATABASE_USER: { secretKeyRef: { name: 'web-login', key: 'username' } },
          GF_DATABASE_PASSWORD: { secretKeyRef: { name: 'web-login', key: 'password' } },
        },
      },
    ])
    expect(strategy).toBe('alternate')
    expect(files[KUSTOMIZATION]).toBeUndefined()
  })

  test('keeps its user if the post-renderer cannot change the username', async () => {
    const release = helmRelease({ ...GRAFANA, values: { env: { GF_DATABASE_USER: 'x' } } })
    expect(await plan([...release, ...GRAFANA_DATA])).toMatchObject({ strategy: 'keep', patches: [{}] })
  })

  test('gets values that set a list while that list is empty', async () => {
    expect((await plan(helmRelease(AUTHENTIK))).upgrade).toContain('-f shop/values/store.yaml')
  })

  const otherUser = toEnv({ DB_HOST: HOST, DB_USER: 'other', DB_PASSWORD: PASSWORD })
  const sidecar = { name: 'sidecar', env: [{ name: 'AUTHENTIK_POSTGRESQL__PASSWORD' }] }
  test.each<[string, ReleaseSpec]>([
    ['the release runs its own database server', { values: { postgresql: { enabled: true } } }],
    ['the value global.env is in use', { values: { global: { env: [{ name: 'TZ' }] } } }],
    ['this chart lacks some of the values', { defaults: { extraEnvVars: [] } }],
    ['values would not change the variable DB_PASSWORD of shop/job/migrate', { hooks: [job('migrate')] }],
    [
      'values would not change the variable AUTHENTIK_POSTGRESQL__PASSWORD',
      { values: { sidecars: [sidecar] } },
    ],
    ['the release needs more than one Login', { hooks: [job('migrate', otherUser)] }],
  ])('gets the post-renderer because %s', async (reason, change) => {
    const { text, upgrade, files } = await plan(helmRelease({ ...AUTHENTIK, ...change }))
    expect(text).toContain(`in place of values, because ${reason}`)
    expect(upgrade).toContain('--post-renderer')
    expect(files['values/store.yaml']).toBeUndefined()
  })

  test("gets the post-renderer if another workload reads the chart's Secret", async () => {
    const own = secret('shop', 'db', { password: PASSWORD })
    const backup = deployment('shop/backup', {
      env: [...toEnv({ PGHOST: HOST, PGUSER: 'app' }), fromSecret('PGPASSWORD', 'password', 'db')],
    })
    const { text } = await plan([...helmRelease({ ...GRAFANA, others: [own] }), ...GRAFANA_DATA, ...backup])
    expect(text).toContain("values could delete the chart's Secret, which shop/deployment/backup also reads")
  })

  test("restarts Harbor's job service after the upgrade", async () => {
    const [jobservice, pod] = managedDeployment('shop/jobs', {})
    jobservice.spec.template.metadata.labels = { release: 'store', component: 'jobservice' }
    pod.status.podIP = '10.244.0.9'
    const found = {
      ...FOUND,
      sessions: [{ username: 'app', database: 'shop', address: '10.244.0.9', count: 1 }],
    }
    const { steps, files } = await plan([...helmRelease({ chart: 'harbor' }), jobservice, pod], found)
    expect(steps.at(-2)?.lines[0]).toBe('kubectl -n shop rollout restart deployment/jobs')
    expect(JSON.parse(files['import.json'] ?? '').applications[0].workloads).toEqual(['deployment/web'])
  })
})

describe('the patch for kubectl', () => {
  test.each<[string, ReleaseSpec]>([
    ['a post-renderer', {}],
    ['values', AUTHENTIK],
    ['Flux', { labels: FLUX }],
  ])('is not written for a release that is changed with %s', async (_, release) => {
    expect((await plan(helmRelease(release))).files[PATCH]).toBeUndefined()
  })
})

describe('the post-renderer', () => {
  test('comes with the paths of the values that hold the password', async () => {
    const values = {
      db: { password: PASSWORD, user: 'app' },
      'a.ini': [{ url: `postgres://app:${PASSWORD}@db` }],
    }
    const { text } = await plan(helmRelease({ values }))
    expect(text).toContain('hold the old password: db.password and a\\.ini[0].url.')
  })

  test.each([
    ['store-db-migrate-7', 'store-db-migrate-8'],
    ['store-db-migrate-xkqpz', 'store-db-migrate-a81bc'],
    ['store-7-db-migrate', 'store-10-db-migrate'],
    ['store-db-migrate-1-2-3-7', 'store-db-migrate-2-0-0-rc1-8'],
    ['store-db-migrate-', 'store-db-migrate-unnamed12x'],
    ['store-db-migrate', 'store-db-migrate'],
  ])('patches the hook %s when its name becomes %s, and no other', async (name, next) => {
    const { patches } = await plan(helmRelease({ hooks: [job(name), job('store-db-seed-7', [])] }))
    const pattern = new RegExp(`^${patches.find(({ target }) => target.kind === 'Job').target.name}$`)
    expect(next).toMatch(pattern)
    expect('store-db-seed-8').not.toMatch(pattern)
  })

  test('patches the Jobs of the manifest, also under the name of the next revision', async () => {
    const { patches } = await plan(helmRelease({ others: [job('store-db-migrate-7'), job('store-db-seed')] }))
    expect(patches.map(({ target }) => target.name)).toEqual([
      'web',
      'store-db-migrate-[-a-z0-9.]+',
      'store-db-seed',
    ])
  })

  test('is a script for Helm 3, unless it patches a hook', async () => {
    const plain = await plan(helmRelease({ isFromHelm3: true }))
    expect(plain.upgrade).toBe(`${UPGRADE} --post-renderer shop/post-renderers/shop-store/run.sh`)
    expect(plain.files['README.md']).toContain('--post-renderer shop-store')

    const withHook = await plan(helmRelease({ isFromHelm3: true, hooks: [job('migrate')] }))
    expect(withHook.upgrade).toBe(
      `sh shop/post-renderers/with-plugins.sh ${UPGRADE} --post-renderer shop-store`,
    )
    expect(withHook.text).toContain('This needs Helm 4')
  })

  test('includes the patches of an earlier import, also for a known chart', async () => {
    const [earlier] = (await plan(helmRelease())).patches
    const { annotations } = parse(earlier.patch).metadata
    const { patches, text } = await plan(helmRelease({ ...AUTHENTIK, annotations }))
    expect(patches).toEqual([earlier, expect.anything()])
    expect(text).toContain('includes the patches of an earlier import')
  })
})

describe('GitOps', () => {
  test.each([
    ['values', AUTHENTIK],
    ['postRenderers', {}],
  ])('a HelmRelease gets %s to commit, and no command', async (field, spec) => {
    const { read, upgrade, text } = await plan(helmRelease({ ...spec, labels: FLUX }))
    expect(Object.keys(read('flux/flux.store.yaml')[0].spec)).toEqual([field])
    expect(text).toContain('the Flux HelmRelease flux/store. Commit that')
    expect(upgrade).toBeUndefined()
  })

  test('an Argo CD Application gets a component, and advice for a chart', async () => {
    const [web] = deployment('shop/web', { env: DB_ENV }) as Anything[]
    web.metadata.annotations = { 'argocd.argoproj.io/tracking-id': 'store:apps/Deployment:shop/web' }
    const { text, read } = await plan([web])
    expect(text).toMatch(
      /Copy shop\/components\/shop into the repository of the Argo CD Application store.*"helmCharts"/,
    )
    expect(read('components/shop/kustomization.yaml')[0].patches[0].target).toEqual({
      kind: 'Deployment',
      name: 'web',
    })
  })
})

const bitnami = (name: string) => ({
  image: `bitnami/${name.toLowerCase()}:1`,
  env: toEnv({
    [`${name}_DATABASE_HOST`]: HOST,
    [`${name}_DATABASE_USER`]: 'app',
    [`${name}_DATABASE_PASSWORD`]: PASSWORD,
  }),
})
const NEXTCLOUD = {
  image: 'nextcloud:31',
  env: toEnv({ POSTGRES_HOST: HOST, POSTGRES_USER: 'app', POSTGRES_PASSWORD: PASSWORD }),
}
const mattermost = (url: string) => ({
  image: 'mattermost/mattermost-team-edition',
  env: toEnv({ MM_CONFIG: url }),
})

describe('an application that saves its password', () => {
  test.each([
    ['Nextcloud', NEXTCLOUD, [fromSecret('NC_dbuser', 'username'), fromSecret('NC_dbpassword', 'password')]],
    ['WordPress', bitnami('WORDPRESS'), [{ name: 'WORDPRESS_OVERRIDE_DATABASE_SETTINGS', value: 'yes' }]],
    [
      'Mattermost',
      mattermost(`postgres://app:${PASSWORD}@${HOST}/shop`),
      [fromSecret('MM_SQLSETTINGS_DATASOURCE', 'MM_CONFIG')],
    ],
  ])('%s gets its override, with and without Helm', async (_, container, overrides) => {
    const { patches } = await plan(helmRelease({ container }))
    const { read } = await plan(deployment('shop/web', container))
    const [component] = read('components/shop/kustomization.yaml')
    for (const patch of [patches[0], mergePatchesIn(component)[0]])
      expect(envOf(patch).slice(0, overrides.length)).toMatchObject(overrides)
  })

  test("WordPress's values come with the key that the chart expects", async () => {
    const defaults = { externalDatabase: { existingSecret: '' }, overrideDatabaseSettings: false }
    const { read } = await plan(
      helmRelease({ chart: 'wordpress', defaults, container: bitnami('WORDPRESS') }),
      mysql(),
    )
    expect(read('values/store.yaml')[0].overrideDatabaseSettings).toBe(true)
    expect(read('logins.yaml')[0].spec.secret.data).toEqual({ 'mariadb-password': '{password}' })
  })

  test.each([
    ['Ghost', bitnami('GHOST')],
    ['Mattermost', mattermost(`mysql://app:${PASSWORD}@${HOST}/shop`)],
  ])('%s is left alone, with the other clients of its user', async (title, container) => {
    const objects = [...deployment('shop/blog', container), ...deployment('shop/web', { env: DB_ENV })]
    const { text, strategy } = await plan(objects, mysql())
    expect(text).toContain(
      `shop/deployment/web: ${title} in shop/deployment/blog has saved the password of app`,
    )
    expect(strategy).toBeUndefined()
  })
})

describe('verify', () => {
  const NEW_ENV = [
    ...toEnv({ DB_HOST: HOST }),
    fromSecret('DB_USER', 'username'),
    fromSecret('DB_PASSWORD', 'password'),
  ]
  const MOVED = { revision: 8, container: { env: NEW_ENV } }

  /** Plans for the revision 7, and verifies a cluster with these objects. */
  async function verify(objects: readonly object[], ...flags: readonly string[]) {
    const { folder, read } = await plan(helmRelease())
    const conditions = [{ type: 'Ready', status: 'True' }]
    const applied = [...read('accountset.yaml'), ...read('logins.yaml')].map((each) => ({
      ...each,
      status: { conditions },
    }))
    const login = secret('shop', 'web-login', { username: 'web-a', password: 'minted-by-the-login' })
    const { code, stdout } = await runInProcess(['import', 'verify', folder, ...flags], {
      withServer: serverWith(FOUND),
      fetch: fetchOver([...SERVER, ...applied, login, ...objects]),
    })
    return { code, ids: [...stdout.matchAll(/\[([-\w]+:\S+)\]/g)].map(([, id]) => id) }
  }

  test('is ready once the release has the change', async () => {
    expect(await verify([helmRecord({}), ...helmRelease(MOVED)], '--ready')).toEqual({ code: 0, ids: [] })
  })

  test("is ready although an init container has the application's image and no override", async () => {
    const env = [...NEW_ENV, { name: 'WORDPRESS_OVERRIDE_DATABASE_SETTINGS', value: 'yes' }]
    const container = { image: 'bitnami/wordpress', env }
    const initContainers = [{ name: 'prepare', image: container.image }]
    const objects = deployment('shop/web', container, { initContainers })
    expect(await verify(objects, '--ready')).toEqual({ code: 0, ids: [] })
  })

  describe('with a ConfigMap of the release that names a Secret', () => {
    const configMap = (name: string) => ({
      kind: 'ConfigMap',
      metadata: { namespace: 'shop', name: 'runs' },
      data: { 'runs.yaml': `password_secret: ${name}` },
    })
    const withNames = (inRelease: string, live: string) => [
      secret('shop', 'db', { password: PASSWORD }),
      configMap(live),
      helmRecord({}),
      ...helmRelease({
        ...MOVED,
        container: { env: NEW_ENV, volumeMounts: [{ name: 'runs', mountPath: '/etc/runs' }] },
        volumes: [{ name: 'runs', configMap: { name: 'runs' } }],
        others: [configMap(inRelease)],
      }),
    ]

    test.each([
      ['db', 'db', ['old-password:shop/configmap/runs']],
      ['db', 'web-login', ['live-patch:shop/configmap/runs']],
      ['web-login', 'web-login', []],
    ])('%s in the release and %s in the cluster: %j', async (inRelease, live, ids) => {
      expect(await verify(withNames(inRelease, live), '--ready')).toEqual({ code: ids.length, ids })
    })
  })

  const passwordOnly = [...toEnv({ DB_HOST: HOST, DB_USER: 'app' }), fromSecret('DB_PASSWORD', 'password')]
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }]
  const overrides = [fromSecret('NC_dbuser', 'username'), fromSecret('NC_dbpassword', 'password')]
  test.each([
    ['a live patch', 'live-patch:shop/deployment/web', helmRelease({ liveContainer: MOVED.container })],
    [
      'a live patch of the username',
      'live-patch:shop/deployment/web',
      helmRelease({ container: { env: passwordOnly }, liveContainer: MOVED.container }),
    ],
    ['a hook', 'old-password:shop/job/migrate', helmRelease({ ...MOVED, hooks: [job('migrate')] })],
    [
      'a finished Job of the manifest',
      'old-password:shop/job/seed',
      [helmRecord({}), ...helmRelease({ ...MOVED, others: [job('seed')] })],
    ],
    [
      'a release without a record',
      'unread-release:shop/deployment/web',
      managedDeployment('shop/web', MOVED.container),
    ],
    [
      'a missing override',
      'saved-password:shop/deployment/web',
      helmRelease({ ...MOVED, container: { image: 'nextcloud', env: NEW_ENV } }),
    ],
    [
      'a workload that shares the saved password',
      'saved-password:shop/deployment/cron',
      [
        ...helmRelease({
          ...MOVED,
          volumes,
          container: { image: 'nextcloud', env: [...NEW_ENV, ...overrides] },
        }),
        ...deployment('shop/cron', { image: 'nextcloud' }, { volumes }),
      ],
    ],
  ])('is not ready because of %s', async (_, id, objects) => {
    expect(await verify(objects, '--ready')).toEqual({ code: 1, ids: [id] })
  })

  const ofOtherImport = {
    'delivery.credentials.cozystack.io/import-patch-0': JSON.stringify({
      target: { kind: 'Deployment', name: 'web' },
    }),
  }
  test.each<[string, ReleaseSpec, number]>([
    ['stops the upgrade after another import', { annotations: ofOtherImport }, 1],
    ['stops the upgrade after a change of the version', { version: '2.0.0' }, 1],
    ['allows the upgrade after a change of the values', { values: { replicas: 2 } }, 0],
  ])('%s', async (_, change, expected) => {
    const { code, ids } = await verify([helmRecord({}), ...helmRelease({ revision: 8, ...change })])
    expect([code, ids.includes('changed-release:shop/store')]).toEqual([expected, expected === 1])
  })
})
