import { expect, test } from 'vitest'
import { parseCommandLine } from '../../src/cli/command-line.ts'

const parse = (line: string) => parseCommandLine(`deliver ${line}`.trim().split(' '))

test('by default it serves all namespaces through the APIService, and needs consent', () => {
  expect(parse('')).toMatchObject({
    namespaces: [],
    server: undefined,
    group: 'credentials.cozystack.io',
    consent: 'annotation',
  })
  expect(parse('-n a --namespace=b -n a --kubeconfig=file --once')).toMatchObject({
    namespaces: ['a', 'b'],
    cluster: { path: 'file' },
    timeoutMs: 600_000,
  })
  expect(parse('-n a --server https://x --token-file t')).toMatchObject({
    group: 'core.cozystack.io',
    consent: 'annotation',
  })
})

test.each([
  ['--namespace a,b', 'give --namespace once for each'],
  ['--namespace=', 'not a valid namespace'],
  ['--server https://x', '--server needs --token-file'],
  ['--server x --token-file t', 'must have the form'],
  ['--server https://me:secret@x --token-file t', 'must have the form'],
  ['--token-file t', 'need --server'],
  ['--consent rbac', 'exactly one --namespace'],
  ['--consent rbac -n a -n b', 'exactly one --namespace'],
  ['--consent none', 'annotation or rbac'],
  ['--timeout 1m', 'needs --once'],
  ['--once --port 1', 'neither --port'],
  ['--resync 0', 'from 1s to 24h'],
  ['--resync 999h', 'from 1s to 24h'],
  ['--port http', 'must be a number'],
  ['orders', 'unexpected argument "orders"'],
  ['--all', "Unknown option '--all'"],
])('%s is a mistake', (line, message) => {
  expect(parse(line)).toEqual({ is: 'mistake', message: expect.stringContaining(message) })
})
