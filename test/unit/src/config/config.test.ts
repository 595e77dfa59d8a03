import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { readConfig } from '../../../../src/config/config.ts'
import { readText } from '../../../support/pages/page.ts'
import { ROOT } from '../../../support/root.ts'

type Env = Readonly<Record<string, string>>

const problemsOf = (env: Env): Promise<readonly string[]> =>
  readConfig(env).then(
    () => [],
    ({ message }) => message.replace('bad configuration:\n  ', '').split('\n  '),
  )
const refusedIn = async (env: Env) => new Set((await problemsOf(env)).map((problem) => problem.split(':')[0]))

test('ignores the variables with which commands call a mint service', async () => {
  expect(await problemsOf({ MINTONCE_SERVER: 'a', MINTONCE_TOKEN_FILE: 'b', MINTONCE_CA_FILE: 'c' })).toEqual(
    [],
  )
})

test('every setting is read in the unit in its name', async () => {
  expect(
    await readConfig({
      MINTONCE_API_GROUP: 'credentials.cozystack.io',
      MINTONCE_AUDIENCES: 'mintonce, https://kubernetes.default.svc ,',
      MINTONCE_CLOCK_TOLERANCE_SECONDS: '0',
      MINTONCE_LISTEN_ADDRESS: '127.0.0.1',
      PORT: '0',
      MINTONCE_DEADLINE_SECONDS: '50',
      MINTONCE_KUBE_TIMEOUT_SECONDS: '7',
      MINTONCE_DEFINITIONS_MAX_AGE_SECONDS: '0',
      MINTONCE_MAX_WAITS: '7',
      MINTONCE_UI: 'on',
      MINTONCE_DRAIN_SECONDS: '60',
      MINTONCE_GRACE_SECONDS: '60',
      MINTONCE_EXPIRY: 'tick',
      MINTONCE_LOG_LEVEL: 'debug',
      MINTONCE_KUBE_URL: 'http://127.0.0.1:6443',
      MINTONCE_KUBE_CA_FILE: '/ca',
      MINTONCE_KUBE_TOKEN_FILE: '/token',
      MINTONCE_TLS_CERT_FILE: '/tls.crt',
      MINTONCE_TLS_KEY_FILE: '/tls.key',
      MINTONCE_FRONT_PROXY: 'on',
      MINTONCE_REQUEST_HEADER_MAX_AGE_SECONDS: '60',
      MINTONCE_METRICS_PORT: '9464',
      MINTONCE_EVENTS_KEYS: ' first-key-of-sources\n second-key-of-sources\n',
      MINTONCE_EVENTS_AUDIENCE: 'mintonce-events',
      MINTONCE_EVENTS_SENDERS: 'system:serviceaccount:a:one, two,',
      MINTONCE_FLUX_KEYS: 'key-of-the-alerts+/~_.=',
      MINTONCE_ADMISSION_PORT: '9443',
      MINTONCE_ADMISSION_CLIENT_CA_FILE: '/client-ca.crt',
      MINTONCE_WEBHOOK_HOSTS: '.svc, Hooks.Example.org,[::1],',
    }),
  ).toEqual({
    group: 'credentials.cozystack.io',
    audiences: ['mintonce', 'https://kubernetes.default.svc'],
    issuers: [],
    clockToleranceSeconds: 0,
    listenAddress: '127.0.0.1',
    port: 0,
    deadlineMs: 50_000,
    kubeTimeoutMs: 7000,
    definitionsMaxAgeMs: 0,
    maxWaits: 7,
    hasWebUi: true,
    drainMs: 60_000,
    graceMs: 60_000,
    expiry: 'tick',
    logLevel: 'debug',
    kubeUrl: 'http://127.0.0.1:6443',
    kubeCaFile: '/ca',
    kubeTokenFile: '/token',
    tls: { certFile: '/tls.crt', keyFile: '/tls.key' },
    frontProxy: true,
    frontProxyPins: { fingerprints: [], names: [] },
    requestHeaderMaxAgeMs: 60_000,
    metricsPort: 9464,
    eventSenders: {
      keys: ['first-key-of-sources', 'second-key-of-sources'],
      oidc: { audience: 'mintonce-events', usernames: ['system:serviceaccount:a:one', 'two'] },
    },
    fluxKeys: ['key-of-the-alerts+/~_.='],
    admission: { port: 9443, clientCaFile: '/client-ca.crt' },
    admissionTokens: [],
    webhookHosts: ['.svc', 'hooks.example.org', '[::1]'],
  })
})

test.each([
  ['MINTONCE_API_GROUP', 'Core.cozystack.io', 'core', 'core.cozystack.io/v1alpha1', '-core.cozystack.io'],
  ['MINTONCE_AUDIENCES', ' , '],
  ['MINTONCE_WEBHOOK_HOSTS', ' , ', '.', '*.example.org', 'https://hooks.example.org'],
  ['MINTONCE_CLOCK_TOLERANCE_SECONDS', '121', '-1', '1.5'],
  ['PORT', '65536', '80a', 'tcp://10.0.0.1:8080'],
  ['MINTONCE_DEADLINE_SECONDS', '0', '51', '20s'],
  ['MINTONCE_KUBE_TIMEOUT_SECONDS', '0', '1e1'],
  ['MINTONCE_DEFINITIONS_MAX_AGE_SECONDS', '31'],
  ['MINTONCE_DRAIN_SECONDS', '61'],
  ['MINTONCE_EXPIRY', 'on'],
  ['MINTONCE_GRACE_SECONDS', '0', '86401'],
  ['MINTONCE_LOG_LEVEL', 'verbose', 'INFO'],
  ['MINTONCE_KUBE_URL', 'kube', 'https://kube/', 'https://admin:secret@kube', 'ftp://kube', 'http://kube'],
  ['MINTONCE_FRONT_PROXY', 'on', 'true'],
  ['MINTONCE_REQUEST_HEADER_MAX_AGE_SECONDS', '0', '301'],
  ['MINTONCE_METRICS_PORT', '65536'],
  [
    'MINTONCE_EVENTS_KEYS',
    'fifteen-letters',
    'one-key-of-sources another-key-of-it third-key-of-all',
    'a-key-with-a-comma,in-it',
  ],
  ['MINTONCE_FLUX_KEYS', 'short', 'a-key-with-\u00fcmlauts'],
  ['MINTONCE_ADMISSION_TOKENS', 'short', 'the-first-token-of-3 the-second-token-of-3 the-third-token-of-3'],
  ['MINTONCE_ADMISSION_PORT', '9443', '65536'],
  ['MINTONCE_ADMISSION_CLIENT_CA_FILE', '/ca.crt'],
  ['MINTONCE_KEY_SET_URLS', 'https://idp.example'],
  ['MINTONCE_AUTHENTICATION_CONFIG', 'jwt: []', '{"kind":"AuthenticationConfiguration"}'],
  ['MINTONCE_LISTEN_ADDRESS', 'example.org'],
])('rejects and names an invalid %s', async (variable, ...values) => {
  for (const value of values)
    expect(await refusedIn({ [variable]: value }), value).toEqual(new Set([variable]))
})

const FILES = { MINTONCE_TLS_CERT_FILE: '/tls.crt', MINTONCE_TLS_KEY_FILE: '/tls.key' }
const TOKEN = 'the-admission-token'
const WITH_TOKEN = { MINTONCE_ADMISSION_TOKENS: TOKEN }
const SELF_SIGNED = { ...FILES, MINTONCE_TLS_CA_SECRET: 'a/b', MINTONCE_TLS_DNS_NAMES: 'a.svc' }

test.each([
  [{ MINTONCE_TLS_CERT_FILE: '/tls.crt' }, 'TLS_KEY_FILE: must be set beside'],
  [{ MINTONCE_TLS_KEY_FILE: '/tls.key' }, 'TLS_CERT_FILE: must be set beside'],
  [{ MINTONCE_EVENTS_AUDIENCE: 'a' }, 'EVENTS_SENDERS: must name at least one user'],
  [{ MINTONCE_EVENTS_SENDERS: 'a' }, 'EVENTS_AUDIENCE: must be set beside'],
  [{ MINTONCE_DEADLINE_SECONDS: '10' }, 'DEADLINE_SECONDS: must be more than twice'],
  [{ MINTONCE_AUDIENCE: 'x', mintonce_audience: 'x', OTHER: 'y' }, 'AUDIENCE: there is no such setting'],
  [{ ...SELF_SIGNED, MINTONCE_TLS_CA_SECRET: 'a' }, 'TLS_CA_SECRET: must be NAMESPACE/NAME'],
  [{ ...SELF_SIGNED, MINTONCE_TLS_CA_SECRET: 'a/b/c' }, 'TLS_CA_SECRET: must be NAMESPACE/NAME'],
  [{ ...SELF_SIGNED, MINTONCE_TLS_CA_SECRET: '' }, 'TLS_CA_SECRET: must be set beside'],
  [{ ...SELF_SIGNED, MINTONCE_TLS_DNS_NAMES: '' }, 'TLS_DNS_NAMES: must be the DNS names'],
  [{ ...SELF_SIGNED, MINTONCE_TLS_DNS_NAMES: 'https://a.svc' }, 'TLS_DNS_NAMES: must be the DNS names'],
  [{ ...SELF_SIGNED, MINTONCE_TLS_LIFETIME_SECONDS: '59' }, 'TLS_LIFETIME_SECONDS: must be a whole number'],
  [{ ...WITH_TOKEN, MINTONCE_EVENTS_KEYS: TOKEN }, 'ADMISSION_TOKENS: must differ'],
  [{ ...WITH_TOKEN, MINTONCE_FLUX_KEYS: TOKEN }, 'ADMISSION_TOKENS: must differ'],
  [{ ...WITH_TOKEN, ...FILES, MINTONCE_ADMISSION_PORT: '9443' }, 'ADMISSION_TOKENS: does not protect'],
])('rejects %j', async (env, problem) => {
  expect(await problemsOf(env)).toEqual([expect.stringContaining(`MINTONCE_${problem}`)])
})

test('reports all errors together', async () => {
  const env = { MINTONCE_API_GROUP: 'core', PORT: 'eighty', MINTONCE_DRAIN: '3' }
  expect(await refusedIn(env)).toEqual(new Set(Object.keys(env)))
})

test('does not print a rejected key', async () => {
  for (const variable of ['MINTONCE_EVENTS_KEYS', 'MINTONCE_FLUX_KEYS', 'MINTONCE_ADMISSION_TOKENS']) {
    expect((await problemsOf({ [variable]: 'tooShort' })).join()).not.toContain('tooShort')
  }
})

test("a pod's service links are ignored", async () => {
  const links = {
    MINTONCE_SERVICE_HOST: '10.0.0.7',
    MINTONCE_SERVICE_PORT: '80',
    MINTONCE_SERVICE_PORT_HTTP: '80',
    MINTONCE_PORT: 'tcp://10.0.0.7:80',
    MINTONCE_PORT_80_TCP_ADDR: '10.0.0.7',
    MINTONCE_ADMISSION_PORT: 'tcp://10.0.0.8:443',
    MINTONCE_ADMISSION_PORT_443_TCP_PORT: '443',
    MINTONCE_APISERVER_SERVICE_HOST: '10.0.0.9',
    MINTONCE_APISERVER_SERVICE_PORT_HTTPS: '443',
    MINTONCE_00001_PRIVATE_PORT: 'tcp://10.0.0.10:80',
  }
  expect(await problemsOf(links)).toEqual([])
})

test.each([
  ['fd00:1::1', '443', 'https://[fd00:1::1]:443'],
  ['10.96.0.1', '6443', 'https://10.96.0.1:6443'],
  ['kubernetes.default.svc', undefined, 'https://kubernetes.default.svc:443'],
])('the API server at %s port %s is %s', async (host, port, url) => {
  const { kubeUrl } = await readConfig({
    KUBERNETES_SERVICE_HOST: host,
    ...(port === undefined ? {} : { KUBERNETES_SERVICE_PORT: port }),
  })
  expect(kubeUrl).toBe(url)
  expect(new URL(kubeUrl).origin).toBe(new URL(url).origin)
})

test("MINTONCE_KUBE_URL takes precedence over the kubelet's variables", async () => {
  const env = { KUBERNETES_SERVICE_HOST: '10.96.0.1', MINTONCE_KUBE_URL: 'https://api.example:6443' }
  expect((await readConfig(env)).kubeUrl).toBe('https://api.example:6443')
})

const issuer = {
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'AuthenticationConfiguration',
  jwt: [
    {
      issuer: { url: 'https://idp.example', audiences: ['mintonce'] },
      claimMappings: { username: { claim: 'sub', prefix: '' } },
    },
  ],
}

const FILE = { MINTONCE_AUTHENTICATION_CONFIG_FILE: '/authentication.json' }
const INLINE = { MINTONCE_AUTHENTICATION_CONFIG: JSON.stringify(issuer) }

test.each([
  [FILE, {}, 'this runtime has no files'],
  [
    FILE,
    { readText: (path: string) => Promise.reject(new Error(`no ${path}`)) },
    'FILE: no /authentication.json',
  ],
  [{ ...FILE, ...INLINE }, {}, 'not both'],
  // The cluster's own tokens need a TokenReview, which knows what was revoked.
  [INLINE, { serviceAccountIssuers: ['https://idp.example'] }, 'MINTONCE_AUTHENTICATION_CONFIG: '],
])('rejects invalid issuers: %#', async (env, host, problem) => {
  await expect(readConfig(env, host)).rejects.toThrow(problem)
})

test('a worker accepts the output of the command that it suggests for YAML', async () => {
  const yaml = await readText('examples/ci/github/authentication.yaml')
  const { message } = await readConfig({ MINTONCE_AUTHENTICATION_CONFIG: yaml }).catch((error) => error)
  const [, flags = ''] = /"npx yaml (.*) < FILE"/.exec(message) ?? []
  const args = [join(ROOT, 'node_modules/.bin/yaml'), ...flags.split(' ')]
  const json = execFileSync(process.execPath, args, { input: yaml, encoding: 'utf8' })
  expect((await readConfig({ MINTONCE_AUTHENTICATION_CONFIG: json })).issuers).toHaveLength(1)
})

test('everything that opens a port or trusts a caller is off by default', async () => {
  expect(await readConfig({})).toMatchObject({
    issuers: [],
    frontProxy: false,
    frontProxyPins: { fingerprints: [], names: [] },
    metricsPort: undefined,
    admission: undefined,
    admissionTokens: [],
    eventSenders: { keys: [], oidc: undefined },
    fluxKeys: [],
    webhookHosts: ['.svc'],
  })
})
