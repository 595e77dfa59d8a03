import { toTimestamp } from '../core/text.ts'
import { regardingRelease, regardingSecret } from '../credentials/events.ts'
import type { HelmRelease, KubeEvent, StoredSecret } from '../k8s/objects.ts'
import type { Publishable, Refused } from './certificates.ts'
import { isReady, type Verdict } from './outcome.ts'
import { targetName } from './target.ts'

export const secretEvent = ({ metadata }: StoredSecret, reason: string, note: string): KubeEvent => ({
  type: 'Warning',
  reason,
  action: 'Publish',
  note,
  isStanding: true,
  regarding: regardingSecret(metadata),
})

/** A blank source gets no Event: its operator has yet to fill it. */
export function refusedEvent(source: StoredSecret, key: string, refused: Refused): KubeEvent | undefined {
  const place = `key ${key} of Secret ${source.metadata.name}`
  switch (refused.is) {
    case 'blank':
      return undefined
    case 'private-key':
      return secretEvent(
        source,
        'CACertPrivateKeyRefused',
        `${place} holds a private key and is not published: name a key that holds only the CA certificate`,
      )
    case 'invalid':
      return secretEvent(source, 'CACertInvalid', `${place} is not published: ${refused.why}`)
  }
}

/**
 * Warns of certificates that clients may reject. Names them by position, because subjects are untrusted text.
 */
export function certificateEvents(
  source: StoredSecret,
  key: string,
  certificates: Publishable['certificates'],
  now: number,
): readonly KubeEvent[] {
  const place = `of key ${key} of Secret ${source.metadata.name}`
  const counted = certificates.map((facts, index) => ({ ...facts, number: index + 1 }))
  const expired = counted
    .filter(({ notAfterMs }) => notAfterMs < now)
    .map(({ number, notAfterMs }) => `${number} (${toTimestamp(notAfterMs)})`)
  const early = counted
    .filter(({ notBeforeMs }) => notBeforeMs > now)
    .map(({ number, notBeforeMs }) => `${number} (${toTimestamp(notBeforeMs)})`)
  const warn = (reason: string, note: string) => secretEvent(source, reason, note)
  return [
    ...(expired.length > 0
      ? [
          warn(
            'CACertExpired',
            `published, but expired: certificate ${few(expired)} ${place}; renew the CA, or remove that certificate`,
          ),
        ]
      : []),
    ...(early.length > 0
      ? [
          warn(
            'CACertNotYetValid',
            `published, but not valid yet: certificate ${few(early)} ${place}; check the clock of its issuer`,
          ),
        ]
      : []),
    ...(certificates.some(({ isAuthority }) => isAuthority)
      ? []
      : [
          warn(
            'CACertNotAuthority',
            `published, but no certificate ${place} is a CA: many clients trust only a CA as an anchor`,
          ),
        ]),
  ]
}

/** Label and name declarations have no status, so they report changes and problems on the HelmRelease. */
export function releaseEvent(
  release: HelmRelease,
  done: Verdict,
  leg: 'label' | 'name',
): KubeEvent | undefined {
  const regarding = regardingRelease(release)
  const { reason, message: note, wrote } = done
  if (isReady(done))
    return wrote
      ? { type: 'Normal', reason: 'CACertProjected', action: 'Publish', note, regarding }
      : undefined
  if (SILENT.has(reason) || (leg === 'name' && reason === 'SourceNotFound')) return undefined
  return { type: 'Warning', reason: `CACert${reason}`, action: 'Publish', note, isStanding: true, regarding }
}

/** Reasons that need no action. Neither does a missing source in the name leg: not every release uses TLS. */
const SILENT: ReadonlySet<Verdict['reason']> = new Set<Verdict['reason']>([
  'Superseded',
  'ProjectionTerminating',
])

export const collisionEvent = (occupant: StoredSecret): KubeEvent =>
  secretEvent(
    occupant,
    'CACertSecretCollision',
    `Secret ${occupant.metadata.name} has the name that the published CA needs, but does not belong to this declaration: delete or rename it`,
  )

export const stuckEvent = (target: StoredSecret): KubeEvent =>
  secretEvent(
    target,
    'CACertProjectionImmutable',
    `Secret ${target.metadata.name} is immutable and out of date: delete it, and it will be recreated`,
  )

export const occupiedEvent = (secret: StoredSecret): KubeEvent =>
  secretEvent(
    secret,
    'CACertCanonicalNameOccupied',
    `Secret ${secret.metadata.name} has the name that tenants read and holds a private key, or a keystore that may contain one: create it under another name`,
  )

export const contractEvent = (secret: StoredSecret, deviations: readonly string[]): KubeEvent =>
  secretEvent(
    secret,
    'CACertCanonicalNameContract',
    `Secret ${secret.metadata.name} counts as published, but is not what ${targetName('<release>')} should be: ${deviations.join('; and ')}`,
  )

/** Lists are shortened because an Event's note is limited to 1024 bytes. */
const NAMED = 5

export const few = (items: readonly string[]): string =>
  `${items.slice(0, NAMED).join(', ')}${items.length > NAMED ? ` and ${items.length - NAMED} more` : ''}`
