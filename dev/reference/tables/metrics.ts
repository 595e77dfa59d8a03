/** The metrics of each program. Tests compare the names with the source, and the rest with a real scrape. */

export interface Metric {
  readonly type: 'counter' | 'gauge' | 'histogram'
  readonly labels?: readonly string[]
  readonly meaning: string
}

export const METRICS = {
  server: {
    mintonce_requests_total: {
      type: 'counter',
      labels: ['verb', 'code', 'kind'],
      meaning: 'The responses, except those to probes.',
    },
    mintonce_failed_mints_total: {
      type: 'counter',
      meaning: 'Mint requests that failed with a `5xx` status.',
    },
    mintonce_request_duration_seconds: {
      type: 'histogram',
      labels: ['verb', 'kind'],
      meaning: 'The time until the response.',
    },
    mintonce_kube_call_duration_seconds: {
      type: 'histogram',
      labels: ['call', 'outcome'],
      meaning: 'The time of each attempt to call Kubernetes.',
    },
    mintonce_apply_duration_seconds: {
      type: 'histogram',
      labels: ['engine'],
      meaning:
        'The time until [a new password works](../operations/troubleshooting.md#when-the-new-password-works). A pod measures it only if a caller waits or watches there.',
    },
    mintonce_open_waits: {
      type: 'gauge',
      meaning: 'The calls that are waiting for a password to work.',
    },
    mintonce_open_watches: {
      type: 'gauge',
      meaning: 'The open watches of Credentials.',
    },
    mintonce_overdue_passwords: {
      type: 'gauge',
      meaning:
        'Passwords that have [expired](../people/offboarding-and-access-reviews.md#password-expiry) but are not revoked yet.',
    },
    mintonce_expiry_last_look_timestamp_seconds: {
      type: 'gauge',
      meaning: 'When this pod last completed a check for overdue passwords, or 0 if it never has.',
    },
    mintonce_expiry_info: {
      type: 'gauge',
      labels: ['mode'],
      meaning: 'Always 1. The label is the setting `MINTONCE_EXPIRY`.',
    },
    mintonce_certificate_end_timestamp_seconds: {
      type: 'gauge',
      labels: ['certificate'],
      meaning: 'When a certificate expires.',
    },
    mintonce_certificate_lifetime_seconds: {
      type: 'gauge',
      labels: ['certificate'],
      meaning: 'The total lifetime of that certificate.',
    },
    mintonce_build_info: {
      type: 'gauge',
      labels: ['version'],
      meaning: "Always 1. The label is mintonce's version.",
    },
  },
  loginController: {
    mintonce_login_password_age_seconds: {
      type: 'gauge',
      labels: ['namespace', 'login'],
      meaning: "The time since the Login's password was delivered.",
    },
    mintonce_login_rotation_overdue_seconds: {
      type: 'gauge',
      labels: ['namespace', 'login'],
      meaning:
        'The time since the schedule should have replaced the current password, or 0 if that is not due yet. A suspended schedule counts too. The series is absent for a Login without a schedule.',
    },
    mintonce_login_stuck: {
      type: 'gauge',
      labels: ['namespace', 'login', 'reason'],
      meaning:
        '1 if the Login is stuck: it is `Stalled`, or has not been ready for 15 minutes. Otherwise the series is absent.',
    },
    mintonce_login_rotations_total: {
      type: 'counter',
      labels: ['cause'],
      meaning:
        'The deliveries of a password. The cause is `first`, `request`, `schedule`, `accounts` (the Login names other accounts), `repair` or `restore` (a restore had brought back a retired password).',
    },
    mintonce_login_rotation_blocked: {
      type: 'gauge',
      labels: ['namespace', 'login', 'reason'],
      meaning:
        '1 if the condition `Rotatable` is false, because a rotation would lock the application out, and otherwise 0. `reason` is [that of the condition](login.md#reasons-of-rotatable).',
    },
    mintonce_login_degraded: {
      type: 'gauge',
      labels: ['namespace', 'login'],
      meaning:
        '1 while the Login is `Degraded`, [for any reason](login.md#reasons-of-degraded), and otherwise 0.',
    },
    mintonce_login_outage: {
      type: 'gauge',
      labels: ['namespace', 'login'],
      meaning:
        '1 while the Login is `Degraded` with the reason `PodsLockedOut` or `WorkloadDown`, and otherwise 0.',
    },
    mintonce_login_helper_ready: {
      type: 'gauge',
      meaning:
        '1 while the Login controller can watch Logins and their Secrets, and its watch on Credentials is not rejected with `429`, as `/readyz` reports. Otherwise 0.',
    },
  },
  operator: {
    mintonce_accountset_ready: {
      type: 'gauge',
      labels: ['namespace', 'accountset', 'reason'],
      meaning:
        '1 if the AccountSet is ready, and otherwise 0. `reason` is [that of the condition `Ready`](accountset.md#reasons), or `NotStarted`.',
    },
    mintonce_accountset_users: {
      type: 'gauge',
      labels: ['namespace', 'accountset', 'state'],
      meaning: 'How many users are `Applied`, `Pending` and `Failed`.',
    },
    mintonce_accountset_unapplied_people: {
      type: 'gauge',
      labels: ['namespace', 'accountset', 'team'],
      meaning:
        'The number of [team](../people/teams.md) members whose latest change is `Pending` or `Failed`, up to 20. They do not affect the readiness of the AccountSet.',
    },
    mintonce_accountset_stray_users: {
      type: 'gauge',
      labels: ['namespace', 'accountset'],
      meaning:
        "How many users can log in [without an entry](database-users.md#removed-users-that-reappear), and have the AccountSet's ownership marker or the name of a former user, up to 20.",
    },
    mintonce_accountset_removed_accounts: {
      type: 'gauge',
      labels: ['namespace', 'accountset'],
      meaning:
        'How many accounts still exist although their entry was removed, usually because [a Login has not revoked their password](../applications/logins-and-rotation.md#deleting-a-login).',
    },
    mintonce_accountset_repairs_total: {
      type: 'counter',
      labels: ['namespace', 'accountset'],
      meaning: 'How many [repairs](database-users.md#repairs) this process has made.',
    },
    mintonce_accountset_repeated_repairs: {
      type: 'gauge',
      labels: ['namespace', 'accountset'],
      meaning:
        '1 while the AccountSet has the condition [`RepeatedRepairs`](database-users.md#repeated-repairs), and otherwise 0.',
    },
    mintonce_accountset_admin_password_age_seconds: {
      type: 'gauge',
      labels: ['namespace', 'accountset', 'source'],
      meaning:
        'Time since [`mintonce rotate-admin`](../databases/admin-user.md#monitoring) changed the admin password (`source="rotation"`), or else since the admin Secret was created (`source="creation"`).',
    },
    mintonce_accountset_operator_ready: {
      type: 'gauge',
      meaning:
        '1 while the operator can watch AccountSets and their Secrets, as `/readyz` reports, and otherwise 0.',
    },
  },
} satisfies Record<string, Record<string, Metric>>

/** The values of the server's labels. */
export const LABELS = {
  verb: '`get`, `list`, `watch`, `mint`, `revoke`, `sync`, `events`, `tick`, `admission`, `discovery`, `openapi`, `other`.',
  code: 'The HTTP status.',
  outcome: '`ok`, or a failure such as `kube_conflict`.',
  certificate: '`serving` or `ca`.',
  kind: "Empty, unless the account belongs to an application, as in [some other installations](../mint-service/declaring-accounts.md). It is then the application's kind, or `other` after the first 100 kinds.",
}
