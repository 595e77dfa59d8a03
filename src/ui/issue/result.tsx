/** Shows the result of minting or revoking. */
import { type Child, useState } from 'hono/jsx/dom'
import type { Issued } from '../../client/client.ts'
import { CA_KEY } from '../../core/client-tls.ts'
import { visible } from '../../core/text.ts'
import { useClock } from '../live.ts'
import { CopyButton } from '../parts/copy.tsx'
import { Mark } from '../parts/marks.tsx'
import { Warnings } from '../parts/states.tsx'
import { saveFile } from '../save-file.ts'
import { absolute, countdown, describeStale, secondsUntil } from '../time.ts'
import { describeConnection } from './connect.ts'
import type { Progress } from './progress.ts'

interface ResultProps {
  readonly title: string
  readonly issued: Issued
  readonly warnings: readonly string[]
  readonly progress: Progress
  /** When the account was last read. Only set if `progress` may be out of date. */
  readonly staleSince: number | undefined
  /** Whether the user has tried to dismiss the dialog before showing or copying the password. */
  readonly isEscapeBlocked: boolean
  /** Called when the user shows or copies the password. */
  readonly onClaim: () => void
  readonly onClose: () => void
  /** Further warnings. */
  readonly children: Child
}

export function Result({
  title,
  issued: { status },
  warnings,
  progress,
  staleSince,
  isEscapeBlocked,
  onClaim,
  onClose,
  children,
}: ResultProps) {
  const { password } = status
  return (
    <div class="view">
      <h2 id="dialog-title" tabIndex={-1}>
        {title}
      </h2>
      {password && <p>Copy the password now. It will not be shown again after you close this dialog.</p>}
      {isEscapeBlocked && (
        <p class="notice waiting" role="alert">
          You have not copied the password yet. To discard it, select Done.
        </p>
      )}
      <Warnings texts={warnings} />
      {children}
      {password && <Secrets credentials={{ ...status, password }} onClaim={onClaim} />}
      <div class="progress">
        <div role="status">
          <Mark {...progress} />
          <p class="muted">{staleSince ? describeStale(staleSince) : visible(progress.detail ?? '')}</p>
        </div>
        {progress.expiresAt && <TimeLeft expiresAt={progress.expiresAt} />}
      </div>
      <div class="buttons">
        <button type="button" onClick={onClose}>
          Done
        </button>
      </div>
    </div>
  )
}

interface SecretsProps {
  readonly credentials: Issued['status'] & { readonly password: string }
  readonly onClaim: () => void
}

/** Shows the credentials. The password is not in the document until the user asks to see it. */
function Secrets({ credentials, onClaim }: SecretsProps) {
  const [isShown, setShown] = useState(false)
  const { username, password } = credentials
  const ca = credentials.tls?.ca
  const { uri, maskedUri, command, isInCluster } = describeConnection(credentials) ?? {}
  function show(): void {
    setShown(true)
    onClaim()
  }
  return (
    <dl class="secrets">
      <div>
        <dt>User</dt>
        <dd>
          <code>{visible(username)}</code>
          <CopyButton what="user" text={() => username} />
        </dd>
      </div>
      <div>
        <dt>Password</dt>
        <dd>
          <code translate="no">{isShown ? password : '•'.repeat(password.length)}</code>
          <button type="button" onClick={isShown ? () => setShown(false) : show}>
            {isShown ? 'Hide' : 'Show'}
          </button>
          <CopyButton what="password" text={() => password} isPrimary onSuccess={onClaim} onFailure={show} />
        </dd>
      </div>
      {uri && (
        <div>
          <dt>URI</dt>
          <dd>
            <code translate="no">{isShown ? uri : maskedUri}</code>
            <CopyButton what="URI" text={() => uri} onSuccess={onClaim} onFailure={show} />
          </dd>
          {isInCluster && (
            <dd class="muted">
              This host is inside the cluster. To connect from outside, ask for an external address or use{' '}
              <code>kubectl mint</code>, which opens a tunnel.
            </dd>
          )}
        </div>
      )}
      {command && (
        <div>
          <dt>Command (prompts for the password)</dt>
          <dd>
            <code translate="no">{command}</code>
            <CopyButton what="command" text={() => command} />
          </dd>
        </div>
      )}
      {ca && (
        <div>
          <dt>CA certificate (required by your client)</dt>
          <dd>
            <code translate="no">{CA_KEY}</code>
            <button
              type="button"
              class="copy"
              onClick={() => saveFile(CA_KEY, 'application/octet-stream', ca)}
            >
              Download CA
            </button>
          </dd>
          {command && <dd class="muted">Run the command in the directory that contains this file.</dd>}
        </div>
      )}
    </dl>
  )
}

function TimeLeft({ expiresAt }: { readonly expiresAt: string }) {
  const seconds = secondsUntil(expiresAt, useClock())
  return (
    <p class="time-left" role="timer" title={absolute(expiresAt)}>
      {seconds > 0 ? `${countdown(seconds)} left` : 'Expired'}
    </p>
  )
}
