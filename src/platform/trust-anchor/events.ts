/**
 * Builds the Kubernetes Events about publishing a CA certificate, on a Secret or on the HelmRelease. The "source" is
 * the Secret that the CA is copied from.
 */
import { shortList } from '../../core/lists.ts'
import { toTimestamp } from '../../core/text.ts'
import { regardingSecret } from '../../credentials/events.ts'
import type { HelmRelease, KubeEvent, StoredSecret } from '../../k8s/objects.ts'
import { regardingRelease } from '../accounts/regarding.ts'
import type { AnchorDeclaration } from './declaration.ts'
import { type AnchorVerdict, isReady } from './outcome.ts'
import type { CertificateFacts } from './x509.ts'

export const secretEvent = ({ metadata }: StoredSecret, reason: string, note: string): KubeEvent => ({
  type: 'Warning',
  reason,
  action: 'Publish',
  note,
  isDeduplicated: true,
  regarding: regardingSecret(metadata),
})

/** Warns of certificates that clients may reject. Names them by position, because subjects are untrusted text. */
export function certificateEvents(
  source: StoredSecret,
  key: string,
  certificates: readonly CertificateFacts[],
  now: number,
): readonly KubeEvent[] {
  const events: KubeEvent[] = []
  const warn = (reason: string, note: string) =>
    events.push(secretEvent(source, reason, `published, but ${note}`))
  const value = `of key ${key} of Secret ${source.metadata.name}`
  const dated = (index: number, time: number) => `${index + 1} (${toTimestamp(time)})`
  const expired = shortList(
    certificates.flatMap(({ notAfterMs: end }, at) => (end < now ? dated(at, end) : [])),
  )
  const early = shortList(
    certificates.flatMap(({ notBeforeMs: from }, at) => (from > now ? dated(at, from) : [])),
  )
  if (expired)
    warn(
      'CACertExpired',
      `expired: certificate ${expired} ${value}; renew the CA, or remove that certificate`,
    )
  if (early)
    warn('CACertNotYetValid', `not valid yet: certificate ${early} ${value}; check the clock of its issuer`)
  if (!certificates.some(({ isAuthority }) => isAuthority)) {
    warn('CACertNotAuthority', `no certificate ${value} is a CA: many clients trust only a CA as an anchor`)
  }
  return events
}

/**
 * Returns the Event that reports a change or a problem on the HelmRelease, if one is needed. Label and name
 * declarations have no status to report it in.
 */
export function releaseEvent(
  release: HelmRelease,
  done: AnchorVerdict,
  method: AnchorDeclaration['method'],
): KubeEvent | undefined {
  const { reason, message, wrote } = done
  const event = { action: 'Publish', note: message, regarding: regardingRelease(release) } as const
  if (isReady(done)) return wrote ? { ...event, type: 'Normal', reason: 'CACertProjected' } : undefined
  // These need no action. A source from the table of names may be missing because not every release uses TLS.
  if (reason === 'Superseded' || reason === 'ProjectionTerminating') return undefined
  if (reason === 'SourceNotFound' && method === 'name') return undefined
  return { ...event, type: 'Warning', reason: `CACert${reason}`, isDeduplicated: true }
}
