/** Pods, and the objects that create them. Most are clients, which need the password itself. */

import { NAMED, read, SECRET_KEY, type Shaped } from '../core/shape.ts'
import type { EngineOperator, Reference } from './engine.ts'

export const HASH_CANNOT_LOG_IN =
  'a hash cannot log in, so a client needs a Login, which puts the password into another Secret: see docs/logins.md'

const KUBELET = { why: 'the kubelet takes a minute or two to update it', settleSeconds: 150 }

const ITEMS = [{ key: String }]
const CONTAINER = {
  env: [{ name: String, value: String, valueFrom: { secretKeyRef: { ...SECRET_KEY, optional: Boolean } } }],
  envFrom: [{ secretRef: NAMED }],
  volumeMounts: [{ name: String, subPath: String, subPathExpr: String }],
}
export const POD = {
  containers: [CONTAINER],
  initContainers: [CONTAINER],
  ephemeralContainers: [CONTAINER],
  volumes: [
    {
      name: String,
      secret: { secretName: String, items: ITEMS, optional: Boolean },
      projected: { sources: [{ secret: { name: String, items: ITEMS, optional: Boolean } }] },
    },
  ],
}
const TEMPLATE = { template: { spec: POD } }
const SPEC = { ...POD, ...TEMPLATE, jobTemplate: { spec: TEMPLATE } }

export const workloads: EngineOperator = {
  groups: /^(|apps|batch|serving\.knative\.dev|argoproj\.io)$/,
  kinds: [
    'Pod',
    'Deployment',
    'StatefulSet',
    'DaemonSet',
    'ReplicaSet',
    'ReplicationController',
    'Job',
    'CronJob',
    'Service',
    'Rollout',
  ],

  references(object) {
    const spec = read(SPEC, object.spec)
    return (
      [spec, spec.template.spec, spec.jobTemplate.spec.template.spec]
        .flatMap(podReferences)
        // A variable or volume with such a name expects no password.
        .filter(({ field }) => !/(?<![a-z])(hash|hashed|verifier)(?![a-z])/i.test(field))
        .map((reference) => ({ ...reference, client: 'likely' }))
    )
  },
}

function podReferences(pod: Shaped<typeof POD>): readonly Reference[] {
  const containers = [...pod.initContainers, ...pod.containers, ...pod.ephemeralContainers]
  const variables = containers.flatMap(({ env, envFrom }) => [
    ...env.map(({ name, valueFrom }) => ({ field: `env ${name}`, ...valueFrom.secretKeyRef })),
    ...envFrom.map(({ secretRef }) => ({ field: 'envFrom', ...secretRef })),
  ])
  const mounts = containers.flatMap(({ volumeMounts }) => volumeMounts)
  const files = pod.volumes.flatMap(({ name: volume, secret, projected }) => {
    const warning =
      mounts.some(({ name, subPath, subPathExpr }) => name === volume && (subPath || subPathExpr)) &&
      'is mounted with subPath, so a running pod never sees password changes: mount the whole volume'
    const sources = [
      { ...secret, name: secret.secretName },
      ...projected.sources.map((source) => source.secret),
    ]
    return sources.flatMap(({ name, items, optional }) =>
      (items.length > 0 ? items : [{}]).map((item) => ({
        field: `volume ${volume}`,
        name,
        optional,
        warning,
        delay: KUBELET,
        ...item,
      })),
    )
  })
  return [...variables, ...files]
}
