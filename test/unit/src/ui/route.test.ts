import { expect, test } from 'vitest'
import { formatRoute, isValidRoute, parseRoute, routeToLogin } from '../../../../src/ui/route.ts'

test.each([
  ['?namespace=', { section: 'accounts', namespace: '' }],
  ['?namespace=db', { section: 'accounts', namespace: 'db' }],
  ['?namespace=db&account=orders.jane', { section: 'accounts', namespace: 'db', name: 'orders.jane' }],
  ['?namespace=&list=logins', { section: 'logins', namespace: '' }],
  ['?namespace=shop&login=cart', { section: 'logins', namespace: 'shop', name: 'cart' }],
  ['?namespace=db&list=account-sets', { section: 'account-sets', namespace: 'db' }],
  ['?namespace=db&accountSet=orders', { section: 'account-sets', namespace: 'db', name: 'orders' }],
] as const)('%s is a valid route and round-trips', (search, route) => {
  expect(parseRoute(search, 'first')).toEqual(route)
  expect(isValidRoute(route)).toBe(true)
  expect(formatRoute(route)).toBe(search)
})

test.each(['', '?list=secrets', '?list=constructor'])(
  '%j opens the accounts of the first namespace',
  (search) => {
    expect(parseRoute(search, 'first')).toEqual({ section: 'accounts', namespace: 'first' })
  },
)

test.each([
  '?namespace=..',
  '?namespace=db%2Fsecrets',
  '?namespace=db&account=..',
  '?namespace=db&account=web%2Fmint',
  '?namespace=db&account=web%3Fwatch',
  '?namespace=db&account=web%0A',
  '?namespace=db&account=',
  '?account=orders.jane',
])('%s is not valid', (search) => {
  expect(isValidRoute(parseRoute(search))).toBe(false)
})

test("an account's Login has a route", () => {
  expect(formatRoute(routeToLogin('shop/cart'))).toBe('?namespace=shop&login=cart')
})
