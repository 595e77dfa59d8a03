/** docs/applications/rotation-problems.md: applications that make a rotation hard, with real pods and PostgreSQL. */
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parseAllDocuments, stringify } from 'yaml'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { inTemporaryFolder } from '../../support/node/platform.ts'
import { followRemedies, messageOf } from '../../support/node/remedies.ts'
import { codeOf } from '../../support/pages/code.ts'
import { succeed } from '../../support/processes/command.ts'
import { program } from '../../support/tools/programs.ts'
import { openAfterReadme, withLogins, withReadmeCluster } from '../states.ts'

const LABEL = 'rotation-problems'
const labels = { [LABEL]: 'true' }
const READY = { type: 'Ready', status: 'True' }
const envFrom = [{ secretRef: { name: 'orders' } }]

beforeAll(async () => {
  await withReadmeCluster()
  await withLogins()
})
afterAll(async () => {
  await kubectl(`delete namespaces --wait=false -l ${LABEL}`)
  await kubectl(`-n db delete databaseroles,secrets --wait=false -l ${LABEL}`)
})

function account(user: string, namespace: string): readonly object[] {
  const name = `orders.${user}.account`
  const secret = {
    name,
    namespace: 'db',
    labels: { ...labels, 'credentials.cozystack.io/account': 'true', 'cnpg.io/reload': 'true' },
    annotations: {
      'credentials.cozystack.io/format': 'scram-sha-256',
      'credentials.cozystack.io/deliver-to': `${namespace}/orders`,
    },
  }
  return [
    {
      apiVersion: 'v1',
      kind: 'Secret',
      type: 'kubernetes.io/basic-auth',
      metadata: secret,
      data: { username: btoa(user) },
    },
    {
      apiVersion: 'postgresql.cnpg.io/v1',
      kind: 'DatabaseRole',
      metadata: { name: user, namespace: 'db', labels },
      spec: { cluster: { name: 'orders' }, name: user, login: true, passwordSecret: { name } },
    },
  ]
}

/** A namespace for one application, whose users are named after it. */
async function openNamespace(namespace: string, suffixes = ['a', 'b']) {
  const users = suffixes.map((suffix) => `${namespace}-${suffix}`)
  await apply([
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels } },
    ...users.flatMap((user) => account(user, namespace)),
  ])
  const manifest = {
    apiVersion: 'delivery.credentials.cozystack.io/v1alpha1',
    kind: 'Login',
    metadata: { name: 'orders' },
    spec: {
      credentials: { namespace: 'db', names: users.map((user) => `orders.${user}`) },
      secret: { data: { URL: 'postgresql://{username}:{password}@orders-rw.db/app' } },
    },
  }
  const login = `-n ${namespace} login/orders`
  return {
    manifest,
    login,
    run: (line: string, ...more: string[]) => kubectl(`-n ${namespace} ${line}`, ...more),
    add: (...objects: object[]) => apply(objects, '-n', namespace),
    rotate: (more = {}) => patch(login, { spec: { rotation: { request: 1, ...more } } }),
    keepOnly: (user: string) => patch(login, { spec: { credentials: { names: [`orders.${user}`] } } }),
    /** Each application logs in every second, which would slow down the tests that follow. */
    stop: async () =>
      void (await kubectl(`-n ${namespace} delete deployments,statefulsets --all --wait=false`)),
    origins: () =>
      Promise.all(
        users.map(async (user) => (await get(`-n db credential orders.${user}`)).status.password.origin),
      ),
    refusals: async () =>
      (await kubectl('-n db logs orders-1 -c postgres')).match(
        new RegExp(`authentication failed for user \\S*${namespace}-`, 'g'),
      ) ?? [],
  }
}
type Namespace = Awaited<ReturnType<typeof openNamespace>>

/** It is ready while it can log in. `container`, `pod` and `spec` are merged into those parts. */
function workload(kind: string, connect: string, { container, pod, spec, first = '' }: Anything = {}) {
  const loop = `${first}while :; do psql ${connect} -Atc "select session_user" && touch /tmp/ready || rm -f /tmp/ready; sleep 1; done`
  const app = {
    name: 'app',
    image: IMAGES.postgres,
    command: ['sh', '-c', loop],
    readinessProbe: {
      exec: { command: ['test', '-e', '/tmp/ready'] },
      periodSeconds: 2,
      failureThreshold: 1,
    },
    ...(container ?? { envFrom }),
  }
  const template = {
    metadata: { labels: { app: 'app' } },
    spec: { terminationGracePeriodSeconds: 1, containers: [app], ...pod },
  }
  const selector = { matchLabels: { app: 'app' } }
  return { apiVersion: 'apps/v1', kind, metadata: { name: 'app' }, spec: { selector, template, ...spec } }
}

const job = (metadata: object, command: string, pod: object = {}) => ({
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata,
  spec: {
    template: {
      spec: {
        restartPolicy: 'Never',
        containers: [{ name: 'job', image: IMAGES.postgres, command: ['sh', '-c', command], envFrom }],
        ...pod,
      },
    },
  },
})

/** Waits until the application has one pod, which is ready and has last logged in as this user. */
const logsInAs = ({ run }: Namespace, user: string) =>
  retry(async () => {
    expect(
      await run('get pods -l app=app -o', 'jsonpath={.items[*].status.containerStatuses[0].ready}'),
    ).toBe('true')
    expect((await run('logs -l app=app --tail=1')).trim()).toBe(user)
  }, 2000)

async function running(name: string, objects: readonly object[], suffixes?: string[]): Promise<Namespace> {
  const namespace = await openNamespace(name, suffixes)
  await namespace.add(...objects, namespace.manifest)
  await logsInAs(namespace, `${name}-a`)
  await messageOf(namespace.login, READY)
  return namespace
}

/** As in Harbor's chart, only the password comes from the Secret. */
function withFixedUser(user: string) {
  const env = [{ name: 'PGPASSWORD', valueFrom: { secretKeyRef: { name: 'orders', key: 'password' } } }]
  return workload('Deployment', `-h orders-rw.db -U ${user} app`, { container: { env } })
}

describe.concurrent('a rotation', () => {
  test('is blocked by a fixed username, which the first delivery reports, but proceeds with a single account', async ({
    onTestFinished,
  }) => {
    const app = await running('fixed', [withFixedUser('fixed-a')])
    onTestFinished(app.stop)
    await messageOf(app.login, { type: 'Rotatable', status: 'False', reason: 'FixedUsername' })
    await app.rotate()
    const message = await messageOf(app.login, { type: 'Stalled', status: 'True', reason: 'RotationBlocked' })
    expect(message).toContain('use one account in spec.credentials.names')
    expect([await app.origins(), await app.refusals()]).toEqual([['Minted', 'NotIssued'], []])

    await app.keepOnly('fixed-a')
    await messageOf(app.login, READY)
    await logsInAs(app, 'fixed-a')
    expect((await get(app.login)).status.active.revision).toBe(2)
  })

  test('that is stuck is rolled back when the new account is removed', async ({ onTestFinished }) => {
    const app = await running('stuck', [withFixedUser('stuck-a')])
    onTestFinished(app.stop)
    await app.rotate({ skipChecks: true })
    await retry(async () => expect(await app.refusals()).not.toEqual([]), 2000)
    const message = await messageOf(app.login, { type: 'Ready', status: 'False', reason: 'WaitingForPods' })
    expect(message).toContain('fix the workload or roll it back')
    expect((await get(app.login)).status.active.name).toBe('orders.stuck-b')

    await app.keepOnly('stuck-a')
    await messageOf(app.login, READY)
    await logsInAs(app, 'stuck-a')
    expect(await app.origins()).toEqual(['Minted', 'Revoked'])
  })

  test('goes ahead with a warning if the application reads a copy of the Secret', async ({
    onTestFinished,
  }) => {
    const app = await openNamespace('copied')
    onTestFinished(app.stop)
    await app.add(app.manifest)
    await messageOf(app.login, { type: 'Rotatable', status: 'Unknown', reason: 'NoReaders' })
    const { data } = await get('-n copied secret orders')
    const container = { envFrom: [{ secretRef: { name: 'copy' } }] }
    await app.add(
      { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'copy' }, data },
      workload('Deployment', '"$URL"', { container }),
    )
    await logsInAs(app, 'copied-a')
    await app.rotate()
    await messageOf(app.login, READY)
    expect(await app.origins()).toEqual(['Revoked', 'Minted'])
    expect(await app.run('get events --field-selector type=Warning,reason=NoReaders')).toContain(
      'make the application read this Secret',
    )

    await app.add(workload('Deployment', '"$URL"'))
    await logsInAs(app, 'copied-b')
    await messageOf(app.login, { type: 'Rotatable', status: 'True' })
  })

  test('reports an application that has saved its first password', async ({ onTestFinished }) => {
    const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } }
    const app = await running('saved', [
      { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'data' }, spec: claim },
      workload('Deployment', '"$saved"', {
        first: 'test -e /data/url || echo "$URL" > /data/url; saved=$(cat /data/url); ',
        container: { envFrom, volumeMounts: [{ name: 'data', mountPath: '/data' }] },
        pod: { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }] },
        // If its new pod never becomes ready, it looks like a slow start until this deadline.
        spec: { strategy: { type: 'Recreate' }, progressDeadlineSeconds: 90 },
      }),
    ])
    onTestFinished(app.stop)
    await app.rotate()
    // Each step has its own time limit, because a busy node can take minutes for the three together.
    await retry(async () => expect(await app.origins()).toEqual(['Revoked', 'Minted']), 2000)
    await retry(async () => expect(await app.run('logs -l app=app --tail=3')).toContain('failed'), 2000)
    // On a slow node, the gap before the new pod may be reported first.
    const message = await retry(async () => {
      const reported = await messageOf(app.login, { type: 'Degraded', status: 'True' })
      expect(reported).toContain('saved the old username or password')
      return reported
    }, 2000)
    const [, logs = ''] = /"kubectl (.*?)"/.exec(message) ?? []
    expect(await kubectl(logs)).toContain('password authentication failed')

    await app.run('exec deployment/app -- sh -c', 'echo "$URL" > /data/url')
    await app.run('rollout restart deployment/app')
    await logsInAs(app, 'saved-b')
    await retry(
      async () => expect(JSON.stringify((await get(app.login)).status)).not.toContain('Degraded'),
      2000,
    )
  })

  test('does not wait for a pod that has never started', async () => {
    const app = await openNamespace('pending')
    await app.add(
      app.manifest,
      job({ name: 'no-node' }, 'true', { nodeSelector: { gpu: 'yes' } }),
      job({ name: 'no-image' }, 'true', {
        containers: [{ name: 'job', image: 'dev.local/missing:1', imagePullPolicy: 'Never', envFrom }],
      }),
    )
    await messageOf(app.login, READY)
    await retry(async () =>
      expect((await app.run('get pods')).match(/Pending|ErrImageNeverPull/g)).toHaveLength(2),
    )
    await app.rotate()
    await messageOf(app.login, READY)
    expect(await app.origins()).toEqual(['Revoked', 'Minted'])
  })

  test('of a StatefulSet with OnDelete completes after the suggested command', async ({ onTestFinished }) => {
    const spec = { updateStrategy: { type: 'OnDelete' } }
    const app = await running('manual', [workload('StatefulSet', '"$URL"', { spec })])
    onTestFinished(app.stop)
    await messageOf(app.login, { type: 'Rotatable', status: 'Unknown', reason: 'ManualRestart' })
    await app.rotate()
    expect((await followRemedies(app.login))[0]).toContain('statefulset/app has the update strategy OnDelete')
    await logsInAs(app, 'manual-b')
    expect([await app.origins(), await app.refusals()]).toEqual([['Revoked', 'Minted'], []])
  })

  test('of the only account of an ordered StatefulSet warns first, and then names the pod to delete', async ({
    onTestFinished,
  }) => {
    const app = await running('ordered', [workload('StatefulSet', '"$URL"')], ['a'])
    onTestFinished(app.stop)
    await messageOf(app.login, { type: 'Rotatable', status: 'Unknown', reason: 'OrderedRollout' })
    // The wait lets the pod become unready before the restart, as a slower engine would.
    await patch(app.login, { spec: { standbyLagSeconds: 20, rotation: { request: 1 } } })
    expect((await followRemedies(app.login))[0]).toContain('Run: kubectl -n ordered delete pod/app-0')
    await logsInAs(app, 'ordered-a')
  })

  test('is a revision of the Deployment, so a rollback must name the one before it', async ({
    onTestFinished,
  }) => {
    const release = (version: string) =>
      workload('Deployment', '"$URL"', { container: { envFrom, env: [{ name: 'VERSION', value: version }] } })
    const app = await running('undo', [release('good')])
    onTestFinished(app.stop)
    await app.add(release('bad'))
    await app.rotate()
    await messageOf(app.login, READY)
    const page = await openAfterReadme('docs/applications/rotation-problems.md', (block) =>
      block.replaceAll('-n shop', '-n undo').replaceAll('deployment/orders', 'deployment/app'),
    )
    expect(await page.run('#rotation-roll-back').finally(page.remove)).toMatch(/^3 /m)
    await app.run('rollout status deployment/app --timeout=3m')
    await logsInAs(app, 'undo-b')
    expect(await app.run('exec deployment/app -- printenv VERSION')).toBe('good\n')
    expect(page.left()).toEqual([])
  })

  test("survives Helm upgrades and a broken release, if the Login is a hook that runs before the chart's migration", async ({
    onTestFinished,
  }) => {
    const app = await openNamespace('hooks')
    onTestFinished(app.stop)
    const [ofLogin, ofJob] = parseAllDocuments(codeOf('#logins-helm-hook')).map(
      (each) => each.toJS().metadata,
    )
    const templates = [
      { ...app.manifest, metadata: { name: 'orders', ...ofLogin } },
      job({ name: 'migrate', ...ofJob }, 'psql "$URL" -c "select 1"'),
      workload('Deployment', '"$URL"', { first: '{{ .Values.first }}; ' }),
    ]
    const helm = await program('helm')
    await inTemporaryFolder(async (chart) => {
      await mkdir(join(chart, 'templates'))
      await writeFile(
        join(chart, 'Chart.yaml'),
        JSON.stringify({ apiVersion: 'v2', name: 'app', version: '1.0.0' }),
      )
      await writeFile(
        join(chart, 'templates/all.yaml'),
        templates.map((each) => stringify(each, { lineWidth: 0 })).join('---\n'),
      )
      const release = (first: string, ...flags: readonly string[]) =>
        succeed(helm, [
          'upgrade',
          '--install',
          '-n',
          'hooks',
          '--timeout=3m',
          `--set=first=${first}`,
          ...flags,
          'app',
          chart,
        ])

      for (const _ of ['install', 'upgrade']) await release('true', '--wait')
      await messageOf(app.login, READY)
      expect((await get(app.login)).status.active.revision).toBe(1)

      await release('exit')
      await app.rotate()
      await messageOf(app.login, { type: 'Ready', status: 'False', reason: 'WaitingForPods' })
      await release('true', '--wait')
    })
    await messageOf(app.login, READY)
    await logsInAs(app, 'hooks-b')
    expect((await get(app.login)).status.active.revision).toBe(2)
    expect([await app.origins(), await app.refusals()]).toEqual([['Revoked', 'Minted'], []])
  })
})
