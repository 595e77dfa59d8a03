/** The timeline on the page of an account, which shows the Credential's `status.history`. */
import type { Credential } from '../../client/client.ts'
import { visible } from '../../core/text.ts'
import { When } from '../parts/marks.tsx'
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
      {entries.map(({ operation, at, by, impersonator, expiresAt, reason }, index) => (
        <li key={`${entries.length - index} ${at}`} class={operation === 'Mint' ? 'good' : 'neutral'}>
          <p>
            <strong>{WORDS.get(operation) ?? operation}</strong> by {visible(by)}
            {impersonator && `, impersonated by ${visible(impersonator)}`}
          </p>
          {reason && <p>Reason: {visible(reason)}</p>}
          <p class="muted">
            <When at={at} /> · {absolute(at)}
            {expiresAt && `, valid until ${absolute(expiresAt)}`}
          </p>
        </li>
      ))}
    </ol>
  )
}
