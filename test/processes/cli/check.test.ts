import { expect, test } from 'vitest'
import { stringify } from 'yaml'
import { check } from '../../support/processes/check.ts'
import { runInShell } from '../../support/processes/cli.ts'
import { definitionWith } from '../../support/samples/definition.ts'
import { postgres } from '../../support/samples/definition-blocks.ts'

const kind = 'ApplicationDefinition'
const definition = (...args: Parameters<typeof definitionWith>) =>
  stringify({ kind, ...definitionWith(...args) })
const withSource = (source: object) => definition({ ...postgres, accounts: [...postgres.accounts, source] })
const [POSTGRES, WITHOUT_BLOCK] = [definition(postgres), definition(undefined)]

const labels = {
  'apps.cozystack.io/application.group': 'apps.cozystack.io',
  'apps.cozystack.io/application.kind': 'Postgres',
  'apps.cozystack.io/application.name': 'db',
}
const release = (users: object, more: object = {}) =>
  stringify({ kind: 'HelmRelease', metadata: { name: 'db', labels }, spec: { values: { users }, ...more } })

test('summarises definitions in YAML and JSON, alone or in a list', async () => {
  const other = definitionWith({ ...postgres, valuesPath: '_a' }, { name: 'b', kind: 'B' })
  const list = JSON.stringify({ kind: 'List', items: [{ kind, ...other }, { kind: 'Secret' }] })
  const { code, stdout } = await check([WITHOUT_BLOCK, list])
  expect(code).toBe(0)
  expect(stdout.split('\n')).toEqual([
    '0: ApplicationDefinition "postgres": Postgres has no spec.credentials, and is not served',
    '1: ApplicationDefinition "b": ok: B, format scram-sha-256, accounts from ValuesMap, Static, values at _a',
  ])
})

test.each([
  [1, '"postgres": spec.credentials.acounts: unknown field', definition({ ...postgres, acounts: [] })],
  [1, 'spec.secrets: selects account Secrets', definition(postgres, { secrets: { include: [{}] } })],
  [
    1,
    'not among the hosts',
    withSource({ kind: 'Webhook', webhook: { clientConfig: { url: 'https://a' } } }),
  ],
  [1, 'expression: unknown name "x"', withSource({ kind: 'Expression', expression: 'x' })],
  [1, 'several ApplicationDefinitions define the kind Postgres', `${POSTGRES}---\n${POSTGRES}`],
  [1, 'spec.credentials: is empty', `${WITHOUT_BLOCK}  credentials:\n`],
  [1, 'did you mean credentials?', `${WITHOUT_BLOCK}  credential: {}\n`],
  [1, 'must be a string', POSTGRES.replace('"true"', 'yes')],
  [2, 'is not valid YAML: line 1', 'a: b: c'],
  [2, 'line 2, column 1: this key appears twice', 'kind: A\nkind: B\n'],
  [2, 'holds no AccountSet, Login, Secret, ApplicationDefinition or CredentialTemplate', 'kind: Pod\n'],
  [2, 'is empty, or has only comments', ''],
  [2, 'is empty, or has only comments', '# nothing was rendered\n---\n'],
])('exits with %d and prints: %s', async (code, message, text) => {
  expect(await check([text])).toEqual({ code, stdout: '', stderr: expect.stringContaining(message) })
})

test('a definition that contradicts its schema, or has no name, is reported', async () => {
  const properties = {
    users: { type: 'object', additionalProperties: { required: ['maxUserConnections', 'password'] } },
    list: { type: 'array', items: { properties: { name: {} } } },
    open: { properties: { other: {} }, 'x-kubernetes-preserve-unknown-fields': true },
  }
  const fine = { kind: 'ValuesMap', path: 'open.users' }
  const wrong: [source: object, says: string, parts?: object][] = [
    [{ kind: 'ValuesMap', path: 'users' }, 'accounts[1].path: openAPISchema requires a password'],
    [{ kind: 'ValuesMap', path: 'user' }, 'no field "user", only "users"'],
    [{ kind: 'ValuesMap', path: 'spec.users' }, 'write users', { openAPISchema: '{}' }],
    [{ kind: 'ValuesMap', path: 'list' }, 'openAPISchema says "array"'],
    [{ kind: 'ValuesList', path: 'list', nameField: 'id' }, 'nameField: openAPISchema has no field "id"'],
    [{ kind: 'Static', name: 'web', when: 'auth' }, 'when: openAPISchema has no field "auth"'],
    [fine, 'openAPISchema: must be', { openAPISchema: '{' }],
    [fine, 'metadata.name: required', { name: '' }],
  ]
  const openAPISchema = JSON.stringify({ properties })
  const documents = wrong.map(([source, , parts], index) =>
    definition({ ...postgres, accounts: [fine, source] }, { kind: `Kind${index}`, openAPISchema, ...parts }),
  )
  const { code, stderr } = await check(documents)
  expect(stderr.trim().split('\n')).toEqual(wrong.map(([, says]) => expect.stringContaining(says)))
  expect(code).toBe(1)
})

test('shows the accounts of a release, and what it cannot know', async () => {
  const webhook = withSource({ kind: 'Webhook', webhook: { clientConfig: { url: 'https://a.svc' } } })
  const valuesFrom = [{ kind: 'Secret', name: 'more' }]
  const { code, stdout } = await check([webhook], release({ 'App.User': {}, gone: null }, { valuesFrom }))
  expect(code).toBe(0)
  expect(stdout.split('\n').slice(1)).toEqual([
    'CREDENTIAL    USERNAME   OWNER',
    'db.app-user   App.User   tenant',
    '-             postgres   platform',
    'values that it takes from references (Secret/more) are not read',
    expect.stringContaining('this check does not call webhooks'),
    expect.stringContaining('warning: spec.values.users["gone"]: is null'),
  ])
})

test.each([
  ['"a-b" and "a.b" map to one account name', release({ 'a.b': {}, 'a-b': {} })],
  ['spec.values.users["odd"]: must be a map', release({ odd: 7 })],
  ['"postgres" is reserved for a platform account', release({ postgres: {} })],
  ['"cnpg_web" is reserved by CloudNativePG', release({ cnpg_web: {} })],
  ['spec.releaseName', release({ web: {} }, { releaseName: 'custom' })],
  ['lacks the application labels', 'kind: HelmRelease'],
  ['no definition of its kind Redis was given', release({}).replace('Postgres', 'Redis')],
])('reports a problem of a release: %s', async (message, text) => {
  expect(await check([POSTGRES], text)).toMatchObject({ code: 1, stderr: expect.stringContaining(message) })
})

test('warns about a release whose name does not end with that of its application', async () => {
  expect(await check([POSTGRES], release({ web: {} }).replace(' name: db', ' name: renamed'))).toMatchObject({
    code: 0,
    stdout: expect.stringContaining('warning: metadata.name: must end with'),
  })
})

test.each([
  ['-', 0, '-: ApplicationDefinition "postgres": ok'],
  ['- missing.yaml', 2, 'missing.yaml: cannot be read (ENOENT)'],
])('mintonce check %s exits with %d', async (files, code, message) => {
  const ended = await runInShell(`echo '${POSTGRES}' | '${process.execPath}' cli/cli.ts check ${files}`)
  expect([ended.code, ended.stdout + ended.stderr]).toEqual([code, expect.stringContaining(message)])
})
