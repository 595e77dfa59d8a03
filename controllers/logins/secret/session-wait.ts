/**
 * Records on the Secret when a rotation began to wait for the old account's database sessions to close, so that
 * `sessionTimeoutSeconds` survives a restart of the controller. It has an annotation of its own, which is a stored
 * format: moving it into the delivery record would restart the waits that are running.
 */
import { parseJson } from '../../../src/core/json.ts'
import { read } from '../../../src/core/shape.ts'
import { parseTimestamp, toTimestamp } from '../../../src/core/text.ts'
import { GROUP } from '../../../src/k8s/crds/login.ts'
import type { Secret } from '../../../src/k8s/objects.ts'
import { type Delivery, withAnnotation } from './secret.ts'

const SESSION_WAIT = `${GROUP}/session-wait`

/** When the wait began. Undefined if the annotation is missing, damaged or left over from another delivery. */
export function readSessionWait({ metadata }: Secret, last: Delivery): number | undefined {
  const { id, since } = read(
    { id: String, since: String },
    parseJson(metadata.annotations?.[SESSION_WAIT] ?? ''),
  )
  return id === last.id ? parseTimestamp(since) : undefined
}

export const withSessionWait = (secret: Secret, { id }: Delivery, since: number): Secret =>
  withAnnotation(secret, SESSION_WAIT, { id, since: toTimestamp(since) })

export const withoutSessionWait = (secret: Secret): Secret => withAnnotation(secret, SESSION_WAIT, undefined)
