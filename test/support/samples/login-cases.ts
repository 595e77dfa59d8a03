/** Logins that `mintonce check` and the API server must judge alike: see test/control-plane/logins-install.test.ts. */
import { LOGIN_API_VERSION } from '../../../src/k8s/crds/login.ts'

export const login = (spec: object = {}, metadata: object = {}) => ({
  apiVersion: LOGIN_API_VERSION,
  kind: 'Login',
  metadata: { name: 'orders', namespace: 'shop', ...metadata },
  spec: { credentials: { names: ['db.a', 'db.b'] }, ...spec },
})
const names = (value: unknown) => login({ credentials: { names: value } })
const secret = (value: object) => login({ secret: value })
const data = (value: unknown, key = 'URL') => secret({ data: { [key]: value } })
const rotation = (value: object) => login({ rotation: value })
const keys = (count: number, value = 'x') =>
  Object.fromEntries(Array.from({ length: count }, (_, index) => [`k${index}`, value]))
const long = (length: number) => 'a'.repeat(length)

export const RIGHT: readonly (readonly [what: string, login: object])[] = [
  ['one account', names(['db.a'])],
  ['accounts in another namespace', login({ credentials: { namespace: 'db', names: [long(245), 'b'] } })],
  ['the longest name', login({}, { name: long(63) })],
  ['a name like an account, with another Secret', login({ secret: { name: 'a' } }, { name: 'a.account' })],
  ['labels and a finalizer', login({}, { labels: { 'a.b/c': '' }, finalizers: ['a.b/c'] })],
  ['a status', { ...login(), status: { observedGeneration: 3 } }],
  ['empty fields', login({ secret: { labels: null, data: { A: null } }, rotation: null, restart: null })],
  ['basic-auth', secret({ type: 'kubernetes.io/basic-auth' })],
  ['a service binding', secret({ type: 'servicebinding.io/postgresql' })],
  ['labels for the Secret', secret({ labels: { 'a.b/c': 'd' }, annotations: { 'A.b/c': 'any text' } })],
  ['the most labels and data', secret({ labels: keys(32), data: keys(32, long(8192)) })],
  ['a URL', data('postgresql://{username}:{password}@db/app')],
  ['JSON', data('{"user": "{username}", "auth": {"password": "{password}"}, "more": {}}', '.config.json')],
  ['a service file', data('[db]\nuser={rawUsername}\npassword={password}\n', 'pg_service.conf')],
  ['the parts of the address', data('{username}:{password}@tcp({host}:{port})/{dbname}')],
  ['braces that are text', data('db { password = {password} }')],
  ["the CA's file", secret({ caFile: '/etc/my_db-1/ca.crt' })],
  ['a request as a number', rotation({ request: 7 })],
  ['a request as a string', rotation({ request: '2026-12-25' })],
  ['a request of 128 wide characters', rotation({ request: '🔑'.repeat(128) })],
  [
    'a time zone',
    rotation({ schedule: ' 5/10 3 ? JAN-jun mon,FRI ', timeZone: 'Asia/Tokyo', suspend: true }),
  ],
  ...['yearly', 'annually', 'monthly', 'weekly', 'daily', 'midnight', 'hourly'].map(
    (macro) => [`@${macro}`, rotation({ schedule: `@${macro}` })] as const,
  ),
  ['the longest waits', login({ restart: false, overlapSeconds: 2_592_000, settleSeconds: 3600 })],
  [
    'the switches',
    login({
      restart: false,
      readyDuringOverlap: true,
      standbyLagSeconds: 3600,
      rotation: { skipChecks: true },
    }),
  ],
  ['the shortest session timeout', login({ rotation: { sessionTimeoutSeconds: 1 } })],
  ['the longest session timeout', login({ rotation: { sessionTimeoutSeconds: 2_592_000 } })],
  ['a switch that is off', login({ readyDuringOverlap: false })],
  ['no waits', login({ restart: false, overlapSeconds: 0, settleSeconds: 0 })],
]

const PLACEHOLDERS =
  '{rawUsername}, {username}, {password}, {host}, {port} and {dbname} are the only placeholders'
const FIVE_FIELDS = 'must have five fields'
const RESERVED = 'keys under credentials.cozystack.io belong to mintonce'
const BAD_KEY = 'a key may contain only letters'
const ACCOUNT = 'must not end with .account'

/** The check's message is left out where it is the API server's. */
export const WRONG: readonly (readonly [what: string, login: object, server: string, check?: string])[] = [
  ['no spec', { ...login(), spec: undefined }, 'spec: Required', 'spec: required'],
  [
    'Ready without an overlap',
    login({ readyDuringOverlap: true }),
    'readyDuringOverlap needs restart: false',
  ],
  ['a relative file', secret({ caFile: 'ca.crt' }), 'must be an absolute path'],
  ['a file with an option', secret({ caFile: '/ca.crt&sslmode=disable' }), 'must be an absolute path'],
  ...[0, -1, 2_592_001, 1.5, '10m'].map(
    (sessionTimeoutSeconds) =>
      [
        `the session timeout ${sessionTimeoutSeconds}`,
        login({ rotation: { sessionTimeoutSeconds } }),
        'spec.rotation.sessionTimeoutSeconds',
      ] as const,
  ),
  ['a long lag', login({ standbyLagSeconds: 3601 }), 'spec.standbyLagSeconds'],
  ['no name', login({}, { name: undefined }), 'name or generateName is required', 'metadata.name: required'],
  ['a long name', login({}, { name: long(64) }), 'must have at most 63 characters'],
  ['a name in capitals', login({}, { name: 'Orders' }), 'metadata.name: Invalid', 'metadata.name: must be'],
  ['a name like an account', login({}, { name: 'a.account' }), ACCOUNT],
  ['a wrong label', login({}, { labels: { a: 'b c' } }), 'metadata.labels: Invalid', 'metadata.labels["a"]'],
  ['a field beside spec', { ...login(), data: {} }, 'unknown field "data"', 'data: unknown field'],
  [
    'a field in metadata',
    login({}, { label: {} }),
    'unknown field "metadata.label"',
    'metadata.label: unknown',
  ],
  ['a field in spec', login({ rotate: {} }), 'unknown field "spec.rotate"', 'spec.rotate: unknown field'],
  ['a field of a Secret', secret({ stringData: {} }), 'spec.secret.stringData'],
  ['a field of every object', login({ constructor: 1 }), 'spec.constructor'],
  [
    'no credentials',
    login({ credentials: null }),
    'spec.credentials: Required',
    'spec.credentials: required',
  ],
  [
    'credentials as a list',
    login({ credentials: ['a'] }),
    'of type object',
    'spec.credentials: must be a map',
  ],
  ['no names', names(undefined), 'names: Required', 'spec.credentials.names: required'],
  ['names as a string', names('db.a'), 'of type array', 'must be a list'],
  ['no account', names([]), 'at least 1 items', 'must have 1 to 2 items'],
  ['three accounts', names(['a', 'b', 'c']), 'at most 2 items', 'must have 1 to 2 items'],
  ['one account twice', names(['a', 'a']), 'must be two different Credentials'],
  ['an empty item', names(['a', null]), 'of type string', 'names[1]: must be a string'],
  ['the Secret of an account', names(['db.a.account']), 'must name a Credential, not its Secret'],
  [
    'an account with a namespace',
    names(['db/a']),
    'names[0] in body should match',
    'names[0]: must be a name',
  ],
  ['a long account', names([long(246)]), '245'],
  ['a wrong namespace', login({ credentials: { namespace: 'a.b', names: ['a'] } }), 'credentials.namespace:'],
  ['an empty Secret name', secret({ name: '' }), 'name in body should match', 'secret.name: must be a name'],
  ['a Secret like an account', secret({ name: 'db.a.account' }), ACCOUNT],
  ['a token', secret({ type: 'kubernetes.io/service-account-token' }), 'should match', 'must be Opaque'],
  ['the account label', secret({ labels: { 'credentials.cozystack.io/account': 'true' } }), RESERVED],
  ['the record', secret({ annotations: { 'delivery.credentials.cozystack.io/record': '' } }), RESERVED],
  ['an unquoted label', secret({ labels: { a: true } }), 'of type string', 'must be a string: quote it'],
  ['a long annotation', secret({ annotations: { a: long(4097) } }), '4096'],
  ['33 labels', secret({ labels: keys(33) }), 'must have at most 32'],
  ['33 keys', secret({ data: keys(33) }), 'must have at most 32'],
  ['a Go template', data('{{ .password }}'), PLACEHOLDERS],
  ['double braces', data('{{password}}'), PLACEHOLDERS],
  ["a shell's variable", data(`$${'{password}'}`), 'without "$"'],
  ["a shell's variable for the host", data(`$${'{host}'}`), 'without "$"'],
  ['double braces around the port', data('{{port}}'), PLACEHOLDERS],
  ['a misspelled placeholder', data('{username}:{pasword}'), PLACEHOLDERS],
  ['an unquoted placeholder', data({ password: null }), 'unknown field', 'must be a string: quote it'],
  ['an unquoted port', data(5432), 'of type string', 'data["URL"]: must be a string: quote it'],
  ['a long value', data(long(8193)), '8192'],
  ['the key password', data('x', 'password'), 'always written'],
  ['the key username', data('x', 'username'), 'always written'],
  ['a key with a slash', data('x', 'a/b'), BAD_KEY],
  ['a key like a folder', data('x', '..data'), BAD_KEY],
  ['six fields', rotation({ schedule: '0 0 3 1 * *' }), FIVE_FIELDS],
  ['an interval', rotation({ schedule: '@every 1h' }), FIVE_FIELDS],
  ['an empty schedule', rotation({ schedule: '' }), FIVE_FIELDS],
  ['a time zone alone', rotation({ timeZone: 'UTC' }), 'timeZone needs a schedule'],
  ['a quoted suspend', rotation({ suspend: 'true' }), 'of type boolean', 'suspend: must be true or false'],
  ['a request as a fraction', rotation({ request: 1.5 }), 'spec.rotation.request'],
  ['a request as a boolean', rotation({ request: true }), 'spec.rotation.request'],
  ['a long request', rotation({ request: long(129) }), 'must have at most 128 characters'],
  ['an overlap with restarts', login({ overlapSeconds: 5 }), 'overlapSeconds needs restart: false'],
  ['a long overlap', login({ restart: false, overlapSeconds: 2_592_001 }), '2592000'],
  ['a negative wait', login({ settleSeconds: -1 }), 'greater than or equal to 0', 'from 0 to 3600'],
  ['a wait with a unit', login({ settleSeconds: '10s' }), 'of type integer', 'must be a whole number'],
]

/** The API server accepts these. The helper would then report them in the status. */
export const UNWORKABLE: readonly (readonly [what: string, login: object, check: string])[] = [
  ['30 February', rotation({ schedule: '0 3 30 2 *' }), 'never fires'],
  ['minute 61', rotation({ schedule: '61 3 * * *', suspend: true }), 'never fires'],
  ['an unknown time zone', rotation({ schedule: '@daily', timeZone: 'Berlin' }), 'is not a time zone'],
  ['a wrong label key', secret({ labels: { 'a/b/c': 'd' } }), 'spec.secret.labels["a/b/c"]: the key must'],
  ['a wrong label value', secret({ labels: { a: 'b c' } }), 'spec.secret.labels["a"]: the value must'],
  ['a wrong annotation key', secret({ annotations: { 'a b': 'c' } }), 'annotations["a b"]: the key must'],
]
