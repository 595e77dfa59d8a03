/** The timeline on the page of an account, which shows the Credential's `status.history`. */
import type { Credential } from '../../client/client.ts'
import { findExpiryInHistory } from '../../core/expired.ts'
import { visible } from '../../core/text.ts'
import { FullTime } from '../parts/marks.tsx'
import { absolute } from '../time.ts'
import type { Judged } from './judged.ts'

const WORDS = new Map([
  ['Mint', 'Minted'],
  ['Revoke', 'Revoked'],
  ['Create', 'Created'],
  ['Migrate', 'Migrated'],
])

/** How many entries an account Secret keeps. */
const FULL_HISTORY = 10

export function History({ account: { credential, verdict } }: { readonly account: Judged }) {
  const entries = credential.status.history
  const { notAfter } = credential.spec
  if (entries.length === 0) return <p class="muted">This password has not been minted or revoked yet.</p>
  const works = verdict.reason === 'Applied' && credential.status.password.origin === 'Minted'
  return (
    <div class="view">
      <ol class="timeline">
        {entries.map((entry, index) => (
          <Operation
            key={`${entries.length - index} ${entry.at}`}
            entry={entry}
            works={works && index === 0}
            expiresAt={limitExpiry(entry, notAfter)}
            expiredAt={findExpiryInHistory(entries, index, notAfter)}
          />
        ))}
      </ol>
      {entries.length >= FULL_HISTORY && (
        <p class="muted">
          Only the last ten operations are kept. For earlier ones, see the mint service log.
        </p>
      )}
    </div>
  )
}

type Entry = Credential['status']['history'][number]

/** The expiry time of the password that this entry minted, or the end date if that comes first. */
const limitExpiry = ({ at, expiresAt }: Entry, notAfter: string | undefined): string | undefined =>
  expiresAt && notAfter && at <= notAfter && notAfter < expiresAt ? notAfter : expiresAt

interface OperationProps {
  readonly entry: Entry
  /** Whether the password that this entry minted works now. */
  readonly works: boolean
  readonly expiresAt: string | undefined
  readonly expiredAt: string | undefined
}

function Operation({ entry, works, expiresAt, expiredAt }: OperationProps) {
  const { operation, by, impersonator, reason } = entry
  const at = expiredAt ?? entry.at
  return (
    <li class={works ? 'good' : 'neutral'}>
      <p>
        <strong>{expiredAt ? 'Expired' : (WORDS.get(operation) ?? operation)}</strong>
        {!expiredAt && ` by ${visible(by)}`}
        {impersonator && `, impersonated by ${visible(impersonator)}`}
      </p>
      {reason && <p>Reason: {visible(reason)}</p>}
      <p class="muted">
        <FullTime at={at} />
        {expiresAt && `, set to expire on ${absolute(expiresAt)}`}
      </p>
    </li>
  )
}
