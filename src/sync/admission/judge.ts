import {
  adoptedSecret,
  declaredByIn,
  type Holder,
  hasOwner,
  isAdopted,
  reassignedSeed,
  releaseUidIn,
  undeclaredSince,
  usernameIn,
} from '../../credentials/account-secret.ts'
import type { Application } from '../../credentials/application.ts'
import { mayBeKnown } from '../../credentials/record.ts'
import type { NamedAccount } from '../../credentials/release-accounts.ts'
import type { CredentialRules } from '../../definitions/rules.ts'
import type { HelmRelease, StoredSecret } from '../../k8s/objects.ts'
import { isAbandonedSeed } from '../abandoned.ts'

/** A release whose account Secrets are created during admission. */
export interface Seeding {
  readonly release: HelmRelease
  readonly application: Application
  readonly rules: CredentialRules
  /** Seeds of a release that is not stored yet get no owner, or the garbage collector would delete them. */
  readonly isStored: boolean
}

type Judgement =
  | { readonly do: 'nothing' }
  | { readonly do: 'create' }
  /** Reuse the seed of a failed create, with its value. */
  | { readonly do: 'take'; readonly secret: StoredSecret }
  /** It belongs to this release: complete its owner and annotations. */
  | { readonly do: 'adopt'; readonly secret: StoredSecret }
  /** Another Secret has the name. `why` says what to do. */
  | { readonly do: 'refuse'; readonly why: string }

/** Decides what to do for one account. Never deletes or replaces a Secret. */
export function judge(holder: Holder, { username }: NamedAccount, seeding: Seeding): Judgement {
  if (holder.is === 'absent') return { do: 'create' }
  const { secret } = holder
  const refuse = (why: string): Judgement => ({
    do: 'refuse',
    why: `Secret ${JSON.stringify(secret.metadata.name)} has the name needed for user ${JSON.stringify(username)}: ${why}`,
  })
  if (holder.is === 'foreign') {
    return refuse(
      `${holder.why}; it is left alone: ${holder.advice ?? 'delete it or rename the user, then try again'}`,
    )
  }
  if (secret.metadata.deletionTimestamp !== undefined) {
    return refuse('it is being deleted: try again when it is gone')
  }
  if (holder.is === 'ours') return judgeOurs(secret, seeding)
  const { release, isStored, rules } = seeding
  if (isAbandonedSeed(holder, { ...seeding, username })) {
    return {
      do: 'take',
      secret: isStored
        ? adoptedSecret(secret, release, rules.declaredBy)
        : reassignedSeed(secret, release.metadata.uid),
    }
  }
  return refuse(whyLeftover(holder, username))
}

function judgeOurs(secret: StoredSecret, { release, isStored, rules: { declaredBy } }: Seeding): Judgement {
  const isSettled =
    isAdopted(secret, release.metadata.uid) &&
    undeclaredSince(secret) === undefined &&
    declaredByIn(secret) === declaredBy
  return isStored && !isSettled
    ? { do: 'adopt', secret: adoptedSecret(secret, release, declaredBy) }
    : { do: 'nothing' }
}

function whyLeftover({ secret, record }: Extract<Holder, { is: 'leftover' }>, username: string): string {
  const other = usernameIn(secret)
  if (other !== undefined && other !== username) {
    return `it belongs to user ${JSON.stringify(other)}: delete it when that user is gone, or rename one of them`
  }
  const what = 'it belongs to an earlier application of this name'
  if (mayBeKnown(record.origin)) {
    return `${what}, and somebody may know its password: delete it, or transfer it with \`mintonce adopt\`, then try again`
  }
  if (hasOwner(secret)) return `${what}: wait until it has been collected, or delete it, then try again`
  // The garbage collector ignores a Secret without an owner. A sweep deletes it after the grace period.
  return releaseUidIn(secret) === undefined
    ? `${what}: delete it, then try again`
    : `${what}, and nothing owns it: delete it, or wait until a sweep deletes it after the grace period, then try again`
}
