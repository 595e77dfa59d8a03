/** The reasons of Kubernetes Events. test/unit/docs/reference.test.ts compares them with those in the source. */

type Row = readonly [type: 'Normal' | 'Warning', meaning: string, whatToDo?: string]

export const EVENTS = {
  credential: {
    CredentialIssued: ['Normal', 'A password was minted.'],
    CredentialRevoked: ['Normal', 'A password was revoked or has expired.'],
  },
  login: {
    Minted: ['Normal', 'The Login controller has minted a password for an account.'],
    MintWarning: ['Warning', 'The mint service returned a warning with the password.'],
    Delivered: [
      'Normal',
      'The Login controller has written a new password to the Secret. The message gives the reason.',
    ],
    Restarted: ['Normal', 'The Login controller has restarted a workload.'],
    Retired: ['Normal', 'The Login controller has revoked an old password.'],
    SessionTimeout: [
      'Warning',
      'The Login controller has [stopped waiting for sessions](../applications/rotation-problems.md#limiting-the-wait-for-sessions) and revoked the old password. Restart any client that does not reread the Secret.',
    ],
    NotRetired: [
      'Warning',
      'An old account is gone, or no longer names this Login. Make sure that its password is revoked.',
    ],
    StalePassword: [
      'Warning',
      'A [restored](../operations/backup-and-restore.md#revoked-passwords) account had a password from before a revocation, and the Login controller is replacing it. Repeat a deliberate lockout.',
    ],
    Finished: ['Normal', 'The rotation is complete.'],
    Abandoned: [
      'Normal',
      'The Login controller has [aborted the rotation](../applications/rotation-problems.md#aborting-a-rotation) and kept the password.',
    ],
    Rendered: ['Normal', 'The Login controller has updated the Secret, and kept its password.'],
    Prepared: [
      'Normal',
      'The Login controller has given the idle account [a first password](../applications/logins-and-rotation.md#how-rotation-works) that is never shown.',
    ],
  },
  accountSet: {
    UserFailed: ['Warning', 'A user, a team or a member is `Failed`. The message explains the fix.'],
    UserWarning: [
      'Warning',
      'A user or a team has a new [warning](../databases/accountsets.md#the-status). Those that share a warning get one Event.',
    ],
    AccountRemoved: [
      'Normal',
      'An account was removed, and its Secret was deleted. The message reports the state of its user.',
    ],
    TeamRemoved: [
      'Normal',
      'A team was removed, and the Secrets of its members were deleted. Their users are locked unless the message reports otherwise.',
    ],
    UserLockedAgain: [
      'Warning',
      'A user that was removed, or whose password has expired, had a password again. The operator has locked it. Unless the database was restored, find out who has changed the user.',
    ],
    UserRepaired: [
      'Warning',
      'Something else has changed a user, and the operator has [undone the change](database-users.md#repairs). Unless the database was restored, find out what changed it.',
    ],
    RepeatedRepairs: [
      'Warning',
      'The operator keeps repairing the same user. Look for [a second writer](database-users.md#repeated-repairs).',
    ],
  },
  sync: {
    AccountSecretReplaced: [
      'Warning',
      'A request to mint or revoke has replaced a leftover Secret.',
      'Nothing.',
    ],
    AccountSecretMissing: [
      'Warning',
      'A user of a deployed release has no Secret.',
      'Mint, [convert](../platform/converting-applications.md) or [seed](../mint-service/gitops-and-webhooks.md#seeding-without-admission-webhooks). The annotation `credentials.cozystack.io/seed` [automates seeding](../mint-service/gitops-and-webhooks.md#seeding-without-admission-webhooks).',
    ],
    AccountSecretUnsound: ['Warning', "The Secret's value is not a valid verifier.", 'Mint.'],
    AccountSecretLeftover: [
      'Warning',
      "A Secret of an earlier release has the account's name.",
      'Mint or revoke. After a restore, [adopt it](../platform/installing-on-a-platform.md#restoring-a-backup-without-marks).',
    ],
    AccountSecretForeign: [
      'Warning',
      'A Secret that mintonce did not write has the name of an account Secret.',
      'Delete that Secret, or rename the user.',
    ],
    AccountSecretKept: [
      'Warning',
      'The account is no longer declared, but its Secret is not safe to delete.',
      'Delete it when the user is gone from the engine.',
    ],
    UserRemoved: [
      'Warning',
      'A user was removed from an application, and its password may still work.',
      '[Revoke the password](../mint-service/gitops-and-webhooks.md#removing-an-account).',
    ],
    AccountSecretOrphaned: [
      'Warning',
      'The release is gone, and someone may know the password.',
      'Delete the Secret, or [adopt it](../platform/installing-on-a-platform.md#restoring-a-platform).',
    ],
    ValuesNotWired: [
      'Warning',
      '`spec.valuesFrom` does not match the accounts, because the release has missed admission.',
      '[Add the kind to the webhooks](../mint-service/gitops-and-webhooks.md#adding-a-kind), and update the release.',
    ],
    AccountRefused: [
      'Warning',
      'A username or a value is invalid. Nothing of this release is deleted meanwhile.',
      'Correct the values.',
    ],
  },
  trustAnchor: {
    CACertProjected: ['Normal', 'mintonce has published a CA that a label or a name declares.'],
    CACertNoRelease: ['Warning', 'The label that names the release is missing or wrong.'],
    CACertPrivateKeyRefused: ['Warning', 'The source is rejected because it holds a private key.'],
    CACertInvalid: [
      'Warning',
      'The source is rejected because it holds something that is not a certificate.',
    ],
    CACertExpired: [
      'Warning',
      'The certificate is published, but clients may reject it because it has expired.',
    ],
    CACertNotYetValid: [
      'Warning',
      'The certificate is published, but clients may reject it because it is not valid yet.',
    ],
    CACertNotAuthority: [
      'Warning',
      "The certificate is published, but is not a CA's. OpenSSL accepts it as a trust anchor only if it is self-signed.",
    ],
    CACertSecretCollision: [
      'Warning',
      "The Secret with the copy's name has another owner. The condition's reason is `ProjectionCollision`.",
    ],
    CACertProjectionImmutable: [
      'Warning',
      "The Secret with the copy's name is immutable. The condition's reason is `ProjectionImmutable`.",
    ],
    CACertCanonicalNameOccupied: [
      'Warning',
      "The source itself has the copy's name, and holds a private key. The condition's reason is `CanonicalNameOccupied`.",
    ],
    CACertCanonicalNameContract: [
      'Warning',
      "The source itself has the copy's name, and holds no key. mintonce leaves it alone.",
    ],
  },
  conversion: {
    ConversionSkipped: [
      'Warning',
      'A conversion has skipped something. The message starts with [the cause](platform-reasons.md#why-a-conversion-leaves-something-out).',
    ],
    NotRotated: [
      'Warning',
      "A conversion cannot rotate the password of one of the platform's accounts. The message explains the fix.",
    ],
  },
} satisfies Record<string, Record<string, Row>>
