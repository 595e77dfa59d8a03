/** The rules of `deploy/logins/crd.yaml`, for `mintonce definition check`. A test compares the two. */
import { at, filledAt, isObject, type Json, own, textAt } from '../core/json.ts'
import type { Sentence } from '../engines/engine.ts'
import { isDnsLabel, isDnsSubdomain } from '../k8s/names.ts'
import { LOGIN_API_VERSION } from './login.ts'
import { PLACEHOLDER } from './placeholders.ts'

type Check = (value: unknown, path: string) => readonly string[]
type Rule<T> = (value: T) => Sentence

const apply = <T>(rules: readonly Rule<T>[], value: T, path: string) =>
  rules.flatMap((rule) => rule(value) || []).map((problem) => `${path}: ${problem}`)

/** The API server drops a field that is null. */
const isSet = (value: unknown): boolean => value !== undefined && value !== null
const setEntries = (object: Json) => Object.entries(object).filter(([, value]) => isSet(value))

const anything: Check = () => []

const flag: Check = (value, path) =>
  typeof value === 'boolean' ? [] : [`${path}: must be true or false, without quotes`]

const seconds =
  (max: number): Check =>
  (value, path) =>
    Number.isInteger(value) && Number(value) >= 0 && Number(value) <= max
      ? []
      : [`${path}: must be a whole number from 0 to ${max}`]

const text =
  (max: number, ...rules: readonly Rule<string>[]): Check =>
  (value, path) => {
    if (typeof value !== 'string') return [`${path}: must be a string${value === null ? '' : ': quote it'}`]
    return [...value].length > max
      ? [`${path}: must have at most ${max} characters`]
      : apply(rules, value, path)
  }

const textMap =
  (checkValue: Check, keyRules: readonly Rule<string>[], max = 32): Check =>
  (value, path) => {
    if (!isObject(value)) return [`${path}: must be a map`]
    if (setEntries(value).length > max) return [`${path}: must have at most ${max} keys`]
    return setEntries(value).flatMap(([key, part]) => {
      const field = `${path}[${JSON.stringify(key)}]`
      return [...apply(keyRules, key, field), ...checkValue(part, field)]
    })
  }

const fields =
  (checks: Readonly<Record<string, Check>>, required?: string, ...rules: readonly Rule<Json>[]): Check =>
  (value, path) => {
    if (!isObject(value)) return [`${path}: must be a map`]
    const to = (key: string) => (path ? `${path}.${key}` : key)
    const known = Object.keys(checks).filter((key) => checks[key] !== anything)
    return [
      ...Object.entries(value).flatMap(([key, part]) => {
        if (!Object.hasOwn(checks, key))
          return `${to(JSON.stringify(key).slice(1, -1))}: unknown field; use one of ${known.join(', ')}`
        if (!isSet(part)) return []
        return checks[key]?.(part, to(key)) ?? []
      }),
      ...(required && !isSet(own(value, required)) ? [`${to(required)}: required`] : []),
      ...apply(rules, value, path),
    ]
  }

const objectName: Rule<string> = (name) =>
  !isDnsSubdomain(name) && 'must be a name, in lower-case letters, digits, "-" and "."'
const namespaceName: Rule<string> = (name) =>
  !isDnsLabel(name) && 'must be a namespace, in lower-case letters, digits and "-"'

const CREDENTIAL = text(
  245,
  objectName,
  (name) => name.endsWith('.account') && 'must name a Credential, not its Secret: leave out .account',
)

const NAMES: Check = (names, path) => {
  if (!Array.isArray(names) || names.length < 1 || names.length > 2)
    return [`${path}: must be a list of one or two Credentials`]
  if (names[0] === names[1]) return [`${path}: must be two different Credentials`]
  return names.flatMap((name, index) => CREDENTIAL(name, `${path}[${index}]`))
}

const SECRET_METADATA = textMap(text(4096), [
  (key) =>
    /^(\w+\.)?credentials\.cozystack\.io\//.test(key) &&
    'keys under credentials.cozystack.io belong to mintonce: leave it out',
])

const SECRET = fields({
  name: text(253, objectName),
  type: text(
    253,
    (type) =>
      !/^(Opaque|kubernetes\.io\/basic-auth|servicebinding\.io\/[-\w.]+)$/.test(type) &&
      'must be Opaque, kubernetes.io/basic-auth or servicebinding.io/TYPE',
  ),
  labels: SECRET_METADATA,
  annotations: SECRET_METADATA,
  data: textMap(
    text(
      8192,
      (template) =>
        /\{ *[-.\w]+ *\}/.test(template.replace(PLACEHOLDER, 'x')) &&
        '{username}, {password}, {host}, {port} and {dbname} are the only placeholders',
      (template) =>
        /\$\{(username|password|host|port|dbname)\}/.test(template) && 'write a placeholder without "$"',
    ),
    [
      (key) => ['username', 'password'].includes(key) && 'this key is always written: leave it out',
      (key) =>
        !/^(?!\.$|\.\.)[-.\w]{1,253}$/.test(key) &&
        'a key may contain only letters, digits, "-", "_" and "."',
    ],
  ),
  caFile: text(
    256,
    (path) =>
      !/^\/[-./\w]+$/.test(path) && 'must be an absolute path, in letters, digits, "/", "-", "_" and "."',
  ),
})

const SCHEDULE =
  /^(@(yearly|annually|monthly|weekly|daily|midnight|hourly)|[-\d*?,/]+( +[-\d*?,/]+){2}( +[-\dA-Za-z*?,/]+){2})$/

const ROTATION = fields(
  {
    schedule: text(
      256,
      (schedule) =>
        !SCHEDULE.test(schedule.trim()) &&
        'must have five fields, such as "0 3 1 * *", or be a macro such as @monthly. L, W, @every and CRON_TZ are not supported; a time zone belongs in timeZone',
    ),
    timeZone: text(64),
    suspend: flag,
    request: (value, path) => (Number.isInteger(value) ? [] : text(128)(value, path)),
    skipChecks: flag,
  },
  undefined,
  ({ timeZone, schedule }) => isSet(timeZone) && !isSet(schedule) && 'timeZone needs a schedule',
)

const SPEC = fields(
  {
    credentials: fields({ namespace: text(63, namespaceName), names: NAMES }, 'names'),
    secret: SECRET,
    rotation: ROTATION,
    restart: flag,
    overlapSeconds: seconds(2_592_000),
    settleSeconds: seconds(3600),
    readyDuringOverlap: flag,
    standbyLagSeconds: seconds(3600),
  },
  'credentials',
  ({ overlapSeconds, restart }) =>
    isSet(overlapSeconds) &&
    restart !== false &&
    'overlapSeconds needs restart: false. Otherwise the old password ends with its last pod',
  ({ readyDuringOverlap, restart }) =>
    readyDuringOverlap === true && restart !== false && 'readyDuringOverlap needs restart: false',
)

/** A Login that was read from a cluster has these, too. */
const OTHER_METADATA =
  'generateName uid resourceVersion generation creationTimestamp deletionTimestamp deletionGracePeriodSeconds ownerReferences finalizers managedFields selfLink'
const ANY_TEXTS = textMap(text(Number.POSITIVE_INFINITY), [], Number.POSITIVE_INFINITY)

const METADATA = fields({
  name: text(63, objectName),
  namespace: text(63, (name) => name !== '' && namespaceName(name)),
  labels: ANY_TEXTS,
  annotations: ANY_TEXTS,
  ...Object.fromEntries(OTHER_METADATA.split(' ').map((field) => [field, anything])),
})

const LOGIN = fields(
  { apiVersion: anything, kind: anything, metadata: METADATA, spec: SPEC, status: anything },
  'spec',
)

/** What the API server would refuse in a new Login. */
export function findSchemaProblems(login: Json): readonly string[] {
  if (login.apiVersion !== LOGIN_API_VERSION) return [`apiVersion: must be ${LOGIN_API_VERSION}`]
  const secret = filledAt(login, 'spec', 'secret', 'name') ?? textAt(login, 'metadata', 'name')
  return [
    ...(isSet(at(login, 'metadata', 'name')) ? [] : ['metadata.name: required']),
    ...LOGIN(login, ''),
    ...(secret?.endsWith('.account')
      ? ['spec.secret.name: choose a name that does not end with .account, which marks an account Secret']
      : []),
  ]
}
