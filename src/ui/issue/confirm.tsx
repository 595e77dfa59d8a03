/** Shows what minting or revoking will replace, before the request is sent. */

import { useRef, useState } from 'hono/jsx/dom'
import { isPlaintext } from '../../client/password-state.ts'
import type { Circumstances } from '../../client/verdict.ts'
import { adviseOnPooler } from '../../core/pooler.ts'
import { visible } from '../../core/text.ts'
import { UNLISTED_REPLICAS } from '../../core/unchecked-replicas.ts'
import { type Judged, judge } from '../accounts/judged.ts'
import { RotateCommand } from '../accounts/rotate-command.tsx'
import { belongsToLogin, hasLivePassword } from '../accounts/summary.ts'
import { useWebUi } from '../context.ts'
import { describeLoss, titleBefore } from './messages.ts'
import { judgeAsRevoked } from './progress.ts'
import { checkReason, needsReason } from './reason.ts'
import type { IssueRequest } from './request.ts'
import { offerTtls } from './ttl.ts'

interface ConfirmProps {
  readonly request: IssueRequest
  readonly team: Circumstances['team']
  readonly isSent: boolean
  readonly onConfirm: (ttl: number | undefined, reason: string) => void
  readonly onCancel: () => void
}

export function Confirm({ request: { verb, shown }, team, isSent, onConfirm, onCancel }: ConfirmProps) {
  const { api } = useWebUi()
  const [ttlOptions] = useState(() => offerTtls(shown.spec, api.now()))
  const [chosen, setChosen] = useState(0)
  const account = judge(shown, { now: api.now(), team })
  const isMint = verb === 'mint'
  const reasonField = useRef<HTMLInputElement>(null)
  const [reasonProblem, setReasonProblem] = useState<string | undefined>(undefined)
  const isReasonRequired = needsReason(verb, shown)

  function confirm(event: Event): void {
    event.preventDefault()
    const reason = reasonField.current?.value.trim() ?? ''
    const problem = checkReason(reason, isReasonRequired)
    setReasonProblem(problem)
    if (problem) reasonField.current?.focus()
    else onConfirm(ttlOptions[chosen]?.seconds, reason)
  }

  return (
    <form class="view" onSubmit={confirm}>
      <h2 id="dialog-title" tabIndex={-1}>
        {titleBefore(verb, shown)}
      </h2>
      <p class={hasLivePassword(account) ? 'notice waiting' : 'notice'}>{describeLoss(verb, account)}</p>
      {isMint && (
        <label>
          TTL
          <select
            disabled={isSent}
            onChange={({ target }) => setChosen((target as HTMLSelectElement).selectedIndex)}
          >
            {ttlOptions.map(({ label }) => (
              <option key={label}>{label}</option>
            ))}
          </select>
        </label>
      )}
      <label>
        Reason ({isReasonRequired ? 'required' : 'optional'})
        {/* No maxlength, because the browser would silently truncate pasted text. */}
        <input
          ref={reasonField}
          placeholder="Ticket or short note, saved in the history and log"
          autocomplete="off"
          disabled={isSent}
          aria-required={`${isReasonRequired}`}
          aria-invalid={`${reasonProblem !== undefined}`}
          onInput={() => setReasonProblem(undefined)}
        />
      </label>
      {reasonProblem && (
        <p class="notice bad" role="alert">
          {reasonProblem}
        </p>
      )}
      {isMint && isPlaintext(shown) && (
        <p>This account uses the plaintext format. The password will be stored in its Secret.</p>
      )}
      {!isMint && <Consequences account={account} />}
      <div class="buttons">
        <button type="button" disabled={isSent} onClick={onCancel}>
          Cancel
        </button>
        <button type="submit" class={isMint ? 'primary' : 'primary danger'} disabled={isSent}>
          {isSent ? 'Sending…' : isMint ? 'Mint' : 'Revoke'}
        </button>
      </div>
    </form>
  )
}

/** What a revocation does besides invalidating the password, and what it leaves. */
function Consequences({ account }: { readonly account: Judged }) {
  const { credential: shown, now } = account
  const { deliverTo } = shown.spec
  const { hasUnlistedReplicas, clientHost } = shown.status
  const { reason } = judgeAsRevoked(shown, shown.status, now)
  const endsSessions = reason === 'Revoked' || reason === 'UnlistedReplicas'
  return (
    <div class="view">
      {isPlaintext(shown) && (
        <p class="notice bad">
          This account uses the plaintext format, so a new password will be stored in its Secret. Anyone who
          can read the Secret can still log in.
        </p>
      )}
      <p>{endsSessions ? 'Open sessions will be terminated.' : 'Open sessions will not be terminated.'}</p>
      {hasUnlistedReplicas && <p class="notice bad">{UNLISTED_REPLICAS}.</p>}
      {clientHost && <p>{adviseOnPooler(clientHost)}.</p>}
      {belongsToLogin(shown) && hasLivePassword(account) && (
        <p class="notice bad">
          This password is managed by {deliverTo ? `the Login ${visible(deliverTo)}` : 'a Login'}. If the
          application is using it, it will be locked out until you run{' '}
          {deliverTo ? <RotateCommand login={deliverTo} /> : <code>mintonce rotate</code>}.
        </p>
      )}
    </div>
  )
}
