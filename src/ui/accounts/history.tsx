/** The timeline on the page of an account, which shows the Credential's `status.history`. */
import type { Credential } from '../../client/client.ts'
import { findExpiryInHistory } from '../../core/expired.ts'
import { visible } from '../../core/text.ts'
import { FullTime } from '../parts/marks.tsx'
import { absolute } from '../time.ts'

const WORDS = new Map([
  ['Mint', 'Minted'],
  ['Revoke', 'Revoked'],
  ['Create', 'Created'],
  ['Migrate', 'Migrated'],
])

/** Lists the operations on an account. Its Secret keeps the last ten. */
export function History({ entries }: { readonly entries: Credential['status']['history'] }) {
  if (entries.length === 0) return <p class="muted">This password has not been minted or revoked yet.</p>
  return (
    <ol class="timeline">
      {entries.map((entry, index) => (
        <Operation
          key={`${entries.length - index} ${entry.at}`}
          entry={entry}
          expiredAt={findExpiryInHistory(entries, index)}
        />
      ))}
    </ol>
  )
}

interface OperationProps {
  readonly entry: Credential['status']['history'][number]
  readonly expiredAt: string | undefined
}

function Operation({ entry, expiredAt }: OperationProps) {
  const { operation, by, impersonator, expiresAt, reason } = entry
  const at = expiredAt ?? entry.at
  return (
    <li class={operation === 'Mint' ? 'good' : 'neutral'}>
      <p>
        <strong>{expiredAt ? 'Expired' : (WORDS.get(operation) ?? operation)}</strong>
        {!expiredAt && ` by ${visible(by)}`}
        {impersonator && `, impersonated by ${visible(impersonator)}`}
      </p>
      {reason && <p>Reason: {visible(reason)}</p>}
      <p class="muted">
        <FullTime at={at} />
        {expiresAt && `, valid until ${absolute(expiresAt)}`}
      </p>
    </li>
  )
}
