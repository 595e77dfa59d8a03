import { describe, expect, test } from 'vitest'
import { parseCommandLine } from '../../../../cli/command-line.ts'

describe('the command line', () => {
  const parse = (line: string) => parseCommandLine(`rotate ${line}`.trim().split(' '))

  test.each([
    ['orders', { name: 'orders', namespace: undefined, isLeaked: false, timeoutMs: undefined }],
    ['orders --force', { force: true }],
    ['--wait orders -n shop', { namespace: 'shop', isLeaked: false, timeoutMs: 600_000 }],
    [
      'orders --leaked --timeout 1m --kubeconfig file',
      { isLeaked: true, timeoutMs: 60_000, cluster: { path: 'file' } },
    ],
  ])('%s', (line, command) => {
    expect(parse(line)).toMatchObject({ is: 'rotate', ...command })
  })

  test.each([
    ['', "missing required argument 'LOGIN'"],
    ['shop/orders', 'its namespace with -n'],
    ['orders more', 'too many arguments'],
    ['orders --timeout 1m', '--timeout needs --wait or --leaked'],
    ['orders --wait --timeout soon', 'Give a duration'],
    ['orders --leaked=false', '--leaked'],
  ])('"%s" is a usage error', (line, message) => {
    expect(parse(line)).toEqual({ is: 'mistake', message: expect.stringContaining(message) })
  })
})
