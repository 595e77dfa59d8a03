/** The reasons of an AccountSet's condition Ready. */
import type { Problem } from '../../../src/operator/reconcile/status.ts'

type Reason = 'Applied' | 'UserPending' | 'UserFailed' | Problem['reason']

export const ACCOUNT_SET_REASONS: Readonly<Record<Reason, string>> = {
  Applied:
    "Every user and every team is `Applied`. Only this reason makes the AccountSet ready. A team's people do not count.",
  UserPending:
    'A user or a team is not applied yet, and the operator will try again. A team that has left the list counts until its last person is locked.',
  UserFailed:
    'A user or a team is `Failed`. A team fails before its first mint if one of its roles does not exist.',
  AdminSecretUnusable: "The admin Secret or the CA's Secret is missing, or lacks a key.",
  Unreachable: 'The server does not accept the connection.',
  TimedOut: 'The server does not answer in time.',
  CertificateRefused: 'The TLS connection has failed.',
  LoginRefused:
    "The server has refused the operator's login. The message says why, such as a wrong password, `pg_hba.conf` or a missing database.",
  ReadOnly: 'The server accepts no writes. It may be a replica. The message names the setting.',
  NotPrepared:
    "The operator's login [lacks a right](../account-sets-login.md#when-a-right-is-missing), if only for a future revoke. Or the server is too old, or the database of `createDatabase` is not there yet. The message says what to do.",
  CallFailed: 'A call to the Kubernetes API has failed, such as the write of an account Secret.',
}
