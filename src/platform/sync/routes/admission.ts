/**
 * The HTTP handlers of the admission webhooks for HelmReleases. They parse the AdmissionReview, get a verdict from
 * `../admission/` and encode the response. Afterwards, if the verdict asks for it, they make the release the owner of
 * its account Secrets ("adopt" them) and report removed users.
 */
import type { Handler } from 'hono'
import { andMore } from '../../../core/lists.ts'
import { cutBytes, encodeData } from '../../../core/text.ts'
import { sleep, timeLimit } from '../../../core/time-limit.ts'
import type { CredentialName } from '../../../credentials/naming.ts'
import { json, reject } from '../../../handlers/answer.ts'
import { readBody } from '../../../handlers/body.ts'
import { afterResponse, type Env } from '../../../handlers/context.ts'
import { sendEvent } from '../../../handlers/emit.ts'
import { timeout } from '../../../handlers/middleware.ts'
import type { StatusAnswer } from '../../../handlers/status.ts'
import { toStatus } from '../../../handlers/status.ts'
import { describeCause } from '../../accounts/release-problems.ts'
import type { PlatformServices } from '../../services.ts'
import { mutate } from '../admission/mutate.ts'
import { confirmRemovals } from '../admission/removals.ts'
import { adoptSecrets } from '../admission/seeding.ts'
import { validate } from '../admission/validate.ts'
import {
  type AdmissionRejection,
  type AdmissionRequest,
  type AdmissionVerdict,
  ALLOWED,
} from '../admission/verdict.ts'
import { parseReview, REVIEW_VERSION } from './admission-review.ts'

/** The body limit of a review. It has room for two objects at etcd's limit of 1.5 MiB, with every character escaped. */
const MAX_REVIEW_BYTES = 8 * 1024 * 1024
/**
 * The time limit of a review. It is below the `timeoutSeconds` of the webhooks in `deploy/platform/webhooks/webhooks.yaml`, so
 * that the response can report the cause.
 */
export const DEADLINE_MS = 8000
/** The time limit for work that runs after the response. */
const AFTERWARDS_MS = 20_000
/**
 * The pause before adopting Secrets. The API server stores the object after this webhook responds, and an earlier read
 * would see the old one.
 */
const UNTIL_STORED_MS = 50

export const reviewTimeout = timeout(DEADLINE_MS)

/** The handler of `POST /admission/validate`. */
export const validating = (services: PlatformServices) => webhook(services, validate, { isNamed: true })

/** The handler of `POST /admission/mutate`. */
export const mutating = (services: PlatformServices) => webhook(services, mutate, { isNamed: false })

const webhook =
  (
    services: PlatformServices,
    admit: typeof validate,
    { isNamed }: { readonly isNamed: boolean },
  ): Handler<Env> =>
  async (c) => {
    const startedAt = services.deps.now()
    const body = await readBody(c, MAX_REVIEW_BYTES)
    if (!body.ok) return reject(c, body.failure)
    const parsed = parseReview(body.value, { isNamed, reserve: c.env.reserve ?? (() => true) })
    if (!parsed.ok) return reject(c, parsed.failure)
    const { uid, review } = parsed.value
    if (review === undefined) return answerReview(uid, ALLOWED, services.group)
    const verdict = await admit(services, review, { signal: c.get('signal') })
    logVerdict(services, review, verdict, services.deps.now() - startedAt)
    if (verdict.is === 'allowed' && verdict.adopts) afterResponse(c)(() => adopt(services, review))
    const removed = verdict.is === 'allowed' ? verdict.removed : undefined
    if (removed) afterResponse(c)(() => reportRemovals(services, review, removed))
    return answerReview(uid, verdict, services.group)
  }

/** Logs the verdict of a review. Allowed reviews come in thousands, so they are logged only at debug level. */
function logVerdict(
  { deps, group }: PlatformServices,
  review: AdmissionRequest,
  verdict: AdmissionVerdict,
  durationMs: number,
): void {
  const { operation, namespace, name, dryRun, by } = review
  const status = verdict.is === 'rejected' ? statusOfRejection(verdict.rejection, group) : undefined
  const level = status === undefined ? 'debug' : status.code < 500 ? 'info' : 'error'
  deps.log(level, 'admission', {
    operation,
    namespace,
    release: name,
    by,
    dryRun,
    code: status?.code ?? 200,
    failure:
      verdict.is === 'rejected' && verdict.rejection.is === 'failed' ? verdict.rejection.failure : undefined,
    durationMs: Math.round(durationMs),
  })
}

async function adopt(services: PlatformServices, review: AdmissionRequest): Promise<void> {
  await sleep(UNTIL_STORED_MS)
  const { signal, clear } = timeLimit(AFTERWARDS_MS)
  const adopted = await adoptSecrets(services, review, { signal }).finally(clear)
  if (adopted.ok) return
  const { namespace, name: release } = review
  services.deps.log('warn', 'adoption_failed', { namespace, release, failure: adopted.failure })
}

async function reportRemovals(
  services: PlatformServices,
  review: AdmissionRequest,
  removed: readonly CredentialName[],
): Promise<void> {
  const { signal, clear } = timeLimit(AFTERWARDS_MS)
  const event = await confirmRemovals(services, review, removed, { signal }).finally(clear)
  if (!event.ok)
    services.deps.log('warn', 'event_lost', { lost: 'UserRemoved', reason: event.failure.reason })
  else if (event.value) await sendEvent(services, event.value, services.deps.now())
}

/**
 * The limits on the size and number of warnings. The API server may truncate warnings that are longer or more numerous.
 */
const MAX_WARNING_BYTES = 256
const MAX_WARNINGS = 10
const MAX_CAUSES = 16
const MAX_MESSAGE_BYTES = 2048

/** `metav1.Status`, as far as a webhook fills it in. */
type RejectionStatus = Pick<StatusAnswer, 'code' | 'reason' | 'message' | 'details'>

/** Builds the AdmissionReview response. The HTTP status is 200 even for a rejection. */
function answerReview(uid: string, verdict: AdmissionVerdict, group: string): Response {
  const warnings = warningsOf(verdict.warnings)
  const response = {
    uid,
    allowed: verdict.is === 'allowed',
    ...(verdict.is === 'rejected' ? { status: statusOfRejection(verdict.rejection, group) } : {}),
    ...(verdict.is === 'allowed' && verdict.patch.length > 0
      ? { patchType: 'JSONPatch', patch: encodeData(JSON.stringify(verdict.patch)) }
      : {}),
    ...(warnings.length > 0 ? { warnings } : {}),
  }
  return json({ apiVersion: REVIEW_VERSION, kind: 'AdmissionReview', response })
}

function warningsOf(warnings: readonly string[]): readonly string[] {
  const unique = [...new Set(warnings)]
  const more = unique.length - MAX_WARNINGS
  const shown = more > 0 ? unique.slice(0, MAX_WARNINGS - 1) : unique
  const rest = more > 0 ? [`${andMore(more + 1)} like these`] : []
  return [...shown.map((each) => cutBytes(each, MAX_WARNING_BYTES)), ...rest]
}

function statusOfRejection(rejection: AdmissionRejection, ownGroup: string): RejectionStatus {
  switch (rejection.is) {
    case 'invalid': {
      const { group, kind, name } = rejection.application
      const causes = rejection.causes.slice(0, MAX_CAUSES)
      return {
        code: 422,
        reason: 'Invalid',
        message: cut(
          `${kind}.${group} ${JSON.stringify(name)} is invalid: ${causes.map(describeCause).join(', ')}`,
        ),
        // kubectl prints this name before the causes, which are about the application's fields.
        details: { name, group, kind, causes },
      }
    }
    case 'raced':
      return { code: 409, reason: 'Conflict', message: cut(rejection.message) }
    // Not 409, because clients retry a conflict automatically.
    case 'forbidden':
      return { code: 403, reason: 'Forbidden', message: cut(rejection.messages.join('; ')) }
    case 'failed': {
      const { code, reason, message } = toStatus(rejection.failure, ownGroup)
      return { code, reason, message: cut(`${rejection.what}: ${message}`) }
    }
  }
}

const cut = (message: string): string => cutBytes(message, MAX_MESSAGE_BYTES)
