import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { checkFiles } from '../../../../cli/check/check.ts'
import { sampled } from '../../../sizes.ts'
import { codeOf } from '../../../support/pages/code.ts'
import { check } from '../../../support/processes/check.ts'
import { malformed } from '../../malformed.ts'

const NAME = 'db.web.account'
const REF = `{name: ${NAME}, key: password}`

const secret = (format: string, label = 'app', username = 'web') => `kind: Secret
type: kubernetes.io/basic-auth
metadata:
  name: ${NAME}
  labels: {credentials.cozystack.io/account: "true", ${label}: "true"}
  annotations: {credentials.cozystack.io/format: ${format}}
stringData: {username: ${username}}`
const htpasswd = (format = 'bcrypt', key = 'auth') =>
  secret(
    `${format}, credentials.cozystack.io/htpasswd-key: ${key}, credentials.cozystack.io/username: web`,
  ).replace(/^(type|stringData).*/gm, '')
const postgres = (username: string) => secret('scram-sha-256', 'cnpg.io/reload', username)
const PG = postgres('web')
const MARIA = secret('mysql-native', 'k8s.mariadb.com/watch')
const PLAIN = secret('plaintext')

const inGroup =
  (apiVersion: string) =>
  (kind: string, spec: string, name = 'db') =>
    `{apiVersion: ${apiVersion}, kind: ${kind}, metadata: {name: ${name}}, spec: {${spec}}}`
const cnpg = inGroup('postgresql.cnpg.io/v1')
const maria = inGroup('k8s.mariadb.com/v1alpha1')
const cluster = (spec: string) => cnpg('Cluster', spec)
const roles = (settings = 'login: true') =>
  `managed: {roles: [{name: web, passwordSecret: ${REF}, ${settings}}]}`
const mongo = (more: string) =>
  inGroup('psmdb.percona.com/v1')(
    'PerconaServerMongoDB',
    `users: [{name: web, passwordSecretRef: {name: ${NAME}}, ${more}}]`,
  )
const clickhouse = (setting: string) =>
  inGroup('clickhouse.altinity.com/v1')('ClickHouseInstallation', `configuration: {users: {web/${setting}}}`)
const middleware = (field = 'basicAuth') =>
  inGroup('traefik.io/v1alpha1')('Middleware', `${field}: {secret: ${NAME}}`)
const ingress = (type = 'basic') => `apiVersion: networking.k8s.io/v1
kind: Ingress
metadata:
  annotations: {nginx.ingress.kubernetes.io/auth-secret: a/${NAME}, nginx.ingress.kubernetes.io/auth-type: ${type}}`
const deployment = (pod: string) => inGroup('apps/v1')('Deployment', `template: {spec: {${pod}}}`)
const external = (spec: string, name = NAME) =>
  inGroup('external-secrets.io/v1')('ExternalSecret', spec, name)
const sealed = (spec: string) => inGroup('bitnami.com/v1alpha1')('SealedSecret', spec, NAME)
const withKey = (format: string, key: string, label?: string) =>
  secret(`${format}, credentials.cozystack.io/key: ${key}`, label)
const TOPOLOGY = 'rabbitmq.com/topology-operator'
const RABBIT = withKey('rabbitmq-sha512', 'passwordHash', TOPOLOGY)
const RABBIT_PLAIN = secret('plaintext', TOPOLOGY)
const RABBIT_USER = inGroup('rabbitmq.com/v1beta1')('User', `importCredentialsSecret: {name: ${NAME}}`)
const FROM = `valueFrom: {secretKeyRef: ${REF}}`
const ENV = `containers: [{env: [{name: PASSWORD, ${FROM}}]}]`
const VOLUME = `volumes: [{name: v, secret: {secretName: ${NAME}}}]`

const sqlRole = (more: string, group = 'postgresql.sql', kind = 'Role') =>
  inGroup(`${group}.crossplane.io/v1alpha1`)(kind, `forProvider: {passwordSecretRef: ${REF}}, ${more}`, 'web')
const COPY = 'writeConnectionSecretToRef: {name: copy}'
const PERCONA_PG = inGroup('pgv2.percona.com/v2')(
  'PerconaPGCluster',
  `users: [{name: web, secretName: ${NAME}}]`,
)
const UNKNOWN_USER = inGroup('opensearch.opster.io/v1')('OpensearchUser', `passwordFrom: ${REF}`)
const KAFKA_USER = inGroup('kafka.strimzi.io/v1')(
  'KafkaUser',
  `authentication: {type: scram-sha-512, password: {${FROM}}}`,
  'web',
)
const securityPolicy = (spec: string) => inGroup('gateway.envoyproxy.io/v1alpha1')('SecurityPolicy', spec)
const ENVOY_USERS = securityPolicy(`basicAuth: {users: {name: ${NAME}}}`)
const ENVOY_KEYS = securityPolicy(`apiKeyAuth: {credentialRefs: [{name: ${NAME}}]}`)
const opaque = (format: string, key: string) => htpasswd(format, key).replace('htpasswd-key', 'key')

const FINE = [
  ['provider-sql', secret('scram-sha-256'), sqlRole(COPY)],
  ['provider-sql for MySQL', PLAIN, sqlRole(COPY, 'mysql.sql.m', 'User')],
  ["Percona's PostgreSQL", withKey('scram-sha-256', 'verifier'), PERCONA_PG],
  ['initdb.secret', postgres('app'), cluster(`bootstrap: {initdb: {secret: ${REF}}}`)],
  [
    'an owner that is a role',
    PG,
    cluster(`${roles()}, bootstrap: {initdb: {database: web, secret: ${REF}}}`),
  ],
  ['superuserSecret', postgres('postgres'), cluster(`superuserSecret: ${REF}, enableSuperuserAccess: true`)],
  ['a replica', PG, cluster(`${roles('')}, replica: {enabled: true}`)],
  ["another project's Cluster", PG, inGroup('cluster.x-k8s.io/v1')('Cluster', roles(''))],
  ["a MariaDB's first user", MARIA, maria('MariaDB', `username: web, passwordHashSecretKeyRef: ${REF}`)],
  ['Percona', PLAIN, mongo('roles: [{name: read}]')],
  ...['rabbitmq', 'mongodb', 'kafka', 'qdrant', 'outline', 'envoy-gateway'].map((name) => [
    `the example ${name}`,
    readFileSync(`examples/any-cluster/${name}.yaml`, 'utf8'),
  ]),
  ['a KafkaUser', PLAIN, KAFKA_USER],
  ['Envoy Gateway with an API key', opaque('plaintext', 'web'), ENVOY_KEYS],
  [
    'Envoy Gateway with a template',
    opaque('htpasswd-sha1, credentials.cozystack.io/template: "web:{value}"', '.htpasswd'),
    ENVOY_USERS,
  ],
  ['RabbitMQ with plaintext', RABBIT_PLAIN, RABBIT_USER],
  ['Traefik with {SHA}', htpasswd('htpasswd-sha1'), middleware(), ingress()],
  ['Traefik with plaintext', PLAIN, middleware()],
  ['an htpasswd file', htpasswd(), middleware(), ingress(), deployment(VOLUME)],
  ['a client of plaintext', PLAIN, deployment(ENV)],
  ['a client of the username', PG, deployment(ENV.replace('key: password', 'key: username'))],
  ['a client of a login Secret', PG, deployment(ENV.replace('.account', '')), external('', 'db.web')],
  ['a pod that expects a hash', PG, deployment(ENV.replace('PASSWORD', 'PASSWORD_HASH'))],
]
const WARNINGS = [
  [
    `the value "": set the label ${TOPOLOGY}: "true"`,
    RABBIT.replace(`${TOPOLOGY}: "true"`, `${TOPOLOGY}: ""`),
    RABBIT_USER,
  ],
  ['the value "yes"', RABBIT.replace(`${TOPOLOGY}: "true"`, `${TOPOLOGY}: "yes"`)],
  [
    'not checked against OpensearchUser "db" (opensearch.opster.io/v1), whose kind mintonce does not know',
    PLAIN,
    UNKNOWN_USER,
  ],
  [
    'ignores all password changes while it is paused',
    PLAIN,
    KAFKA_USER.replace('name: web', '$&, annotations: {strimzi.io/pause-reconciliation: "true"}'),
  ],
  ['of KafkaUser "web" is for this user, but does not name', PLAIN, KAFKA_USER.replace(FROM, '')],
  ['change it in Grafana, as examples/any-cluster/README.md shows', codeOf('#recipes-grafana-account')],
  ['change it in Harbor, as examples/any-cluster/README.md shows', codeOf('#recipes-harbor-account')],
  ['not checked against Cluster "db" (cnpg.io/v1)', PG, inGroup('cnpg.io/v1')('Cluster', roles())],
  [`only with the label ${TOPOLOGY}`, withKey('rabbitmq-sha512', 'passwordHash')],
  ['takes a hash under the key password for the password itself', secret('rabbitmq-sha512', TOPOLOGY)],
  [
    "Harbor's administrator, it is read at the first start only",
    withKey('plaintext', 'HARBOR_ADMIN_PASSWORD'),
  ],
  ['minting or revoking later has no effect', withKey('plaintext', 'GF_SECURITY_ADMIN_PASSWORD')],
  ['change it in Grafana', withKey('plaintext', 'admin-password')],
  ['does not name this Secret', PG, cluster(roles().replace('passwordSecret', 'passwordSecretRef'))],
  ['which the Secret lacks: minting writes auth', htpasswd(), deployment(ENV)],
  [
    'two Secrets that set this password, so "db-app"',
    PG,
    cluster(`${roles()}, bootstrap: {initdb: {owner: web}}`),
  ],
  ['declares too', PG, cluster(roles()), cnpg('DatabaseRole', 'name: web, cluster: {name: db}')],
  ['validUntil has passed', PG, cluster(roles('login: true, validUntil: 2001-01-01T00:00:00Z'))],
  ['ensure: absent', PG, cluster(roles('ensure: absent'))],
  ['only with the label cnpg.io/reload', PLAIN, cluster(roles())],
  ['is not watched', PLAIN, maria('MariaDB', `rootPasswordSecretKeyRef: ${REF}`)],
  [
    'its operator uses',
    secret('mysql-native', 'app', 'root'),
    maria('User', `passwordHashSecretKeyRef: ${REF}`, 'root'),
  ],
  ["if Altinity's operator", secret('sha256')],
  ['only when a pod starts', secret('sha256'), clickhouse(`password_sha256_hex: {${FROM}}`)],
  [
    'the password "default"',
    secret('sha256'),
    clickhouse(`k8s_secret_password_sha256_hex: a/${NAME}/password`),
  ],
  ['only a server can use', secret('redis-acl'), deployment(ENV)],
  ['envFrom of Deployment', PG, deployment(`initContainers: [{envFrom: [{secretRef: ${REF}}]}]`)],
  ['subPath', htpasswd(), deployment(`${VOLUME}, containers: [{volumeMounts: [{name: v, subPath: auth}]}]`)],
  [
    'start before the first mint',
    htpasswd().replace('htpasswd-key', 'template: "user {value}", credentials.cozystack.io/key'),
    deployment(VOLUME),
  ],
  ['templte" is ignored', secret('plaintext, credentials.cozystack.io/templte: a')],
  ['never sets the key auth', htpasswd(), external('target: {creationPolicy: Merge}')],
  [
    'never sets the key password',
    sealed('template: {metadata: {annotations: {sealedsecrets.bitnami.com/patch: "true"}}}'),
  ],
]
const ERRORS = [
  ['set writeConnectionSecretToRef to another Secret', PG, sqlRole('')],
  ['is read only once', PLAIN, sqlRole(COPY.replace('copy', NAME), 'mysql.sql', 'User')],
  ['use the format plaintext', MARIA, sqlRole(COPY, 'mysql.sql', 'User')],
  ['set the annotation credentials.cozystack.io/key: verifier', PG, PERCONA_PG],
  ['use the format scram-sha-256, and the annotation', PLAIN, PERCONA_PG],
  ['kind: must be Secret', PG.replace('kind: Secret', 'kind: secret')],
  ['kind: must be Secret', PG, PLAIN.replace('kind: Secret', 'kind: Secrets')],
  ['kind: must be Cluster', PG, cnpg('cluster', roles())],
  ['kind: must be Login', PG, inGroup('delivery.credentials.cozystack.io/v1alpha1')('login', '')],
  ['apiVersion: must be v1', `apiVersion: core/v1\n${PG}`],
  ['credentials.cozystack.io/key: passwordHash', secret('rabbitmq-sha512', TOPOLOGY), RABBIT_USER],
  ['use the format rabbitmq-sha512', withKey('rabbitmq-sha256', 'passwordHash', TOPOLOGY)],
  ['plaintext only from the key password', withKey('plaintext', 'passwordHash', TOPOLOGY), RABBIT_USER],
  [
    'ignores all password changes',
    RABBIT_PLAIN.replace('{username', '{passwordHash: "", username'),
    RABBIT_USER,
  ],
  [
    'needs the key username',
    RABBIT.replace(/^(type|stringData).*/gm, '').replace(
      'passwordHash',
      '$&, credentials.cozystack.io/username: web',
    ),
    RABBIT_USER,
  ],
  ['set login: true', PG, cluster(roles(''))],
  ['disablePassword', PG, cluster(roles('login: true, disablePassword: true'))],
  ['is for the user "app"', PG, cluster(`bootstrap: {initdb: {secret: ${REF}}}`)],
  ['enableSuperuserAccess', postgres('postgres'), cluster(`superuserSecret: ${REF}`)],
  ['password.secret of', PG, cnpg('DatabaseRole', `name: api, password: {mode: secret, secret: ${NAME}}`)],
  ['namePrefix', PG.replace(NAME, `dev-${NAME}`), cluster(roles())],
  ['a hash cannot log in, so a client needs a Login', PG, deployment(ENV)],
  [
    'env PASSWORD of CronJob',
    PG,
    inGroup('batch/v1')('CronJob', `jobTemplate: {spec: {template: {spec: {${ENV}}}}}`),
  ],
  [
    'volume v of',
    PG,
    deployment(
      `volumes: [{name: v, projected: {sources: [{secret: {name: ${NAME}, items: [{key: password}]}}]}}]`,
    ),
  ],
  ['externalClusters.password', PG, cluster(`externalClusters: [{password: ${REF}}]`)],
  ['authQuerySecret', PG, cnpg('Pooler', `pgbouncer: {authQuerySecret: ${REF}}`)],
  ['Connection "db" reads the stored hash', MARIA, maria('Connection', `passwordSecretKeyRef: ${REF}`)],
  ['takes the stored hash for the password', MARIA, maria('MariaDB', `rootPasswordSecretKeyRef: ${REF}`)],
  ['auth.adminPassword', MARIA, maria('MaxScale', `auth: {adminPasswordSecretKeyRef: ${REF}}`)],
  ['use the format plaintext', secret('sha256'), mongo('roles: [{name: read}]')],
  ['without roles', PLAIN, mongo('')],
  ['use password_sha256_hex', secret('sha256'), clickhouse(`password: {${FROM}}`)],
  ['KafkaUser "web" must have the key password', PLAIN, KAFKA_USER.replace('key: password', 'key: username')],
  ['KafkaUser "web" cannot take the format sha256', secret('sha256'), KAFKA_USER],
  ['is for the user "api"', PLAIN, KAFKA_USER.replace('name: web', 'name: api')],
  ['set authentication.type: scram-sha-512', PLAIN, KAFKA_USER.replace('scram-sha-512', 'tls')],
  ['use the format htpasswd-sha1', htpasswd('bcrypt', '.htpasswd'), ENVOY_USERS],
  ['htpasswd-key: .htpasswd', htpasswd('htpasswd-sha1'), ENVOY_USERS],
  ['reads an htpasswd file', opaque('htpasswd-sha1', '.htpasswd'), ENVOY_USERS],
  ['as an API key, even after revocation: remove the key "username"', PLAIN, ENVOY_KEYS],
  ['credentialRefs of SecurityPolicy "db" cannot take the format', opaque('sha256', 'web'), ENVOY_KEYS],
  ['use the format bcrypt', htpasswd('sha512-crypt'), middleware()],
  ['use the type Opaque', secret('bcrypt'), middleware()],
  ['exactly one key', `${htpasswd()}stringData: {realm: a}`, middleware()],
  ['use basicAuth', htpasswd(), middleware('digestAuth')],
  ['htpasswd-key: auth', htpasswd('bcrypt', 'users'), ingress()],
  ['auth-type: basic', htpasswd(), ingress('digest')],
  ['ExternalSecret "a": it would own', PG, external(`target: {name: ${NAME}}`, 'a')],
  ['remove the key password', external('target: {creationPolicy: Merge}, data: [{secretKey: password}]')],
  [`SealedSecret "${NAME}": it would own`, sealed('')],
  [
    'SopsSecret "db": it would own',
    inGroup('isindir.github.com/v1alpha3')('SopsSecret', `secretTemplates: [{name: ${NAME}}]`),
  ],
]

test.each(FINE)('accepts %s', async (_, ...files) => {
  expect(await check(files)).toEqual({ code: 0, stdout: expect.stringMatching(/^.*: ok: .*$/), stderr: '' })
})

test('RBAC, and a kind that names another Secret, leave a plain "ok"', async () => {
  const rbac = inGroup('rbac.authorization.k8s.io/v1')('ClusterRole', `resourceNames: [${NAME}]`)
  const { stdout } = await check([[PLAIN, rbac, UNKNOWN_USER.replace(NAME, `other.${NAME}`)].join('\n---\n')])
  expect(stdout).toMatch(/^.*: ok: .*, key password$/)
})

test('rejects an alias that makes a cycle', async () => {
  expect(await check([`${PLAIN}\n---\n&self {kind: Loop, again: *self}`])).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('inside the value that it refers to'),
  })
})

test.each(WARNINGS)('warns: %s', async (words, ...files) => {
  expect(await check(files)).toEqual({ code: 0, stdout: expect.stringContaining(words), stderr: '' })
})

test.each(ERRORS)('rejects: %s', async (words, ...files) => {
  expect(await check(files)).toMatchObject({ code: 1, stderr: expect.stringContaining(words) })
})

test.each([...WARNINGS, ...ERRORS])('survives malformed manifests: %s', async (_, ...files) => {
  const lines: string[] = []
  const print = (line: string) => lines.push(line)
  for (const documents of sampled(malformed(files.map((file) => parse(file)))))
    await checkFiles({
      files: ['-'],
      release: undefined,
      hosts: [],
      readDocuments: async () => documents,
      print,
      printError: print,
    })
  expect(lines.join('\n')).not.toMatch(/undefined|\[object/)
})
