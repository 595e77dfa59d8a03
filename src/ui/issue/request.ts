/** What the page of an account passes to the dialog for minting or revoking (`dialog.tsx`). */
import type { Credential } from '../../client/client.ts'

export type Verb = 'mint' | 'revoke'

/** The operation that the dialog asks the user to confirm. */
export interface IssueRequest {
  readonly verb: Verb
  /** The account as it was when the dialog opened. The request applies only to this version. */
  readonly shown: Credential
}
