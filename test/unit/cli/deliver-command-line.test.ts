import { expect, test } from 'vitest'
import { parseCommandLine } from '../../../cli/command-line.ts'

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

test('an explicit --resync disables the skipping of idle Logins, even with the default interval', () => {
  expect(parse('')).toMatchObject({ resyncMs: 600_000, skipsIdleLogins: true })
  expect(parse('--resync 10m')).toMatchObject({ resyncMs: 600_000, skipsIdleLogins: false })
})

test.each([
  '--server https://me:secret@x --token-file t',
  '--token=secret',
  '-psecret',
  "--token=it's-secret",
])('%s is not quoted', (line) => {
  expect(parse(line)).toEqual({ is: 'mistake', message: expect.not.stringContaining('secret') })
})

test.each([
  ['--namespace a,b', 'Give one name'],
  ['--namespace=', 'Give one name'],
  ['--server https://x', '--server needs --token-file'],
  ['--server x --token-file t', 'must have the form'],
  ['--server https://me:secret@x --token-file t', 'must have the form'],
  ['--token-file t', 'need --server'],
  ['--consent rbac', 'exactly one --namespace'],
  ['--consent rbac -n a -n b', 'exactly one --namespace'],
  ['--consent none', 'annotation, rbac'],
  ['--timeout 1m', 'needs --once'],
  ['--once --port 1', "cannot be used with option '--port"],
  ['--resync 0', 'from 1s to 24h'],
  ['--resync 999h', 'from 1s to 24h'],
  ['--port http', 'from 0 to 65535'],
  ['orders', 'too many arguments'],
  ['--all', "unknown option '--all'"],
])('%s is a usage error', (line, message) => {
  expect(parse(line)).toEqual({ is: 'mistake', message: expect.stringContaining(message) })
})

test('operator takes the same flags for its cluster, and checks every 30 seconds', () => {
  expect(parseCommandLine(['operator'])).toMatchObject({ is: 'operator', namespaces: [], resyncMs: 30_000 })
  const flags = 'operator -n a -n b -n a --kubeconfig file --resync 5s --port 0'
  expect(parseCommandLine(flags.split(' '))).toMatchObject({
    namespaces: ['a', 'b'],
    cluster: { path: 'file' },
    resyncMs: 5000,
    port: 0,
  })
})
