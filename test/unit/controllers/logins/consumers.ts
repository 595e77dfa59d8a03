/** Manifests for the tests of readers. They go through `toConsumers`, as the API server's objects do. */
import { type Consumer, toConsumers } from '../../../../controllers/logins/consumers/consumers.ts'
import type { Anything } from '../../../support/kube.ts'

export const variable = (key: string) => ({ name: key, valueFrom: { secretKeyRef: { name: 'orders', key } } })
export const takes = (...keys: string[]) => ({ containers: [{ env: keys.map(variable) }] })
export const TAKES_ALL = { containers: [{ envFrom: [{ secretRef: { name: 'orders' } }] }] }
export const ownedBy = (kind: string, name: string) => ({
  ownerReferences: [{ kind, name, controller: true }],
})

/** `pod` is the pod's spec. The other fields are merged into the object. */
export function consumer(kind: string, pod: object, { metadata, spec, status }: Anything = {}): Consumer {
  const template = { spec: pod }
  const specs: Anything = { Pod: pod, CronJob: { jobTemplate: { spec: { template } } } }
  const object = {
    metadata: { name: 'web', ...metadata },
    spec: { ...(specs[kind] ?? { template }), ...spec },
    status,
  }
  const found = toConsumers(kind, object).get('orders')
  if (!found) throw new Error('it does not read the Secret')
  return found
}
