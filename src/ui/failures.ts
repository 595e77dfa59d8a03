/** The messages that the web UI shows for a failed call. */
import { isRedirect } from '../client/advice.ts'
import type { Failure } from '../client/client.ts'
import type { WebUiSettings } from '../core/web-ui.ts'

export interface Explanation {
  readonly title: string
  readonly advice: string
  /** The server's own message. */
  readonly detail?: string | undefined
  /** Loading the page again leads to the proxy's sign-in. */
  readonly needsSignIn?: boolean
}

type Caller = WebUiSettings['caller']['from']

/** The mint service returns 401. An authenticating proxy redirects, or returns 401 or 403 with its own page. */
function isSignedOut(failure: Failure): boolean {
  if (failure.kind === 'silence') return false
  if (failure.code === 401) return true
  return failure.kind === 'foreign' && (isRedirect(failure.code) || failure.code === 403)
}

/** A failed precondition, or a lost race. An older server sends no failure code for the race. */
const CHANGE_CODES = ['FieldValueInvalid', 'CredentialChanged', undefined]

/** Other conflicts, such as an immutable Secret, need the server's own message. */
const hasAccountChanged = (failure: Failure): boolean =>
  failure.kind === 'status' && failure.code === 409 && CHANGE_CODES.includes(failure.failureCode)

/** RBAC has denied the call. */
export const isForbidden = (failure: Failure | undefined): boolean =>
  failure?.kind === 'status' && failure.code === 403

const detailOf = (failure: Failure) => (failure.kind === 'status' ? failure.message : undefined)

function explainSignedOut(failure: Failure, caller: Caller): Explanation {
  const detail = detailOf(failure)
  if (caller === 'kubeconfig') {
    const advice = 'Check that kubectl works with this context, and start mintonce ui again.'
    return { title: 'The cluster does not accept your login', advice, detail }
  }
  const advice =
    'Nothing was changed. Sign in again to continue. If you come straight back here, ask an administrator to check the login proxy.'
  return { title: 'Your sign-in has expired', advice, detail, needsSignIn: true }
}

function explainOutage(failure: Failure, caller: Caller): Explanation {
  const title = failure.kind === 'status' ? 'mintonce cannot answer' : 'mintonce cannot be reached'
  const advice = {
    proxy: 'Check your connection. If this lasts, ask an administrator to run mintonce doctor.',
    kubeconfig: 'Check that mintonce ui is still running, and that mintonce doctor finds no error.',
    sandbox: 'Check that npm run dev is still running.',
  }[caller]
  return { title, advice: `${advice} The page keeps trying.`, detail: detailOf(failure) }
}

/** `what` is such as "accounts in all namespaces" or "the account orders.jane". */
export function explainRead(failure: Failure, what: string, caller: Caller): Explanation {
  if (isSignedOut(failure)) return explainSignedOut(failure, caller)
  const detail = detailOf(failure)
  if (failure.code === 403) {
    const advice =
      'Choose a namespace that you can use, open an account by its name, or ask an administrator for access.'
    return { title: `You may not see ${what}`, advice, detail }
  }
  if (failure.kind === 'status' && failure.code === 404)
    return { title: `Cannot find ${what}`, advice: 'Check the name and the namespace.', detail }
  if (failure.code === 404)
    return {
      title: `Cannot find ${what}`,
      advice: 'This cluster does not serve them. mintonce doctor shows what is installed.',
    }
  return explainOutage(failure, caller)
}

export function explainWrite(failure: Failure, verb: 'mint' | 'revoke', caller: Caller): Explanation {
  const detail = detailOf(failure)
  if (failure.outcome === 'unknown') {
    const advice =
      verb === 'mint'
        ? 'The old password may be gone, and nobody has the new one. Close this dialog and mint again: the newest password is the one that counts.'
        : 'The old password may be gone, or it may still work. Close this dialog and revoke again, which does no harm.'
    return { title: 'The answer was lost', advice, detail }
  }
  if (isSignedOut(failure)) return explainSignedOut(failure, caller)
  if (hasAccountChanged(failure)) {
    // A browser repeats a request whose connection broke. The repeat fails here, although the first may have been stored.
    const advice = `Somebody changed it after you opened this dialog, so this ${verb} was refused (409 Conflict). Close the dialog and read the history. If it shows a ${verb} of yours, it was stored, and only its answer was lost.`
    return { title: 'The account has changed', advice }
  }
  if (failure.code === 403) {
    const advice = `Nothing was changed. If you need this, ask an administrator for the right to create credentials/${verb} for this account.`
    return { title: `You may not ${verb} this password`, advice, detail }
  }
  const next = failure.retry.advice === 'after' ? ' Try again in a moment.' : ''
  return {
    title: `The ${verb} failed`,
    advice: `Nothing was changed.${next}`,
    detail: detail ?? failure.message,
  }
}
