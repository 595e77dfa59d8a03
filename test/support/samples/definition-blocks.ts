import { isObject, type Json } from '../../../src/core/json.ts'
import { servedWebhooks, wrongWebhooks } from './definition-blocks-webhook.ts'

/** What the API server makes of a block: `schema` and `rule` (CEL) refuse it, `blind` lets it pass. */
type Guard = 'schema' | 'rule' | 'blind'

/** The field that the parser names, what the API server does, and changes that make a valid block wrong there. */
export type Mistakes = readonly [field: string, guard: Guard, ...changes: unknown[]]

export const postgres = {
  format: { kind: 'BuiltIn', name: 'scram-sha-256' },
  secretLabels: { 'cnpg.io/reload': 'true' },
  accounts: [
    { kind: 'ValuesMap', path: 'users' },
    { kind: 'Static', name: 'postgres', owner: 'platform' },
  ],
} as const satisfies Json

const source = (kind: string) => (fields: object) => ({
  accounts: [postgres.accounts[0], { kind, ...fields }],
})
const fixed = (fields: object) => source('Static')({ name: 'app', ...fields })
const [map, list, cel] = [source('ValuesMap'), source('ValuesList'), source('Expression')]
const label = (key: string, value: unknown) => ({ secretLabels: { [key]: value } })
const legacy = (field: string, ...values: unknown[]) => values.map((each) => ({ legacy: { [field]: each } }))

export const served: readonly (readonly [string, Json])[] = [
  ...servedWebhooks,
  ['PostgreSQL', postgres],
  ['only the required fields', { format: { name: 'mysql-native' }, accounts: postgres.accounts }],
  ['an empty label', { ...postgres, ...label('k8s.mariadb.com/watch', '') }],
  ['values for the chart', { ...postgres, format: { name: 'sha256' }, valuesPath: '_accounts' }],
  ['a chart that names its Secrets', { ...postgres, chartNamesSecrets: true }],
  ['a conditional account', { ...postgres, ...fixed({ owner: 'tenant', when: 'auth.enabled' }) }],
  ['a legacy Secret per user', { ...postgres, legacy: { secretName: '{release}-user-{user}' } }],
  ['a legacy Secret', { ...postgres, legacy: { secretName: '{release}-auth', key: 'password' } }],
  ['a list of users', { ...postgres, ...list({ path: 'accounts', nameField: 'name' }) }],
  ['a list of names', { ...postgres, ...list({ path: 'auth.readers', owner: 'platform' }) }],
  ['an expression', { ...postgres, ...cel({ expression: "spec.accounts.map(a, {'name': a.name})" }) }],
]

const FORBIDDEN_LABELS = [
  'a.io/',
  'internal.cozystack.io/tenantresource',
  'apps.cozystack.io/user-secret',
  'credentials.cozystack.io/account',
  'helm.toolkit.fluxcd.io/name',
  'app.kubernetes.io/instance',
  'k8s.io/x',
]

const mistakes: readonly Mistakes[] = [
  ...wrongWebhooks,
  ['', 'schema', []],
  ['.acounts', 'blind', { acounts: [] }],
  // Quoted, so that it cannot add lines to the output.
  ['["a\\nb"]', 'blind', { 'a\nb': 1 }],
  ['.status', 'rule', { status: {} }],
  ['.format', 'schema', { format: undefined }, { format: 'sha256' }],
  ['.format.name', 'schema', { format: {} }],
  ['.format.name', 'blind', ...['md5', 'SHA256', 'constructor'].map((name) => ({ format: { name } }))],
  ['.format.kind', 'schema', { format: { kind: 'Script', name: 'sha256' } }],
  ['.format.rounds', 'blind', { format: { name: 'sha256', rounds: 5000 } }],
  ['.secretLabels', 'schema', { secretLabels: [] }],
  ['.secretLabels["a"]', 'schema', label('a', true), label('a', 'on off'), label('a', 'a'.repeat(64))],
  ...FORBIDDEN_LABELS.map((key): Mistakes => [`.secretLabels["${key}"]`, 'blind', label(key, 'true')]),
  ['.valuesPath', 'schema', ...['a', '', '_a.', '_a[0]', '_a\n', 5].map((valuesPath) => ({ valuesPath }))],
  ['.valuesPath', 'rule', { format: { name: 'redis-acl' }, valuesPath: '_accounts' }],
  ['.valuesPath', 'rule', { format: { name: 'htpasswd-sha1' }, valuesPath: '_accounts' }],
  ['.valuesPath', 'rule', { format: { name: 'plaintext' }, valuesPath: '_accounts' }],
  ['.chartNamesSecrets', 'schema', { chartNamesSecrets: 'true' }],
  ['.accounts', 'schema', { accounts: undefined }, { accounts: [] }, { accounts: {} }],
  ['.accounts[0]', 'schema', { accounts: ['app'] }],
  ['.accounts[1].kind', 'schema', fixed({ kind: undefined }), fixed({ kind: 'static' })],
  ['.accounts[1].onwer', 'blind', fixed({ onwer: 'platform' })],
  ['.accounts[1].owner', 'schema', fixed({ owner: 'Platform' }), map({ path: 'users', owner: 'us' })],
  ['.accounts[1].owner', 'rule', cel({ expression: "['app']", owner: 'platform' })],
  ['.accounts[1].name', 'rule', fixed({ name: undefined })],
  ['.accounts[1].name', 'schema', ...['', 'a'.repeat(64), 7].map((name) => fixed({ name }))],
  ['.accounts[1].name', 'blind', fixed({ name: 'a\nb' })],
  ['.accounts[1].when', 'schema', fixed({ when: 'a == b' }), fixed({ when: true })],
  ['.accounts[1].when', 'rule', map({ path: 'users', when: 'enabled' })],
  ['.accounts[1].path', 'rule', fixed({ path: 'users' }), map({}), list({ nameField: 'name' })],
  ['.accounts[1].path', 'schema', map({ path: 'users[0]' })],
  ['.accounts[1].nameField', 'schema', ...['', 7].map((nameField) => list({ path: 'users', nameField }))],
  ['.accounts[1].nameField', 'rule', map({ path: 'users', nameField: 'name' })],
  ['.accounts[1].expression', 'rule', cel({})],
  [
    '.accounts[1].expression',
    'schema',
    ...['', [], '1'.repeat(4097)].map((each) => cel({ expression: each })),
  ],
  ['.legacy', 'schema', { legacy: 'old' }],
  ['.legacy.user', 'blind', ...legacy('user', 'root')],
  [
    '.legacy.secretName',
    'blind',
    ...legacy('secretName', '{name}-auth', '{user}-{user}', `{release}-${'x'.repeat(190)}`),
  ],
  ['.legacy.secretName', 'schema', ...legacy('secretName', 'Auth', '', '../{release}', 7)],
  ['.legacy.key', 'schema', ...legacy('key', '', 'a/b', 'k'.repeat(254), ['a'])],
]

export const wrong = mistakes.flatMap(([field, guard, ...changes]) =>
  changes.map((change, index) => {
    const block: unknown = isObject(change) ? { ...postgres, ...change } : change
    return { why: `is wrong at ${field || 'its root'} (${guard} ${index + 1})`, block, field, guard }
  }),
)
