import { expect, test } from 'vitest'
import { NO_SELECTION, type Selection } from '../../../../../src/ui/accounts/select.ts'
import { parseSelection, withSelection } from '../../../../../src/ui/accounts/selection-url.ts'

test('a selection round-trips through the URL', () => {
  const selection: Selection = {
    search: 'jane &account=x',
    filters: ['overdue', 'old'],
    oldAfterDays: 0.5,
    sortBy: 'age',
    isDescending: true,
  }
  const url = withSelection('?namespace=db', selection)
  expect(url).toBe(
    '?namespace=db&search=jane+%26account%3Dx&filter=overdue&filter=old&days=0.5&sort=age&order=descending',
  )
  expect(parseSelection(url)).toEqual(selection)
})

test('the default selection adds nothing to the URL', () => {
  expect(withSelection('?namespace=db', NO_SELECTION)).toBe('?namespace=db')
})

test.each(['', '?filter=constructor&sort=constructor', '?days=-1', '?days=', '?days=Infinity', '?order=up'])(
  '%j is the default selection',
  (search) => {
    expect(parseSelection(search)).toEqual(NO_SELECTION)
  },
)
