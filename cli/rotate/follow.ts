/** `--wait` and `--leaked`: prints each step until the rotation is complete and every revocation has a result. */
import { CallError } from '../../controllers/k8s/call-error.ts'
import { fullName, type Login } from '../../src/k8s/crds/login.ts'
import { judgeProgress, type Progress } from './progress.ts'
import { judgeRevoke, type Revoke, type Verdict } from './revokes.ts'
import { EXIT, type RotateServices } from './services.ts'
import { createStepPrinter, NO_CONTROLLER } from './steps.ts'

const PAUSE_MS = 500

type Verdicts = Map<Revoke, Verdict>

/**
 * Polls the rotation and the revocations until all have ended or the timeout expires. Returns the exit code. After a
 * leak, that code tells whether the old password is gone. Otherwise, it also tells whether the application is up.
 */
export async function follow(
  services: RotateServices,
  requested: Login,
  revokes: readonly Revoke[],
  timeoutMs: number,
): Promise<number> {
  const startedAt = services.now()
  const verdicts: Verdicts = new Map()
  let progress: Progress = { is: 'unseen' }
  let isAwaitingPods = false
  const printStep = createStepPrinter(services.print)
  const isLeaked = revokes.length > 0
  const hasEnded = isLeaked ? hasRotationEnded : hasRolloutEnded

  for (;;) {
    await updateVerdicts(services, revokes, verdicts)
    if (!hasEnded(progress)) progress = await readProgress(services, requested)
    const elapsedMs = services.now() - startedAt
    const hasTimedOut = elapsedMs >= timeoutMs
    // After a leak, the application is locked out until the rotation completes, so advice cannot wait.
    printStep(progress, elapsedMs, { inFull: hasTimedOut || isLeaked })
    if (hasRotationEnded(progress) && !hasEnded(progress) && !isAwaitingPods) {
      services.print('the password is rotated. Waiting for each workload to have a ready pod')
      isAwaitingPods = true
    }

    const isPending = [...verdicts.values()].some(({ is }) => is === 'pending' || is === 'unchecked')
    const isOver = hasEnded(progress) && !isPending
    if (isOver || hasTimedOut) return conclude(services, requested, progress, verdicts)
    await services.sleep(PAUSE_MS)
  }
}

const hasRotationEnded = ({ is }: Progress): boolean => is === 'finished' || is === 'stopped'

/** A rotation finishes when the old pods are gone, which can be before a new one is ready. */
const hasRolloutEnded = ({ is, outage, hasNewOutage = false }: Progress): boolean =>
  is === 'stopped' || (is === 'finished' && (outage === undefined || hasNewOutage))

const isDone = ({ is }: Verdict): boolean => is === 'applied' || is === 'survivors'

/** Checks each revocation that has not been applied yet and prints any changes. */
async function updateVerdicts(services: RotateServices, revokes: readonly Revoke[], verdicts: Verdicts) {
  for (const revoke of revokes) {
    const before = verdicts.get(revoke)
    if (before && isDone(before)) continue
    const verdict = await judgeRevoke(services, revoke)
    verdicts.set(revoke, verdict)
    // At the first poll, most revocations are still pending.
    const isNews = before ? verdict.text !== before.text : verdict.is !== 'pending'
    if (isNews) services.print(`${fullName(revoke.account)}: ${verdict.text}`)
  }
}

/** Reads the Login and judges its progress. An API server outage counts as running, because the rotation continues. */
async function readProgress({ logins }: RotateServices, requested: Login): Promise<Progress> {
  try {
    return judgeProgress(requested, await logins.get(requested.metadata))
  } catch (error) {
    if (!(error instanceof CallError)) throw error
    const isLasting = error.status === 403 || error.status === 404
    return isLasting ? { is: 'stopped', why: error.message } : { is: 'running', step: error.message }
  }
}

function conclude(
  { printError }: RotateServices,
  { metadata }: Login,
  progress: Progress,
  verdicts: Verdicts,
): number {
  const seeStatus = `see "kubectl get logins -o wide -n ${metadata.namespace}"`
  if (progress.is === 'stopped') printError(progress.why)
  else if (progress.is === 'unseen') printError(`timed out: ${NO_CONTROLLER}`)
  else if (progress.is === 'running')
    printError(`timed out. The rotation continues in the background: ${seeStatus}`)

  const survivors = [...verdicts.values()].find(({ is }) => is === 'survivors')
  if (survivors)
    printError(`warning: the old sessions are not known to have ended, although ${survivors.text}`)
  const open = [...verdicts].filter(([, verdict]) => !isDone(verdict))
  for (const [{ account }, { text }] of open)
    printError(`the old password of ${fullName(account)} may still work: ${text}`)
  const hasFailedRevoke = open.some(([, { is }]) => is !== 'unconfirmed')
  // Locking a user whose only problem is a replica would take the application down again.
  if (open.some(([, { is }]) => is === 'pending' || is === 'failed'))
    printError('to lock a user manually, follow "During an outage" in docs/operations/leaked-passwords.md')
  else if (hasFailedRevoke)
    printError('for the next steps, see "Unavailable replicas" in docs/operations/leaked-passwords.md')
  if (verdicts.size > 0 && progress.hasDelivered === false)
    printError(`no new password has been delivered, so the application may be locked out: ${seeStatus}`)
  const failsForOutage = progress.is === 'finished' && progress.outage !== undefined && verdicts.size === 0
  if (progress.outage)
    printError(`${failsForOutage ? 'the password is rotated, but' : 'warning:'} ${progress.outage}`)

  if (progress.is !== 'finished' || hasFailedRevoke || failsForOutage) return EXIT.failed
  return open.length > 0 || survivors ? EXIT.unconfirmed : EXIT.done
}
