/** What else happens to a team in a year. Only CI's full run includes these events. */
import { IMAGES } from '../simulation/node.ts'
import {
  addWorker,
  changeNode,
  deleteSettings,
  deploy,
  enforcePodSecurity,
  evictPods,
  freezeChanges,
  killContainers,
  limitPods,
  pauseDeployment,
  restartWorkload,
  rollBack,
  savePassword,
  scaleTo,
  startJob,
} from './cluster-actions.ts'
import {
  admitOnlyActiveUser,
  awaitUnequalUsersWarning,
  cutOffOperator,
  withSlowCommits,
} from './database-actions.ts'
import { RESTARTS_OPERATOR, type TeamEvent } from './event.ts'
import {
  applyManifests,
  deleteAccountSet,
  restartOperator,
  restartOperatorDuring,
} from './mintonce-actions.ts'
import {
  awaitDegraded,
  awaitDelivered,
  awaitExpiry,
  awaitServed,
  completeRotation,
  deleteAccountSecrets,
  deleteLoginSecret,
  mint,
  PERSON,
  pause,
  restoreAccountsFirstAcross,
  restoreAcross,
  restoreOnlyAccountsAcross,
  resyncLogin,
  revoke,
  revokeActiveAccount,
  revokeAll,
  rotate,
  rotateLeaked,
  TEAM,
} from './password-actions.ts'

const ROLLING = { kind: 'Deployment', strategy: 'RollingUpdate' } as const
const RECREATE = { kind: 'Deployment', strategy: 'Recreate' } as const
const DUAL = { engine: 'mariadb', accounts: 'dualPassword' } as const
const NO_RESTART = { restart: false, reads: 'variable' } as const
const ON_DELETE = { kind: 'StatefulSet', strategy: 'OnDelete' } as const
/** After two quick restarts, Kubernetes may remove an unready pod, which would make room in a full quota. */
const STAYS_READY = { ...ROLLING, replicas: 2, probe: 'http' } as const
const OUTAGE = { causesOutage: true } as const
const IS_PAIR = { isSingle: 'it already combines a restore with a stalled rollout' } as const
const ASSERTS_REASON = { isSingle: 'it asserts a reason that another event would change' } as const
/** Longer than any delay after which the Login reports a problem. */
const SLOW_SECONDS = 40
/** A pod that starts just before a restore counts as one that may have read the restored Secret. */
const OUTLAST_POD_START = pause(3)

// biome-ignore format: a table
const HARMLESS: readonly TeamEvent[] = [
  { id: 'rotation', onMariadb: true, actions: [rotate] },
  { id: 'leak', variant: 'mariadb', actions: [rotateLeaked] },
  { id: 'one-account-rotation', onMariadb: true, shape: { accounts: 'one' }, actions: [rotate] },
  { id: 'dual-password-rotation', shape: DUAL, actions: [rotate] },
  { id: 'reloading-application-rotation', shape: { restart: false, reads: 'file' }, actions: [rotate] },
  { id: 'slow-start-with-recreate', shape: RECREATE, actions: [changeNode({ startSeconds: SLOW_SECONDS }), rotate] },
  { id: 'slow-start-after-leak', actions: [changeNode({ startSeconds: SLOW_SECONDS }), rotateLeaked] },
  { id: 'slow-shutdown-with-recreate', shape: RECREATE, actions: [changeNode({ stopSeconds: SLOW_SECONDS }), rotate] },
  { id: 'leak-while-scaled-to-zero', actions: [scaleTo(0), rotateLeaked, pause(SLOW_SECONDS)] },
  { id: 'scale-to-zero-during-outage', shape: RECREATE, actions: [enforcePodSecurity, rotate, pause(10), scaleTo(0)] },
  // With the other probe, the outcome depends on whether a pod fails it before the rollout starts. stateful-set-unready-after-revocation forces that order.
  { id: 'leak-with-stateful-set', shape: { kind: 'StatefulSet', strategy: 'RollingUpdate', probe: 'http' }, actions: [changeNode({ stopSeconds: 4 }), rotateLeaked], isSingle: 'the pairs already have its harder form' },
  { id: 'leak-with-init-container', shape: { init: 'beside' }, actions: [rotateLeaked] },
  { id: 'container-restarts-after-init-container', shape: { ...NO_RESTART, init: 'beside' }, actions: [rotate, killContainers, pause(2 * SLOW_SECONDS)] },
  { id: 'rotation-after-migration', shape: { ...NO_RESTART, init: 'migration' }, actions: [rotate, awaitDegraded('PodsMayBeLockedOut')], reasons: ['PodsMayBeLockedOut'], ...ASSERTS_REASON },
  { id: 'outside-restart', shape: NO_RESTART, actions: [rotate, restartWorkload] },
  { id: 'bad-release-after-rotation', shape: RECREATE, actions: [completeRotation, awaitServed, deploy(IMAGES.crashing), awaitDegraded('UnreadyAfterRotation')], reasons: ['UnreadyAfterRotation'], ...ASSERTS_REASON },
  { id: 'pods-fail-after-retirement', actions: [completeRotation, awaitServed, changeNode({ failsProbes: true }), awaitDegraded('WorkloadDown')], ...ASSERTS_REASON },
  { id: 'rotation-with-full-quota', shape: { ...ROLLING, replicas: 2 }, actions: [limitPods(2), rotate] },
  { id: 'rotation-after-bad-deploy', shape: ROLLING, actions: [deploy(IMAGES.missing), rotate] },
  { id: 'rotation-with-running-job', actions: [startJob, rotate] },
  { id: 'rollback-after-rotation', shape: { ...ROLLING, restart: true }, actions: [rotate, rollBack], isSingle: 'it needs a finished rollout' },
  { id: 'node-drain', actions: [evictPods] },
  { id: 'containers-restart-after-leak', variant: 'http', shape: { ...ROLLING, replicas: 2 }, actions: [limitPods(2), rotateLeaked, pause(10), killContainers] },
  { id: 'deleted-login-secret', variant: 'mariadb', actions: [deleteLoginSecret] },
  { id: 'leak-while-operator-is-cut-off', actions: [cutOffOperator, rotateLeaked] },
  { id: 'restore-after-rotation', actions: [restoreAcross(rotate)] },
  { id: 'restore-after-dual-password-leak', shape: DUAL, actions: [restoreAcross(rotateLeaked)] },
  { id: 'restore-after-first-rotation-with-full-quota', onMariadb: true, shape: { ...ROLLING, replicas: 2 }, actions: [restoreAcross(completeRotation, limitPods(2), OUTLAST_POD_START)], ...IS_PAIR },
  { id: 'slow-restore-after-first-rotation-with-full-quota', variant: 'mariadb', shape: { ...ROLLING, replicas: 2 }, actions: [restoreAccountsFirstAcross(completeRotation, limitPods(2), OUTLAST_POD_START)], ...IS_PAIR },
  { id: 'restore-of-accounts-that-locks-the-first-user', variant: 'mariadb', actions: [completeRotation, restoreOnlyAccountsAcross(completeRotation), awaitDelivered], isSingle: 'it needs a finished rollout' },
  { id: 'restore-of-accounts-that-locks-the-second-user', actions: [completeRotation, completeRotation, restoreOnlyAccountsAcross(completeRotation), awaitDelivered], isSingle: 'it needs a finished rollout' },
  { id: 'restore-of-accounts-after-leak', onMariadb: true, actions: [completeRotation, restoreOnlyAccountsAcross(rotateLeaked, awaitDelivered), awaitDelivered], isSingle: 'it needs a finished rollout' },
  { id: 'restore-after-expiry', actions: [mint(PERSON), restoreAcross(mint(PERSON, 10), awaitExpiry(PERSON))] },
  { id: 'restore-of-deleted-secrets', actions: [mint(PERSON), restoreAcross(revoke(PERSON), deleteAccountSecrets)] },
  { id: 'rotation-with-brief-connections', onMariadb: true, shape: { connections: 'per-request' }, actions: [changeNode({ stopSeconds: 15 }), rotate], isSingle: 'the pairs already have such clients' },
  { id: 'rotation-across-operator-restart', onMariadb: true, actions: [restartOperatorDuring(rotate)], ...RESTARTS_OPERATOR },
  { id: 'account-set-returns-after-operator-restart', onMariadb: true, shape: { connections: 'per-request' }, actions: [deleteAccountSet, pause(2), restartOperator, applyManifests, completeRotation], ...RESTARTS_OPERATOR },
]

// biome-ignore format: a table
const HARMFUL: readonly TeamEvent[] = [
  { id: 'revoked-application', variant: 'mariadb', shape: { accounts: 'two' }, actions: [revokeActiveAccount], ...OUTAGE },
  { id: 'revoked-application-with-new-pods', variant: 'database', shape: { accounts: 'two' }, actions: [revokeActiveAccount, pause(SLOW_SECONDS), evictPods, resyncLogin, pause(SLOW_SECONDS)], ...OUTAGE },
  { id: 'rotation-while-unready', actions: [changeNode({ failsProbes: true }), pause(6), rotate], ...OUTAGE },
  { id: 'rotation-while-crashing', shape: RECREATE, actions: [deploy(IMAGES.crashing), rotate], ...OUTAGE, cause: /CrashLoopBackOff/ },
  { id: 'rotation-while-only-pod-is-replaced', shape: { ...RECREATE, replicas: 1 }, actions: [changeNode({ stopSeconds: 15, crashesAtStartup: true }), restartWorkload, rotate], ...OUTAGE, cause: /CrashLoopBackOff/ },
  { id: 'outside-restart-with-rejected-pods', shape: { ...RECREATE, ...NO_RESTART }, actions: [enforcePodSecurity, rotate, restartWorkload], ...OUTAGE, cause: /no ready pod.*PodSecurity/ },
  { id: 'leak-after-init-container-wrote-config', shape: { ...NO_RESTART, init: 'config', replicas: 1 }, actions: [rotateLeaked], ...OUTAGE, isSingle: 'a warning names only one pod' },
  { id: 'leak-after-bad-deploy', variant: 'database', shape: ROLLING, actions: [deploy(IMAGES.crashing), rotateLeaked], ...OUTAGE },
  { id: 'leak-while-paused', shape: ROLLING, actions: [pauseDeployment, rotateLeaked], ...OUTAGE },
  { id: 'leak-during-change-freeze', shape: ROLLING, actions: [freezeChanges, rotateLeaked], ...OUTAGE, isSingle: 'the freeze rejects the edits of other events' },
  { id: 'leak-without-restarts', shape: NO_RESTART, actions: [rotateLeaked], ...OUTAGE },
  { id: 'stateful-set-unready-after-revocation', shape: { kind: 'StatefulSet', strategy: 'RollingUpdate', probe: 'database', accounts: 'two' }, actions: [revokeActiveAccount, pause(6), rotate], ...OUTAGE },
  { id: 'leak-with-on-delete', variant: 'database', shape: ON_DELETE, actions: [rotateLeaked], ...OUTAGE },
  { id: 'dual-password-leak-with-rejected-pods', variant: 'database', shape: DUAL, actions: [enforcePodSecurity, rotateLeaked], ...OUTAGE, cause: /PodSecurity/ },
  { id: 'one-account-with-running-job', shape: { accounts: 'one' }, actions: [startJob, rotate], ...OUTAGE, cause: /new connections would fail/ },
  { id: 'one-account-with-registry-down', variant: 'mariadb', shape: { accounts: 'one' }, actions: [changeNode({ isRegistryDown: true }), rotate], ...OUTAGE },
  { id: 'recreate-with-missing-settings', shape: RECREATE, actions: [deleteSettings, rotate], ...OUTAGE },
  { id: 'recreate-past-progress-deadline', shape: { ...RECREATE, progressDeadlineSeconds: 25 }, actions: [changeNode({ startSeconds: 3600 }), rotate], ...OUTAGE },
  { id: 'leak-with-cordoned-node', variant: 'database', actions: [changeNode({ isCordoned: true }), rotateLeaked], ...OUTAGE },
  { id: 'drain-during-stalled-rotation', shape: ROLLING, actions: [changeNode({ isCordoned: true }), rotate, evictPods], ...OUTAGE },
  { id: 'second-workload-cannot-restart', actions: [addWorker, changeNode({ isRegistryDown: true }), rotate], ...OUTAGE },
  { id: 'restore-during-lockout', onMariadb: true, shape: ON_DELETE, actions: [restoreAcross(rotateLeaked)], ...OUTAGE, ...IS_PAIR },
  { id: 'restore-that-locks-the-active-user', onMariadb: true, shape: STAYS_READY, actions: [completeRotation, restoreAcross(completeRotation, limitPods(2), OUTLAST_POD_START)], ...OUTAGE, ...IS_PAIR, cause: /quota/ },
  { id: 'slow-restore-that-locks-the-active-user', variant: 'mariadb', shape: STAYS_READY, actions: [completeRotation, restoreAccountsFirstAcross(completeRotation, limitPods(2), OUTLAST_POD_START)], ...OUTAGE, ...IS_PAIR, cause: /quota/ },
  { id: 'restore-from-the-middle-of-a-rotation', variant: 'mariadb', shape: STAYS_READY, actions: [completeRotation, changeNode({ isRegistryDown: true }), rotate, restoreAcross(changeNode({ isRegistryDown: false }), awaitDelivered, completeRotation, limitPods(2), OUTLAST_POD_START)], ...OUTAGE, ...IS_PAIR, cause: /quota/ },
  { id: 'slow-restore-across-two-rotations', shape: STAYS_READY, actions: [completeRotation, restoreAccountsFirstAcross(completeRotation, completeRotation, limitPods(2), OUTLAST_POD_START)], ...OUTAGE, ...IS_PAIR, cause: /quota/ },
]

const IS_EXCEPTION = { ...OUTAGE, isSingle: 'an exception would hide the violations of the other event' }

/** The manual lists these as exceptions. */
// biome-ignore format: a table
const UNDETECTABLE: readonly TeamEvent[] = [
  { id: 'unreadable-hba-rule', shape: { engine: 'postgresql', probe: 'http', admin: 'least-privilege' }, actions: [admitOnlyActiveUser, awaitUnequalUsersWarning, rotate], ...IS_EXCEPTION },
  { id: 'leak-with-saved-password', shape: { probe: 'http' }, actions: [savePassword, rotateLeaked], ...IS_EXCEPTION },
  { id: 'leak-with-copied-secret', shape: { probe: 'http', reads: 'copy' }, actions: [rotateLeaked], ...IS_EXCEPTION },
]

export const MORE_EVENTS = [...HARMLESS, ...HARMFUL, ...UNDETECTABLE]

/** Each of these slows down a whole server, so they run after the others, one at a time on each engine. */
// biome-ignore format: a table
export const SLOW_EVENTS: readonly TeamEvent[] = [
  { id: 'rotation-with-slow-commits', shape: { connections: 'per-request' }, actions: [withSlowCommits(restartOperatorDuring(completeRotation))] },
  { id: 'revocations-with-slow-commits', actions: [mint(PERSON), mint(TEAM), withSlowCommits(revokeAll(PERSON, TEAM), awaitDelivered)] },
]
