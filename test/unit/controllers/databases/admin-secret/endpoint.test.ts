import { expect, test } from 'vitest'
import { readEndpoint, toAddress } from '../../../../../controllers/databases/admin-secret/endpoint.ts'
import { EndpointError } from '../../../../../controllers/databases/admin-secret/endpoint-error.ts'
import { secretWith } from '../../../../support/in-memory/operator-world.ts'
import type { Anything } from '../../../../support/kube.ts'

type Values = Readonly<Record<string, string>>

const CREDENTIALS = { username: 'admin', password: 'hunter2' }
const PG = { ...CREDENTIALS, host: 'pg.test' }
const setOf = (server: object): Anything => ({
  metadata: { namespace: 'db', name: 'orders' },
  spec: { server: { engine: 'postgresql', adminSecret: 'admin', ...server } },
})
const read = (values: Values, server = {}, ca?: Values) =>
  readEndpoint(setOf(server), secretWith('admin', values), ca && secretWith('ca', ca))

test.each<[string, Values, object, object]>([
  [
    "CloudNativePG's superuser",
    {
      ...CREDENTIALS,
      host: 'orders-rw',
      port: '5432',
      dbname: '*',
      uri: 'postgresql://admin:hunter2@orders-rw.db:5432/*',
    },
    {},
    {
      ...CREDENTIALS,
      host: 'orders-rw.db.svc',
      port: 5432,
      database: undefined,
      tls: { mode: 'verify-full' },
    },
  ],
  [
    "a superuser's two keys",
    { password: 'current', 'postgres-password': 'old' },
    { adminUser: 'postgres', host: 'pg.test' },
    { password: 'old', otherPasswords: ['current'] },
  ],
  [
    'Crossplane',
    { ...CREDENTIALS, endpoint: 'rds.test', port: '3307' },
    { engine: 'mysql' },
    { host: 'rds.test', port: 3307 },
  ],
  [
    'an endpoint with a port',
    { ...CREDENTIALS, endpoint: 'rds.test:3307\n', database: 'app' },
    {},
    { host: 'rds.test', port: 3307, database: 'app' },
  ],
  [
    'AWS Secrets Manager',
    { ...PG, engine: 'postgres', dbname: 'app', port: '5433' },
    {},
    { host: 'pg.test', port: 5433, database: 'app' },
  ],
  [
    'a URI',
    { uri: 'postgres://a%40b:p%2Fw@[::1]:6000/my%20app?sslmode=disable' },
    {},
    {
      username: 'a@b',
      password: 'p/w',
      host: '::1',
      port: 6000,
      database: 'my app',
      tls: { mode: 'verify-full' },
    },
  ],
  [
    "Bitnami's chart",
    { password: 'of-the-app', 'mariadb-root-password': 'hunter2' },
    {
      engine: 'mariadb',
      host: 'localhost',
      adminUser: 'root',
      adminSecretKeys: { password: 'mariadb-root-password' },
    },
    { username: 'root', password: 'hunter2', host: 'localhost', port: 3306 },
  ],
  [
    'a client certificate',
    { 'tls.crt': 'C', 'tls.key': 'K', 'ca.crt': 'A' },
    { host: 'pg.test', adminUser: 'admin' },
    { password: undefined, tls: { cert: 'C', key: 'K', ca: 'A' } },
  ],
  [
    'the spec, which wins',
    { ...PG, port: '1', dbname: 'x' },
    { host: 'fd00::1', port: 2, database: 'y', replicas: ['ro', 'ro.test:3'] },
    {
      host: 'fd00::1',
      port: 2,
      database: 'y',
      replicas: [
        { host: 'ro.db.svc', port: 2 },
        { host: 'ro.test', port: 3 },
      ],
    },
  ],
])('reads %s', (_what, values, server, expected) => {
  expect(read(values, server)).toMatchObject(expected)
})

test('the CA of caSecret takes precedence, and its private key is omitted', () => {
  const { tls } = read(
    { ...PG, 'ca.crt': 'other' },
    { tls: { caSecret: 'ca' } },
    { 'ca.crt': 'A', 'tls.key': 'K' },
  )
  expect(tls).toEqual({ mode: 'verify-full', ca: 'A' })
})

test.each<[Values, object, string, Values?]>([
  [{ password: 'hunter2', host: 'pg.test' }, {}, 'has no username'],
  [{ username: 'admin', host: 'pg.test' }, {}, 'has no password'],
  [{ ...CREDENTIALS, uri: 'hunter2' }, {}, 'has no host'],
  [
    { ...CREDENTIALS, host: 'postgres://admin:hunter2@pg.test' },
    {},
    'the host in Secret "admin" is not valid',
  ],
  [{ ...CREDENTIALS, host: '/run/postgresql' }, {}, 'is not valid'],
  [{ ...PG, port: 'hunter2' }, {}, 'must be a number from 1 to 65535'],
  [PG, { replicas: ['ro:99999'] }, 'spec.server.replicas must be a number'],
  [PG, { adminSecretKeys: { password: 'typo' } }, 'has no key typo'],
  [{ ...PG, 'tls.key': 'hunter2' }, {}, 'needs both'],
  [PG, {}, 'Secret "ca" has no key ca.crt', {}],
  [PG, { tls: { mode: 'verify-ca' } }, "verify-ca, which needs the server's CA"],
])('rejects %j with %j without quoting any value', (values, server, message, ca?) => {
  const attempt = () => read(values, server, ca)
  expect(attempt).toThrow(EndpointError)
  expect(attempt).toThrow(message)
  expect(attempt).not.toThrow('hunter2')
})

test.each([
  [{}, 'postgresql://pg.test:5432'],
  [{ database: 'a/b c!', clientHost: 'pooler' }, 'postgresql://pooler.db.svc:5432/a%2Fb%20c%21'],
  [{ engine: 'mysql', database: 'app', clientHost: '[fd00::1]:6033' }, 'mysql://[fd00::1]:6033/app'],
])('the address for %j is %s', (server, address) => {
  expect(toAddress(setOf(server), read(PG, server))).toBe(address)
})
