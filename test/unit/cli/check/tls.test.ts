/** The warnings about TLS settings that have no effect, and that their advice removes them. */
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import type { Anything } from '../../../support/kube.ts'
import { codeOf } from '../../../support/pages/code.ts'
import {
  keysOf,
  MARIADB_RECIPES,
  MODES,
  MYSQL_RECIPES,
  POSTGRESQL_RECIPES,
} from '../../../support/pages/connection-recipes.ts'
import { checkObjects } from '../../../support/processes/check.ts'
import { set } from '../doctor/cases.ts'

const CA_FILE = '/etc/database/ca.crt'
const PLAIN = 'postgresql://{username}:{password}@{host}:{port}/{dbname}'
const PLAIN_MYSQL = PLAIN.replace('postgresql', 'mysql')
const WHOLE = { secretRef: { name: 'orders' } }

const fromKey = (key: string, name = 'DATABASE_URL') => ({
  name,
  valueFrom: { secretKeyRef: { name: 'orders', key } },
})

/** The PostgreSQL recipe of the manual, in the parts that a test changes. */
function createSetup() {
  const accountSet = parse(codeOf('#tls-account-set'))
  const login = parse(codeOf('#connecting-login'))
  const pod = parse(codeOf('#connecting-pod'))
  const metadata = { name: 'orders', namespace: 'shop' }
  const workload: Anything = {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata,
    spec: { template: { spec: pod } },
  }
  const [container] = pod.containers
  const { secret } = login.spec
  const objects: Anything[] = [accountSet, login, workload]
  return {
    ...{ objects, workload, pod, container, secret, server: accountSet.spec.server },
    ...{ mount: container.volumeMounts[0], volume: pod.volumes[0] },
    useOwnKey(template = PLAIN) {
      secret.data = { URL: template }
      container.env = [fromKey('URL')]
    },
    unmount: () => container.volumeMounts.splice(0),
    add: (kind: string, name: string, namespace: string, more: object) =>
      objects.push({ apiVersion: 'v1', kind, metadata: { name, namespace }, ...more }),
  }
}
type Setup = ReturnType<typeof createSetup>
type Change = (setup: Setup) => unknown

async function warningsAfter(...changes: readonly Change[]): Promise<readonly string[]> {
  const setup = createSetup()
  for (const change of changes) change(setup)
  const { code, stdout, stderr } = await checkObjects(setup.objects)
  expect({ code, stderr }).toEqual({ code: 0, stderr: '' })
  expect(stdout).not.toContain('hunter2')
  return stdout.match(/(?<=warning: )(init )?container .*/g) ?? []
}

const ownKey =
  (template?: string): Change =>
  ({ useOwnKey }) =>
    useOwnKey(template)
const reads =
  (key: string): Change =>
  ({ container }) =>
    set(container, { env: [fromKey(key)] })
const onEngine =
  (engine: string): Change =>
  ({ server }) =>
    set(server, { engine })
const withServer =
  (fields: object): Change =>
  ({ server }) =>
    set(server, fields)
/** Without verification, the Secret has no CA to mount. */
const withoutCa: Change = ({ pod, unmount }) => [unmount(), set(pod, { volumes: [] })]
const inMode =
  (mode: string): Change =>
  (setup) => {
    set(setup.server, { clientTLS: { mode } })
    if (['require', 'disable', 'unspecified'].includes(mode)) withoutCa(setup)
  }
const withVariable =
  (name: string, value = 'x'): Change =>
  ({ container }) =>
    container.env.push({ name, value })
const withEnvFrom =
  (...envFrom: object[]): Change =>
  ({ container }) =>
    set(container, { envFrom })
const mountedAs =
  (fields: object): Change =>
  ({ mount }) =>
    set(mount, fields)
const withVolume =
  (source: object): Change =>
  ({ pod }) =>
    set(pod, { volumes: [{ name: 'database', ...source }] })
const withCaFile =
  (caFile?: string): Change =>
  ({ secret }) =>
    set(secret, { caFile })
const withoutEnv: Change = ({ container }) => set(container, { env: [] })
const publicCa: Change = ({ server }) => set(server, { tls: undefined })
const unmounted: Change = ({ unmount }) => unmount()
const mounted: Change = ({ container, mount }) => container.volumeMounts.push(mount)
const withInitContainer: Change = ({ pod }) =>
  set(pod, { initContainers: [{ name: 'migrate', env: [fromKey('uri')] }] })
const withSettings =
  (kind: 'ConfigMap' | 'Secret', data: object): Change =>
  (setup) => {
    setup.add(kind, 'settings', 'shop', kind === 'Secret' ? { stringData: data } : { data })
    withEnvFrom({ [kind === 'Secret' ? 'secretRef' : 'configMapRef']: { name: 'settings' } })(setup)
  }

const NO_OPTION =
  /reads the key "URL", which has no TLS option, so the TLS mode \S+ has no effect unless the code/
const NO_CA_FILE =
  /without the path of the CA, .* unless the code or the image .*: mount the key ca.crt, and set spec.secret.caFile/
const NOT_MOUNTED =
  /needs the file \/etc\/database\/ca.crt, .* unless the image has it: mount the key ca.crt at that path/
const MYSQL_URI =
  /reads the key "uri", whose TLS option is specific to mysql2, .* unless .*: use the key for your library/

describe('warns, until the advice is followed, about', () => {
  test.each<[string, Change[], RegExp, Change[]]>([
    [
      'a custom key without a TLS option',
      [ownKey()],
      /^container "orders" of Deployment "orders" reads .*: use the key uri instead/,
      [reads('uri')],
    ],
    [
      'a custom key, with nothing else prepared',
      [ownKey(), unmounted, withCaFile()],
      /: mount the key ca.crt, set spec.secret.caFile and use the key uri instead/,
      [mounted, withCaFile(CA_FILE), reads('uri')],
    ],
    [
      'a custom key with a public CA',
      [ownKey(), publicCa, unmounted, withCaFile()],
      /: set spec.secret.caFile and use/,
      [withCaFile('/etc/ssl/cert.pem'), reads('uri')],
    ],
    [
      'a JDBC URL',
      [ownKey('jdbc:postgresql://{host}/{dbname}?user={username}&password={password}')],
      /: use the key jdbc-uri/,
      [reads('jdbc-uri')],
    ],
    [
      'a custom key that turns TLS off',
      [ownKey(`${PLAIN}?sslmode=disable`)],
      /which turns TLS off/,
      [reads('uri')],
    ],
    [
      'a custom key that only prefers TLS',
      [ownKey(`${PLAIN}?sslmode=prefer`)],
      /which allows plaintext/,
      [reads('uri')],
    ],
    ['a custom key with ssl=0', [ownKey(`${PLAIN}?ssl=0`)], /which turns TLS off/, [reads('uri')]],
    [
      'a custom key that only names the CA',
      [ownKey(`${PLAIN}?sslrootcert=${CA_FILE}`)],
      /which allows plaintext without an sslmode/,
      [ownKey(`${PLAIN}?sslrootcert=${CA_FILE}&sslmode=verify-full`)],
    ],
    [
      'a public CA without caFile',
      [publicCa, withCaFile(), unmounted],
      /based on libpq.* set spec.secret.caFile to the CA bundle/,
      [withCaFile('/etc/ssl/certs/ca-certificates.crt')],
    ],
    [
      'a custom key in the mode require',
      [ownKey(), inMode('require')],
      /: add the TLS options/,
      [ownKey(`${PLAIN}?sslmode=no-verify`)],
    ],
    [
      "libpq's keywords",
      [ownKey('host={host} user={username} password={password}')],
      NO_OPTION,
      [ownKey('host={host} user={username} password={password} sslmode=verify-full')],
    ],
    [
      'a host with "tls" in its name',
      [ownKey('postgres://{username}:{password}@tls-db:5432/app')],
      NO_OPTION,
      [reads('uri')],
    ],
    ['a custom key from envFrom', [ownKey(), withoutEnv, withEnvFrom(WHOLE)], NO_OPTION, [reads('uri')]],
    [
      'a custom key in a file',
      [ownKey(), withoutEnv, ({ volume }) => volume.secret.items.push({ key: 'URL', path: 'url' })],
      NO_OPTION,
      [({ volume }) => set(volume.secret.items[1], { key: 'uri' })],
    ],
    [
      'a custom key beside the TLS settings of another service',
      [ownKey(), withVariable('SMTP_TLS')],
      NO_OPTION,
      [reads('uri')],
    ],
    [
      'a custom key beside an unrelated ConfigMap',
      [ownKey(), withSettings('ConfigMap', { LEVEL: 'info' })],
      NO_OPTION,
      [reads('uri')],
    ],
    [
      'a custom key beside an unrelated Secret',
      [ownKey(), withSettings('Secret', { TOKEN: 'hunter2' })],
      NO_OPTION,
      [reads('uri')],
    ],
    [
      'a plain MySQL URI without the CA',
      [onEngine('mysql'), ownKey(PLAIN_MYSQL), unmounted],
      /: mount the key ca.crt, and add/,
      [mounted],
    ],
    [
      "the DSN of Go's MySQL driver",
      [onEngine('mysql'), ownKey('{rawUsername}:{password}@tcp({host})/app')],
      NO_OPTION,
      [ownKey('{rawUsername}:{password}@tcp({host})/app?tls=true')],
    ],

    ['a private CA without caFile', [withCaFile(), unmounted], NO_CA_FILE, [mounted, withCaFile(CA_FILE)]],
    ['a mounted CA without caFile', [withCaFile()], NO_CA_FILE, [withCaFile(CA_FILE)]],
    [
      'a CA in the admin Secret without caFile',
      [
        withCaFile(),
        publicCa,
        ({ add }) =>
          add('Secret', 'orders-admin', 'db', { stringData: { password: 'hunter2', 'ca.crt': 'CA' } }),
      ],
      NO_CA_FILE,
      [withCaFile(CA_FILE)],
    ],
    [
      "MariaDB's jdbc-uri without caFile",
      [onEngine('mariadb'), reads('jdbc-uri'), withCaFile()],
      NO_CA_FILE,
      [withCaFile(CA_FILE)],
    ],

    ['a caFile that is not mounted', [unmounted], NOT_MOUNTED, [mounted]],
    [
      'a custom key with that caFile',
      [ownKey(`${PLAIN}?sslmode=verify-full&sslrootcert=${CA_FILE}`), unmounted],
      NOT_MOUNTED,
      [mounted],
    ],
    [
      'a mount in a folder with a similar name',
      [mountedAs({ mountPath: '/etc/data' })],
      NOT_MOUNTED,
      [withCaFile('/etc/data/ca.crt')],
    ],
    [
      'an item with another path',
      [({ volume }) => set(volume.secret.items[0], { path: 'ca.pem' })],
      NOT_MOUNTED,
      [withCaFile('/etc/database/ca.pem')],
    ],
    [
      'a subPath that makes the folder a file',
      [mountedAs({ subPath: 'ca.crt' })],
      NOT_MOUNTED,
      [mountedAs({ mountPath: CA_FILE })],
    ],
    [
      'a whole Secret above the folder',
      [withVolume({ secret: { secretName: 'orders' } }), mountedAs({ mountPath: '/etc' })],
      NOT_MOUNTED,
      [mountedAs({ mountPath: '/etc/database' })],
    ],
    [
      'a mount that only another container has',
      [unmounted, ({ pod, mount }) => pod.containers.push({ name: 'sidecar', volumeMounts: [mount] })],
      /^container "orders" .* does not mount/,
      [mounted],
    ],
    [
      'an init container without the mount',
      [withInitContainer],
      /^init container "migrate" .* does not mount/,
      [({ pod, mount }) => set(pod.initContainers[0], { volumeMounts: [mount] })],
    ],

    ['uri on MySQL', [onEngine('mysql')], MYSQL_URI, [ownKey(PLAIN_MYSQL)]],
    [
      'uri on MariaDB with require',
      [onEngine('mariadb'), inMode('require'), unmounted],
      MYSQL_URI,
      [ownKey(PLAIN_MYSQL)],
    ],
  ])('%s', async (_, changes, warning, remedies) => {
    expect(await warningsAfter(...changes)).toEqual([expect.stringMatching(warning)])
    expect(await warningsAfter(...changes, ...remedies)).toEqual([])
  })
})

test.each<[string, ...Change[]]>([
  ['PGSSLMODE=disable', withVariable('PGSSLMODE', 'disable')],
  ['DB_SSL_MODE=PREFERRED', withVariable('DB_SSL_MODE', 'PREFERRED')],
  ['PGSSLMODE=prefer in a ConfigMap', withSettings('ConfigMap', { PGSSLMODE: 'prefer' })],
  ...[
    'NODE_EXTRA_CA_CERTS=/ca.crt',
    'SSL_CERT_FILE=/ca.crt',
    'PGSSLROOTCERT=/ca.crt',
    'DB_SSL_CA=/ca.crt',
    'JAVA_TOOL_OPTIONS=-Djavax.net.ssl.trustStore=/ca',
    'DB_SSL=false',
    'DB_SSL=0',
    'DB_SSL=',
    'DATABASE_TLS_ENABLED=off',
    'DB_DISABLE_SSL=true',
    'DB_SSL_REJECT_UNAUTHORIZED=true',
    'SANDBOX_TLS_PORT=8443',
    'FEEDBACK_TLS=true',
    'MONGODB_TLS=true',
    'DB_TLS_PORT=5433',
    'REDIS_URL=redis://cache?ssl=true',
    'DSN=$(DATABASE_URL)?sslmode=disable',
  ].map((text): [string, Change] => {
    const [name = '', ...value] = text.split('=')
    return [text, withVariable(name, value.join('='))]
  }),
  ['--ssl-mode DISABLED', ({ container }) => set(container, { args: ['--ssl-mode', 'DISABLED'] })],
  [
    'a false value in a key of a ConfigMap',
    ({ add, container }) => {
      add('ConfigMap', 'settings', 'shop', { data: { ssl: 'false' } })
      container.env.push({ name: 'DB_SSL', valueFrom: { configMapKeyRef: { name: 'settings', key: 'ssl' } } })
    },
  ],
  [
    'a value of envFrom that env overrides',
    withSettings('ConfigMap', { DB_SSL: 'true' }),
    withVariable('DB_SSL', 'false'),
  ],
])('%s does not silence the warning about a key without TLS', async (_, ...changes) => {
  expect(await warningsAfter(ownKey(), ...changes)).toEqual([expect.stringContaining('has no TLS option')])
})

test.each<[string, RegExp, ...Change[]]>([
  ['sslmode=disable', /turns TLS off/, ownKey(`${PLAIN}?sslmode=disable`)],
  [
    'sslmode=disable, beside unknown variables too',
    /turns TLS off/,
    ownKey(`${PLAIN}?sslmode=disable`),
    withEnvFrom({ configMapRef: { name: 'absent' } }),
  ],
  ['sslmode=prefer', /allows plaintext/, ownKey(`${PLAIN}?sslmode=prefer`)],
  ['a JDBC URL', NO_OPTION, ownKey('jdbc:postgresql://{host}/{dbname}?user={username}&password={password}')],
  ['a MySQL URI', NO_OPTION, onEngine('mysql'), ownKey(PLAIN_MYSQL), unmounted],
  ['jdbc-uri without caFile', NO_CA_FILE, reads('jdbc-uri'), withCaFile()],
])("libpq's variables do not excuse %s", async (_, warning, ...changes) => {
  const variables = [withVariable('PGSSLMODE', 'verify-full'), withVariable('PGSSLROOTCERT', '/ca.crt')]
  expect(await warningsAfter(...changes, ...variables)).toEqual([expect.stringMatching(warning)])
})

test.each([
  [{}, 'verify-full'],
  [{ clientHost: 'pooler' }, 'verify-full'],
  [{ tls: { mode: 'require' } }, 'require'],
])('without clientTLS, the warning for %j names the inherited mode %s', async (fields, mode) => {
  expect(await warningsAfter(ownKey(), withoutCa, withServer({ clientTLS: undefined, ...fields }))).toEqual([
    expect.stringContaining(`the TLS mode ${mode} has no effect`),
  ])
})

describe('does not warn about', () => {
  const CA_ITEM = { key: 'ca.crt', path: 'tls/root.crt' }
  const SHARED = { name: 'config', mountPath: '/config' }

  test.each<[string, ...Change[]]>([
    ['the mode unspecified', ownKey(), inMode('unspecified')],
    ['clients of an operator without TLS', ownKey(), withoutCa, withServer({ tls: { mode: 'disable' } })],
    ['clients of a proxy on loopback', ownKey(), withoutCa, withServer({ clientHost: '127.0.0.1' })],
    ['an inherited mode with a placeholder', ownKey(), withServer({ tls: { mode: '$MODE' } })],
    ['a clientHost with a placeholder', ownKey(), withServer({ clientHost: '$HOST' })],
    [
      'an AccountSet whose status shows that nothing is inherited',
      ownKey(),
      withoutCa,
      ({ objects: [accountSet] }) => set(accountSet, { status: { needsClientTLS: true } }),
    ],
    ['the mode disable', ownKey(), inMode('disable')],
    ['a mode with a placeholder', ownKey(), inMode('$MODE')],
    ['an AccountSet that is not in the input', ownKey(), ({ objects }) => objects.shift()],
    [
      'a completed Job',
      unmounted,
      ({ workload }) =>
        set(workload, {
          apiVersion: 'batch/v1',
          kind: 'Job',
          status: { completionTime: '2026-01-01T00:00:00Z' },
        }),
    ],

    ['a custom key that no container reads', ownKey(), reads('uri')],
    ['a custom key that is not a connection string', ownKey('{username}:{password}')],
    ['a custom key with a placeholder', ownKey(`${PLAIN}?$OPTIONS`)],
    ['a proxy on loopback', ownKey('postgres://{username}:{password}@127.0.0.1:5432/app?sslmode=disable')],
    ['a Unix socket', ownKey('postgres://{username}:{password}@/app?host=/cloudsql/orders')],
    [
      'the TLS option of .NET',
      ownKey('Server={host};User ID={username};Password={password};SSL Mode=VerifyFull'),
    ],
    [
      'a custom key that only comes with the mount of the CA',
      ownKey(),
      reads('uri'),
      withVolume({ secret: { secretName: 'orders' } }),
    ],
    ['a custom key that env overrides', ownKey(), withoutEnv, withEnvFrom(WHOLE), withVariable('URL')],
    [
      'separate keys',
      unmounted,
      ({ container }) => set(container, { env: [fromKey('username', 'A'), fromKey('password', 'B')] }),
    ],
    ['a whole Secret, whose uri may be unused', onEngine('mysql'), withoutEnv, withEnvFrom(WHOLE)],

    ['PGSSLMODE', ownKey(), withVariable('PGSSLMODE')],
    ["an application's own TLS variable", ownKey(), withVariable('DB_POSTGRESDB_SSL_ENABLED')],
    ['a variable in the style of Spring', ownKey(), withVariable('spring.datasource.sslMode', 'verify-full')],
    ['PGSSLROOTCERT', withCaFile(), withVariable('PGSSLROOTCERT')],
    ['NODE_EXTRA_CA_CERTS', onEngine('mysql'), withVariable('NODE_EXTRA_CA_CERTS')],
    [
      'a Java trust store',
      withCaFile(),
      reads('jdbc-uri'),
      withVariable('JAVA_TOOL_OPTIONS', '-Djavax.net.ssl.trustStore=/ca'),
    ],
    ['options that a variable appends', ownKey(), withVariable('DSN', '$(DATABASE_URL)?sslmode=verify-full')],
    [
      'options on the command line',
      ownKey(),
      ({ container }) => set(container, { args: ['--ssl-mode=VERIFY_CA'] }),
    ],
    ['TLS variables in a ConfigMap', ownKey(), withSettings('ConfigMap', { PGSSLMODE: 'verify-full' })],
    ['TLS variables in another Secret', ownKey(), withSettings('Secret', { PGSSLMODE: 'verify-full' })],
    [
      "TLS variables in the Login's Secret",
      ownKey(),
      withEnvFrom(WHOLE),
      ({ secret }) => set(secret.data, { PGSSLMODE: 'require' }),
    ],
    [
      'variables from an object that is not in the input',
      ownKey(),
      withEnvFrom({ configMapRef: { name: 'absent' } }),
    ],

    [
      "jdbc-uri with a public CA, which is in Java's trust store",
      publicCa,
      reads('jdbc-uri'),
      withCaFile(),
      unmounted,
    ],
    ['sslrootcert=system, which implies verify-full', ownKey(`${PLAIN}?sslrootcert=system`)],
    ['sslmode=no-verify', ownKey(`${PLAIN}?sslmode=no-verify`)],
    ['a public CA in the image', publicCa, unmounted],
    ['the mode require without a CA', inMode('require'), unmounted],
    ["the image's CA bundle", withCaFile('/etc/ssl/certs/ca-certificates.crt'), unmounted],
    ["a CA in libpq's default place", withCaFile(), mountedAs({ mountPath: '/home/app/.postgresql' })],
    ["MySQL's jdbc-uri, to which caFile does not apply", onEngine('mysql'), reads('jdbc-uri'), unmounted],

    ['a mount with a trailing slash', mountedAs({ mountPath: '/etc/database/' })],
    ['a mount with a placeholder', mountedAs({ mountPath: '$FOLDER' })],
    ['a subPath for the file', mountedAs({ mountPath: CA_FILE, subPath: 'ca.crt' })],
    [
      'a subPath for its folder',
      withVolume({ secret: { secretName: 'orders', items: [CA_ITEM] } }),
      mountedAs({ subPath: 'tls' }),
      withCaFile('/etc/database/root.crt'),
    ],
    ['a subPathExpr', mountedAs({ subPathExpr: '$(POD)' })],
    [
      'a projected volume',
      withVolume({ projected: { sources: [{ secret: { name: 'orders', items: [CA_ITEM] } }] } }),
      withCaFile('/etc/database/tls/root.crt'),
    ],
    ['a CA from a ConfigMap', withVolume({ configMap: { name: 'bundle' } })],
    ['a volume that an init container may fill', withVolume({ emptyDir: {} })],
    ['a volume from a claim template', ({ pod }) => set(pod, { volumes: [] })],
    [
      'an init container that writes a configuration for the container with the CA',
      withInitContainer,
      ({ pod, container }) => {
        pod.volumes.push({ name: 'config', emptyDir: {} })
        pod.initContainers[0].volumeMounts = [SHARED]
        container.volumeMounts.push(SHARED)
      },
    ],
  ])('%s', async (_, ...changes) => expect(await warningsAfter(...changes)).toEqual([]))

  describe.each([
    ['postgresql', POSTGRESQL_RECIPES],
    ['mysql', MYSQL_RECIPES],
    ['mariadb', MARIADB_RECIPES],
  ])('the recipes of the manual for %s', (engine, recipes) => {
    test.each(MODES)('with %s', async (mode) => {
      for (const recipe of recipes) {
        const { data, variables } = keysOf(recipe, mode)
        const env = Object.entries(variables).map(([name, key]) => fromKey(key, name))
        const follow: Change = ({ secret, container }) => [set(secret, { data }), set(container, { env })]
        const omissions = mode === 'require' ? [withCaFile(), unmounted] : []
        expect(
          await warningsAfter(onEngine(engine), inMode(mode), follow, ...omissions),
          recipe.library,
        ).toEqual([])
      }
    })
  })
})
