/** A Login's conditions, and their reasons. */

import type { Obstacle } from '../../../controllers/logins/obstacles/obstacle.ts'
import type { State } from '../../../controllers/logins/status.ts'
import type { LoginCondition } from '../../../src/k8s/crds/login.ts'

type Advice = readonly [meaning: string, whatToDo: string]
type Finding = readonly [seen: string, blocks: string, whatToDo: string]

export const LOGIN_CONDITIONS: Readonly<Record<LoginCondition['type'], string>> = {
  Ready:
    'True when the Secret contains the current password and no work remains. It is false during a rotation, even though the application keeps working.',
  Stalled: 'Present when the Login requires manual intervention. It tells GitOps tools to stop waiting.',
  Rotatable:
    'Indicates [whether the next rotation can finish](../applications/rotation-problems.md#pre-rotation-checks). It does not affect `Ready`.',
  Degraded:
    'Present if [the application is down](../applications/rotation-problems.md#the-application-is-down) after a rotation or a revocation, or may be. It does not affect `Ready`.',
}

export const READY_REASONS: Readonly<Record<State['reason'], Advice>> = {
  Delivered: ['The Login is ready.', 'Nothing.'],
  Overlapping: [
    'The old password still works, until [the overlap](../applications/logins-and-rotation.md#rotation-without-restarts) ends.',
    'Wait.',
  ],
  WaitingForHelper: ['Another controller process may be in the middle of a delivery.', 'Wait a few seconds.'],
  WaitingForEngine: [
    'The engine has not applied a new password or a revocation yet.',
    "If this persists, check that the operator is running and that the account's Secret has [the operator's label](../mint-service/accounts-and-engines.md#using-a-database-operator).",
  ],
  WaitingForRollout: [
    'A rotation of the only account is due, but the new pods of a Deployment or StatefulSet are not ready. The password is unchanged.',
    'If this persists, [fix the rollout or roll it back](../applications/rotation-problems.md#pre-rotation-checks).',
  ],
  WaitingForPods: [
    'Some pods may still hold the old password. The password is not revoked, and no further rotation starts, until they are gone.',
    'If this persists, [follow the message](../applications/rotation-problems.md#rotation-is-waiting-for-pods).',
  ],
  WaitingForSessions: [
    'An AccountSet sees sessions of the old account, or has not counted them yet.',
    'If this persists, find the client at the address in the message, or revoke that account. For a client that rereads the Secret after an error, [limit the wait](../applications/rotation-problems.md#limiting-the-wait-for-sessions).',
  ],
  WaitingForAccount: [
    'An account does not exist, does not name this Login, or lacks the address that `spec.secret.data` uses.',
    'Check `spec.credentials`, [the consent](../applications/logins-and-rotation.md#authorizing-a-login) and [the address](../mint-service/accounts-and-engines.md#connection-address).',
  ],
  EngineRefuses: [
    'The operator reports an error for an account, or has no role for it.',
    'Correct the role. A new role may only need a minute. The controller keeps the new password in the meantime. To make it mint another, revoke that account. Alternatively, [abort the rotation](../applications/rotation-problems.md#aborting-a-rotation).',
  ],
  BackingOff: [
    'The controller is backing off, because several consecutive passwords were lost or replaced.',
    'Find what overwrites the account or the Secret.',
  ],
  CallFailed: [
    'A call to Kubernetes or to mintonce has failed.',
    'Read the message. The controller retries automatically.',
  ],
  Invalid: ['The schedule or the time zone is wrong. Deliveries and requests still work.', 'Correct it.'],
  SecretUnusable: [
    'The Secret does not belong to this Login, holds the admin password of an AccountSet, cannot be changed, or was rejected as invalid by the API server.',
    'Follow the message. You can [hand over an existing Secret](../databases/importing-an-existing-database.md#take-over-an-existing-secret).',
  ],
  Revoked: [
    'Someone has revoked the active account. The schedule does not undo that.',
    'Run `mintonce rotate`, or change `spec.rotation.request`, to deliver a new password.',
  ],
  RotationBlocked: [
    'A rotation is due, but it would lock the application out or take some of its access. The old password still works.',
    '[Remove the obstacle](../applications/rotation-problems.md#pre-rotation-checks).',
  ],
}

export const ROTATABLE_REASONS: Readonly<Record<'NoObstacle' | Obstacle['reason'] | 'NotChecked', Finding>> =
  {
    NoObstacle: ['No obstacle. The condition is `True`.', 'No.', 'Nothing.'],
    FixedUsername: [
      "A workload takes the password from the Secret, but not the username, as in the Harbor, Authelia and Temporal charts. Or it takes both, but also has the username of one account as the literal value of a variable, as in Bitnami's WordPress.",
      'Yes, if the workload does not take the username. That does not apply if both accounts have the same username. With the format `plaintext` it only warns, because the value may be an API key that needs no username.',
      'See [Fixed usernames](../applications/logins-and-rotation.md#fixed-usernames).',
    ],
    StaleKey: [
      'Someone has added a key to the Secret that contains the password. A rotation would not update that key.',
      'Yes, if a workload names that key. If it takes the whole Secret, this is a warning.',
      'Add the key to `spec.secret.data`.',
    ],
    RestartRefused: [
      "The API server rejects a dry run of the restart. One cause is a mutating webhook: [the controller's admission policy](../operations/security-and-permissions.md#login-controller) allows only the restart, and denies the webhook's other changes.",
      'With one account.',
      "Exempt the controller's updates from the webhook. Or use two accounts, and restart the workload manually.",
    ],
    ManualRestart: [
      'A restart would not replace the pods. The workload is paused, has the update strategy `OnDelete` or a partition, or belongs to [Knative](rotation.md#workloads-whose-restart-is-undone) or to [an operator that may undo the restart](rotation.md#workloads-whose-restart-is-undone). It may also be an [Argo Rollout that cannot be restarted](../applications/gitops-and-helm-hooks.md#argo-rollouts).',
      'With one account. Another controller causes only a warning, because it may replace the pods itself.',
      "Use two accounts. During a rotation, follow the Login's message.",
    ],
    FailedRollout: [
      'The new pods of a Deployment or an Argo Rollout have not become ready within its progress deadline.',
      'With one account, while an old pod is ready.',
      'Make the new pods start, or roll back.',
    ],
    OrderedRollout: [
      'The Login has one account, and a StatefulSet or an Argo Rollout stops replacing pods while they are unready. If its readiness probe needs the database, the rollout would stop.',
      'No.',
      'Use two accounts. For a StatefulSet, `podManagementPolicy: Parallel` also works.',
    ],
    NoRestart: [
      'The Login has `restart: false`, but a workload reads the password only when it starts. With two accounts, a rotation waits until something else, such as your pipeline, restarts it.',
      'With one account, unless the rotation is requested.',
      "Remove `spec.restart`, mount the Secret without `subPath`, or use Stakater's Reloader.",
    ],
    NoReaders: [
      'No pod, workload or CronJob reads the password from the Secret. The Login stays ready, so that a GitOps tool can still create the workload.',
      'Unless `overlapSeconds` is set or the rotation is requested.',
      'See [A copy of the Secret](../applications/logins-and-rotation.md#the-application-reads-a-copy-of-the-secret).',
    ],
    DowntimeOnRestart: [
      'A restart stops the last pod of a workload before its replacement is ready. The workload has the strategy `Recreate` or a `maxUnavailable` that covers all replicas, or is a StatefulSet with one replica.',
      'No.',
      'Use a rolling update that keeps a pod running, or rotate when downtime is acceptable.',
    ],
    MirroredSecret: [
      'An annotation or a label shows that a tool such as Reflector copies the Secret. A rotation does not restart the pods that read a copy.',
      'Unless the rotation is requested.',
      'Create a Login for each namespace. See [Mirrored Secrets](rotation.md#mirrored-secrets).',
    ],
    UnequalUsers: [
      'The AccountSet operator has found a grant, a role or a setting that only one of the two database users has.',
      'If the next user lacks a grant, a role, a policy or a `pg_hba.conf` rule, unless the rotation is requested.',
      'Run the SQL in the status of the AccountSet. See [Unequal users](../applications/rotation-problems.md#unequal-users).',
    ],
    BlockingCode: [
      'On MariaDB, a database user is the definer of an event or a procedure that would block the revocation of its password.',
      'No.',
      'Give the code another definer. See [Stored code](revocation.md#stored-code).',
    ],
    NotChecked: ['The controller could not list the workloads.', 'No.', 'Read the message.'],
  }

export const DEGRADED_REASONS: Readonly<Record<string, Advice>> = {
  PodsLockedOut: [
    'An outage. Pods use a password that no longer works, and nothing is replacing it. They may still be ready.',
    'Follow the message. See [The application is down](../applications/rotation-problems.md#the-application-is-down).',
  ],
  WorkloadDown: [
    'An outage. A workload has no ready pod after a password change.',
    'Fix the cause that the message names. See [A workload has no ready pod](../applications/rotation-problems.md#the-application-is-down).',
  ],
  PodsMayBeLockedOut: [
    'A warning. A Job or a finished init container has read a password that no longer works, but its pod has not failed.',
    'Read the log of the pod, and delete the pod only if it cannot log in.',
  ],
  UnreadyAfterRotation: [
    'A warning. A workload has served with the new password, but lost its ready pods within an hour of the rotation. The cause may be unrelated.',
    'Read its log. If it cannot log in, restart it. If it has [saved the old password](../applications/rotation-problems.md#the-application-saves-the-password), replace that first.',
  ],
}
