/** A Helm release in the cluster in memory: Helm's record of it, and its live Deployments. */
import { gzipSync } from 'node:zlib'
import { stringify } from 'yaml'
import { deployment, secret, toEnv } from '../../../support/in-memory/import-world.ts'
import type { Anything } from '../../../support/kube.ts'
import { HOST, PASSWORD } from './findings.ts'

export interface ReleaseSpec {
  readonly chart?: string
  readonly version?: string
  readonly revision?: number
  readonly defaults?: object
  readonly template?: string
  readonly values?: object
  /** The container of the Deployment shop/web. */
  readonly container?: object
  readonly volumes?: readonly object[]
  /** The live container, if someone has patched it. */
  readonly liveContainer?: object
  readonly labels?: object
  readonly annotations?: object
  readonly others?: readonly object[]
  readonly hooks?: readonly object[]
  readonly isFromHelm3?: boolean
}

export const DB_ENV = toEnv({ DB_HOST: HOST, DB_USER: 'app', DB_PASSWORD: PASSWORD, DB_NAME: 'shop' })

export const job = (name: string, env: readonly object[] = DB_ENV) => ({
  kind: 'Job',
  metadata: { name },
  spec: { template: { spec: { containers: [{ name: 'main', env }] } } },
})

export function helmRecord(spec: ReleaseSpec): object {
  const { chart = 'shop', version = '1.2.3', revision = 7, container = { env: DB_ENV }, volumes } = spec
  const [web] = deployment('shop/web', container, { volumes }) as Anything[]
  web.metadata.annotations = spec.annotations
  const record = {
    name: 'store',
    namespace: 'shop',
    version: revision,
    chart: {
      metadata: { name: chart, version },
      values: spec.defaults,
      templates: [{ data: btoa(spec.template ?? 'name: {{ .Release.Name }}-db-migrate, -db-seed') }],
    },
    config: spec.values,
    manifest: [web, ...(spec.others ?? [])].map((object) => stringify(object)).join('---\n'),
    hooks: spec.hooks?.map((hook) => ({ manifest: stringify(hook) })),
    apply_method: spec.isFromHelm3 ? undefined : 'ssa',
  }
  const release = gzipSync(JSON.stringify(record)).toString('base64')
  const stored = secret('shop', `sh.helm.release.v1.store.v${revision}`, { release })
  return { ...stored, metadata: { ...stored.metadata, labels: { owner: 'helm', status: 'deployed' } } }
}

export function managedDeployment(
  where: string,
  container: object,
  spec: ReleaseSpec = {},
): readonly Anything[] {
  const [workload, pod] = deployment(where, container, { volumes: spec.volumes }) as Anything[]
  const annotations = { 'meta.helm.sh/release-name': 'store', 'meta.helm.sh/release-namespace': 'shop' }
  Object.assign(workload.metadata, { annotations, labels: spec.labels })
  return [workload, pod]
}

export const helmRelease = (spec: ReleaseSpec = {}): readonly object[] => [
  ...managedDeployment('shop/web', spec.liveContainer ?? spec.container ?? { env: DB_ENV }, spec),
  helmRecord(spec),
]
