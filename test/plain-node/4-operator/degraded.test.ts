/** What `Degraded` reports for real init containers, Jobs, releases and restarts. Each application has its own database. */
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { apply, kubectl, patch, retry, rolledOut } from '../../support/node/cluster.ts'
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
  startDatabase,
} from './applications.ts'

const ENFORCE = 'pod-security.kubernetes.io/enforce'

beforeAll(startDatabase)
afterAll(removeApplications)

test.concurrent('nothing is reported once the application has restarted, although its init container has not', async () => {
  const exitsOnFailure = container('app', `while ${LOG_IN}; do sleep 3; done; exit 1`)
  const app = await deploy('restarted', deployment({ ...MIGRATION, containers: [exitsOnFailure] }), {
    ...NO_RESTART,
    rotation: { skipChecks: true },
  })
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
