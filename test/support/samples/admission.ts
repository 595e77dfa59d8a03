import { randomUUID } from 'node:crypto'
import { TENANT } from '../../../cli/sandbox/example.ts'
import { readConfig } from '../../../src/config/config.ts'
import { type Metrics, noMetrics, type RequestLabels } from '../../../src/core/deps.ts'
import { getOver } from '../../../src/core/get.ts'
import type { Json } from '../../../src/core/json.ts'
import type { HelmRelease } from '../../../src/k8s/objects.ts'
import { sendOver } from '../../../src/k8s/send.ts'
import type { AdmissionRequest, AdmissionVerdict } from '../../../src/platform/sync/admission/verdict.ts'
import { createAdmissionApp } from '../../../src/platform/sync/routes/admission-app.ts'
import { createServices } from '../../../src/services.ts'
import type { SyncPlace } from '../in-memory/sync-place.ts'

/** As the platform writes one, with a UID of its own. */
export function newRelease(kind: string, name: string, values: unknown, spec: object = {}): HelmRelease {
  const singular = kind.toLowerCase()
  return {
    metadata: {
      name: `${singular}-${name}`,
      namespace: TENANT,
      uid: randomUUID(),
      labels: {
        'apps.cozystack.io/application.group': 'apps.cozystack.io',
        'apps.cozystack.io/application.kind': kind,
        'apps.cozystack.io/application.name': name,
      },
    },
    spec: {
      interval: '5m',
      chartRef: { kind: 'ExternalArtifact', name: `cozystack-${singular}`, namespace: 'cozy-system' },
      valuesFrom: [{ kind: 'Secret', name: 'cozystack-values' }],
      values,
      ...spec,
    },
  }
}

const asked = { namespace: TENANT, dryRun: false, by: 'jane@example.org' } as const

export const createOf = (object: HelmRelease, change: Partial<AdmissionRequest> = {}): AdmissionRequest => ({
  ...asked,
  operation: 'CREATE',
  name: object.metadata.name,
  object,
  oldObject: undefined,
  ...change,
})

export const updateOf = (
  oldObject: HelmRelease,
  spec: object,
  change: Partial<AdmissionRequest> = {},
): AdmissionRequest => ({
  ...asked,
  operation: 'UPDATE',
  name: oldObject.metadata.name,
  object: { ...oldObject, spec: { ...oldObject.spec, ...spec } },
  oldObject,
  ...change,
})

export const deleteOf = (
  oldObject: HelmRelease,
  change: Partial<AdmissionRequest> = {},
): AdmissionRequest => ({
  ...asked,
  operation: 'DELETE',
  name: oldObject.metadata.name,
  object: undefined,
  oldObject,
  ...change,
})

/** What a refusal says; undefined for what is allowed. */
export function rejectionIn(verdict: AdmissionVerdict): readonly string[] | undefined {
  if (verdict.is === 'allowed') return undefined
  const { rejection } = verdict
  switch (rejection.is) {
    case 'invalid':
      return rejection.causes.map(({ field, message }) => `${field}: ${message}`)
    case 'raced':
      return [rejection.message]
    case 'forbidden':
      return rejection.messages
    case 'failed':
      return [`${rejection.what}: ${rejection.failure.reason}`]
  }
}

/** The admission app in front of a sandbox, with the default settings. */
export async function admissionAppOf({ services, way: { fetch } }: SyncPlace) {
  const after: Promise<unknown>[] = []
  const counted: RequestLabels[] = []
  const metrics: Metrics = { ...noMetrics, request: (labels) => counted.push(labels) }
  const config = { ...(await readConfig({})), definitionsMaxAgeMs: 0 }
  const runtime = {
    deps: { ...services.deps, metrics },
    kube: sendOver(fetch),
    getFor: () => getOver(fetch),
    instance: 'test',
  }
  const app = createAdmissionApp(createServices(config, runtime))
  return {
    call: async (path: string, init?: RequestInit) =>
      app.request(path, init, {
        afterResponse: (work) => after.push(work()),
      }),
    counted,
    afterwards: () => Promise.all(after),
  }
}

const KIND = { group: 'helm.toolkit.fluxcd.io', version: 'v2' } as const

/** As kube-apiserver sends it (`k8s.io/api/admission/v1`). */
export function wireOf({
  operation,
  namespace,
  name,
  object,
  oldObject,
  dryRun,
  by,
}: AdmissionRequest): Json {
  const whole = (release: HelmRelease | undefined) =>
    release === undefined ? null : { apiVersion: `${KIND.group}/v2`, kind: 'HelmRelease', ...release }
  return {
    kind: 'AdmissionReview',
    apiVersion: 'admission.k8s.io/v1',
    request: {
      uid: randomUUID(),
      kind: { ...KIND, kind: 'HelmRelease' },
      resource: { ...KIND, resource: 'helmreleases' },
      requestKind: { ...KIND, kind: 'HelmRelease' },
      requestResource: { ...KIND, resource: 'helmreleases' },
      name,
      namespace,
      operation,
      userInfo: { username: by, groups: ['system:authenticated'] },
      object: whole(object),
      oldObject: whole(oldObject),
      dryRun,
      options: { kind: 'CreateOptions', apiVersion: 'meta.k8s.io/v1' },
    },
  }
}
