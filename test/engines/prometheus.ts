/** What the chart renders for monitoring, and the programs that read it. */
import { writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { vi } from 'vitest'
import { IMAGE, writeManifests } from '../../dev/release/manifests.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import type { Anything } from '../support/kube.ts'
import { succeed } from '../support/processes/command.ts'
import { inPlaceAsCurrentUser } from '../support/processes/place.ts'
import { freePorts } from '../support/processes/ports.ts'
import { fromDebian } from '../support/tools/debian.ts'
import { installed } from '../support/tools/path.ts'
import { program } from '../support/tools/programs.ts'

export const EVERYTHING = {
  monitoring: { serviceMonitor: true, alerts: true, dashboard: true },
  logins: { enabled: true },
  operator: { enabled: true },
}

/** From Debian, because conda-forge's package has no promtool. */
export async function installPrometheus(): Promise<void> {
  if (!installed('prometheus') || !installed('promtool')) await fromDebian(['prometheus'])
}

interface Setup {
  /** Where the configuration is written. */
  readonly folder: string
  /** The `spec` of a PrometheusRule. */
  readonly rules: object
  readonly jobs: readonly object[]
}

export type Prometheus = Awaited<ReturnType<typeof startPrometheus>>

/** Starts Prometheus on loopback. It stops when `running` is disposed of. */
export async function startPrometheus({ folder, rules, jobs }: Setup, running: AsyncDisposableStack) {
  const [rulesFile, configFile] = [join(folder, 'rules.json'), join(folder, 'prometheus.json')]
  const global = { scrape_interval: '2s', evaluation_interval: '1s' }
  await writeFile(rulesFile, JSON.stringify(rules))
  await writeFile(configFile, JSON.stringify({ global, rule_files: [rulesFile], scrape_configs: jobs }))
  const address = `127.0.0.1:${(await freePorts(1))[0]}`

  async function ask(path: string): Promise<Anything> {
    const { data, error }: Anything = await (await fetch(`http://${address}/api/v1/${path}`)).json()
    if (error) throw new Error(error)
    return data
  }
  async function values(query: string): Promise<readonly number[]> {
    const { result } = await ask(`query?${new URLSearchParams({ query })}`)
    return result.map(({ value }: Anything) => Number(value[1]))
  }

  await inPlaceAsCurrentUser('prometheus', ({ serve, close }) => {
    running.defer(close)
    const flags = [`--config.file=${configFile}`, `--web.listen-address=${address}`]
    return serve('prometheus', [...flags, '--storage.tsdb.path=data'], { answers: () => values('vector(1)') })
  })
  /** The alerts that are pending or firing. */
  const alerts = async (): Promise<readonly Anything[]> => (await ask('alerts')).alerts
  /** The time by which every group of rules was last evaluated. */
  async function evaluatedAt(): Promise<number> {
    const { groups } = await ask('rules')
    return Math.min(...groups.map(({ lastEvaluation }: Anything) => Date.parse(lastEvaluation)))
  }
  return { values, alerts, evaluatedAt }
}

/** Builds the chart in `folder`. Returns a function that renders it. */
export async function buildChart(folder: string) {
  const [helm, kubectl] = [await program('helm'), await program('kubectl')]
  vi.stubEnv('PATH', [dirname(helm), dirname(kubectl), process.env.PATH].join(':'))
  await writeManifests(folder, IMAGE).finally(vi.unstubAllEnvs)
  const line =
    'template mintonce-chart.tgz -n mintonce --kubeconfig /dev/null --set rbac.allNamespaces=true -f -'
  const args = line.split(' ')
  return async (values: object): Promise<readonly Anything[]> =>
    objectsIn(await succeed(helm, args, { cwd: folder, stdin: JSON.stringify(values) }))
}

export const ofKind = (objects: readonly Anything[], wanted: string): readonly Anything[] =>
  objects.filter(({ kind }) => kind === wanted)

export const alertsIn = (objects: readonly Anything[]): readonly Anything[] =>
  ofKind(objects, 'PrometheusRule')[0].spec.groups.flatMap(({ rules }: Anything) => rules)

const selects = (selector: object, labels: Anything) =>
  Object.entries(selector).every(([name, value]) => labels[name] === value)

/** Follows each ServiceMonitor to its Services and their pods, as the operator does. The job is the Service's name. */
export function jobsIn(objects: readonly Anything[]) {
  return ofKind(objects, 'ServiceMonitor').flatMap(({ metadata: { namespace }, spec }) => {
    const [{ port, honorLabels = false }] = spec.endpoints
    const near = objects.filter(({ metadata }) => metadata.namespace === namespace)
    return ofKind(near, 'Service')
      .filter(({ metadata }) => selects(spec.selector.matchLabels, metadata.labels))
      .flatMap((service) => {
        const { targetPort } = service.spec.ports.find(({ name }: Anything) => name === port) ?? {}
        return ofKind(near, 'Deployment')
          .filter(
            ({ spec: { template } }) =>
              selects(service.spec.selector, template.metadata.labels) &&
              template.spec.containers[0].ports.some(({ name }: Anything) => name === targetPort),
          )
          .map(({ metadata }) => ({ job: service.metadata.name, deployment: metadata.name, honorLabels }))
      })
  })
}
