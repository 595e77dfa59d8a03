/** What the chart renders for monitoring, and the programs that read it. */
import { dirname } from 'node:path'
import { vi } from 'vitest'
import { IMAGE, writeManifests } from '../../dev/release/manifests.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import type { Anything } from '../support/kube.ts'
import { succeed } from '../support/processes/command.ts'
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

/** Builds the chart in `folder`. Returns a function that renders it. */
export async function buildChart(folder: string) {
  const [helm, kubectl] = [await program('helm'), await program('kubectl')]
  vi.stubEnv('PATH', [dirname(helm), dirname(kubectl), process.env.PATH].join(':'))
  await writeManifests(folder, IMAGE).finally(vi.unstubAllEnvs)
  const args = 'template mintonce-chart.tgz -n mintonce --kubeconfig /dev/null -f -'.split(' ')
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
