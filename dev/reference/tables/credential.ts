/** The reasons of a Credential's condition Applied. */
import type { Applied } from '../../../src/engines/applied.ts'

type Row = readonly [status: Applied['status'], meaning: string]

export const APPLIED_REASONS: Readonly<Record<Applied['reason'], Row>> = {
  Applied: [
    'True',
    'The operator has applied the verifier that the Secret holds now. If several objects read the Secret, all those that mintonce may list have applied it.',
  ],
  UnlistedReplicas: [
    'True',
    'The AccountSet operator has applied the revocation, but sessions may survive on a PostgreSQL standby that [`spec.server.replicas`](../databases/accountsets.md#replicas-and-clusters) does not list. Waiting does not help.',
  ],
  Pending: [
    'False',
    'The operator has not applied it yet. If this persists, check that the operator is running and that the Secret has [its label](../mint-service/accounts-and-engines.md#using-a-database-operator), such as `cnpg.io/reload`.',
  ],
  Failed: [
    'False',
    'The operator reports an error, or a setting prevents the password from working. See the message for details. An error from an AccountSet ends a wait immediately. With other operators the wait continues, because the error may concern the previous password.',
  ],
  Stale: [
    'False',
    'The account was revoked after this password was minted, and its Secret has been [restored](../operations/backup-and-restore.md#revoked-passwords) since. The AccountSet operator never applies it. Mint a new password, or revoke this one.',
  ],
  Superseded: ['False', 'Another request replaced the password while you were waiting.'],
  AccountSetMissing: [
    'False',
    'A revocation is stored, but the AccountSet does not exist, so nothing applies the revocation. Create the AccountSet again, or lock the user manually.',
  ],
  NotReferenced: [
    'False',
    'The change is stored but has no effect, because `spec.valuesFrom` of the HelmRelease does not name the Secret. Only a CredentialRequest has this reason, even without a wait.',
  ],
  NotReported: [
    'Unknown',
    'The operator does not report, or mintonce knows no object that reads the Secret.',
  ],
  NoPassword: ['Unknown', 'The Secret has no verifier.'],
  Busy: [
    'Unknown',
    'The request did not wait, because too many others are waiting. The password is stored. Read the Credential instead of minting again.',
  ],
  NotPermitted: ['Unknown', "mintonce does not have permission to read the operator's objects."],
  Unreadable: ['Unknown', "mintonce failed to read the operator's objects."],
}
