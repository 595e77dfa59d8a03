/** The reasons of an AccountSet's condition Ready. */
import type { Problem } from '../../../controllers/operator/reconcile/status.ts'

type Reason = 'Applied' | 'UserPending' | 'UserFailed' | 'AddressPending' | Problem['reason']

export const ACCOUNT_SET_REASONS: Readonly<Record<Reason, string>> = {
  Applied:
    'Every user and every team is `Applied`. Only this reason makes the AccountSet ready. The message names a team member whose password or revocation is not applied.',
  UserPending:
    'A user or a team is not applied yet, and the operator will try again. A removed team counts until its last member is locked.',
  UserFailed:
    'A user or a team is `Failed`. A team fails before any password is minted if one of its roles does not exist.',
  AddressPending:
    'Every user is applied, but clients [keep their previous address](../databases/accountsets.md#changing-the-address), usually because the new database does not exist.',
  AdminSecretUnusable: "The admin Secret or the CA's Secret is missing, or lacks a key.",
  Unreachable: 'The server does not accept the connection.',
  TimedOut: 'The server does not respond in time.',
  CertificateRefused:
    'The TLS connection has failed, for example because [a certificate has expired](../databases/tls-for-clients.md#certificate-expiry).',
  LoginRefused:
    'The server rejected the admin credentials. The message gives the cause, such as a wrong password, `pg_hba.conf` or a missing database. While nothing is pending, the operator retries a wrong password after up to ten minutes, or when the admin Secret changes.',
  ReadOnly: 'The server is read-only, and may be a replica. The message identifies the setting.',
  NotPrepared:
    'The admin user [lacks a privilege](../databases/admin-user.md#least-privilege), even one that is required only for a future revocation, the server is too old, or a database is missing, either on a new server or with `createDatabase`. The message explains the fix.',
  OtherCluster:
    '[Another cluster holds the users](../operations/backup-and-restore.md#moving-to-another-cluster), so this one applies no password or revocation. In a separate environment, create the AccountSet again with `clusterName`. In a replacement, run the command in the message to take the users over.',
  CallFailed: 'A call to the Kubernetes API has failed, such as the write of an account Secret.',
}
