import { expect, test } from 'vitest'
import * as phrases from '../../../src/core/recognized-phrases.ts'

const { omittedSkips, OMITTED_SKIPS, ...constants } = phrases

// Other versions of mintonce write and look for these words. If this test fails, restore the phrase.
test('the recognized phrases keep their released wording', () => {
  expect(constants).toEqual({
    REVOKE_EVERYONE: 'kubectl revoke --everyone',
    ONLY_OWN_PASSWORD: 'this revokes only your own password',
    SLOTS_NOT_REVOKED: 'parallel passwords in this team were not revoked',
    UNTIL_ROTATION: 'until you run: mintonce rotate',
    UNKNOWN_SESSIONS: 'The sessions on a replica are unknown.',
    UNLISTED_REPLICAS: 'Revoking a password does not terminate sessions on the others.',
    STAYS_LOCKED: 'The user stays locked',
    OTHER_PASSWORD_FAILS: "The user's other password does not work either",
    UNEQUAL_USERS: 'are unequal, so the application can fail, now or after a rotation',
    REMOVED_NAME: 'This AccountSet has removed a user of that name, but the name can log in again.',
    AT_OTHER_HOST:
      "This AccountSet used to manage a user of that name, and the name can log in at a host other than '%'.",
    LOCKED_OUT:
      'That password no longer works, so they cannot log in until they are replaced. If that stalls, the Degraded condition gives the cause and the fix',
    UNTIL_FINISH: '# Until "import finish":',
  })
  expect(omittedSkips(12)).toBe(' (and 12 more)')
  expect(OMITTED_SKIPS.exec('no account Secret (and 12 more)')?.[1]).toBe('12')
})
