/** The results of `verify`. No text in here may quote a value from a workload or a Secret. */

export interface VerifyFinding {
  /** The id that `--accept` takes, as TOPIC:SUBJECT. */
  readonly id: string
  /** One or more sentences: what is wrong, and what to do. */
  readonly message: string
  /** A command that resolves it. */
  readonly command?: string | undefined
  /** The old user that must not be revoked meanwhile. Undefined for all of them. */
  readonly username?: string
  /** Its subject cannot log in after the revocation, although its id is not about a password. */
  readonly hasOldCredentials?: boolean
  /** Whether it goes away by itself. `finish` then waits for that. */
  readonly isTransient?: boolean
}

export interface Check {
  /** What holds if there is no finding. */
  readonly title: string
  /**
   * What the check is about. A finding about the credentials makes it unsafe to deploy. One about the clients makes it
   * unsafe to finish.
   */
  readonly subject: 'credentials' | 'clients'
  readonly findings: readonly VerifyFinding[]
  /** The check could not run. `title` then explains why. */
  readonly isSkipped?: boolean
  /** The parts of the check that could not run, as sentences. */
  readonly skipped?: readonly string[]
  /** Risks that do not stop `finish`. */
  readonly warnings?: readonly string[]
  /** Intended differences. `finish` does not repeat them. */
  readonly notes?: readonly string[]
}
