/** When a Login is Degraded. Unless a row says otherwise, a rotation delivered the password b2 five minutes ago. */

import { describe, expect, test } from 'vitest'
import type { LoginAccount } from '../../../../controllers/logins/accounts.ts'
import type { Consumer } from '../../../../controllers/logins/consumers/consumers.ts'
import { PASSWORD_MANAGER } from '../../../../controllers/logins/consumers/old-pods.ts'
import { reviewHealth } from '../../../../controllers/logins/health/health.ts'
import { addRestarts, MAX_RESTARTS } from '../../../../controllers/logins/health/restarts.ts'
import { plan } from '../../../../controllers/logins/plan/plan.ts'
import { type Delivery, readDelivery } from '../../../../controllers/logins/secret/secret.ts'
import { type State, state } from '../../../../controllers/logins/status.ts'
import { tidy, toTimestamp } from '../../../../src/core/text.ts'
import type { LoginSpec, WorkloadRestart } from '../../../../src/k8s/crds/login.ts'
import type { Anything } from '../../../support/kube.ts'
import { consumer, ownedBy, variable } from './consumers.ts'
import { minted, NOW, observedFor, PENDING, ref, revoked, SILENT, secretOf, statusOf } from './planner.ts'

const ago = (seconds: number) => toTimestamp(NOW - seconds * 1000)
const DELIVERY = 300
const HOUR = 3600

const specOf = (image = 'app:1', key = 'password') => ({
  containers: [{ name: 'app', image, env: [variable(key)] }],
})
const MOUNTED = {
  containers: [{ name: 'app', volumeMounts: [{ name: 'login' }] }],
  volumes: [{ name: 'login', secret: { secretName: 'orders' } }],
}
const OF_DEPLOYMENT = { ...ownedBy('ReplicaSet', 'web-5d4'), labels: { 'pod-template-hash': '5d4' } }
const OF_STATEFUL_SET = ownedBy('StatefulSet', 'web')
const OF_JOB = ownedBy('Job', 'import')

/** All times are in seconds before now. By default, the pod became ready five seconds after its start. */
function pod(name: string, age: number, more: Anything = {}): Consumer {
  const { spec = specOf(), owner = OF_DEPLOYMENT, metadata, container, unready, ready = age - 5 } = more
  const condition = {
    type: 'Ready',
    status: unready === undefined ? 'True' : 'False',
    lastTransitionTime: ago(unready ?? ready),
  }
  const status = {
    startTime: ago(age),
    conditions: [condition],
    containerStatuses: [{ name: 'app', state: { running: { startedAt: ago(age - 1) } }, ...container }],
    ...more.status,
  }
  const identity = { name, creationTimestamp: ago(age), ...owner, ...metadata }
  return consumer('Pod', spec, { metadata: identity, status })
}
const old = (more?: Anything) => pod('old', HOUR, more)
const starting = (age = 200, more?: Anything) => pod('new', age, { unready: age, ...more })
const waiting = (reason: string, more?: Anything) =>
  starting(200, { container: { state: { waiting: { reason } }, restartCount: more?.restartCount }, ...more })
const unschedulable = (message: string) =>
  starting(200, {
    status: {
      conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message }],
      containerStatuses: [],
    },
  })
const stopping = (secondsLeft: number) => old({ metadata: { deletionTimestamp: ago(-secondsLeft) } })

const restartedAt = (age: number) => ({ restartCount: 1, state: { running: { startedAt: ago(age) } } })
const CRASH_LOOP = { restartCount: 3, state: { waiting: { reason: 'CrashLoopBackOff' } } }
const CRASHING = starting(200, { container: CRASH_LOOP })

const MIGRATED = {
  initContainerStatuses: [{ name: 'init', state: { terminated: { exitCode: 0, startedAt: ago(HOUR) } } }],
}
/** An init container takes the password, and the application takes `key`. */
const withInit = (key: string) => ({
  spec: { ...specOf('app:1', key), initContainers: [{ name: 'init', env: [variable('password')] }] },
  status: MIGRATED,
})
const MOUNTED_IN_INIT = {
  spec: {
    ...MOUNTED,
    containers: [{ name: 'app' }],
    initContainers: [{ ...MOUNTED.containers[0], name: 'init' }],
  },
  status: MIGRATED,
}
const withSidecar = (key: string) => ({
  spec: { ...specOf(), initContainers: [{ name: 'proxy', restartPolicy: 'Always', env: [variable(key)] }] },
  status: { initContainerStatuses: [{ name: 'proxy', state: { running: { startedAt: ago(HOUR) } } }] },
})

/** A run that began `age` seconds ago, and lasted for `seconds`. */
const exited = (exitCode: number, age: number, seconds: number) => ({
  terminated: { exitCode, startedAt: ago(age), finishedAt: ago(age - seconds) },
})
/** It has no probes, and is ready again since its restart `age` seconds ago. Its previous run ended ten seconds before. */
const retrying = (createdAge: number, age: number, seconds = 45) =>
  pod('new', createdAge, {
    ready: age,
    container: { ...restartedAt(age), restartCount: 2, lastState: exited(1, age + 10 + seconds, seconds) },
  })
const PROBE = { exec: { command: ['true'] } }
const BETWEEN_BATCHES = { ...CRASH_LOOP, lastState: exited(0, 105, 5) }
const worker = (probes: object = {}, more: Anything = {}) =>
  pod('new', 290, {
    spec: { containers: [{ ...specOf().containers[0], ...probes }] },
    unready: 100,
    container: BETWEEN_BATCHES,
    ...more,
  })
const running = (name: string, age = HOUR) => ({ name, state: { running: { startedAt: ago(age) } } })
const MOUNT = { volumeMounts: [{ name: 'login' }] }
const mounting = (app: object, sidecar: object, appAge = HOUR) =>
  old({
    spec: {
      ...MOUNTED,
      containers: [
        { name: 'app', ...app },
        { name: 'proxy', ...sidecar },
      ],
    },
    status: { containerStatuses: [running('app', appAge), running('proxy')] },
  })
const PASSWORD = { env: [variable('password')] }
const task = (restartPolicy: string, more?: Anything) =>
  old({ owner: {}, spec: { ...specOf(), restartPolicy }, ...more })
const FINISHED_JOB = old({
  owner: OF_JOB,
  unready: 100,
  spec: { restartPolicy: 'Never', containers: [...specOf().containers, { name: 'proxy' }] },
  status: { containerStatuses: [{ name: 'app', state: exited(0, HOUR, 60) }, running('proxy')] },
})
const migrated = (name: string, more?: Anything) => pod(name, HOUR, { ...withInit('host'), ...more })

const deployment = (spec?: object, status?: object) => consumer('Deployment', specOf(), { spec, status })
const WEB = deployment()
const RESTARTED_WEB = { ...WEB, annotations: { 'login.credentials.cozystack.io/orders': 'b2' } }
const rejecting = (message: string) =>
  deployment({}, { conditions: [{ type: 'ReplicaFailure', status: 'True', message }] })
const quota = (used: number, limit: number) =>
  rejecting(`exceeded quota: pods, requested: pods=1, used: pods=${used}, limited: pods=${limit}`)
const statefulSet = (replicas: number) => consumer('StatefulSet', specOf(), { spec: { replicas } })

const changed = (operation: string, seconds: number) =>
  ({ history: [{ operation, by: 'helper', at: ago(seconds) }] }) as Pick<LoginAccount, 'history'>
const ACTIVE = minted('b2', changed('Mint', DELIVERY + 2))
const RETIRED = revoked('a', 'helper', changed('Revoke', DELIVERY + 3))

interface Given {
  readonly consumers: readonly Consumer[]
  readonly accounts?: readonly LoginAccount[]
  readonly delivery?: Partial<Delivery>
  readonly deliveredAgo?: number
  readonly spec?: Partial<LoginSpec>
  readonly state?: State
  readonly restarts?: readonly WorkloadRestart[]
  /** The status has not reported the last delivery yet. */
  readonly isNew?: boolean
  /** The Login has no status. */
  readonly isRecreated?: boolean
  /** The reason of the current Degraded condition. */
  readonly reported?: string
  readonly hasSeenLockout?: boolean
  readonly stalledForMs?: number
}

function observe({
  consumers,
  accounts = [RETIRED, ACTIVE],
  delivery,
  deliveredAgo = DELIVERY,
  spec = {},
  restarts,
  isNew,
  isRecreated,
  reported,
  hasSeenLockout,
}: Given) {
  const secret = secretOf('b2', { revision: 2, at: ago(deliveredAgo), ...delivery })
  const managedFields = [{ manager: PASSWORD_MANAGER, time: ago(deliveredAgo) }]
  const conditions: Anything = reported
    ? [{ type: 'Degraded', status: 'True', reason: reported, lastTransitionTime: ago(30) }]
    : []
  const observed = observedFor({
    secret: { ...secret, metadata: { ...secret.metadata, managedFields } },
    status: isRecreated
      ? { observedGeneration: -1 }
      : statusOf('b2', 2, { restarts, conditions, delivering: isNew ? [ref('b2')] : [] }),
    accounts,
    consumers,
    spec,
    hasSeenLockout,
  })
  return { observed, last: readDelivery(secret) as Delivery }
}

function review(given: Given) {
  const { consumers, state: ready = state('WaitingForPods', ''), stalledForMs = 30_000 } = given
  const { observed, last } = observe(given)
  return reviewHealth(observed, { last, state: ready, consumers, stalledSince: NOW - stalledForMs })
}

const of = (...consumers: Consumer[]) => ({ consumers })
const restart = (wasServing: boolean, workload = 'deployment/web') => ({
  restarts: [{ workload, wasServing, hasReadyPod: true }],
})
const restarted = (...consumers: Consumer[]) => ({ consumers, ...restart(true) })
const delivered = (...consumers: Consumer[]) => ({ consumers, isNew: true })
const retiredAgo = (seconds: number, ...pods: Consumer[]) => ({
  ...of(WEB, ...pods),
  accounts: [revoked('a', 'helper', changed('Revoke', seconds)), ACTIVE],
})
const withLockedUser = (message: string, staysLocked = true) => ({
  ...of(WEB, pod('new', 200)),
  accounts: [RETIRED, { ...ACTIVE, staysLocked, applied: { ...PENDING.applied, message } }],
  state: state('Delivered', ''),
})
const overlapping = (more: Partial<LoginAccount> = {}, age = 2 * HOUR) => ({
  accounts: [minted('a1', { ...changed('Mint', age), ...more }), ACTIVE],
  delivery: { retiring: [ref('a1')] },
})
const afterRevoke = (more: Partial<LoginAccount> = {}) => ({
  ...of(WEB, pod('new', 200)),
  accounts: [RETIRED, revoked('b', 'jane', { ...changed('Revoke', 60), ...more })],
  state: state('Revoked', ''),
})
const MINTED_AGAIN = {
  ...PENDING,
  id: 'a3',
  history: [...changed('Mint', 10).history, ...RETIRED.history],
}
const NO_RESTART = { spec: { restart: false } }
const LOCKED = 'PodsLockedOut'
const DOWN = 'WorkloadDown'
const AT_RISK = 'PodsMayBeLockedOut'
const UNREADY = 'UnreadyAfterRotation'
const CHECK_FIRST = 'See "kubectl -n shop logs pod/old", and delete the pod only if it cannot log in'
const RESTORES = 'To restore service, run: kubectl -n shop delete pod/old'
const AFTER_FIX = 'and then run: kubectl -n shop delete pod/old --ignore-not-found'

// biome-ignore format: one row on each line
const TABLE: Record<string, [title: string, Given, reason?: string, ...parts: string[]][]> = {
  'the old password no longer works': [
    ['a quota is used up', of(quota(1, 1), old()), LOCKED, 'deployment/web has a pod', 'exceeded quota', 'leaves no ready pod', AFTER_FIX],
    ['a policy rejects every pod', of(rejecting('denied by no-latest'), old()), LOCKED, 'denied by no-latest', AFTER_FIX],
    ['an operator has undone the restart', of({ ...WEB, restartBlocker: 'undone', owner: 'keycloak/sso' }, old()), LOCKED, 'First try "kubectl -n shop rollout restart deployment/web"', RESTORES],
    ['the Deployment is paused', of(deployment({ paused: true }), old()), LOCKED, 'is paused', RESTORES],
    ['no node has room', of(WEB, old(), unschedulable('1 Insufficient cpu')), LOCKED, 'Unschedulable: 1 Insufficient cpu', AFTER_FIX],
    ['every node is cordoned', of(WEB, old(), unschedulable('1 node(s) were unschedulable')), LOCKED, AFTER_FIX],
    ['a new image is missing', of(WEB, old(), waiting('ImagePullBackOff', { spec: specOf('app:2') })), LOCKED, AFTER_FIX],
    ['the same image is missing', of(WEB, old(), waiting('ImagePullBackOff')), LOCKED, 'describe pod/new', AFTER_FIX],
    ['the replacement keeps crashing', of(WEB, old(), waiting('CrashLoopBackOff', { restartCount: 3 })), LOCKED, 'logs pod/new', AFTER_FIX],
    ['the replacement is past its deadline', of(deployment({ progressDeadlineSeconds: 60 }), old(), starting()), LOCKED, 'within 60 s'],
    ['the lockout has made the old pod unready', of(WEB, old({ unready: DELIVERY })), LOCKED, RESTORES],
    ['a StatefulSet waits for an unready pod', of(statefulSet(1), old({ owner: OF_STATEFUL_SET, unready: DELIVERY })), LOCKED, RESTORES],
    ['a StatefulSet has lost a pod', of(statefulSet(2), old({ owner: OF_STATEFUL_SET })), LOCKED, AFTER_FIX],
    ['a Job keeps running', of(old({ owner: OF_JOB })), AT_RISK, 'job/import', 'new connections would fail', CHECK_FIRST],
    ['a Job has stopped being ready', of(old({ owner: OF_JOB, unready: 100 })), LOCKED, 'job/import', 'backoffLimit', RESTORES],
    ['a Job is at risk beside a lockout', of(quota(1, 1), old(), pod('job', HOUR, { owner: OF_JOB })), LOCKED, 'deployment/web has'],
    ['only a finished init container has read it', { ...of(WEB, old(withInit('host'))), ...NO_RESTART }, AT_RISK, 'init container', CHECK_FIRST],
    ['only a finished init container has mounted it', { ...of(WEB, old(MOUNTED_IN_INIT)), ...NO_RESTART }, AT_RISK],
    ['that pod has stopped being ready', { ...of(WEB, old({ ...withInit('host'), unready: 100 })), ...NO_RESTART }, LOCKED, RESTORES],
    ['that pod keeps crashing', { ...of(WEB, old({ ...withInit('host'), unready: 9, container: { state: { waiting: { reason: 'CrashLoopBackOff' } } } })), ...NO_RESTART }, LOCKED, RESTORES],
    ['that pod is being replaced', of(WEB, old(withInit('host')), starting())],
    ['an init container and the application have read it', { ...of(WEB, old(withInit('password'))), ...NO_RESTART }, LOCKED],
    ['the application has restarted since, but not its init container', { ...of(WEB, old({ ...withInit('password'), container: restartedAt(100) })), ...NO_RESTART }],
    ['the application has restarted since, but not a sidecar that takes the host', { ...of(WEB, old({ ...withSidecar('host'), container: restartedAt(100) })), ...NO_RESTART }],
    ['the application has restarted since, but not a sidecar that takes the password', { ...of(WEB, old({ ...withSidecar('password'), container: restartedAt(100) })), ...NO_RESTART }, LOCKED],
    ['a bare pod is running', of(old({ owner: {} })), LOCKED, 'pod/old has a password that', 'create it again'],
    ['restarts are disabled', { ...of(WEB, old()), ...NO_RESTART }, LOCKED, 'spec.restart is false', RESTORES],
    ['the pod is older than the password that still works', { ...of(WEB, old()), ...overlapping({}, 600) }, LOCKED],
    ['the pod is only seconds older than that password', { ...of(WEB, old()), ...overlapping({}, HOUR - 10) }, LOCKED],
    ['a restore follows a reported lockout', { ...of(WEB, old()), accounts: [{ ...RETIRED, hasNewerPassword: true }, ACTIVE], reported: LOCKED }, LOCKED],
    ['a restore falls within the grace period', { ...of(WEB, old()), accounts: [{ ...RETIRED, hasNewerPassword: true }, ACTIVE], hasSeenLockout: true }, LOCKED],
    ['within the grace period, a repair retires a password that is only a moment newer than the pod', { ...of(WEB, old()), ...overlapping({}, HOUR - 3), hasSeenLockout: true }, LOCKED, RESTORES],
    ['a reported lockout is followed by a pending password for the same account', { ...of(WEB, old()), ...overlapping(MINTED_AGAIN), reported: LOCKED }, LOCKED],
    ['a restore has removed the revocation that took it down from the history', { ...of(WEB, old({ unready: 2 * DELIVERY })), restarts: [{ workload: 'deployment/web', wasServing: true, hasReadyPod: false }] }, LOCKED, RESTORES],
    ['the pod takes the URI, and only the account has the address', { ...of(WEB, old({ spec: specOf('app:1', 'uri') })), accounts: [RETIRED, { ...ACTIVE, address: 'postgresql://orders:5432/app' }] }, LOCKED],
    ['a reported lockout has a replacement that is starting', { ...of(WEB, old(), starting()), reported: LOCKED }, LOCKED, 'pod/new is not ready yet'],
    ['that replacement follows a recent pod that the lockout has made unready', { ...of(WEB, pod('old', 400, { unready: DELIVERY }), starting()), reported: LOCKED }, LOCKED, 'pod/new is not ready yet'],
    ['a reported lockout has just been followed by a restart', { ...of(RESTARTED_WEB, old()), delivery: { at: ago(2) }, reported: LOCKED }, LOCKED, 'being replaced'],
    ['that restart has had no effect', { ...of(RESTARTED_WEB, old()), reported: LOCKED }, LOCKED, RESTORES],
    ['the replacement is slow to start', of(WEB, old({ unready: DELIVERY }), starting())],
    ['the replacement is pulling its image', of(WEB, old(), waiting('ContainerCreating'))],
    ['the replacement is waiting for minReadySeconds', of(deployment({ minReadySeconds: 300 }), old(), pod('new', 200))],
    ['another old pod is terminating', of(WEB, pod('older', HOUR), stopping(30))],
    ['the stall has just begun', { ...of(quota(1, 1), old()), stalledForMs: 29_000 }],
    ['the pod was already failing', of(WEB, old({ unready: HOUR / 2 })), LOCKED, RESTORES],
    ['the container has restarted since', of(WEB, old({ container: restartedAt(100) }))],
    ['the pod does not take the password', of(WEB, old({ spec: specOf('app:1', 'host') }))],
    ['the pod reloads a mounted file', { ...of(WEB, old({ spec: MOUNTED })), ...NO_RESTART }],
    ['it was the first delivery', { ...of(quota(1, 1), old()), delivery: { revision: 1 } }],
    ['a restore has left a newer password in the database', { ...of(WEB, old()), accounts: [{ ...RETIRED, hasNewerPassword: true }, ACTIVE] }],
  ],
  'the old password still works': [
    ['the rollout is stuck', { ...restarted(quota(1, 1), old()), ...overlapping() }],
    ['the clocks suggest that it is a moment newer than the pod', { ...of(WEB, old()), ...overlapping({}, HOUR - 3) }],
    ['an earlier review has seen other pods locked out', { ...of(WEB, old()), ...overlapping(), hasSeenLockout: true }],
    ['its revocation has not reached the database', { ...of(WEB, old()), ...overlapping({ origin: 'Revoked', ...PENDING }) }],
    ['neither its revocation nor the next password has reached the database', { ...of(WEB, old()), ...overlapping(MINTED_AGAIN) }],
    ['its account Secret was lost', { ...of(WEB, old()), ...overlapping({ origin: 'NotIssued', id: '' }) }],
  ],
  'the current password was revoked': [
    ['nothing delivers another', afterRevoke(), LOCKED, 'To restore service, run: mintonce rotate orders -n shop'],
    ['the engine never reports', afterRevoke(SILENT), LOCKED],
    ['only a replica is missing the revocation', afterRevoke({ ...PENDING, hasUncheckedReplicas: true }), LOCKED],
    ['the operator cannot unlock the user', afterRevoke({ applied: PENDING.applied, staysLocked: true }), LOCKED],
    ['the engine rejects the next one', { ...afterRevoke(), state: state('EngineRefuses', 'no such role') }, LOCKED, 'no such role'],
    ['the Login waits for settleSeconds', { ...afterRevoke(), state: state('WaitingForEngine', '', { until: NOW + 1000 }) }],
    ['a restore has made a reported revocation pending again', { ...afterRevoke(PENDING), reported: LOCKED }, LOCKED],
    ['the operator is down, and another lockout was reported earlier', { ...afterRevoke({ ...PENDING, ...changed('Revoke', 10) }), reported: LOCKED }],
    ['the operator is down', afterRevoke(PENDING)],
    ['the pods were replaced, and never become ready', { ...afterRevoke(), ...of(WEB, starting(20)), reported: LOCKED }, LOCKED, 'mintonce rotate'],
    ['the pods were replaced, and keep crashing', { ...afterRevoke(), ...of(WEB, CRASHING), reported: LOCKED }, LOCKED],
    ['the pods are gone, and the next do not exist yet', { ...afterRevoke(), ...of(WEB), reported: LOCKED }, LOCKED, 'has no pod that can log in'],
    ['the workload was scaled to zero', { ...afterRevoke(), ...of(deployment({ replicas: 0 })), reported: LOCKED }],
    ['only a CronJob without a pod uses it', { ...afterRevoke(), ...of(consumer('CronJob', specOf())) }],
    ['the workload takes only the host', { ...afterRevoke(), ...of(consumer('Deployment', specOf('app:1', 'host'))) }],
    ['a restart had already left it without a pod', { ...afterRevoke(), ...restarted(WEB, waiting('ImagePullBackOff')) }, LOCKED, 'because it was revoked', 'run: mintonce rotate orders -n shop'],
  ],
  'the revocation of the other password has left the user locked': [
    ['a replica may be writable', withLockedUser('The user stays locked, because the replica is not known to be read_only'), LOCKED, 'The user of db/b is locked', 'read_only'],
    ['the operator reports another problem', withLockedUser('Another operator is changing this user.', false)],
  ],
  'a workload has served with the new password': [
    ['a bad release is starting', of(WEB, starting(100))],
    ['a bad release keeps crashing', of(WEB, CRASHING), UNREADY, 'deployment/web has no ready pod. The password changed at', 'may be unrelated'],
    ['that was reported, and the next pod is not ready either', { ...of(WEB, starting()), reported: UNREADY }, UNREADY],
    ['a bad release cannot create pods', of(rejecting('denied by no-latest'))],
    ['its pods fail soon after the retirement', retiredAgo(250, pod('new', 290, { unready: 100 })), DOWN, 'pod/new is no longer ready', 'saved the old username or password'],
    ['its pods crash soon after the retirement', retiredAgo(250, pod('new', 290, { unready: 100, container: CRASH_LOOP })), DOWN, 'CrashLoopBackOff'],
    ['one of its pods fails soon after the retirement', retiredAgo(250, pod('new', 290, { unready: 100 }), pod('other', 290))],
    ['its container restarts soon after the retirement', retiredAgo(250, pod('new', 290, { unready: 100, container: restartedAt(99) }))],
    ['its pods failed before the retirement', retiredAgo(50, pod('new', 290, { unready: 100 })), UNREADY],
    ['pods from after the retirement fail', retiredAgo(250, pod('new', 200, { unready: 100 })), UNREADY],
  ],
  'a workload has not served with the new password': [
    ['its pods are rejected', restarted(rejecting('denied by no-latest')), DOWN, 'denied by no-latest', 'and then run: kubectl -n shop rollout restart deployment/web'],
    ['its pod cannot be scheduled', restarted(WEB, unschedulable('1 Insufficient cpu')), DOWN, 'Insufficient cpu'],
    ['its pod lacks a ConfigMap', restarted(WEB, waiting('CreateContainerConfigError')), DOWN, 'describe pod/new'],
    ['its pod is ready between two crashes', restarted(WEB, pod('new', 200, { ready: 1, container: { restartCount: 4, state: { running: { startedAt: ago(1) } } } })), DOWN, 'CrashLoopBackOff'],
    ['its pod is past the default deadline', restarted(deployment({ progressDeadlineSeconds: 2 ** 31 - 1 }), starting(601, { metadata: { annotations: { 'login.credentials.cozystack.io/orders': 'b2' } } })), DOWN, 'within 600 s'],
    ['its old pod is stuck terminating', restarted(WEB, stopping(-1)), DOWN, 'finalizers'],
    ['it is a StatefulSet', { ...of(statefulSet(1), waiting('ErrImagePull', { owner: OF_STATEFUL_SET })), ...restart(true, 'statefulset/web') }, DOWN, 'delete pod/new'],
    ['its pod was ready until the revocation', restarted(WEB, pod('new', 200, { unready: 100 })), DOWN, 'no longer ready'],
    ['it is paused', restarted(deployment({ paused: true }), CRASHING), DOWN, 'and then run: kubectl -n shop delete pod/new'],
    ['another tool has restarted it, and its pods are rejected', { ...delivered(rejecting('denied by no-latest')), ...NO_RESTART }, DOWN, 'denied by no-latest'],
    ['its only pod was being replaced at the delivery, and the new one crashes', delivered(WEB, CRASHING), DOWN, 'logs pod/new'],
    ['Helm has recreated the Login during the outage', { ...of(rejecting('denied by no-latest')), isRecreated: true }, DOWN, 'denied by no-latest'],
    ['that was the first delivery', { ...delivered(WEB, waiting('ErrImagePull')), delivery: { revision: 1 } }],
    ['its old container restarts slowly with the new password', { ...restarted(WEB, old({ unready: 100, container: restartedAt(99) })), ...NO_RESTART }],
    ['its container restarts with each new password', { ...restarted(WEB, old({ ready: 1, container: { ...restartedAt(2), restartCount: 9, lastState: { terminated: { startedAt: ago(HOUR), finishedAt: ago(3) } } } })), ...NO_RESTART }],
    ['the outage was reported, and the next pod is running but not ready', { ...restarted(WEB, starting()), reported: DOWN }, DOWN, 'pod/new is not ready yet: see "kubectl -n shop describe pod/new"'],
    ['the outage was reported, and its old pod is terminating', { ...restarted(WEB, stopping(30)), reported: DOWN }, DOWN, 'being replaced'],
    ['its pod is slow to start', restarted(WEB, starting())],
    ['its old pod is terminating, and its image is missing', restarted(WEB, stopping(30), waiting('ErrImagePull')), DOWN, 'ErrImagePull'],
    ['its old pod is terminating, and no node has room', restarted(WEB, stopping(30), unschedulable('1 Insufficient cpu'))],
    ['its old pod is terminating', restarted(WEB, stopping(30))],
    ['it was scaled to zero', restarted(deployment({ replicas: 0 }))],
    ['version 0.8.0 has recorded that it was already down', { ...of(WEB, waiting('CrashLoopBackOff', { restartCount: 3 })), ...restart(false) }],
  ],
  'a worker without probes retries for a while, and then exits': [
    ['it has been running for longer than 30 seconds again', restarted(WEB, retrying(290, 40)), DOWN, 'CrashLoopBackOff', 'logs pod/new'],
    ['it had left the list before its first crash', retiredAgo(250, retrying(290, 40)), DOWN],
    ['the retirement preceded its restart, as with one account', of(WEB, retrying(290, 40)), DOWN],
    ['it is from a later release', of(WEB, retrying(200, 40)), UNREADY],
    ['that was reported, and it has just crashed again', { ...of(WEB, retrying(200, 5)), reported: UNREADY }, UNREADY],
    ['it has outlasted its previous run by 30 seconds', { ...restarted(WEB, retrying(290, 75)), reported: DOWN }],
    ['its previous run lasted for minutes', restarted(WEB, retrying(290, 40, 121))],
    ['its previous run had the old password', { ...restarted(WEB, retrying(HOUR, 70, 100)), ...NO_RESTART, deliveredAgo: 100 }],
    ['another replica keeps running', of(WEB, retrying(290, 40), pod('other', 290))],
  ],
  'a worker exits with 0 after each batch': [
    ['it is waiting for its next run', restarted(WEB, worker())],
    ['it has just exited', restarted(WEB, worker({}, { container: { restartCount: 3, state: exited(0, 105, 5) } }))],
    ['it is running again', restarted(WEB, worker({}, { unready: undefined, ready: 2, container: { ...BETWEEN_BATCHES, state: restartedAt(2).state } }))],
    ['its runs are too short for it to become ready', restarted(WEB, worker({}, { unready: 290 }))],
    ['it had left the list', retiredAgo(250, worker())],
    ['it has a readiness probe', restarted(WEB, worker({ readinessProbe: PROBE }))],
    ['it has a ready sidecar', restarted(WEB, worker({}, { status: { containerStatuses: [{ name: 'app', ...BETWEEN_BATCHES }, { ...running('proxy', 289), ready: true }] } }))],
    ['it runs beside a server that is not ready', restarted(WEB, worker({}, { status: { containerStatuses: [{ name: 'app', ...BETWEEN_BATCHES }, { name: 'server', ...CRASH_LOOP }] } })), DOWN],
    ['its last batch has failed', restarted(WEB, worker({}, { container: { ...CRASH_LOOP, lastState: exited(1, 105, 5) } })), DOWN],
    ['its image is gone', restarted(WEB, worker({}, { container: { ...BETWEEN_BATCHES, state: { waiting: { reason: 'ImagePullBackOff' } } } })), DOWN],
    ['it has never passed its readiness probe', restarted(WEB, worker({ readinessProbe: PROBE }, { unready: 290 })), DOWN],
    ['it has never passed its startup probe', restarted(WEB, worker({ startupProbe: PROBE }, { unready: 290 })), DOWN],
    ['it is a server that its liveness probe may have stopped', restarted(WEB, worker({ readinessProbe: PROBE, livenessProbe: PROBE })), DOWN],
    ['it has only a liveness probe', restarted(WEB, worker({ livenessProbe: PROBE })), UNREADY],
  ],
  'restarts are disabled, and the Secret is mounted': [
    ['the same container has the password in a variable', { ...of(WEB, mounting({ ...MOUNT, ...PASSWORD }, {})), ...NO_RESTART }, LOCKED, 'no longer works, in container app. ', RESTORES],
    ['only a sidecar has it in a variable', { ...of(WEB, mounting(MOUNT, PASSWORD)), ...NO_RESTART }, LOCKED, 'in container proxy. '],
    ['two containers have it in a variable', { ...of(WEB, mounting({ ...MOUNT, ...PASSWORD }, PASSWORD)), ...NO_RESTART }, LOCKED, 'in containers app, proxy. '],
    ['one of those has restarted', { ...of(WEB, mounting({ ...MOUNT, ...PASSWORD }, PASSWORD, 100)), ...NO_RESTART }, LOCKED, 'in container proxy. '],
    ['the container with the variable has restarted, but not the one with the file', { ...of(WEB, mounting(PASSWORD, MOUNT, 100)), ...NO_RESTART }],
    ['only the host is in a variable', { ...of(WEB, mounting({ ...MOUNT, env: [variable('host')] }, {})), ...NO_RESTART }],
    ['only a finished init container had the variable', { ...of(WEB, old({ spec: { ...MOUNTED, initContainers: [{ name: 'init', ...PASSWORD }] }, status: MIGRATED })), ...NO_RESTART }],
  ],
  'a pod that terminates on its own has the old password': [
    ['it is never restarted', of(task('Never')), AT_RISK, 'pod/old is a pod whose', 'new connections would fail', CHECK_FIRST],
    ['it is restarted on failure', of(task('OnFailure')), AT_RISK],
    ['a workflow engine owns it', of(task('Never', { owner: ownedBy('Workflow', 'etl') })), AT_RISK, 'workflow/etl has a pod'],
    ['it has stopped being ready', of(task('Never', { unready: 100 })), LOCKED],
    ['only a sidecar without the password is still running', of(FINISHED_JOB)],
    ['that pod outlasts a revocation of the current password', { ...afterRevoke(), ...of(FINISHED_JOB) }],
  ],
  'only a finished migration has read the old password': [
    ['one of two replicas is unready', { ...of(WEB, migrated('a'), migrated('old', { unready: 100 })), ...NO_RESTART }, AT_RISK, CHECK_FIRST],
    ['the other replica is newer', { ...of(WEB, pod('new', 200), migrated('old', { unready: 100 })), ...NO_RESTART }, AT_RISK],
    ['both are unready', { ...of(WEB, migrated('a', { unready: 100 }), migrated('old', { unready: 100 })), ...NO_RESTART }, LOCKED, '2 pods'],
    ['only another workload serves', { ...of(WEB, pod('new', 200, { owner: OF_STATEFUL_SET }), migrated('old', { unready: 100 })), ...NO_RESTART }, LOCKED],
  ],
}

describe.each(Object.entries(TABLE))('%s', (_title, rows) => {
  test.for(rows)('%s', ([, given, reason, ...parts]) => {
    const { degraded } = review(given)
    expect(degraded?.reason, degraded?.message).toBe(reason)
    for (const part of parts) expect(degraded?.message).toContain(part)
    if (reason === LOCKED) expect(degraded?.message).not.toMatch(/\bwait/i)
    if (reason === AT_RISK || reason === UNREADY) expect(degraded?.message).not.toContain('run:')
  })
})

test('an outage is checked again while a revocation is pending, but not once only a rotation can end it', () => {
  const down = restarted(WEB, waiting('ImagePullBackOff'))
  expect(review({ ...afterRevoke(PENDING), ...down }).recheckAt).toBe(NOW + 10_000)
  expect(review({ ...afterRevoke(), ...down }).recheckAt).toBeUndefined()
})

test('a reported lockout of a recent pod outlasts the deletion of the Secret', () => {
  const consumers = [WEB, pod('old', DELIVERY + 5)]
  const { observed, last } = observe({ consumers, reported: LOCKED })
  const ready = state('WaitingForEngine', '')
  const health = reviewHealth(
    { ...observed, secret: undefined },
    { last, state: ready, consumers, stalledSince: undefined },
  )
  expect(health.degraded?.reason).toBe(LOCKED)
})

test('the next check is due when the grace period ends', () => {
  const health = review({ ...of(quota(1, 1), old()), stalledForMs: 27_000 })
  expect(health).toMatchObject({ stalledSince: NOW - 27_000, recheckAt: NOW + 3000 })
})

test('a lockout is remembered before it is reported, and forgotten once its pods are gone', () => {
  const early = review({ ...of(quota(1, 1), old()), stalledForMs: 0 })
  expect(early).toMatchObject({ degraded: undefined, hasLockout: true })
  expect(review({ ...of(WEB, pod('new', 10)), hasSeenLockout: true }).hasLockout).toBe(false)
})

test('Ready does not advise keeping old pods that are older than the password that still works', () => {
  const onDelete = consumer('StatefulSet', specOf(), { spec: { updateStrategy: { type: 'OnDelete' } } })
  const restartedSet = { ...onDelete, annotations: { 'login.credentials.cozystack.io/orders': 'b2' } }
  function planWithMintAge(age: number) {
    const { accounts, delivery } = overlapping({}, age)
    const given = of(restartedSet, old({ owner: OF_STATEFUL_SET }))
    const { observed } = observe({ ...given, accounts, delivery: { ...delivery, isRolling: true } })
    return (plan(observed) as Anything).state.message
  }
  expect(planWithMintAge(2 * HOUR)).toContain('do not delete the old ones')
  expect(planWithMintAge(600)).toContain('OnDelete. Delete its pods one at a time')
})

test('progress resets the grace period', () => {
  expect(review(of(WEB, old(), starting())).stalledSince).toBeUndefined()
})

test('a reported outage ends when a replacement is ready', () => {
  const health = review({ ...restarted(WEB, pod('new', 10)), reported: DOWN })
  expect(health).toMatchObject({ degraded: undefined, restarts: [{ hasReadyPod: true }] })
})

test('a workload is no longer checked once its new pod has stayed ready', () => {
  expect(review(restarted(WEB, pod('new', 40)))).toMatchObject({ restarts: [], recheckAt: undefined })
})

const failedJob = (name: string) => pod(name, HOUR, { owner: ownedBy('Job', name), unready: 100 })

test('the message names the other affected workloads', () => {
  const { degraded } = review(of(quota(1, 1), old(), ...['billing', 'cart', 'ledger'].map(failedJob)))
  expect(degraded?.message).toContain('(also affected: job/billing, job/cart, job/ledger)')
})

test('the command fits into the status, however many pods and workloads are locked out', () => {
  const pods = Array.from({ length: 200 }, (_, index) => pod(`${'web-'.repeat(14)}${index}`, HOUR))
  const jobs = Array.from({ length: 200 }, (_, index) => failedJob(`import-${index}`))
  const message = review(of(rejecting('denied '.repeat(500)), ...pods, ...jobs)).degraded?.message ?? ''
  expect(message).toMatch(/200 pods.*…\).* delete( pod\/\S+)+ --ignore-not-found$/)
  expect(tidy(message)).toBe(message)
})

describe('status.restarts', () => {
  const listed = (given: Given) => review(given).restarts.map(({ workload }) => workload)
  const BEFORE_RETIREMENT = { ...overlapping(), ...NO_RESTART }

  // biome-ignore format: one row on each line
  test.for<[string, Given, boolean]>([
    ['a workload with an old pod', { ...delivered(WEB, old()), ...overlapping() }, true],
    ['a workload without pods', delivered(WEB), true],
    ['a workload that the controller does not restart', { ...delivered(WEB, old()), ...BEFORE_RETIREMENT }, true],
    ['a workload whose new pod has been ready for 29 seconds', restarted(WEB, pod('new', 200, { ready: 29 })), true],
    ['one whose new pod has been ready for 30 seconds, beside an old pod', { ...restarted(WEB, old(), pod('new', 200, { ready: 30 })), delivery: { isRolling: true } }, false],
    ['one whose pod started in the second of the delivery', { ...restarted(WEB, pod('new', DELIVERY + 1)), ...overlapping() }, true],
    ['one whose container has restarted', { ...restarted(WEB, old({ container: restartedAt(100) })), ...BEFORE_RETIREMENT }, false],
    ['one that reloads a file', { ...restarted(WEB, old({ spec: MOUNTED })), ...BEFORE_RETIREMENT }, false],
    ['one that has completed a batch with the new password', restarted(WEB, worker()), false],
    ['one whose last batch had the old password', { ...restarted(WEB, old({ unready: 400, container: { ...CRASH_LOOP, lastState: exited(0, 405, 5) } })), ...BEFORE_RETIREMENT }, true],
    ['one that mounts a file, but has the old password in a variable', { ...restarted(WEB, mounting({ ...MOUNT, ...PASSWORD }, {})), ...BEFORE_RETIREMENT }, true],
    ['a workload without replicas', delivered(deployment({ replicas: 0 })), false],
    ['a DaemonSet that matches no node', delivered(consumer('DaemonSet', specOf(), { status: { desiredNumberScheduled: 0 } })), false],
    ['a CronJob or a Job', delivered(consumer('CronJob', specOf()), old({ owner: OF_JOB })), false],
    ['a workload that has left the list, during the overlap', { ...of(WEB), ...overlapping() }, false],
    ['a workload of a Login that is recreated during a rotation', { ...of(WEB, old()), ...overlapping(), isRecreated: true }, true],
    ['a workload that is down when its Login is recreated after a rotation', { ...of(WEB), isRecreated: true }, true],
    ['one that has a ready pod at that time', { ...of(WEB, pod('new', 10)), isRecreated: true }, false],
    ['one that is down two days after the rotation', { ...retiredAgo(48 * HOUR), delivery: { at: ago(48 * HOUR) }, isRecreated: true }, false],
  ])('%s', ([, given, isListed]) => {
    expect(listed(given)).toEqual(isListed ? ['deployment/web'] : [])
  })

  test('a restart adds its workloads, also without a new delivery', () => {
    const { observed, last } = observe({ ...of(WEB, statefulSet(1), old()), ...restart(false) })
    expect(addRestarts(observed, last, [WEB])).toEqual(restart(true).restarts)
  })

  test('the workloads without a ready pod come first if the list is full', () => {
    const names = Array.from({ length: MAX_RESTARTS }, (_, index) => `app-${index}`)
    const others = names.flatMap((name) => [
      { ...WEB, name },
      { ...pod(name, HOUR), controller: `deployment/${name}` },
    ])
    const workloads = listed({ ...delivered(...others, WEB), ...overlapping() })
    expect([workloads.length, workloads[0]]).toEqual([MAX_RESTARTS, 'deployment/web'])
  })
})

test('a pod that is at risk is checked often only while the password change is recent', () => {
  const given = { ...of(WEB, old(withInit('host'))), ...NO_RESTART, state: state('Delivered', '') }
  expect(review(given).recheckAt).toBe(NOW + 10_000)
  const { observed, last } = observe(given)
  const later = reviewHealth(
    { ...observed, now: NOW + HOUR * 1000 },
    { ...given, last, stalledSince: undefined },
  )
  expect(later).toMatchObject({ degraded: { reason: AT_RISK }, recheckAt: undefined })
})
