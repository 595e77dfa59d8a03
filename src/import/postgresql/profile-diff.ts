/** Compares two profiles. A privilege that the new user gains counts as much as one that it loses. */
import type { Difference } from '../server.ts'
import { listOf } from '../wording.ts'
import type { Grant, Profile } from './profile.ts'

/** With `dropsAdminPowers`, the loss of what only an admin user can do is marked as intended. */
export function diffProfiles(old: Profile, next: Profile, dropsAdminPowers: boolean): readonly Difference[] {
  const differences = [
    ...diffRoles(old, next),
    ...diffTraits(old, next),
    ...diffSettings(old, next),
    ...diffGrants(old, next),
  ]
  return differences.map((each) => ({ ...each, isIntended: dropsAdminPowers && each.isIntended === true }))
}

function diffRoles(old: Profile, next: Profile): readonly Difference[] {
  const differences: Difference[] = []
  if (old.role !== next.role) {
    const text = `${next.username} acts as ${next.role}, and ${old.username} as ${old.role}`
    differences.push({ topic: 'identity', text, isIntended: true })
  }
  const [before, after] = [old, next].map(({ schemas }) => schemas.join(', ') || 'no schema')
  if (before !== after) {
    const text = `${next.username} looks for tables in ${after}, and ${old.username} in ${before}`
    differences.push({ topic: 'settings', text })
  }
  return differences
}

function diffTraits(old: Profile, next: Profile): readonly Difference[] {
  const onlyIn = (one: Profile, other: Profile) => {
    const texts = new Set(other.traits.map(({ text }) => text))
    return one.traits.filter(({ text }) => !texts.has(text))
  }
  return [
    ...onlyIn(old, next).map(({ topic, text, isAdminPower }) => ({
      topic,
      text: `only ${old.username} ${text}`,
      isIntended: isAdminPower,
    })),
    ...onlyIn(next, old).map(({ topic, text }) => ({ topic, text: `only ${next.username} ${text}` })),
  ]
}

/** A setting that one of the sessions cannot see is left out. */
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

/** An application alters and refreshes these, so it needs to own them. */
const MIGRATED_KINDS = ['table', 'materialized view', 'sequence']

/** An object that a migration has created or dropped between the two profiles is left out. */
function diffGrants(old: Profile, next: Profile): readonly Difference[] {
  const keyOf = ({ kind, id }: Grant) => `${kind}/${id}`
  const after = new Map(next.grants.map((grant) => [keyOf(grant), grant.privileges]))
  return old.grants.flatMap((grant) => {
    const { kind, name, isSystem, privileges } = grant
    const now = after.get(keyOf(grant)) ?? privileges
    const lost = privileges.filter((each) => !now.includes(each))
    const gained = now.filter((each) => !privileges.includes(each))
    const describe = (verb: string, some: readonly string[]) =>
      `${next.username} ${verb} ${listOf(some)} on the ${kind} ${name}`
    const isAdminPower = isSystem || (lost.join() === 'ownership' && !MIGRATED_KINDS.includes(kind))
    return [
      ...(lost.length > 0 ? [{ text: describe('lacks', lost), isIntended: isAdminPower }] : []),
      ...(gained.length > 0 ? [{ text: describe('gains', gained) }] : []),
    ].map((each) => ({ topic: 'privileges' as const, ...each }))
  })
}
