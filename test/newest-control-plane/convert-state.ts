import { type Admin, type Anything, decode } from '../support/kube.ts'
import { accepts } from '../support/passwords/verify.ts'
import { type FleetRelease, PLATFORM_MARK } from './convert-fleet.ts'

/** What a conversion has left, without what differs from one run to the next: times, UIDs, salts, new passwords. */
export interface FleetState {
  readonly releases: Readonly<Record<string, unknown>>
  readonly secrets: Readonly<Record<string, unknown>>
  readonly record: Readonly<Record<string, unknown>>
  readonly events: readonly string[]
  /** The releases whose rotation has not come to its end. */
  readonly pending: readonly string[]
}

const PLATFORM = 'mintonce'

export async function stateOf(admin: Admin, fleet: readonly FleetRelease[]): Promise<FleetState> {
  const [releases, secrets, record, events] = await Promise.all([
    admin.get('/apis/helm.toolkit.fluxcd.io/v2/helmreleases'),
    admin.get('/api/v1/secrets'),
    admin.get(`/api/v1/namespaces/${PLATFORM}/configmaps/credential-conversion`),
    admin.get('/apis/events.k8s.io/v1/events'),
  ])
  const uids = new Map<string, string>(
    releases.items.map(({ metadata }: Anything) => [`${metadata.namespace}.${metadata.name}`, metadata.uid]),
  )
  const byRelease = new Map(fleet.map((each) => [`${each.namespace}/${each.name}`, each]))
  return {
    releases: keyed(releases.items, releaseState),
    secrets: keyed(
      // The number of Helm's revisions depends on when a run was interrupted.
      secrets.items.filter(
        ({ metadata }: Anything) =>
          metadata.namespace.startsWith('tenant-') && !metadata.name.startsWith('sh.helm.release.'),
      ),
      (secret) => secretState(secret, byRelease),
    ),
    record: Object.fromEntries(
      Object.entries(record.data).map(([key, entry]) => [
        key,
        entryState(JSON.parse(String(entry)), uids.get(key)),
      ]),
    ),
    events: [
      ...new Set<string>(
        events.items
          .filter(({ reason }: Anything) => reason === 'ConversionSkipped')
          // A late skip shows only how slow this machine is.
          .filter(
            ({ regarding, note }: Anything) =>
              !isLate(note, byRelease.get(`${regarding.namespace}/${regarding.name}`)),
          )
          .map(
            ({ regarding, note, type }: Anything) =>
              `${type} ${regarding.namespace}/${regarding.name}: ${note}`,
          ),
      ),
    ].toSorted(),
    pending: secrets.items
      .filter(({ metadata }: Anything) => metadata.name.startsWith('credential-rotation-'))
      .map(({ metadata }: Anything) => metadata.annotations['credentials.cozystack.io/rotation-of']),
  }
}

const keyed = (
  items: readonly Anything[],
  of: (item: Anything) => unknown,
): Readonly<Record<string, unknown>> =>
  Object.fromEntries(
    items.map((item) => [`${item.metadata.namespace}/${item.metadata.name}`, of(item)]).toSorted(),
  )

function releaseState({ metadata, spec, status }: Anything) {
  return {
    labels: metadata.labels,
    annotations: Object.keys(metadata.annotations ?? {}).toSorted(),
    spec,
    chartVersion: status?.history?.[0]?.chartVersion,
  }
}

function secretState(secret: Anything, fleet: ReadonlyMap<string, FleetRelease>) {
  const { metadata, type, data = {} } = secret
  const [release = ''] = metadata.name.split(/\.|-credentials$/)
  const of = fleet.get(`${metadata.namespace}/${release}`)
  const annotations = metadata.annotations ?? {}
  return {
    type,
    labels: metadata.labels,
    owners: metadata.ownerReferences?.map(({ kind, name }: Anything) => `${kind}/${name}`),
    origin: annotations['credentials.cozystack.io/origin'],
    history: JSON.parse(annotations['credentials.cozystack.io/history'] ?? '[]').map(
      ({ operation, by }: Anything) => `${operation} ${by}`,
    ),
    rotated: Object.keys(JSON.parse(annotations['credentials.cozystack.io/rotated'] ?? '{}')),
    data: Object.fromEntries(
      Object.entries(data).map(([key, value]) => [
        key,
        valueState(decode(String(value)), key, decode(data.username), of),
      ]),
    ),
  }
}

/** What a value is, in words. */
function valueState(value: string, key: string, username: string, of: FleetRelease | undefined): string {
  if (of === undefined) return value
  if (value === of.platform[key]) return 'the password of the platform from before'
  if (value === of.tenants[key]) return 'the password of the tenant from before'
  if (key in of.platform)
    return value.startsWith(PLATFORM_MARK) ? 'another one from before' : 'a new password'
  if (key !== 'password') return value
  const password = of.tenants[username]
  return password !== undefined && accepts(value, password)
    ? 'accepts the password from before'
    : 'something else'
}

function entryState(entry: Anything, uid: string | undefined) {
  return {
    ...entry,
    uid: entry.uid === uid,
    at: typeof entry.at,
    ...(entry.done && { done: typeof entry.done }),
    ...(entry.skipped && {
      skipped: entry.skipped.map(({ cause, message }: Anything) => `${cause}: ${message}`),
    }),
  }
}

/** Why a conversion skips a release with each oddity. */
export const CAUSES: Readonly<Record<string, string>> = {
  'no Secret': 'CredentialsMissing',
  'an empty key': 'PasswordMissing',
  'a foreign Secret': 'SecretForeign',
  'names that collide': 'NamesCollide',
  'a reserved name': 'NameReserved',
  // Flux had tried no chart for them when they were recorded.
  'never deployed': 'NotSwitched',
  'seeded before': 'NotSwitched',
  'never switches': 'NotSwitched',
  'a Role stays': 'StillTenantReadable',
  'a label stays': 'StillTenantReadable',
  suspended: 'SuspendedElsewhere',
  'no pod': 'RotationFailed',
}

/** Whether a release was skipped only because a call, an upgrade or a rotation took too long. The next run goes on. */
export function isLate(skip: string, release: FleetRelease | undefined): boolean {
  if (skip.startsWith('NotSwitched:')) return CAUSES[release?.oddity ?? ''] !== 'NotSwitched'
  return /^RotationFailed: .* in time\b/.test(skip) || skip.includes('(kube_timeout')
}

export const isSuspendedByUs = (object: Anything): boolean =>
  'credentials.cozystack.io/suspended-for-rotation' in (object.metadata.annotations ?? {})
