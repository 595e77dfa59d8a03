/** What `Degraded` and a rotation conclude from real workers, task pods, sidecars and mounted Secrets. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, retry } from '../../support/node/cluster.ts'
import { messageOf } from '../../support/node/remedies.ts'
import {
  container,
  deploy,
  deployment,
  env,
  follow,
  LOG_IN,
  MIGRATION,
  NO_RESTART,
  REPORT_MS,
  readinessProbe,
  removeApplications,
  SERVE,
  startDatabase,
} from './applications.ts'

// The tests mostly wait, and the first one lasts for several crashes.
vi.setConfig({ maxConcurrency: 7, testTimeout: 600_000 })

beforeAll(startDatabase)
afterAll(removeApplications)

const UNTIL_DONE = 'until test -e /tmp/done; do sleep 1; done'

const awaitRestarts = (namespace: string, count: number) =>
  retry(async () => {
    const [pod] = (await get(`-n ${namespace} pods`)).items
    expect(pod.status.containerStatuses[0].restartCount).toBeGreaterThanOrEqual(count)
  }, 3000)

test.concurrent('a worker without probes that retries for 45 s and exits stays down until it is fixed', async () => {
  // It ignores the username in the Secret, so it works only with the first of the two users.
  const script = `while ${LOG_IN}; do sleep 3; done; sleep 45; exit 1`
  const fixedUser = container('app', `URL="postgresql://retrying-a:\${URL#*//*:}"; ${script}`)
  const app = await deploy('retrying', deployment({ containers: [fixedUser] }))
  await app.awaitLog('retrying-a')
  await app.rotate()
  await awaitRestarts('retrying', 1)
  expect(await app.awaitDegraded('WorkloadDown')).toMatch(
    /^deployment\/web has no ready pod.*CrashLoopBackOff/,
  )
  const { lastTransitionTime } = await app.readDegraded()

  // Two more restarts include a whole run, in which the pod is ready for 45 s.
  const [{ status }] = (await get('-n retrying pods')).items
  for (const more of [1, 2]) await awaitRestarts('retrying', status.containerStatuses[0].restartCount + more)
  expect(await app.readDegraded()).toMatchObject({ reason: 'WorkloadDown', lastTransitionTime })
  expect(await app.listReasons()).toEqual(['WorkloadDown'])

  await apply([deployment({ containers: [container('app', SERVE)] })], '--namespace=retrying')
  await app.awaitLog('retrying-b')
  await app.awaitHealthy()
})

test.concurrent('a variable locks its container out, although the Secret is also mounted', async () => {
  const volumeMounts = [{ name: 'login', mountPath: '/login' }]
  const pod = {
    containers: [container('app', SERVE, { env, volumeMounts })],
    volumes: [{ name: 'login', secret: { secretName: 'orders' } }],
  }
  const app = await deploy('mounted', deployment(pod), { ...NO_RESTART, rotation: { skipChecks: true } })
  await app.rotate()
  await app.awaitLog('FATAL')
  const message = await app.awaitDegraded('PodsLockedOut')
  expect(message).toMatch(/^deployment\/web has a pod whose password no longer works, in container app\./)

  await follow(message)
  await app.awaitLog('mounted-b')
  await app.awaitHealthy()
})

test.concurrent('a task pod that keeps its connection causes a warning, and completes', async () => {
  const input = `echo "select 1;"; ${UNTIL_DONE}; echo "select 2;"`
  const spec = {
    restartPolicy: 'Never',
    containers: [container('app', `(${input}) | psql "$URL" -At -v ON_ERROR_STOP=1`)],
  }
  const app = await deploy(
    'task',
    { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'etl' }, spec },
    { users: 1 },
  )
  await retry(async () => expect(await app.run('logs etl')).toMatch(/^1$/m))
  await app.rotate()
  expect(await app.awaitDegraded('PodsMayBeLockedOut')).toMatch(/^pod\/etl .*new connections would fail/)
  await sleep(REPORT_MS)

  await app.run('exec etl -- touch /tmp/done')
  await app.run('wait --for=jsonpath={.status.phase}=Succeeded --timeout=3m pod/etl')
  await app.awaitHealthy()
  expect(await app.listReasons()).toEqual(['PodsMayBeLockedOut'])
})

test.concurrent('after a migration, one unready replica of two causes only a warning', async () => {
  const independent = container('app', 'touch /tmp/ready; sleep infinity', { readinessProbe })
  const workload = deployment({ ...MIGRATION, containers: [independent] }, { replicas: 2 })
  const app = await deploy('replicas', workload, NO_RESTART)
  await app.run('rollout status deployment/web --timeout=3m')
  await app.rotate('--wait')
  await app.awaitDegraded('PodsMayBeLockedOut')

  const [first = '', second = ''] = (await app.run('get pods -o name')).trim().split('\n')
  await app.run(`exec ${second} -c app -- rm /tmp/ready`)
  await retry(async () => expect((await app.readDegraded()).message).toContain(`logs ${second}`), 3000)
  await sleep(REPORT_MS)
  expect(await app.listReasons()).toEqual(['PodsMayBeLockedOut'])

  await app.run(`exec ${first} -c app -- rm /tmp/ready`)
  await follow(await app.awaitDegraded('PodsLockedOut'))
  await app.awaitHealthy()
})

test.concurrent('nothing is reported for a worker that exits with 0 after each batch', async () => {
  const app = await deploy('batches', deployment({ containers: [container('app', `${LOG_IN} && sleep 15`)] }))
  await app.rotate('--wait')
  await app.awaitLog('batches-b')
  // The kubelet pauses for 40 s before the fourth restart, which is longer than the grace period.
  for (const count of [2, 4]) await awaitRestarts('batches', count)
  await app.awaitHealthy()
  expect(await app.listReasons()).toEqual([])
})

test.concurrent('the outage of a revoked application ends when it is scaled to zero', async () => {
  const app = await deploy('retired', deployment())
  await kubectl('revoke -n db retired.web-a')
  await app.awaitDegraded('PodsLockedOut')
  // The first poll always triggers a review, so only a later one shows that the change is noticed.
  await sleep(REPORT_MS)
  await app.run('scale deployment/web --replicas=0')
  await app.awaitHealthy()
  await messageOf(app.login, { type: 'Ready', status: 'False', reason: 'Revoked' })
})

test.concurrent('a rotation waits for Jobs, but not for the sidecars that outlive them', async () => {
  const main = container('app', `${LOG_IN}; ${UNTIL_DONE}; exit $(cat /tmp/done)`)
  const proxy = container('proxy', 'sleep infinity', {})
  const job = (name: string, pod: object) => ({
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: { name },
    spec: { template: { spec: { terminationGracePeriodSeconds: 1, containers: [main, proxy], ...pod } } },
  })
  const initContainers = [{ ...proxy, name: 'native', restartPolicy: 'Always' }]
  const items = [
    job('never', { restartPolicy: 'Never', initContainers }),
    job('retried', { restartPolicy: 'OnFailure' }),
  ]
  const app = await deploy('meshed', { apiVersion: 'v1', kind: 'List', items })
  for (const name of ['never', 'retried'])
    await retry(async () => expect(await app.run(`logs job/${name} -c app`)).toContain('meshed-a'))
  const exit = (name: string, code: number) =>
    app.run(`exec job/${name} -c app -- sh -c`, `echo ${code} > /tmp/code && mv /tmp/code /tmp/done`)
  const awaitWaitFor = (pods: RegExp) =>
    retry(async () => {
      const waiting = { type: 'Ready', status: 'False', reason: 'WaitingForPods' }
      expect(await messageOf(app.login, waiting)).toMatch(pods)
    })
  await app.rotate()
  await awaitWaitFor(/password: never-\w+, retried-\w+\. /)

  await exit('retried', 1)
  await retry(async () => expect(await app.run('logs job/retried -c app')).toContain('meshed-b'))
  await exit('never', 1)
  await awaitWaitFor(/password: retried-\w+\. /)

  await exit('retried', 0)
  await messageOf(app.login, { type: 'Ready', status: 'True', reason: 'Delivered' })
  await sleep(REPORT_MS)
  const { items: pods } = await get('-n meshed pods')
  expect(pods.map(({ status }: Anything) => status.phase)).toEqual(['Running', 'Running'])
  expect(await app.listReasons()).toEqual([])
})
