/** `check` reads manifests before Flux, Helm, SOPS or kustomize has worked on them. */
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { isObject } from '../../../../src/core/json.ts'
import type { Anything } from '../../../support/kube.ts'
import { codeOf } from '../../../support/pages/code.ts'
import { readObjects } from '../../../support/pages/page.ts'
import { check, checkObjects } from '../../../support/processes/check.ts'
import { set } from '../doctor/cases.ts'

const variable = (name: string) => `$${`{${name}}`}`
const X = variable('X')
const ENCRYPTED = `ENC[AES256_GCM,data:${'d2Vi'.repeat(70)},iv:d2Vi,tag:d2Vi,type:str]`
const SYNTAXES = [
  X,
  `pooler:${variable('PORT:=5432')}`,
  '$DB_HOST',
  '$(HOST)',
  '{{ .Values.host }}',
  '<path:secret/db#host>',
  ENCRYPTED,
]
const PREFIX = 'credentials.cozystack.io/'

const readAll = async (...files: readonly string[]) =>
  (await Promise.all(files.map((file) => readObjects(`examples/${file}.yaml`)))).flat()
const WITH_SET = [parse(codeOf('#sets-example')), ...(await readAll('getting-started/shop'))]
const WITH_SECRETS = await readAll('logins/database', 'logins/shop')

/** Copies of two examples. Each has the optional fields that other objects are compared with. */
function copyExamples() {
  const withSet: Anything[] = structuredClone([...WITH_SET])
  const withSecrets: Anything[] = structuredClone([...WITH_SECRETS])
  const find = (objects: Anything[], kind: string) => objects.find((each) => each.kind === kind)
  const [accountSet, login, secret] = [
    find(withSet, 'AccountSet'),
    find(withSet, 'Login'),
    find(withSecrets, 'Secret'),
  ]
  const { server, accounts } = accountSet.spec
  set(server, {
    clientHost: 'pooler:6432',
    port: 5432,
    adminSecretKeys: { port: 'PORT' },
    replicas: ['a', 'b'],
  })
  set(server, { clientTLS: { mode: 'verify-full', caSecret: 'ca' } })
  set(accounts[0], { users: 2 })
  accounts.push({ name: 'jobs', users: 1, deliverTo: 'shop/jobs', dualPassword: false })
  set(login.spec, { restart: false, overlapSeconds: 60 })
  set(login.spec, { rotation: { schedule: '@daily', timeZone: 'UTC', suspend: false } })
  set(login.spec, {
    secret: {
      ...login.spec.secret,
      type: 'Opaque',
      labels: { app: 'shop' },
      data: { DSN: '{password}@{host}' },
    },
  })
  set(secret.metadata.annotations, { [`${PREFIX}key`]: 'password', [`${PREFIX}tls-mode`]: 'require' })
  const [role] = find(withSecrets, 'Cluster').spec.managed.roles.filter(
    (each: Anything) => each.passwordSecret,
  )
  return { withSet, withSecrets, accountSet, server, accounts, login, secret, role }
}
type Examples = ReturnType<typeof copyExamples>
type Row = [text: string, change: (examples: Examples) => unknown]

/** Returns the result for the example that has changed. */
function checkChanged(change: Row[1]) {
  const examples = copyExamples()
  const before = JSON.stringify(examples.withSet)
  change(examples)
  return checkObjects(JSON.stringify(examples.withSet) === before ? examples.withSecrets : examples.withSet)
}

/** The keys that lead to each text, number and flag. */
function listLeaves(value: unknown, path: readonly string[] = []): readonly (readonly string[])[] {
  if (!isObject(value) && !Array.isArray(value)) return [path]
  return Object.entries(value).flatMap(([key, part]) => listLeaves(part, [...path, key]))
}

describe.each(['accountSet', 'login', 'secret'] as const)('in the %s', (name) => {
  const { apiVersion: _, kind: __, ...fields } = copyExamples()[name]

  test.each(listLeaves(fields).map((path) => [path.join('.'), path] as const))(
    'a placeholder in %s gets a warning, and causes no errors',
    async (_name, path) => {
      for (const placeholder of SYNTAXES) {
        const { code, stdout, stderr } = await checkChanged((examples) => {
          const parent = path.slice(0, -1).reduce((part, key) => part[key], examples[name])
          parent[String(path.at(-1))] = placeholder
        })
        expect({ placeholder, code, stderr }).toEqual({ placeholder, code: 0, stderr: '' })
        expect(stdout).toMatch(new RegExp(`warning: \\S*${path.at(-1)}\\S* still has a placeholder`))
      }
    },
  )
})

test.each<Row>([
  [
    ': ok: postgresql',
    ({ accountSet, login }) => [accountSet, login].map((each) => set(each, { sops: { mac: ENCRYPTED } })),
  ],
  [
    'spec.server.host, spec.server.database still have placeholders',
    ({ server }) => [delete server.host, delete server.database, set(server, { host: X, database: X })],
  ],
  [`spec.secret.labels["${X}"] still has`, ({ login }) => set(login.spec.secret.labels, { [X]: 'a' })],
  ['spec.secret.labels still has', ({ login }) => set(login.spec.secret, { labels: X })],
  ['spec.accounts still has', ({ accountSet }) => set(accountSet.spec, { accounts: X })],
  [
    'privileges[0] still has',
    ({ accountSet }) =>
      set(accountSet, {
        spec: { server: { engine: 'mysql', adminSecret: 'a' }, accounts: [{ name: 'a', privileges: [X] }] },
      }),
  ],
  [
    'user unknown, format',
    ({ secret }) => set(secret, { stringData: undefined, data: { username: ENCRYPTED }, sops: {} }),
  ],
  [
    'tls-ca"] still has',
    ({ secret }) =>
      set(secret.metadata.annotations, { [`${PREFIX}tls-mode`]: 'verify-ca', [`${PREFIX}tls-ca`]: X }),
  ],
  ['of Cluster "orders" still has a placeholder', ({ role }) => set(role, { name: X })],
  [': ok: postgresql', ({ accountSet }) => set(accountSet, { $patch: 'replace' })],
  ['it is a patch', ({ accountSet }) => set(accountSet, { $patch: 'delete', spec: undefined })],
  [
    'it is a patch',
    ({ accountSet }) =>
      set(accountSet, { spec: { accounts: [{ $patch: 'replace' }, { name: 'a', role: 'b' }] } }),
  ],
  [
    'it is a patch',
    ({ accountSet }) => set(accountSet.spec, { '$setElementOrder/accounts': [{ name: 'web' }] }),
  ],
  [
    'it is a patch',
    ({ server }) => set(server, { $retainKeys: ['host'], '$deleteFromPrimitiveList/replicas': ['a'] }),
  ],
  ['it is a patch', ({ login }) => set(login, { spec: { $patch: 'merge', rotation: { timeZone: 'UTC' } } })],
  ['it is a patch', ({ secret }) => set(secret, { $patch: 'delete', stringData: undefined })],
])('passes and prints: %s', async (text, change) => {
  expect(await checkChanged(change)).toEqual({ code: 0, stdout: expect.stringContaining(text), stderr: '' })
})

test.each<Row>([
  ['spec.server.port: must be a whole number', ({ server }) => set(server, { host: X, port: '5432' })],
  ['spec.server.hots: unknown field', ({ server }) => set(server, { hots: X })],
  ['replicas[1]: is the same as', ({ server }) => set(server, { replicas: [X, X] })],
  ['maxTTL and deliverTo do not combine', ({ accounts }) => set(accounts[0], { maxTTL: X })],
  [
    'role is only for PostgreSQL',
    ({ server, accounts }) => [set(server, { engine: 'mysql' }), accounts.push({ name: 'a', role: X })],
  ],
  [
    'does not name this Login',
    ({ server, accounts }) => [set(server, { host: X }), set(accounts[0], { deliverTo: 'shop/blog' })],
  ],
  ['has two users: use', ({ login }) => set(login.spec.credentials, { names: ['orders.web', X] })],
  ['is not a time zone', ({ login }) => set(login.spec.rotation, { suspend: X, timeZone: 'Berlin' })],
  [
    'write a placeholder without "$"',
    ({ login }) => set(login.spec.secret.data, { A: `${variable('password')}@${X}` }),
  ],
  ['are the only placeholders', ({ login }) => set(login.spec.secret.data, { A: `{pasword}@${X}` })],
  [
    `${PREFIX}address`,
    ({ secret }) =>
      set(secret.metadata.annotations, { [`${PREFIX}address`]: 'postgresql://web:Pa$sword@db/app' }),
  ],
  ['remove the key password', ({ secret }) => set(secret.stringData, { password: X })],
  [
    'use the format scram-sha-256',
    ({ secret }) => [
      set(secret.metadata, { name: `${X}.account` }),
      set(secret.metadata.annotations, { [`${PREFIX}format`]: 'sha256' }),
    ],
  ],
  [
    'it needs the label',
    ({ secret }) => [
      set(secret.metadata, { labels: {} }),
      set(secret.metadata.annotations, { [`${PREFIX}format`]: X }),
    ],
  ],
  [
    'spec.server.port: must be a whole number',
    ({ server }) => set(server, { $patch: 'replace', port: '5432' }),
  ],
  [
    'role is only for PostgreSQL',
    ({ server, accounts }) => [
      set(server, { $patch: 'replace', engine: 'mysql' }),
      accounts.push({ name: 'a', role: 'b' }),
    ],
  ],
  ['spec.server: required', ({ accountSet }) => set(accountSet, { $patch: 'replace', spec: {} })],
])('still reports an error next to a placeholder or in a patch: %s', async (text, change) => {
  expect(await checkChanged(change)).toMatchObject({ code: 1, stderr: expect.stringContaining(text) })
})

test('stops checking a definition at a placeholder, but reports an earlier error', async () => {
  const definition = (credentials: string) => `kind: ApplicationDefinition
metadata: {name: a}
spec: {application: {kind: A}, credentials: {format: {name: "${X}"}${credentials}}}`
  expect(await check([definition('')])).toEqual({
    code: 0,
    stdout: expect.stringContaining('warning: spec.credentials.format.name still has a placeholder'),
    stderr: '',
  })
  expect(await check([definition(', acounts: []')])).toMatchObject({ code: 1 })
})
