/** A Login's conditions, and their reasons. */
import type { LoginCondition } from '../../../src/logins/login.ts'
import type { Obstacle } from '../../../src/logins/obstacles/obstacles.ts'
import type { State } from '../../../src/logins/status.ts'

type Advice = readonly [meaning: string, whatToDo: string]
type Finding = readonly [seen: string, blocks: string, whatToDo: string]

export const LOGIN_CONDITIONS: Readonly<Record<LoginCondition['type'], string>> = {
  Ready:
    'It is true when the Secret holds the current password, and nothing is left to do. So it is false during a rotation, although the application works.',
  Stalled: 'It appears when the Login cannot go on until you act, so that GitOps tools stop waiting.',
  Rotatable:
    'It says [whether the next rotation can finish](../rotation-problems.md#what-the-helper-checks). It does not change `Ready`.',
  Degraded:
    'It appears if a workload has [lost all its ready pods](../rotation-problems.md#a-password-that-the-application-saves) after the last rotation. It does not change `Ready`.',
}

export const READY_REASONS: Readonly<Record<State['reason'], Advice>> = {
  Delivered: ['The Login is ready.', 'Nothing.'],
  Overlapping: [
    'The old password still works, until [the overlap](../logins.md#without-restarts) ends.',
    'Wait.',
  ],
  WaitingForHelper: ['Another helper process may be in the middle of a delivery.', 'Wait a few seconds.'],
  WaitingForEngine: [
    'The engine has not applied a mint or revoke yet.',
    "If it lasts, check that the operator runs, and that the account's Secret has [the operator's label](../engines.md#with-an-operator).",
  ],
  WaitingForPods: [
    'Some pods may still hold the old password. Until they are gone, there is no revoke and no further rotation.',
    'If it lasts, [follow the message](../rotation-problems.md#a-rotation-that-waits-for-pods).',
  ],
  WaitingForSessions: [
    'An AccountSet sees sessions of the old account, or has not counted them yet.',
    'If it lasts, find the client at the address in the message, or revoke that account.',
  ],
  WaitingForAccount: [
    'An account does not exist, does not name this Login, or lacks the address that `spec.secret.data` uses.',
    'Check `spec.credentials`, [the consent](../logins.md#consent) and [the address](../logins.md#the-secret).',
  ],
  EngineRefuses: [
    'The operator reports an error for an account, or has no role for it.',
    'Correct the role. A new role may only need a minute. The helper holds on to the new password meanwhile; to make it mint another, revoke that account. Or [give up the rotation](../rotation-problems.md#giving-up-a-rotation).',
  ],
  BackingOff: [
    'Several passwords in a row were lost or replaced, so the helper mints more slowly.',
    'Find what overwrites the account or the Secret.',
  ],
  CallFailed: [
    'A call to Kubernetes or to mintonce has failed.',
    'Read the message. The helper keeps trying.',
  ],
  Invalid: ['The schedule or the time zone is wrong. Deliveries and requests still work.', 'Correct it.'],
  SecretUnusable: [
    'The Secret belongs to somebody else, cannot be changed, or is invalid for the API server.',
    'Follow the message. You can [hand over an existing Secret](../existing-database.md#take-over-an-existing-secret).',
  ],
  Revoked: [
    'Somebody has revoked the active account. The schedule does not undo that.',
    'Run `mintonce rotate`, or change `spec.rotation.request`, to deliver a new password.',
  ],
  RotationBlocked: [
    'A rotation is due, but it would lock the application out. The old password still works.',
    '[Remove the obstacle](../rotation-problems.md#what-the-helper-checks).',
  ],
}

export const ROTATABLE_REASONS: Readonly<Record<'NoObstacle' | Obstacle['reason'] | 'NotChecked', Finding>> =
  {
    NoObstacle: ['No obstacle. The condition is `True`.', 'No.', 'Nothing.'],
    FixedUsername: [
      "A workload takes the password from the Secret, but not the user name. The charts of Harbor, Authelia and Temporal do that. Or it takes both, but has one account's user name as the literal value of a variable, as in Bitnami's WordPress.",
      'Yes, if the workload does not take the user name. That does not apply if both accounts have the same user name. With the format `plaintext` it only warns, because the value may be an API key that needs no user name.',
      'See [A fixed user name](../rotation-problems.md#a-fixed-user-name).',
    ],
    StaleKey: [
      'Somebody has added a key to the Secret that contains the password. A rotation would not update that key.',
      'Yes, if a workload names that key. If it takes the whole Secret, this is a warning.',
      'Add the key to `spec.secret.data`.',
    ],
    RestartRefused: [
      "The API server refuses a dry run of the restart. One cause is a mutating webhook: [the helper's admission policy](../security.md#the-helper) allows only the restart, and refuses the webhook's other changes.",
      'With one account.',
      "Exempt the helper's updates from the webhook. Or use two accounts, and restart by hand.",
    ],
    ManualRestart: [
      'A restart would not replace the pods. The workload is paused, has the update strategy `OnDelete` or a partition, or [belongs to another controller](../platform/resources.md#an-application-on-knative). It may also be an [Argo Rollout that cannot be restarted](../argo-rollouts.md#troubleshooting).',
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
      'The Login has `restart: false`, but a workload reads the password only when it starts. It will be locked out unless something else, such as your pipeline, restarts it.',
      'No.',
      "Remove `spec.restart`, mount the Secret without `subPath`, or use Stakater's Reloader.",
    ],
    NoReaders: [
      'No pod, workload or CronJob names the Secret.',
      'No.',
      'See [A copy of the Secret](../rotation-problems.md#a-copy-of-the-secret).',
    ],
    NotChecked: ['The helper could not list the workloads.', 'No.', 'Read the message.'],
  }

export const DEGRADED_REASONS: Readonly<Record<string, Advice>> = {
  UnreadyAfterRotation: [
    'A workload has had no ready pod since the rotation.',
    'Read its log. If it cannot log in, restart it. If it has [saved the old password](../rotation-problems.md#a-password-that-the-application-saves), replace that first.',
  ],
}
