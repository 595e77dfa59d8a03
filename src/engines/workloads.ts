/** Pods, and the objects that create them. Most are clients, which need the password itself. */

import { remark } from '../core/finding.ts'
import { read } from '../core/shape.ts'
import { WORKLOAD_KINDS } from '../k8s/pods/kinds.ts'
import { listSecretReferences, type SecretReference } from '../k8s/pods/secret-references.ts'
import { hasSubPath, podSpecOf } from '../k8s/pods/spec.ts'
import type { EngineOperator, Reference } from './engine.ts'

export const HASH_CANNOT_LOG_IN =
  'a hash cannot log in, so a client needs a Login, which puts the password into another Secret: see docs/applications/logins-and-rotation.md'

const KUBELET = { why: 'the kubelet takes a minute or two to update it', settleSeconds: 150 }

const GROUPS = WORKLOAD_KINDS.map(({ apiVersion }) => apiVersion.split('/').at(-2) ?? '')

export const workloads: EngineOperator = {
  groups: new RegExp(`^(${GROUPS.join('|').replaceAll('.', '\\.')})$`),
  kinds: WORKLOAD_KINDS.map(({ kind }) => kind),

  references: (object) =>
    listSecretReferences(podSpecOf(read(String, object.kind), object))
      .map(toReference)
      // A variable or volume with such a name expects no password.
      .filter(({ field }) => !/(?<![a-z])(hash|hashed|verifier)(?![a-z])/i.test(field)),
}

function toReference(reference: SecretReference): Reference {
  const secret = { ...reference.secret, client: 'likely' } as const
  if (reference.via === 'env') return { ...secret, field: `env ${reference.variable}` }
  if (reference.via === 'envFrom') return { ...secret, field: 'envFrom' }
  const warning =
    reference.volume.mounts.some(hasSubPath) &&
    remark('is mounted with subPath, so a running pod never sees password changes', 'mount the whole volume')
  return { ...secret, field: `volume ${reference.volume.name}`, warning, delay: KUBELET }
}
