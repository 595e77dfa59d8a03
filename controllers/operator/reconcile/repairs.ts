/** Reports repairs in the operator's log and in Events. `repair-log.ts` counts them for the status. */

import { tidy } from '../../../src/core/text.ts'
import type { AccountSet, Drift } from '../../../src/k8s/crds/account-set.ts'
import type { Repair } from '../../databases/database.ts'
import { announce, MAX_EVENTS } from './report.ts'
import type { OperatorServices } from './services.ts'

const isAboutPrivileges = ({ change }: Repair): boolean => change === 'Privileges' || change === 'Role'

/**
 * Merges the writes for each user into at most two repairs: one of the user itself, and one of its privileges. A repair
 * can take several writes, and the first one shows what was wrong.
 */
export function mergeWrites(writes: readonly Repair[]): readonly Repair[] {
  return [...Map.groupBy(writes, ({ username }) => username).values()].flatMap((ofUser) => {
    const ofLogin = ofUser.find((write) => !isAboutPrivileges(write))
    // Granting privileges to a recreated user is part of the same repair.
    const ofPrivileges = ofLogin?.change === 'Dropped' ? undefined : ofUser.find(isAboutPrivileges)
    return [ofLogin, ofPrivileges].filter((repair) => repair !== undefined)
  })
}

const DESCRIPTIONS: Readonly<Record<Drift, string>> = {
  Dropped: 'was dropped or renamed. The operator has created it again.',
  Unlocked: 'could log in although it has no live password. The operator has locked it.',
  Locked: 'was locked although its password is valid. The operator has unlocked it.',
  Password: 'had a password that differs from its Secret. The operator has applied the Secret again.',
  Expiry: 'had a different password expiry. The operator has restored it.',
  Privileges: 'had different privileges or role memberships. The operator has restored them.',
  Role: 'acted as a different role. The operator has restored that setting.',
  Session: 'had a session although its password was revoked. The operator has terminated it.',
  Marker: 'had a missing or outdated ownership marker. The operator has written it again.',
  Renamed: 'was renamed and kept a password that is now revoked. The operator has locked it.',
}

const ADVICE =
  'Unless you have restored the database, find out what changed the user. See docs/reference/database-users.md#repairs.'

/**
 * Logs every repair, and creates Events for the first `MAX_EVENTS` and one for the rest. `causes` maps the name of a
 * user without an entry to the reason why it must stay locked.
 */
export async function reportRepairs(
  services: OperatorServices,
  set: AccountSet,
  repairs: readonly Repair[],
  causes?: ReadonlyMap<string, string>,
): Promise<void> {
  const accountSet = `${set.metadata.namespace}/${set.metadata.name}`
  for (const repair of repairs) services.log('warn', 'user_repaired', { accountSet, ...repair })

  const warn = (reason: string, note: string) =>
    announce(services, set, { reason, note: tidy(note), isWarning: true })
  for (const { username, change } of repairs.slice(0, MAX_EVENTS)) {
    const user = `The user ${JSON.stringify(username)}`
    const cause = causes?.get(username)
    const isLockedAgain = cause !== undefined && change !== 'Session'
    if (isLockedAgain)
      await warn(
        'UserLockedAgain',
        `${user} had a password again, although ${cause}. It is locked now. ${ADVICE}`,
      )
    else await warn('UserRepaired', `${user} ${DESCRIPTIONS[change]} ${ADVICE}`)
  }
  const rest = repairs.slice(MAX_EVENTS).map(({ username }) => JSON.stringify(username))
  if (rest.length > 0)
    await warn(
      'UserRepaired',
      `The operator has made ${rest.length} more repairs, which its log lists: ${rest.join(', ')}.`,
    )
}
