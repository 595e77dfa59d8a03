/** The dialog for minting and revoking. The password is kept only in the dialog state and is discarded with it. */

import { flushSync, useEffect, useLayoutEffect, useRef, useState } from 'hono/jsx/dom'
import { reasonOf } from '../../client/applied.ts'
import type { Answer, Credential, Failure, Issued } from '../../client/client.ts'
import type { Circumstances } from '../../client/verdict.ts'
import { useWebUi } from '../context.ts'
import { explainWrite } from '../failures.ts'
import { SignInButton } from '../parts/states.tsx'
import type { Live } from '../poll.ts'
import { hasPersonsName } from '../teams/people.ts'
import { Confirm } from './confirm.tsx'
import { titleAfter } from './messages.ts'
import { describeProgress } from './progress.ts'
import type { IssueRequest } from './request.ts'
import { Result } from './result.tsx'
import { SlotsInUse } from './slots.tsx'

interface DialogProps {
  readonly request: IssueRequest
  readonly live: Live<Credential>
  readonly team: Circumstances['team']
  readonly onAnswer: () => void
  readonly onClose: () => void
}

/** The progress of the dialog. `unclaimed` means that it holds a password that was neither shown nor copied. */
type Stage = 'asking' | 'sending' | 'unclaimed' | 'finished'

export function IssueDialog({ request, live, team, onAnswer, onClose }: DialogProps) {
  const { api } = useWebUi()
  const dialog = useRef<HTMLDialogElement>(null)
  // Not state, because a second click can come before the next render.
  const stage = useRef<Stage>('asking')
  const [isEscapeBlocked, setEscapeBlocked] = useState(false)
  const [isSent, setSent] = useState(false)
  const [answer, setAnswer] = useState<Answer<Issued> | undefined>(undefined)
  const { verb, shown } = request

  useEffect(() => {
    dialog.current?.showModal()
    // The browser may keep a page that the user leaves, and show it again for the back button.
    const forget = () => flushSync(onClose)
    addEventListener('pagehide', forget)
    return () => removeEventListener('pagehide', forget)
  }, [])
  useLayoutEffect(() => dialog.current?.querySelector('h2')?.focus(), [answer])

  async function send(ttl: number | undefined, reason: string): Promise<void> {
    if (stage.current !== 'asking') return
    stage.current = 'sending'
    setSent(true)
    const received = await (verb === 'mint' ? api.mint(shown, ttl, reason) : api.revoke(shown, reason))
    stage.current = received.ok && received.value.status.password ? 'unclaimed' : 'finished'
    setAnswer(received)
    onAnswer()
  }

  function finish(): void {
    stage.current = 'finished'
    setEscapeBlocked(false)
  }
  function close(): void {
    finish()
    dialog.current?.close()
  }
  const wouldLoseAnswer = () => stage.current === 'sending' || stage.current === 'unclaimed'
  function handleEscape(event: Event): void {
    if (wouldLoseAnswer()) event.preventDefault()
    setEscapeBlocked(stage.current === 'unclaimed')
  }
  /** Reopens the dialog if necessary, because Chromium does not let a page cancel a second Escape. */
  const handleClose = () => (wouldLoseAnswer() ? dialog.current?.showModal() : onClose())

  const progress =
    answer?.ok &&
    describeProgress({ ...request, issued: answer.value.status }, live, { now: api.now(), team })
  const sparesSlots = hasPersonsName(shown) && shown.spec.slot === undefined

  return (
    <dialog
      ref={dialog}
      aria-labelledby="dialog-title"
      onCancel={handleEscape}
      onClose={handleClose}
      onClickCapture={ignoreDoubleClick}
    >
      {answer === undefined && (
        <Confirm request={request} team={team} isSent={isSent} onConfirm={send} onCancel={close} />
      )}
      {answer?.ok === false && <Rejected verb={verb} failure={answer.failure} onClose={close} />}
      {answer?.ok && progress && (
        <Result
          title={titleAfter(verb, shown, progress.stage)}
          issued={answer.value}
          warnings={answer.warnings.filter((warning) => isWorthShowing(warning, answer.value))}
          progress={progress}
          staleSince={live.staleSince}
          isEscapeBlocked={isEscapeBlocked}
          onClaim={finish}
          onClose={close}
        >
          {sparesSlots && <SlotsInUse member={shown} />}
        </Result>
      )}
    </dialog>
  )
}

/**
 * Whether a warning adds anything. The dialog already says whose password it revokes, and its status shows a blocker
 * for as long as that lasts.
 */
function isWorthShowing(warning: string, issued: Issued): boolean {
  const reason = reasonOf(warning, issued)
  return reason !== 'OwnPasswordOnly' && reason !== 'NotApplied'
}

/** Ignores the second click of a double click, which lands on whatever has appeared under the pointer, such as Done. */
function ignoreDoubleClick(event: MouseEvent): void {
  if (event.detail < 2) return
  event.preventDefault()
  event.stopPropagation()
}

interface RejectedProps {
  readonly verb: IssueRequest['verb']
  readonly failure: Failure
  readonly onClose: () => void
}

/**
 * Explains a failed request. There is no retry button, because another attempt must start from the current version of
 * the account.
 */
function Rejected({ verb, failure, onClose }: RejectedProps) {
  const { title, advice, detail, needsSignIn } = explainWrite(failure, verb, useWebUi().settings.caller.from)
  return (
    <div class="view">
      <h2 id="dialog-title" tabIndex={-1}>
        {title}
      </h2>
      <p role="alert">{advice}</p>
      {detail && <p class="detail">{detail}</p>}
      <div class="buttons">
        <button type="button" onClick={onClose}>
          Close
        </button>
        {needsSignIn && <SignInButton />}
      </div>
    </div>
  )
}
