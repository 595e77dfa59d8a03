/** The events that the guarantees were written for. CI's usual run includes all of them. */
import { LAG_SECONDS } from '../servers.ts'
import { changeNode, enforcePodSecurity, fillNode, limitPods, startJob } from './cluster-actions.ts'
import {
  admitOnlyActiveUser,
  awaitUnequalUsersWarning,
  grantTableToActiveUser,
  replaceCa,
} from './database-actions.ts'
import { RESTARTS_OPERATOR, type TeamEvent } from './event.ts'
import {
  applyManifests,
  expectDoctorToReportEntry,
  pruneLoginAndEntry,
  restartOperatorDuring,
} from './mintonce-actions.ts'
import { mint, PERSON, pause, restoreAcross, revoke, rotate, rotateLeaked, TEAM } from './password-actions.ts'

const DOWNTIME = { warning: 'DowntimeOnRestart', causesOutage: true } as const

// biome-ignore format: a table
export const CORE_EVENTS: readonly TeamEvent[] = [
  { id: 'restore-after-revocation', variant: 'mariadb', actions: [mint(PERSON), restoreAcross(mint(PERSON), revoke(PERSON))] },
  { id: 'restore-after-leak', onMariadb: true, actions: [restoreAcross(rotateLeaked)] },
  // Between two uses, a member's user is locked. The replica then shows a lock long before it has the next revocation.
  { id: 'revocation-with-lagging-replica', onMariadb: 'in full runs', shape: { listsReplica: true }, actions: [mint(TEAM), revoke(TEAM), mint(TEAM), pause(2), revoke(TEAM), pause(LAG_SECONDS)] },

  { id: 'recreate-with-rejected-pods', variant: 'database', onMariadb: true, shape: { kind: 'Deployment', strategy: 'Recreate' }, actions: [enforcePodSecurity, rotate], ...DOWNTIME, cause: /PodSecurity/ },
  { id: 'leak-with-full-quota', onMariadb: true, shape: { kind: 'Deployment', strategy: 'RollingUpdate', replicas: 2, restart: true }, actions: [limitPods(2), rotateLeaked], causesOutage: true, cause: /quota/ },
  { id: 'leak-with-running-job', variant: 'database', actions: [startJob, rotateLeaked], causesOutage: true, cause: /new connections would fail/ },
  { id: 'one-account-with-full-node', shape: { accounts: 'one' }, actions: [fillNode, rotate], causesOutage: true },
  { id: 'all-unavailable-with-registry-down', variant: 'database', shape: { kind: 'Deployment', strategy: 'AllUnavailable' }, actions: [changeNode({ isRegistryDown: true }), rotate], ...DOWNTIME },
  { id: 'single-stateful-pod-crashes', shape: { kind: 'StatefulSet', strategy: 'RollingUpdate', replicas: 1 }, actions: [changeNode({ crashesAtStartup: true }), rotate], ...DOWNTIME },

  { id: 'table-granted-to-one-user', variant: 'mariadb', shape: { accounts: 'two', access: 'read' }, actions: [grantTableToActiveUser, awaitUnequalUsersWarning, rotate], causesOutage: 'http' },
  { id: 'hba-rule-for-one-user', shape: { engine: 'postgresql', accounts: 'two' }, actions: [admitOnlyActiveUser, awaitUnequalUsersWarning, rotate], causesOutage: 'http' },
  { id: 'flagger-with-dual-password', shape: { engine: 'mariadb', accounts: 'dualPassword', reads: 'copy' }, actions: [rotate], isSingle: 'a revocation would make it the exception leak-with-copied-secret' },
  { id: 'ca-replaced-before-server', shape: { engine: 'postgresql', verifiesTls: true }, actions: [replaceCa] },

  { id: 'prune-with-brief-connections', variant: 'http', onMariadb: true, shape: { connections: 'per-request' }, actions: [pruneLoginAndEntry, expectDoctorToReportEntry, applyManifests], isSingle: 'without a Login, nothing reports the outage of another event' },
  { id: 'leak-across-operator-restart', variant: 'http', onMariadb: true, actions: [restartOperatorDuring(rotateLeaked)], ...RESTARTS_OPERATOR },
]
