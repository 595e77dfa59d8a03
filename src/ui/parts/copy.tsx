/** A button that copies text to the clipboard, and briefly shows in its label whether that worked. */
import { useState } from 'hono/jsx/dom'

interface CopyButtonProps {
  /** The name of what is copied, such as "password". */
  readonly what: string
  /** Returns the text to copy. It is a function, so that a secret is in no attribute or property of the document. */
  readonly text: () => string
  readonly isPrimary?: boolean
  readonly onSuccess?: () => void
  /** Called if copying fails. The clipboard is unavailable over plain HTTP, and users can deny access to it. */
  readonly onFailure?: () => void
}

const FEEDBACK_MS = 2000

export function CopyButton({ what, text, isPrimary, onSuccess, onFailure }: CopyButtonProps) {
  const [feedback, setFeedback] = useState('')
  async function copy(): Promise<void> {
    try {
      await navigator.clipboard.writeText(text())
      setFeedback('Copied')
      onSuccess?.()
    } catch {
      setFeedback('Copy manually')
      onFailure?.()
    }
    setTimeout(() => setFeedback(''), FEEDBACK_MS)
  }
  return (
    <button type="button" class={isPrimary ? 'copy primary' : 'copy'} onClick={copy} aria-live="polite">
      {feedback || `Copy ${what}`}
    </button>
  )
}
