import { sleep, whenAborted } from '../core/time-limit.ts'
import type { Applied, Engines } from '../engines/applied.ts'
import type { Stored } from '../engines/engine.ts'
import type { Kube } from '../k8s/kube.ts'
import { credentialIn } from './view.ts'

const FIRST_PAUSE_MS = 50
const LONGEST_PAUSE_MS = 500

const notApplied = (reason: Applied['reason'], message: string): Applied => ({
  type: 'Applied',
  status: 'False',
  reason,
  message,
})

/**
 * Waits until the engine has applied what a mint wrote, or `signal` fires. A failure does not end the wait, because it may be
 * about the previous value. Never rejects: the password must reach the caller.
 */
export async function waitUntilApplied(
  { kube, engines }: { readonly kube: Pick<Kube, 'getSecret'>; readonly engines: Engines },
  written: Stored,
  signal: AbortSignal,
): Promise<Applied> {
  let last = notApplied('Pending', 'the engine has not confirmed the password yet')

  // The Secret is read again each time: its version also changes with its metadata.
  async function look(): Promise<Applied> {
    const secret = await kube.getSecret(written.namespace, written.secretName, { signal })
    if (!secret.ok) return last
    const current = secret.value && credentialIn(secret.value)
    if (current?.stored.value !== written.value)
      return notApplied('Superseded', 'the password has been replaced or removed since')
    return (await engines.check([current]))[0]?.applied ?? last
  }
  async function poll(): Promise<void> {
    for (let pause = FIRST_PAUSE_MS; !signal.aborted; pause = Math.min(pause * 1.3, LONGEST_PAUSE_MS)) {
      last = await look()
      if (!isUnsettled(last)) return
      await sleep(pause)
    }
  }
  await Promise.race([poll(), whenAborted(signal)]).catch(() => undefined)
  return last
}

/** Whether it is worth asking again soon. */
export const isUnsettled = ({ reason }: Applied): boolean =>
  reason === 'Pending' || reason === 'Failed' || reason === 'Unreadable'
