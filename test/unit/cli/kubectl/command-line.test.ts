import { describe, expect, test } from 'vitest'
import { type Issue, parsePluginArguments } from '../../../../cli/kubectl/command-line.ts'

const NAME = 'postgres-orders.web'

function issue(...args: readonly string[]): Issue {
  const command = parsePluginArguments('mint', args)
  if (command.is !== 'issue') throw new Error(`no call: ${JSON.stringify(command)}`)
  return command
}

const mistake = (verb: 'mint' | 'revoke', ...args: readonly string[]): string => {
  const command = parsePluginArguments(verb, args)
  return command.is === 'mistake' ? command.message : `none: ${command.is}`
}

const NOWHERE = { namespace: undefined, group: undefined, flags: [] }

test.each([
  ['--wait=true', { waitMs: 30_000 }],
  ['--wait --wait=false', { waitMs: undefined }],
  ['--force=true', { force: true }],
  ['--force --force=false', { force: false }],
  ['--force=false --force', { force: true }],
  [
    '--keep=false -- psql --force=true',
    { force: false, run: { keep: false, argv: ['psql', '--force=true'] } },
  ],
])('%s is read as kubectl reads it', (line, expected) => {
  expect(issue(NAME, ...line.split(' '))).toMatchObject(expected)
})

// github.com/spf13/pflag, "Command line flag syntax".
test.each([
  [['-n', 'acme', NAME]],
  [[NAME, '-n', 'acme']],
  [['-nacme', NAME]],
  [['-n=acme', NAME]],
  [['--namespace', 'acme', NAME]],
  [[NAME, '--namespace=acme']],
  [['-n', 'other', '-n', 'acme', NAME]],
  [['-n', 'acme', '--', NAME]],
])('the namespace is read from %j as kubectl reads it', (args) => {
  expect(issue(...args)).toMatchObject({ name: NAME, target: { ...NOWHERE, namespace: 'acme' } })
})

test('a TTL can have days', () => {
  expect(issue(NAME, '--ttl=3d12h').expirationSeconds).toBe(84 * 3600)
})

test('the words after "NAME --" are a command', () => {
  expect(issue(NAME, '--ttl=1h', '--', 'psql', '--help', '-n=1', '--', '5')).toMatchObject({
    expirationSeconds: 3600,
    waitMs: 30_000,
    run: { argv: ['psql', '--help', '-n=1', '--', '5'] },
  })
  expect(issue('--', NAME).run).toBeUndefined()
  expect(mistake('mint', NAME, '--')).toMatch(/no command follows/)
  expect(mistake('revoke', NAME, '--', 'psql')).toMatch(/runs no command/)
})

test('the flags of kubectl are passed on', () => {
  const cluster = ['--context=c', '--kubeconfig=/k', '--cluster=d', '--user=u']
  const flags = [
    ...cluster,
    '--as=jane',
    '--as-group=a',
    '--as-group=b,c',
    '--as-uid=7',
    '--as-user-extra=a=b',
  ]
  expect(issue(...flags, '--group=example.org', NAME).target).toEqual({
    group: 'example.org',
    flags,
    server: {},
  })
})

test.each(['', 'credential/', 'credentials.credentials.cozystack.io/'])('a name may follow %j', (prefix) => {
  expect(issue(`${prefix}a.b.c`, '--dry-run=none')).toMatchObject({ name: 'a.b.c', dryRun: false })
})

// k8s.io/client-go/tools/clientcmd/helpers.go, ParseTimeout; time.ParseDuration of Go.
test.each([
  ['0', undefined],
  ['0s', undefined],
  ['30', 30_000],
  ['1.5s', 1500],
  ['500ms', 500],
  ['1m30s', 90_000],
  ['2h', 7_200_000],
  ['9999h', 2 ** 31 - 1],
])('--request-timeout %s', (given, timeoutMs) => {
  expect(issue(NAME, '--request-timeout', given).timeoutMs).toBe(timeoutMs)
})

test.each([['--help'], ['-h'], ['nonsense --help']])(
  '%s shows the help regardless of other arguments',
  (args) => {
    expect(parsePluginArguments('mint', args.split(' '))).toEqual({ is: 'help' })
  },
)

describe('usage errors', () => {
  test('kubectl revoke requires a name', () => {
    expect(mistake('revoke')).toMatch(/credential is missing/)
  })

  test.each([
    ['two names', [NAME, 'x.y'], /"x\.y" is one too many/],
    ['a command without dashes', [NAME, 'psql'], /Put "--" before a command$/],
    [
      'a command without a name',
      ['--', 'psql', '-c', 'select 1'],
      /^a credential is missing: .* before "--"$/,
    ],
    ['an empty name', [''], /"" is not a valid name/],
    ['capitals', ['Orders.web'], /"Orders\.web" is not a valid name/],
    ['another path', ['../secrets.x'], /not a valid name/],
    ['another kind', ['secret/a.b'], /not a valid name/],
    ['an unknown flag', [NAME, '--all'], /Unknown option '--all'$/],
    ['a flag without its value', [NAME, '-n'], /^--namespace needs a value: --namespace=NAME$/],
    ['a flag before another', ['-n', '-o', 'json', NAME], /^--namespace needs a value: --namespace=NAME$/],
    ['a long one before another', ['--as', '--uid=u', NAME], /^--as needs a value: --as=USER$/],
    ['no output', [NAME, '-o'], /^--output needs a value: --output=json, --output=env, .* or --output=uri$/],
    ['no output before a flag', [NAME, '-o', '-n', 'a'], /^--output needs a value: --output=json, /],
    ['a bare dry run', [NAME, '--dry-run'], /^--dry-run needs a value: --dry-run=none or --dry-run=server$/],
    ['a bare dry run before a flag', [NAME, '--dry-run', '-n', 'a'], /or --dry-run=server$/],
    ['a bare dry run before the name', ['--dry-run', NAME], /--dry-run is none or server, not "postgres/],
    ['a value for a flag that has none', [NAME, '--version=1'], /'--version' does not take an argument$/],
    ['a blank user', [NAME, '--as', ' '], /^--as is empty$/],
    ['an invalid namespace', [NAME, '-n', 'a.b'], /"a\.b" is not a valid namespace/],
    ['an invalid group', [NAME, '--group', 'a/b'], /"a\/b" is not a valid API group/],
    ['an unknown output', [NAME, '-o', 'yaml'], /--output is json, env, password or uri, not "yaml"/],
    ['another dry run', [NAME, '--dry-run=client'], /--dry-run is none or server, not "client"/],
    ['nothing to print', [NAME, '--dry-run=server', '-o', 'password'], /dry run shows no password/],
    ['a template without a URI', [NAME, '--template', '{password}'], /--template requires -o uri/],
    ['a prefix without -o env', [NAME, '--prefix', 'X'], /--prefix requires -o env/],
    ['a prefix that would be a command', [NAME, '-o', 'env', '--prefix', 'X;rm '], /not a valid start/],
    ['a group without a user', [NAME, '--as-group', 'admins'], /--as-group requires --as/],
    ['a line break', [NAME, '--as', 'a\r\nX: y'], /--as has a control character/],
    ['no lifetime', [NAME, '--ttl=0'], /--ttl must be a duration of 10s or more/],
    ['a short lifetime', [NAME, '--ttl=9.9s'], /--ttl must be/],
    ['a lifetime in weeks', [NAME, '--ttl=1w'], /--ttl must be/],
    ['two places', [NAME, '--to-file=a', '--', 'psql'], /choose --to-file or a command/],
    ['output with a command', [NAME, '-o', 'env', '--', 'psql'], /leave out -o/],
    ['output with a Secret', [NAME, '-o', 'env', '--to-secret=a'], /leave out -o/],
    ['a tunnel alone', [NAME, '--forward=svc/a:1'], /--forward requires a command/],
    ['--keep alone', [NAME, '--keep'], /--keep requires a command/],
    ['a local port alone', [NAME, '--local-port=1'], /--local-port requires a command or --hold/],
    ['a local port of zero', [NAME, '--hold', '--local-port=0'], /--local-port must be a number from 1 to/],
    ['a local port above the range', [NAME, '--hold', '--local-port=65536'], /from 1 to 65535/],
    ['two local ports', [NAME, '--hold', '--local-port=1', '--forward=svc/a:2:3'], /leave out one of them/],
    ['--hold with a command', [NAME, '--hold', '--', 'psql'], /choose --hold or a command/],
    ['--hold with a file', [NAME, '--hold', '--to-file=a'], /choose --to-file or --hold/],
    ['--hold with a format', [NAME, '--hold', '-o', 'json'], /fixed format: leave out -o/],
    ['a tunnel without a port', [NAME, '--forward=svc/a', '--', 'psql'], /must be TYPE\/NAME:PORT/],
    ['a named local port', [NAME, '--forward=svc/a:sql:2', '--', 'psql'], /A local port, up to 65535/],
    ['a local port that is too high', [NAME, '--forward=svc/a:65536:2', '--', 'psql'], /up to 65535/],
    ['a bad prefix for a command', [NAME, '--prefix=A=', '--', 'psql'], /not a valid start/],
    ["an account's Secret", [NAME, '--to-secret=a.account'], /must never hold a password/],
    ['a path for a Secret', [NAME, '--to-secret=../a'], /not a valid name/],
    ['an invalid time', [NAME, '--request-timeout', 'soon'], /--request-timeout must be a duration/],
    ['a negative time', [NAME, '--request-timeout=-1s'], /--request-timeout must be a duration/],
  ])('%s', (_what, args, message) => {
    expect(mistake('mint', ...args)).toMatch(message)
  })

  // "$NAMESPACE" of a script that never set it.
  test.each(['namespace', 'resource-version', 'uid', 'as', 'context', 'kubeconfig', 'group'])(
    'an empty --%s',
    (flag) => {
      expect(mistake('mint', NAME, `--${flag}`, '')).toBe(`--${flag} is empty`)
    },
  )

  test.each([
    ['-o', 'password'],
    ['--template', '{password}'],
    ['--prefix', 'X'],
  ])('kubectl revoke rejects password output flags: %s %s', (...args) => {
    expect(mistake('revoke', NAME, ...args)).toMatch(/--output is json, not "password"|Unknown option/)
  })
})

test.each([
  ['svc/a:5432', 'svc/a', 0, '5432'],
  ['svc/a:15432:sql', 'svc/a', 15432, 'sql'],
  ['a-1::5432', 'a-1', 0, '5432'],
])('--forward %s', (text, resource, localPort, port) => {
  expect(parsePluginArguments('mint', [NAME, '--forward', text, '--', 'psql'])).toMatchObject({
    run: { forward: { resource, localPort, port } },
  })
})
