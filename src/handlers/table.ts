/**
 * Defines the columns and rows that `kubectl get credentials` prints. `presentation.ts` uses them when a client asks
 * for a Table.
 */
import { describeOrigin, findExpiry } from '../core/expired.ts'
import { andMore } from '../core/lists.ts'
import { cutBytes } from '../core/text.ts'
import type { CredentialView } from '../credentials/view/view.ts'

export const META_VERSION = 'meta.k8s.io/v1'
export const TABLE_TYPE = 'application/json;as=Table;v=v1;g=meta.k8s.io'
export const INCLUDE_OBJECT = ['None', 'Metadata', 'Object'] as const

/** Marks a column that kubectl shows only with `-o wide`. */
const WIDE = { priority: 1 }

const COLUMNS = [
  { name: 'Name', description: 'Name of the credential', format: 'name' },
  { name: 'Application', description: 'The application, Login or AccountSet that the account belongs to' },
  { name: 'User', description: 'Name of the user in the application' },
  { name: 'Origin', description: 'Who can know the password' },
  { name: 'Age', description: 'Time since the account was created' },
  { name: 'Kind', description: 'Kind of that object', ...WIDE },
  { name: 'Issued', description: 'When the password last changed', ...WIDE },
  { name: 'By', description: 'Who changed the password last', ...WIDE },
  // New columns go last, so that the others keep their positions for scripts.
  { name: 'Applied', description: 'Whether the engine has the password' },
  { name: 'Expires', description: 'When the password expires, or has expired', ...WIDE },
].map((column) => ({ type: 'string', format: '', priority: 0, ...column }))

interface TableOptions {
  readonly apiVersion: string
  readonly includeObject: (typeof INCLUDE_OBJECT)[number]
  readonly now: number
}

/** `metav1.Table`, which kubectl prints, without its metadata and rows. */
export const TABLE_HEAD = { kind: 'Table', apiVersion: META_VERSION, columnDefinitions: COLUMNS }

export const toRow = (view: CredentialView, options: TableOptions) => ({
  cells: cellsOf(view, options.now),
  ...objectOf(view, options),
})

const MAX_WARNINGS = 5

/**
 * Returns the messages of the Credentials as warnings, which kubectl prints above the table. They are too long for a
 * column.
 */
export function tableWarnings(views: readonly CredentialView[]): readonly string[] {
  const all = views.flatMap(({ metadata: { namespace, name }, status: { password } }) =>
    password.message ? cutBytes(`${namespace}/${name}: ${password.message}`, 1024) : [],
  )
  const more = all.length - MAX_WARNINGS
  return more > 0 ? [...all.slice(0, MAX_WARNINGS), `${andMore(more)}: see status.password.message`] : all
}

function cellsOf(view: CredentialView, now: number): readonly string[] {
  const { metadata, spec, status } = view
  const { at = '<none>', by = '<none>' } = status.password
  const expiresAt = findExpiry(view) ?? status.password.expiresAt ?? '<none>'
  const age = ageOf(metadata.creationTimestamp, now)
  const { name, kind } = applicationOf(spec)
  // A team has neither a user nor a password. Each of its members has a row.
  const isTeam = spec.team !== undefined && spec.person === undefined
  const user = isTeam ? '<team>' : spec.user
  const origin = isTeam ? 'PerPerson' : describeOrigin(view)
  return [metadata.name, name, user, origin, age, kind, at, by, appliedIn(status, isTeam), expiresAt]
}

function applicationOf({ application, deliverTo, accountSet }: CredentialView['spec']) {
  if (application) return application
  if (deliverTo) return { name: deliverTo, kind: 'Login' }
  if (accountSet) return { name: accountSet, kind: 'AccountSet' }
  return { name: '<none>', kind: '<none>' }
}

function appliedIn({ conditions: [applied] = [] }: CredentialView['status'], isTeam: boolean): string {
  // Until the operator has applied a team, its condition is False.
  if (isTeam && applied?.reason === 'NoPassword') return 'True'
  return applied?.status === 'False' ? applied.reason : (applied?.status ?? 'Unknown')
}

function objectOf(view: CredentialView, { apiVersion, includeObject }: TableOptions): { object?: unknown } {
  if (includeObject === 'None') return {}
  if (includeObject === 'Object') return { object: { apiVersion, kind: 'Credential', ...view } }
  const { metadata } = view
  return { object: { kind: 'PartialObjectMetadata', apiVersion: META_VERSION, metadata } }
}

function ageOf(creationTimestamp: string | undefined, now: number): string {
  // biome-ignore lint/style/noRestrictedGlobals: parses a given time, reads no clock
  const created = Date.parse(creationTimestamp ?? '')
  return Number.isNaN(created) ? '<unknown>' : humanDuration(Math.trunc((now - created) / 1000))
}

const SECONDS = { s: 1, m: 60, h: 3600, d: 86_400, y: 365 * 86_400 } as const
type Unit = keyof typeof SECONDS

/** The units for an age below each limit, as in `k8s.io/apimachinery/pkg/util/duration` (HumanDuration). */
const STEPS: readonly (readonly [limit: number, large: Unit, small?: Unit])[] = [
  [2 * SECONDS.m, 's'],
  [10 * SECONDS.m, 'm', 's'],
  [3 * SECONDS.h, 'm'],
  [8 * SECONDS.h, 'h', 'm'],
  [2 * SECONDS.d, 'h'],
  [8 * SECONDS.d, 'd', 'h'],
  [2 * SECONDS.y, 'd'],
  [8 * SECONDS.y, 'y', 'd'],
]

/** Formats whole seconds, rounding down: `93` is `93s`, `4000` is `66m`, `300000` is `3d11h`. */
export function humanDuration(seconds: number): string {
  if (seconds < -1) return '<invalid>'
  const age = Math.max(seconds, 0)
  const [, large = 'y', small] = STEPS.find(([limit]) => age < limit) ?? []
  const rest = small && Math.floor((age % SECONDS[large]) / SECONDS[small])
  return `${Math.floor(age / SECONDS[large])}${large}${rest ? `${rest}${small}` : ''}`
}
