/**
 * The causes for which `mintonce convert` skips a release or an account, and the builders of their messages. A skip is
 * reported, and does not stop the run. "The hook" and "the job" are the steps of a conversion (`hook.ts`, `job.ts`).
 */
import { shortList } from '../../src/core/lists.ts'
import { HOW_TO_WIRE } from '../../src/platform/accounts/unused-accounts.ts'

const AGAIN = 'then run the conversion again'

/** Why a release or an account is skipped, and what to do. The names appear in the record, log and Events. */
export const CAUSES = {
  CredentialsMissing: {
    what: 'the legacy Secret with the passwords does not exist',
    hint: `restore the Secret, or set legacy.secretName in the definition if the chart uses another name, ${AGAIN}; or mint the passwords of its accounts after the chart has switched`,
  },
  PasswordMissing: {
    what: 'the Secret has no password for the account, or an empty one',
    hint: `let the chart write it (a change of the application makes it render again), ${AGAIN}; or mint the password after the switch`,
  },
  PasswordAmbiguous: {
    what: 'more than one legacy Secret of the release has this username',
    hint: `delete the Secrets that the chart does not use, ${AGAIN}`,
  },
  PasswordUnreadable: {
    what: 'the password is not valid UTF-8',
    hint: 'mint the password of the account after the chart has switched',
  },
  PasswordUnconvertible: {
    what: 'the format cannot store exactly this password',
    hint: 'mint the password of the account after the chart has switched, or set a simpler one in the application and run the conversion again',
  },
  PasswordLooksStored: {
    what: 'the password looks like a verifier and the engine stored it as one, so it does not work as a password',
    hint: 'mint the password of the account after the chart has switched',
  },
  PasswordChanging: {
    what: 'the password kept changing during the conversion',
    hint: `find out what writes the Secret, ${AGAIN}`,
  },
  PasswordChanged: {
    what: 'the password has changed since its value was stored, and the engine would be given the value of the old one',
    hint: 'delete the account Secret and run the conversion again, which converts the password in the legacy Secret; if that has none, remove the password from the values if nobody uses it; or mint the password',
  },
  SecretForeign: {
    what: 'a Secret that mintonce did not write has the name of the account Secret',
    hint: `delete it or rename the user, ${AGAIN}`,
  },
  SecretLeftover: {
    what: 'the account Secret belongs to an earlier release or another user',
    hint: `adopt it (mintonce adopt) or delete it, ${AGAIN}`,
  },
  SecretTerminating: {
    what: 'the account Secret is being deleted',
    hint: 'run the conversion again when it is gone',
  },
  SecretImmutable: {
    what: 'the account Secret is immutable, and holds the value of a random password',
    hint: `delete it, ${AGAIN}`,
  },
  NamesCollide: {
    what: 'two usernames map to one account name',
    hint: `rename one of the users, ${AGAIN}`,
  },
  NameInvalid: {
    what: 'the username or the release name does not map to a valid account name',
    hint: `rename the user, ${AGAIN}; if the release is the cause, correct that field or move to an application with another name`,
  },
  NameReserved: {
    what: 'the username collides with a platform account',
    hint: `remove the key from the application's values, ${AGAIN}; the platform's account stays, and a separate user needs another name`,
  },
  ValuesUnreadable: {
    what: 'some values of the release cannot be read as its definition describes',
    hint: `put the accounts into the values of the application in the form that the definition reads, ${AGAIN}`,
  },
  WebhookNeeded: {
    what: 'the format or an account source of the kind is a webhook, which the command line does not call',
    hint: 'convert the applications of this kind with the migration that its engine ships, or mint their passwords after the switch',
  },
  ReadFailed: {
    what: 'a read from the Kubernetes API failed',
    hint: 'run the conversion again',
  },
  WriteRefused: {
    what: 'a write to the Kubernetes API failed',
    hint: `check for a quota, a policy or a terminating namespace, ${AGAIN}`,
  },
  DefinitionMissing: {
    what: 'no definition of its kind says how credentials are made',
    hint: 'name the file of the definition (--definitions) or apply it, then run the job again',
  },
  NotSwitched: {
    what: 'the release is not Ready on a new chart that reads the account Secrets',
    hint: 'give it a chart that reads the account Secrets, or see why Flux has not upgraded it, then run the job again',
  },
  ChartUnchecked: {
    what: "Helm's stored revision is missing or cannot be decoded, so the deployed chart may still need the passwords",
    hint: 'check that the chart reads the account Secrets, then run the job for this release alone, with --namespace and --release',
  },
  StillTenantReadable: {
    what: 'tenants can still read the Secret with the passwords',
    hint: 'take this Secret out of spec.secrets.include in the definition and out of the Roles of the chart, then run the job again; a label that the chart does not render as "false" stays until kubectl label --overwrite',
  },
  SuspendedElsewhere: {
    what: 'somebody else has suspended the release',
    hint: 'resume it when that work is done, then run the job again',
  },
  RotationFailed: {
    what: 'the rotation of a password of the platform did not finish',
    hint: 'check that the engine is up and that Flux reconciles the HelmRelease, then run the job again: it continues with the same pending password',
  },
  ReleaseReplaced: {
    what: 'the release that was recorded is gone, and another one has its name: the new release was not changed',
    hint: 'run the hook again, which records the new release, or removes the entry if there is nothing to convert; then run the job again',
  },
  RotationAbandoned: {
    what: 'the release was deleted during a rotation, and its engine may still use the pending password',
    hint: 'if the engine still runs, give its owner the password that works (the pending or the previous one); then delete the pending Secret in the platform namespace, and run the job again',
  },
  NotWired: {
    what: 'spec.valuesFrom does not name the account Secrets, or the definition in the cluster declares no accounts',
    hint: `make sure that the definition declares the accounts, and ${HOW_TO_WIRE}; then run the job again`,
  },
} as const satisfies Readonly<Record<string, { readonly what: string; readonly hint: string }>>

export type CauseName = keyof typeof CAUSES

const JOB_CAUSES: ReadonlySet<CauseName> = new Set<CauseName>([
  'DefinitionMissing',
  'NotSwitched',
  'ChartUnchecked',
  'StillTenantReadable',
  'SuspendedElsewhere',
  'RotationFailed',
  'ReleaseReplaced',
  'RotationAbandoned',
  'NotWired',
])

/** Whether the cause comes from converting accounts, which the hook does and the job repeats. */
export const isHookCause = (cause: CauseName): boolean => !JOB_CAUSES.has(cause)

/** Something in a release that was not converted. */
export interface Skip {
  readonly cause: CauseName
  /** What was skipped and why, without the hint. Never contains a password or a stored value. */
  readonly message: string
}

export const hintOf = (cause: CauseName): string =>
  Object.hasOwn(CAUSES, cause)
    ? CAUSES[cause].hint
    : 'another version of mintonce recorded this: see its documentation'

export const NOT_ROTATED_HINT =
  'tenants could read it: change it in the engine and in the Secret manually, and mark it there (docs/platform/converting-applications.md)'

/** Builds a skip with the standard description of its cause. `about` names the subject, such as `user "web"`. */
export const skip = (cause: CauseName, about: string, why = ''): Skip => ({
  cause,
  message: `${about}: ${CAUSES[cause].what}${why === '' ? '' : ` (${why})`}`,
})

export const skipRelease = (cause: CauseName, name: string, why?: string): Skip =>
  skip(cause, `release ${quoteName(name)}`, why)

export const skipUser = (cause: CauseName, username: string, why?: string): Skip =>
  skip(cause, `user ${quoteName(username)}`, why)

export const quoteName = (name: string): string => JSON.stringify(name)

const MAX_QUOTED = 20

export const quoteAll = (names: readonly string[]): string => shortList(names.map(quoteName), MAX_QUOTED)
