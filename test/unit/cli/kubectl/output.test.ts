import { execFileSync } from 'node:child_process'
import { expect, test } from 'vitest'
import { parsePluginArguments } from '../../../../cli/kubectl/command-line.ts'
import { renderText } from '../../../../cli/kubectl/output.ts'
import { visible } from '../../../../src/core/text.ts'

const ISSUED = {
  apiVersion: 'credentials.cozystack.io/v1alpha1',
  kind: 'CredentialRequest',
  metadata: { name: 'postgres-orders.web', namespace: 'tenant-acme' },
  status: { username: 'web', password: 'pw', issuedAt: 'now' },
}

/** Everything that somebody might have chosen for a username or a password. */
const AWKWARD = `'";$(id)\`\\ #&|<>*?[]{}~!%@:/\t\n--=é€😀`

/** The output for these flags, or the usage error. */
function output(flags: string, values: object = {}) {
  const command = parsePluginArguments('mint', ['web', ...flags.split(' ')])
  if (command.is === 'mistake') return command.message
  return command.is === 'issue' && command.render?.({ ...ISSUED, status: { ...ISSUED.status, ...values } })
}

test.each([
  ['-o=password', 'pw'],
  ['-ojson', JSON.stringify(ISSUED, undefined, 4)],
  ['--output env --prefix X', "XUSERNAME='web'\nXPASSWORD='pw'"],
  ['-o uri --template {username}:{password}/{password}', 'web:pw/pw'],
])('%s', (flags, expected) => {
  expect(output(flags)).toBe(expected)
})

test.each([
  ['mint', false, 'username: web\npassword: pw\nissuedAt: now'],
  ['mint', true, 'credential/a minted (server dry run)'],
  ['revoke', false, 'credential/a revoked at now'],
  ['revoke', true, 'credential/a revoked (server dry run)'],
])('prints the default output of %s (dry run: %s)', (verb, dryRun, expected) => {
  expect(renderText(ISSUED, verb, 'a', dryRun)).toBe(expected)
})

test('a shell reads back any value from -o env', () => {
  const script = output('-o env', { username: AWKWARD, password: `${AWKWARD}'` })
  const shown = execFileSync('sh', ['-c', `${script}\nprintf '%s\\0%s' "$DB_USERNAME" "$DB_PASSWORD"`])
  expect(shown.toString().split('\0')).toEqual([AWKWARD, `${AWKWARD}'`])
})

// The table of RFC 3986, section 2.1, and the reserved characters of section 2.2.
test.each([
  ['web', 'web'],
  ['-._~', '-._~'],
  [':/?#[]@', '%3A%2F%3F%23%5B%5D%40'],
  ["!$&'()*+,;=", '%21%24%26%27%28%29%2A%2B%2C%3B%3D'],
  ['100%', '100%25'],
  [' "<>\\^`{|}', '%20%22%3C%3E%5C%5E%60%7B%7C%7D'],
  ['\u0000\n', '%00%0A'],
  // RFC 3986, section 2.5.
  ['À', '%C3%80'],
  ['ア', '%E3%82%A2'],
  ['😀', '%F0%9F%98%80'],
  ['\ud83d', '%EF%BF%BD'],
  ['{password}', '%7Bpassword%7D'],
])('-o uri encodes %j as %s', (value, encoded) => {
  const values = { username: value, password: value }
  expect(output('-o uri --template {username}:{password}', values)).toBe(`${encoded}:${encoded}`)
})

test.each([
  ['{user}{password}', 'unknown placeholder {user}'],
  ['{Password}', 'unknown placeholder {Password}'],
  ['{}{password}', 'unknown placeholder {}'],
  ['{{password}}', 'unmatched brace'],
  ['{password', 'unmatched brace'],
  ['postgresql://h', 'it has no {password}'],
])('the template %s is rejected', (template, message) => {
  expect(output(`-o uri --template ${template}`)).toContain(message)
})

test('server messages cannot inject terminal escape sequences', () => {
  expect(visible('a\u001b[2Jb\u009bc\u007fd\u202ee\r\nf\tg')).toBe('a\ufffd[2Jb\ufffdc\ufffdd\ufffde f g')
  expect(visible('Jürgen 名前 😀')).toBe('Jürgen 名前 😀')
})
