/** Compares two profiles. A privilege that the new user gains counts as much as one that it loses. */
import type { Difference } from '../server.ts'
import { listOf } from '../wording.ts'
import type { AdminPower } from './admin-powers.ts'
import type { Grant, Profile } from './profile.ts'

export interface ProfileDifference extends Difference {
  /**
   * The admin power that this difference stands for. Only set if an application that stops using an admin user is meant
   * to lose it.
   */
  readonly power?: AdminPower | undefined
}

export const diffProfiles = (old: Profile, next: Profile): readonly ProfileDifference[] => [
  ...diffRoles(old, next),
  ...diffTraits(old, next),
  ...diffSettings(old, next),
  ...diffGrants(old, next),
  ...findUsernameReaders(old, next),
]

function diffRoles(old: Profile, next: Profile): readonly ProfileDifference[] {
  const differences: ProfileDifference[] = []
  if (old.role !== next.role) {
    const text = `${next.username} acts as ${next.role}, and ${old.username} as ${old.role}`
    differences.push({ topic: 'identity', text, power: { kind: 'identity', subject: next.role } })
  }
  const [before, after] = [old, next].map(({ schemas }) => schemas.join(', ') || 'no schema')
  if (before !== after) {
    const text = `${next.username} looks for tables in ${after}, and ${old.username} in ${before}`
    differences.push({ topic: 'settings', text })
  }
  return differences
}

const findUsernameReaders = (old: Profile, next: Profile): readonly Difference[] =>
  next.usernameReaders
    .filter(({ reads }) => reads === 'session_user' || old.role !== next.role)
    .map(({ name, reads }) => ({ topic: 'identity', text: `${name} depends on ${reads}, which changes` }))

function diffTraits(old: Profile, next: Profile): readonly ProfileDifference[] {
  function onlyIn(one: Profile, other: Profile) {
    const texts = new Set(other.traits.map(({ text }) => text))
    // To act as a role includes being its member.
    const isImplied = (power: string | null, subject: string) => power === 'roles' && subject === other.role
    return one.traits.filter(({ text, power, subject }) => !texts.has(text) && !isImplied(power, subject))
  }
  return [
    ...onlyIn(old, next).map(({ topic, text, power, subject }) => ({
      topic,
      text: `only ${old.username} ${text}`,
      power: power === null ? undefined : { kind: power, subject },
    })),
    ...onlyIn(next, old).map(({ topic, text }) => ({ topic, text: `only ${next.username} ${text}` })),
  ]
}

/** Returns the settings whose values differ. A setting that one of the sessions cannot see is left out. */
function diffSettings(old: Profile, next: Profile): readonly Difference[] {
  return [...old.settings].flatMap(([name, before]) => {
    const after = next.settings.get(name)
    if (after === undefined || after === before) return []
    const describe = (value: string | null) => (value === null ? 'the default' : JSON.stringify(value))
    const text = name.includes('.')
      ? `the setting ${name} differs between ${old.username} and ${next.username}`
      : `the setting ${name} is ${describe(after)} for ${next.username}, and ${describe(before)} for ${old.username}`
    return { topic: 'settings' as const, text }
  })
}

/** The kinds of object that an application alters and refreshes, and therefore needs to own. */
const MIGRATED_KINDS = ['table', 'materialized view', 'sequence']

/** Classifies the lost privileges as an admin power. Undefined if an application can be expected to need them. */
function toAdminPower(
  { kind, name, extension, isSystem }: Grant,
  lost: readonly string[],
): AdminPower | undefined {
  if (extension !== null) return { kind: 'extensions', subject: extension }
  if (isSystem && kind === 'function') return { kind: 'server functions', subject: name }
  const isOnlyOwnership = lost.join() === 'ownership'
  if (isSystem && !isOnlyOwnership) return { kind: 'views', subject: name }
  const isNeeded = !isOnlyOwnership || (MIGRATED_KINDS.includes(kind) && !isSystem)
  return isNeeded ? undefined : { kind: 'ownership', subject: `the ${kind} ${name}` }
}

/**
 * Returns the privileges that the new user lacks or gains on each object. An object that a migration has created or
 * dropped between the two profiles is left out.
 */
function diffGrants(old: Profile, next: Profile): readonly ProfileDifference[] {
  const keyOf = ({ kind, id }: Grant) => `${kind}/${id}`
  const after = new Map(next.grants.map((grant) => [keyOf(grant), grant.privileges]))
  return old.grants.flatMap((grant) => {
    const { kind, name, privileges } = grant
    const now = after.get(keyOf(grant)) ?? privileges
    const lost = privileges.filter((each) => !now.includes(each))
    const gained = now.filter((each) => !privileges.includes(each))
    const describe = (verb: string, some: readonly string[]) =>
      `${next.username} ${verb} ${listOf(some)} on the ${kind} ${name}`
    return [
      ...(lost.length > 0 ? [{ text: describe('lacks', lost), power: toAdminPower(grant, lost) }] : []),
      ...(gained.length > 0 ? [{ text: describe('gains', gained) }] : []),
    ].map((each) => ({ topic: 'privileges' as const, ...each }))
  })
}
