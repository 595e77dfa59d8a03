/**
 * Finds out whether the user may mint or revoke, with a dry run. The hosted web UI cannot ask Kubernetes, and a dry run
 * also shows a block.
 */
import { useEffect, useState } from 'hono/jsx/dom'
import type { Credential, Failure } from '../../client/client.ts'
import { useWebUi } from '../context.ts'
import { isCallerRejected } from '../failures.ts'
import type { Verb } from '../issue/request.ts'

export interface Trial {
  /** Why the user may not do it. Any other failure is left to the real request, so that it never hides a button. */
  readonly rejection?: Failure | undefined
  readonly isDone: boolean
}

/** Tries once, and again whenever `attempt` changes, because the mint service logs every dry run. */
export function useTrial(verb: Verb, credential: Credential | undefined, attempt: number): Trial {
  const { api } = useWebUi()
  const [trial, setTrial] = useState<Trial>({ isDone: false })
  useEffect(() => {
    let isCurrent = true
    if (credential) {
      void api.dryRun(verb, credential.metadata).then((answer) => {
        const rejection = !answer.ok && isCallerRejected(answer.failure) ? answer.failure : undefined
        if (isCurrent) setTrial({ rejection, isDone: true })
      })
    }
    return () => {
      isCurrent = false
    }
  }, [credential !== undefined, attempt])
  return trial
}
