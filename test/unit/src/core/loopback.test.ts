import { describe, expect, test } from 'vitest'
import { isHttpOnLoopback, isLocalhost, isLoopback } from '../../../../src/core/loopback.ts'

describe('isLoopback', () => {
  test.each(['localhost', 'LocalHost:5432', '127.0.0.1', '127.8.8.8:5432', '::1', '[::1]', '[::1]:5432'])(
    'accepts %s',
    (host) => {
      expect(isLoopback(host)).toBe(true)
    },
  )

  test.each([undefined, '', 'localhost.example', '127.0.0.1.example', '127.example', '0.0.0.0', '::1:5432'])(
    'rejects %j',
    (host) => {
      expect(isLoopback(host)).toBe(false)
    },
  )
})

test('isLocalhost rejects the other addresses of the loopback interface', () => {
  expect(['localhost', '127.0.0.1', '::1', '127.0.1.1'].map(isLocalhost)).toEqual([true, true, true, false])
})

describe('isHttpOnLoopback', () => {
  test.each(['http://localhost', 'http://127.0.0.1:8080/', 'http://[::1]:8080/prefix'])(
    'accepts %s',
    (url) => {
      expect(isHttpOnLoopback(url)).toBe(true)
    },
  )

  test.each([
    'https://localhost',
    'http://db.example/localhost',
    'http://localhost.example',
    'http://localhost:80@db.example',
    'http://LOCALHOST',
    'http://127.1',
    'http://::1',
  ])('rejects %s', (url) => {
    expect(isHttpOnLoopback(url)).toBe(false)
  })
})
