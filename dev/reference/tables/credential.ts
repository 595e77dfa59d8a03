/** The reasons of a Credential's condition Applied. */
import type { Applied } from '../../../src/engines/applied.ts'

type Row = readonly [status: Applied['status'], meaning: string]

export const APPLIED_REASONS: Readonly<Record<Applied['reason'], Row>> = {
  Applied: [
    'True',
    'The operator has applied the verifier that the Secret holds now. If several objects read the Secret, all those that mintonce may list have applied it.',
  ],
  Pending: [
    'False',
    'The operator has not applied it yet. If this lasts, check that the operator runs, and that the Secret has [its label](../engines.md#with-an-operator), such as `cnpg.io/reload`.',
  ],
  Failed: [
    'False',
    "The operator reports an error, or a setting keeps the password from working. The message says which. An AccountSet's error ends a wait at once. After another operator's error the wait goes on, because that may be about the previous password.",
  ],
  Superseded: [
    'False',
    'Another mint or revoke came while you were waiting, so your password is no longer the current one.',
  ],
  NotReported: [
    'Unknown',
    'The operator does not report, or mintonce knows no object that reads the Secret.',
  ],
  NoPassword: ['Unknown', 'The Secret has no verifier.'],
  Busy: [
    'Unknown',
    'Too many calls are waiting, so yours did not wait. The password is stored: read the Credential, and do not mint again.',
  ],
  NotPermitted: ['Unknown', "mintonce has no right to read the operator's objects."],
  Unreadable: ['Unknown', "mintonce has tried to read the operator's objects, and the call has failed."],
}
