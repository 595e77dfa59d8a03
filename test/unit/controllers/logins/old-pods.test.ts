/** Each cause of a wait has its own remedy. The node's tests follow them. */
import { expect, test } from 'vitest'
import type { Consumer } from '../../../../controllers/logins/consumers/consumers.ts'
import { describeOldPods } from '../../../../controllers/logins/consumers/old-pods.ts'
import { consumer, ownedBy, TAKES_ALL } from './consumers.ts'

const pod = (metadata: object, status?: object) =>
  consumer('Pod', TAKES_ALL, { metadata: { name: 'web-0', ...metadata }, status })
const OF_DEPLOYMENT = { ...ownedBy('ReplicaSet', 'web-5d4'), labels: { 'pod-template-hash': '5d4' } }
const OF_STATEFUL_SET = ownedBy('StatefulSet', 'web')
const UNREADY = { conditions: [{ type: 'Ready', status: 'False' }] }
const deployment = (more: Partial<Consumer>) => ({ ...consumer('Deployment', TAKES_ALL), ...more })
const ordered = { ...consumer('StatefulSet', TAKES_ALL), waitsForReadyPods: true }
const DELETE = 'kubectl -n shop delete pod/web-0'
const CAUTION =
  'do not delete the old ones: fix the workload or roll it back (see docs/applications/rotation-problems.md)'
const CAUTIOUS_DELETE = `${CAUTION}. Otherwise, delete its pods one at a time. Run: ${DELETE}`

// biome-ignore format: one row on each line
test.for<[string, Consumer, Consumer | undefined, string]>([
  ['a rollout', pod(OF_DEPLOYMENT), deployment({}), CAUTION],
  ['a full quota', pod(OF_DEPLOYMENT), deployment({ replicaFailure: 'exceeded quota' }), `deployment/web cannot create a new pod (exceeded quota). If its new pods fail, ${CAUTION}`],
  ['a pod that is stopping', pod({ deletionTimestamp: '2030-01-01T00:00:00Z' }), undefined, 'check its node and its finalizers'],
  ['a bare pod', pod({}), undefined, DELETE],
  ['a Job', pod(ownedBy('Job', 'migrate')), undefined, 'kubectl -n shop delete job/migrate'],
  ['another controller', pod(ownedBy('ReplicaSet', 'web-5d4')), undefined, CAUTIOUS_DELETE],
  ['a pause', pod(OF_DEPLOYMENT), deployment({ restartBlocker: 'paused' }), 'also rolls out any other pending change. Run: kubectl -n shop rollout resume deployment/web'],
  ['a rejected restart', pod(OF_DEPLOYMENT), deployment({ restartRejection: '422' }), 'Run: kubectl -n shop rollout restart deployment/web'],
  ['both', pod(OF_DEPLOYMENT), deployment({ restartBlocker: 'paused', restartRejection: '422' }), 'resume deployment/web && kubectl -n shop rollout restart deployment/web'],
  ['an undone restart', pod(OF_DEPLOYMENT), deployment({ restartBlocker: 'undone' }), CAUTIOUS_DELETE],
  ['a restart that an operator has undone', pod(OF_DEPLOYMENT), deployment({ restartBlocker: 'undone', owner: 'keycloak/sso' }), `Run: kubectl -n shop rollout restart deployment/web. If that is undone too, delete its pods one at a time. If its new pods fail, ${CAUTION}`],
  ['the same for an Argo Rollout, which kubectl cannot restart', pod({ ...OF_DEPLOYMENT, labels: { 'rollouts-pod-template-hash': '5d4' } }), deployment({ kind: 'rollout', restartBlocker: 'undone', owner: 'application/shop' }), CAUTIOUS_DELETE],
  ['OnDelete and a rejected restart', pod(OF_STATEFUL_SET), { ...ordered, restartBlocker: 'OnDelete', restartRejection: '422' }, DELETE],
  ['an unready pod of a StatefulSet', pod(OF_STATEFUL_SET, UNREADY), ordered, DELETE],
  ['a ready pod of a StatefulSet', pod(OF_STATEFUL_SET), ordered, CAUTION],
])('%s', ([, old, workload, ending]) => {
  const { message } = describeOldPods('shop', [old], workload ? [old, workload] : [old], { oldPasswordWorks: true })
  expect(message.slice(-ending.length)).toBe(ending)
  const lockedOut = describeOldPods('shop', [old], workload ? [old, workload] : [old], { hasLockout: true })
  expect(lockedOut.message).not.toMatch(/wait/i)
})

test('reports the pod that requires manual intervention instead of the first pod', () => {
  const pods = [1, 2, 3, 4].map((number) => pod({ ...OF_DEPLOYMENT, name: `web-${number}` }))
  expect(describeOldPods('shop', [...pods, pod({ name: 'debug' })], [deployment({})])).toEqual({
    message: expect.stringMatching(/web-1, web-2, web-3 and 2 more\. Nothing replaces pod\/debug/),
    waitingFor: 'pod/debug',
  })
})
