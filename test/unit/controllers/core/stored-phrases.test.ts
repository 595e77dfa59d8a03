import { expect, test } from 'vitest'
import * as phrases from '../../../../controllers/core/stored-phrases.ts'

const { omittedSkips, OMITTED_SKIPS, ...constants } = phrases

// Released versions have stored these words. If this test fails, restore the phrase.
test('the stored phrases keep their released wording', () => {
  expect(constants).toEqual({
    REMOVED_NAME: 'This AccountSet has removed a user of that name, but the name can log in again.',
    AT_OTHER_HOST:
      "This AccountSet used to manage a user of that name, and the name can log in at a host other than '%'.",
    UNTIL_FINISH: '# Until "import finish":',
  })
  expect(omittedSkips(12)).toBe(' (and 12 more)')
  expect(OMITTED_SKIPS.exec('no account Secret (and 12 more)')?.[1]).toBe('12')
})
