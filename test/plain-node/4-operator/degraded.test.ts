/** What `Degraded` reports for real init containers, Jobs, releases and restarts. Each application has its own database. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, patch, retry, rolledOut } from '../../support/node/cluster.ts'
import { removeExamples } from '../../support/node/logins.ts'
import { messageOf } from '../../support/node/remedies.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { openAfterReadme, withOperator } from '../states.ts'

const LABEL = 'degraded-test'
const API_VERSION = 'delivery.credentials.cozystack.io/v1alpha1'
const ENFORCE = 'pod-security.kubernetes.io/enforce'
const NO_RESTART = { restart: false, overlapSeconds: 5 }
/** An outage is reported within this time, so one that is still absent is not coming. */
const REPORT_MS = 60_000

beforeAll(async () => {
  await removeExamples()
  await withOperator()
  const page = await openAfterReadme('README.md')
  await page.run('#readme-start').finally(page.remove)
  await kubectl('delete namespace shop --wait=false')
})
afterAll(async () => {
  await kubectl(`delete namespaces --wait=false -l ${LABEL}`)
  await removeExamples()
})

const LOG_IN = 'psql "$URL" -Atc "select session_user"'
const SERVE = `while :; do ${LOG_IN} && touch /tmp/ready || rm -f /tmp/ready; sleep 3; done`
const env = [{ name: 'URL', valueFrom: { secretKeyRef: { name: 'orders', key: 'uri' } } }]
const readinessProbe = {
  exec: { command: ['test', '-e', '/tmp/ready'] },
  periodSeconds: 3,
  timeoutSeconds: 30,
}

const container = (name: string, script: string, more: object = { env }) => ({
  name,
  image: 'docker.io/library/postgres:18',
  command: ['sh', '-c', script],
  ...more,
})
const MIGRATION = { initContainers: [container('migrate', LOG_IN)] }

function deployment(pod: object = { containers: [container('app', SERVE, { env, readinessProbe })] }) {
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { terminationGracePeriodSeconds: 1, ...pod } }
  const spec = { strategy: { type: 'Recreate' }, selector: { matchLabels: labels }, template }
  return { apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name: 'web' }, spec }
}

async function deploy(namespace: string, workload: object, { users = 2, ...spec }: Anything = {}) {
  const { server } = (await get('-n db accountset orders')).spec
  const names = (users === 1 ? ['web'] : ['web-a', 'web-b']).map((name) => `${namespace}.${name}`)
  const account = {
    name: 'web',
    username: namespace,
    users,
    access: 'owner',
    deliverTo: `${namespace}/orders`,
  }
  await apply([
    { apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace, labels: { [LABEL]: 'true' } } },
    {
      apiVersion: API_VERSION,
      kind: 'AccountSet',
      metadata: { namespace: 'db', name: namespace },
      spec: { server: { ...server, database: namespace }, accounts: [account] },
    },
    {
      apiVersion: API_VERSION,
      kind: 'Login',
      metadata: { namespace, name: 'orders' },
      spec: { credentials: { namespace: 'db', names }, ...spec },
    },
  ])
  const login = `-n ${namespace} login/orders`
  await messageOf(login, { type: 'Ready', status: 'True' })
  await apply([workload], `--namespace=${namespace}`)
  const run = (line: string, ...more: string[]) => kubectl(`-n ${namespace} ${line}`, ...more)
  await retry(() => run('wait --for=condition=Ready --timeout=20s pods --all'))
  // Kubernetes records times in seconds, so a pod from the second of a delivery may have either password.
  await sleep(2000)

  const readStatus = async () => (await get(login)).status
  return {
    login,
    run,
    readStatus,
    rotate: (...flags: string[]) => succeed('mintonce', ['rotate', 'orders', '-n', namespace, ...flags]),
    awaitDegraded: (reason: string) => messageOf(login, { type: 'Degraded', status: 'True', reason }),
    awaitHealthy: () =>
      retry(async () => {
        const { conditions, restarts } = await readStatus()
        expect([conditions.find(({ type }: Anything) => type === 'Degraded'), restarts]).toEqual([
          undefined,
          undefined,
        ])
      }, 3000),
    awaitLog: (text: string) =>
      retry(async () => expect(await run('logs deployment/web -c app --tail=2')).toContain(text), 3000),
    /** Every reason that `Degraded` has ever had. Each one causes an Event. */
    async listReasons(): Promise<readonly string[]> {
      const { items } = await get(`-n ${namespace} events --field-selector involvedObject.kind=Login`)
      const reasons = new Set<string>(items.map(({ reason }: Anything) => reason))
      return [...reasons].filter((reason) => /LockedOut|WorkloadDown|Unready/.test(reason))
    },
    async runDoctor(): Promise<readonly Anything[]> {
      const { findings } = JSON.parse((await command('mintonce', ['doctor', '-o', 'json'])).stdout)
      return findings.filter(
        ({ object, problem }: Anything) =>
          object === `login/orders in ${namespace}` && problem.startsWith('Degraded'),
      )
    },
  }
}

const follow = (message: string) => succeed('sh', ['-c', message.split(' run: ').at(-1) ?? ''])

test.concurrent('nothing is reported once the application has restarted, although its init container has not', async () => {
  const exitsOnFailure = container('app', `while ${LOG_IN}; do sleep 3; done; exit 1`)
  const app = await deploy(
    'restarted',
    deployment({ ...MIGRATION, containers: [exitsOnFailure] }),
    NO_RESTART,
  )
  const pod = await app.run('get pods -o name')
  await app.rotate('--wait')
  await app.awaitLog('restarted-b')
  await sleep(REPORT_MS)
  await app.awaitHealthy()
  expect([await app.run('get pods -o name'), await app.listReasons()]).toEqual([pod, []])
})

test.concurrent('a finished migration container causes a warning, and a lockout once its pod fails', async () => {
  const independent = container('app', 'touch /tmp/ready; sleep infinity', { readinessProbe })
  const app = await deploy('migrated', deployment({ ...MIGRATION, containers: [independent] }), NO_RESTART)
  await app.rotate('--wait')
  expect(await app.awaitDegraded('PodsMayBeLockedOut')).toMatch(
    /init container.*logs pod\/web-.*only if it cannot log in$/,
  )
  await sleep(REPORT_MS)
  expect(await app.runDoctor()).toMatchObject([{ level: 'warning' }])
  expect(await app.listReasons()).toEqual(['PodsMayBeLockedOut'])

  await app.run('exec deployment/web -c app -- rm /tmp/ready')
  await follow(await app.awaitDegraded('PodsLockedOut'))
  await app.awaitHealthy()
})

test.concurrent('a Job that keeps its connection causes a warning, and completes', async () => {
  const input = 'echo "select 1;"; until test -e /tmp/done; do sleep 1; done; echo "select 2;"'
  const pod = {
    restartPolicy: 'Never',
    containers: [container('app', `(${input}) | psql "$URL" -At -v ON_ERROR_STOP=1`)],
  }
  const spec = { backoffLimit: 0, template: { spec: pod } }
  const app = await deploy(
    'exporting',
    { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'export' }, spec },
    { users: 1 },
  )
  await retry(async () => expect(await app.run('logs job/export')).toContain('1'))
  await app.rotate()
  expect(await app.awaitDegraded('PodsMayBeLockedOut')).toMatch(/^job\/export .*new connections would fail/)
  await sleep(REPORT_MS)
  expect(await app.runDoctor()).toMatchObject([{ level: 'warning' }])

  await app.run('exec job/export -- touch /tmp/done')
  await app.run('wait --for=condition=Complete --timeout=3m job/export')
  await app.awaitHealthy()
  expect(await app.listReasons()).toEqual(['PodsMayBeLockedOut'])
})

test.concurrent('a bad release after pods have served with the new password causes only a warning', async () => {
  const app = await deploy('released', deployment())
  await app.rotate('--wait')
  await app.awaitLog('released-b')
  await app.awaitHealthy()

  await apply(
    [deployment({ containers: [container('app', 'exit 1', { env, readinessProbe })] })],
    '--namespace=released',
  )
  const { lastRotationTime } = await app.readStatus()
  expect(await app.awaitDegraded('UnreadyAfterRotation')).toContain(
    `deployment/web has no ready pod. The password changed at ${lastRotationTime}, which may be unrelated`,
  )
  await sleep(REPORT_MS)
  expect(await app.listReasons()).toEqual(['UnreadyAfterRotation'])
})

test.concurrent('a revoked application stays locked out when its pods are replaced', async () => {
  const app = await deploy('revoked', deployment())
  await kubectl('revoke -n db revoked.web-a')
  await app.awaitDegraded('PodsLockedOut')
  await app.run('delete pods --all')
  await app.awaitLog('FATAL')
  // Any change to the spec makes the controller review the pods, as the next resync would.
  await patch(app.login, { spec: { rotation: { suspend: false } } })
  const message = await app.awaitDegraded('PodsLockedOut')
  expect(await app.runDoctor()).toMatchObject([{ level: 'error' }])

  await follow(message)
  await app.awaitLog('revoked-b')
  await app.awaitHealthy()
})

test.concurrent('a workload is down if another tool restarts it and no pod can be created', async () => {
  const app = await deploy('reloaded', deployment(), { restart: false, overlapSeconds: 3600 })
  await kubectl(`label namespace reloaded ${ENFORCE}=restricted`)
  await app.rotate()
  await messageOf(app.login, { type: 'Ready', status: 'False', reason: 'Overlapping' })
  await app.run('rollout restart deployment/web')
  const message = await app.awaitDegraded('WorkloadDown')
  expect(message).toMatch(/^deployment\/web has no ready pod.*violates PodSecurity/)
  expect(await app.runDoctor()).toMatchObject([{ level: 'error' }])

  await kubectl(`label namespace reloaded ${ENFORCE}-`)
  await follow(message)
  await rolledOut('reloaded')
  await app.awaitLog('reloaded-b')
  await app.awaitHealthy()
})
