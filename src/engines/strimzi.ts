/** Strimzi's user operator 1.2, for Kafka. It does not accept hashes or report which password it applied. */

import { remark } from '../core/finding.ts'
import { read, SECRET_KEY } from '../core/shape.ts'
import type { EngineOperator } from './engine.ts'

/** The kind of Strimzi's users. Strimzi copies each user's password into a Secret with the name of this object. */
export const KAFKA_USER = 'KafkaUser'

const SCRAM = 'scram-sha-512'
const PAUSE = 'strimzi.io/pause-reconciliation'
const USER = {
  metadata: { name: String, annotations: { [PAUSE]: String } },
  spec: { authentication: { type: String, password: { valueFrom: { secretKeyRef: SECRET_KEY } } } },
}

export const strimzi: EngineOperator = {
  groups: /^kafka\.strimzi\.io$/,
  kinds: [KAFKA_USER],

  references(object) {
    const { metadata, spec } = read(USER, object)
    const { type, password } = spec.authentication
    const reference = { field: 'authentication.password', ...password.valueFrom.secretKeyRef }
    if (type !== SCRAM)
      return [{ ...reference, problem: remark('is ignored', `set authentication.type: ${SCRAM}`) }]

    const isPaused = metadata.annotations[PAUSE].toLowerCase() === 'true'
    return [
      {
        ...reference,
        username: metadata.name,
        takes: ['plaintext'],
        warning:
          isPaused &&
          remark('ignores all password changes while it is paused', `remove the annotation ${PAUSE}`),
        delay: { why: 'Strimzi reads the Secret only every 2 minutes', settleSeconds: 150 },
      },
    ]
  },
}
