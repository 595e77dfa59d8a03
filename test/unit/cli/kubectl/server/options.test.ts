import { expect, test } from 'vitest'
import { chooseServer, toServerFlags } from '../../../../../cli/kubectl/server/options.ts'

const ENV = { MINTONCE_SERVER: 'https://a', MINTONCE_TOKEN_FILE: '/a.token', MINTONCE_CA_FILE: '/a.crt' }

test('each flag overrides its variable', () => {
  expect(chooseServer({}, ENV)).toEqual({ url: 'https://a', tokenFile: '/a.token', caFile: '/a.crt' })
  const flags = { url: 'https://b', tokenFile: '/b.token', caFile: '/b.crt' }
  expect(chooseServer(flags, ENV)).toEqual(flags)
})

test('either flag for the token overrides both variables', () => {
  const env = { ...ENV, MINTONCE_TOKEN_COMMAND: 'from-variable' }
  const server = { url: 'https://a', caFile: '/a.crt' }
  expect(chooseServer({ tokenFile: '/b.token' }, env)).toEqual({ ...server, tokenFile: '/b.token' })
  expect(chooseServer({ tokenCommand: 'from-flag' }, env)).toEqual({
    ...server,
    tokenCommand: 'from-flag',
    isFromEnv: false,
  })
})

test.each([undefined, ''])('with the server %j, the other variables have no effect', (server) => {
  expect(chooseServer({}, { ...ENV, MINTONCE_SERVER: server })).toBeUndefined()
})

test.each([
  [{ tokenFile: '/token' }, {}, '--token-file and --ca-file need --server'],
  [{ url: 'https://a' }, {}, '--server needs --token-file or --token-command'],
  [{ url: 'https://a', tokenCommand: ' ' }, ENV, '--server needs --token-file or --token-command'],
  [{ tokenCommand: 'echo secret' }, {}, '--token-command needs --server'],
  [{ tokenFile: '/token', tokenCommand: 'echo secret' }, ENV, 'choose --token-file or --token-command'],
  [
    {},
    { ...ENV, MINTONCE_TOKEN_COMMAND: 'echo secret' },
    'MINTONCE_TOKEN_FILE and MINTONCE_TOKEN_COMMAND are both set: unset one of them',
  ],
  [
    {},
    { MINTONCE_SERVER: 'https://a' },
    '--server needs --token-file or --token-command. The server comes from MINTONCE_SERVER',
  ],
  [{ url: 'mintonce.example.org' }, ENV, '--server must have the form https://HOST[:PORT]'],
  [{ url: 'https://jane:hunter2@a' }, ENV, '--server must have the form https://HOST[:PORT]'],
  [
    { url: 'https://a/apis/core.cozystack.io/v1alpha1' },
    ENV,
    '--server must not include the path of the API: remove "/apis" and what follows it',
  ],
  [{ url: '' }, ENV, '--server must have the form https://HOST[:PORT]'],
])('%j with %j is a usage error', (flags, env, message) => {
  expect(chooseServer(flags, env)).toBe(message)
})

test('a printed command does not repeat the path of a pipe', () => {
  expect(toServerFlags({ url: 'https://a', tokenFile: '/dev/fd/63', caFile: '/my ca.crt' })).toEqual([
    '--server=https://a',
    '--token-file=TOKEN_FILE',
    "'--ca-file=/my ca.crt'",
  ])
})

test.each([
  [true, '--token-command="$MINTONCE_TOKEN_COMMAND"'],
  [false, '--token-command=TOKEN_COMMAND'],
])('a printed command does not repeat the token command (from the variable: %s)', (isFromEnv, flag) => {
  expect(
    toServerFlags({ url: 'https://a', tokenCommand: 'echo secret', isFromEnv, caFile: undefined }),
  ).toEqual(['--server=https://a', flag])
})
