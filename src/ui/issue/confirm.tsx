/** Says what a mint or revoke replaces, before it is sent. */
import { useState } from 'hono/jsx/dom'
import type { Credential } from '../../client/client.ts'
import { visible } from '../../core/text.ts'
import { findMinter, hasPassword, isPlaintext } from '../accounts/summary.ts'
import { usePage } from '../context.ts'
import { relative } from '../time.ts'
import type { Request } from './dialog.tsx'
import { offerLifetimes } from './lifetimes.ts'

interface ConfirmProps {
  readonly request: Request
  readonly isSent: boolean
  readonly onConfirm: (lifetime: number | undefined) => void
  readonly onCancel: () => void
}

export function Confirm({ request: { verb, shown }, isSent, onConfirm, onCancel }: ConfirmProps) {
  const { api } = usePage()
  const lifetimes = offerLifetimes(shown.spec.maxExpirationSeconds)
  const [chosen, setChosen] = useState(0)
  const isMint = verb === 'mint'
  const { deliverTo, accountSet } = shown.spec
  const endsSessions = accountSet !== undefined && !shown.status.keepsSessions
  return (
    <div class="view">
      <h2 id="dialog-title" tabIndex={-1}>
        {isMint ? 'Mint a password for' : 'Revoke the password of'} {shown.metadata.name}
      </h2>
      <p class={hasPassword(shown) ? 'notice waiting' : 'notice'}>{describeLoss(shown, verb, api.now())}</p>
      {isMint && (
        <label>
          Lifetime
          <select
            disabled={isSent}
            onChange={({ target }) => setChosen((target as HTMLSelectElement).selectedIndex)}
          >
            {lifetimes.map(({ label }) => (
              <option key={label}>{label}</option>
            ))}
          </select>
        </label>
      )}
      {isMint && isPlaintext(shown) && (
        <p>This account’s engine takes no verifier, so its Secret will hold the password.</p>
      )}
      {!isMint && <p>{endsSessions ? 'The user’s open sessions end too.' : 'Open sessions stay open.'}</p>}
      {!isMint && deliverTo && hasPassword(shown) && (
        <p class="notice bad">
          The Login {visible(deliverTo)} gets this password. If its application uses it, the application is
          locked out until you request a rotation.
        </p>
      )}
      <div class="buttons">
        <button type="button" disabled={isSent} onClick={onCancel}>
          Cancel
        </button>
        <button
          type="button"
          class={isMint ? 'primary' : 'primary danger'}
          disabled={isSent}
          onClick={() => onConfirm(lifetimes[chosen]?.seconds)}
        >
          {isSent ? 'Sending…' : isMint ? 'Mint' : 'Revoke'}
        </button>
      </div>
    </div>
  )
}

function describeLoss(shown: Credential, verb: Request['verb'], now: number): string {
  const user = visible(shown.spec.user)
  if (!hasPassword(shown)) return `mintonce knows of no password that works for the user ${user}.`
  const [minter, { at }] = [findMinter(shown), shown.status.password]
  const origin =
    minter && at ? `that ${visible(minter)} minted ${relative(at, now)}` : 'that was set elsewhere'
  return `This ${verb === 'mint' ? 'replaces' : 'ends'} the password ${origin}. Nobody can log in as ${user} with it any more.`
}
