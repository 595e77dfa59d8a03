import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { check } from '../../../support/processes/check.ts'

const GOOD = `kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: orders.web.account
  labels: {credentials.cozystack.io/account: "true", cnpg.io/reload: "true"}
  annotations: {credentials.cozystack.io/format: scram-sha-256}
stringData: {username: web}
`
const ORDINARY = 'kind: Secret\nmetadata: {name: tls}\nstringData: {password: hunter2}\n'
const WITH_PASSWORD = GOOD.replace('web}', 'web, password: hunter2}')
const SOPS = '"ENC[AES256_GCM,data:d2Vi,iv:d2Vi,tag:d2Vi,type:str]"'
const UNWATCHED = GOOD.replace(', cnpg.io/reload: "true"', '')

test.each([
  [
    0,
    /^0: Secret "orders.web.account": ok: credential orders.web, user "web", format scram-sha-256, key password$/,
    `${GOOD}---\n${ORDINARY}`,
  ],
  [0, /ok:/, WITH_PASSWORD.replace('  name:', '  uid: a\n  name:')],
  [0, /warning: if CloudNativePG reads/, UNWATCHED],
  [0, /warning: if mariadb-operator reads/, UNWATCHED.replace('scram-sha-256', 'mysql-native')],
  [0, /warning: Traefik/, UNWATCHED.replace('scram-sha-256', 'bcrypt')],
  [1, /ends with .account\n.*needs the label.*\n.*format must be.*\n.*needs the key username/, ORDINARY],
  [1, /account"\] must be a string: quote it/, GOOD.replace('"true"', 'true')],
  [1, /remove the key password/, WITH_PASSWORD],
  [1, /use the format scram-sha-256/, GOOD.replace('scram-sha-256', 'sha256')],
  [1, /reserved by PostgreSQL/, GOOD.replace('web}', 'pg_web}')],
  [1, /not base64: use stringData/, GOOD.replace('stringData', 'data')],
  [0, /user "web"/, GOOD.replace('stringData: {username: web', 'data: {username: d2Vi')],
  [0, /warning: by default, CloudNativePG manages/, GOOD.replace('web}', 'app}')],
  [1, /remove the empty "data:" line/, `${GOOD}data:`],
  [0, /ok:/, `${GOOD}data: {}`],
  [0, /ok:/, GOOD.replace('stringData: {username: web}', 'stringData:\ndata: {username: d2Vi}')],
  [1, /remove the key password and the "data:" line/, `${GOOD}data: {password: }`],
  [1, /discard the minted password: remove the key password$/m, `${GOOD}data: {password: d2Vi, host: d2Vi}`],
  [0, /warning: stringData.username still has a placeholder/, GOOD.replace('web}', `${SOPS}}`)],
  [1, /remove the key password/, `${GOOD}data: {password: ${SOPS}}`],
  [2, /0: is encrypted by SOPS/, `kind: ${SOPS}`],
  [
    0,
    /^0: Secret[^\n]*: ok: [^\n]*$/,
    GOOD.replace('256}', '256, credentials.cozystack.io/tls-mode: require}'),
  ],
  [
    0,
    /warning: .* has the option password/,
    GOOD.replace('256}', '256, credentials.cozystack.io/address: "mysql://db?password=hunter2"}'),
  ],
  [1, /tls-ca is ignored/, GOOD.replace('256}', '256, credentials.cozystack.io/tls-ca: hunter2}')],
  [1, /nameSuffix/, GOOD.replace('web.account', 'web.account-prod')],
  [1, /immutable/, `${GOOD}immutable: true`],
])('check of a Secret exits with %i and prints %s', async (code, says, text) => {
  const { stdout, stderr, ...result } = await check([text])
  expect(result.code).toBe(code)
  expect(stdout + stderr).toMatch(says)
  expect(stdout + stderr).not.toContain('hunter2')
})

const POSTGRES = readFileSync('examples/any-cluster/postgres.yaml', 'utf8')
const MARIADB = readFileSync('examples/any-cluster/mariadb.yaml', 'utf8')
const ROLE = `apiVersion: postgresql.cnpg.io/v1
kind: DatabaseRole
metadata:
  name: role
spec: {name: web, login: true, passwordSecret: {name: orders.web.account}}
`
const inNamespace = (name: string, text: string) =>
  text.replace('metadata:', `metadata:\n  namespace: ${name}`)

test.each([
  ['the examples', POSTGRES, MARIADB],
  ['a role without a namespace', inNamespace('a', GOOD), ROLE],
  ['one Secret in each namespace', inNamespace('a', GOOD), inNamespace('b', GOOD), inNamespace('b', ROLE)],
  [
    'a role that reads an older Secret',
    GOOD,
    ORDINARY.replace('tls', 'orders.web'),
    ROLE.replace('.account', ''),
  ],
  ['a role that is dropped', GOOD, ROLE.replace('web,', 'old, ensure: absent,')],
  ['a User with spec.name', MARIADB.replace('name: web\nspec:', 'name: other\nspec:\n  name: web')],
])('a Secret agrees with its operator: %s', async (_, ...files) => {
  expect(await check(files)).toMatchObject({ code: 0, stderr: '' })
})

test.each([
  ['Cluster "orders" is for the user "api"', POSTGRES.replace('- name: web', '- name: api')],
  ['DatabaseRole "role" is for the user "Web"', GOOD, ROLE.replace('web,', 'Web,')],
  ['User "api" is for the user "api"', MARIADB.replace(' name: web', ' name: api')],
  ['must name "orders.web.account"', GOOD, ROLE.replace('.account', '')],
  ['in another namespace', inNamespace('a', GOOD), inNamespace('b', ROLE)],
  ['use the format scram-sha-256', UNWATCHED.replace('scram-sha-256', 'sha256'), ROLE],
  ['use the format mysql-native', MARIADB.replace('mysql-native', 'plaintext')],
  ['use passwordHashSecretKeyRef', MARIADB.replace('passwordHash', 'password')],
  ['must have the key password', MARIADB.replace('key: password', 'key: hash')],
])('a Secret disagrees with its operator: %s', async (message, ...files) => {
  expect(await check(files)).toEqual({ code: 1, stdout: '', stderr: expect.stringContaining(message) })
})

test('operator objects alone leave nothing to check', async () => {
  expect(await check([ROLE])).toMatchObject({
    code: 2,
    stderr: '0: holds no AccountSet, Login, Secret, ApplicationDefinition or CredentialTemplate',
  })
})
