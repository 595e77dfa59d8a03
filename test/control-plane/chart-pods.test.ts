/** The chart's values for pod metadata, scheduling and replicas. */
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { CHART, VARIANTS } from '../../dev/release/manifests.ts'
import { objectsIn } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import type { Anything } from '../support/kube.ts'
import { codeOf } from '../support/pages/code.ts'
import { succeed } from '../support/processes/command.ts'
import { program } from '../support/tools/programs.ts'

const NAME = 'app.kubernetes.io/name'
const COMPONENT = 'app.kubernetes.io/component'
const ROTATE_ADMIN = [{ namespace: 'db', accountSet: 'orders', adminSecret: 'admin' }]
const BY_ZONE = { maxSkew: 2, topologyKey: 'topology.kubernetes.io/zone', whenUnsatisfiable: 'DoNotSchedule' }

/** YAML or a template would read each of these as something other than text. */
const TEXTS = [
  ...[
    '8443',
    '1.10',
    '1e3',
    '010',
    '0x1F',
    '1_000',
    '12:30',
    'true',
    'no',
    'on',
    'null',
    '~',
    '',
    '2026-01-02',
  ],
  ...[
    '{{ .Release.Name }}',
    '{{- fail "x" }}',
    `it's "quoted"`,
    'a: b # c',
    '{"a": [1]}',
    '*a',
    ' a ',
    'a\\n',
  ],
  ...['one\n---\nkind: Secret\n', 'mintonce-rotate-admin'],
]

const onPool = (pool: string) => ({
  nodeAffinity: {
    requiredDuringSchedulingIgnoredDuringExecution: {
      nodeSelectorTerms: [{ matchExpressions: [{ key: 'pool', operator: 'In', values: [pool] }] }],
    },
  },
})

const SHARED = {
  podAnnotations: Object.fromEntries(TEXTS.map((text, index) => [`example.org/text-${index}`, text])),
  podLabels: { team: 'data', 'example.org/cost-center': '0042', 'app.kubernetes.io/part-of': 'true' },
  affinity: onPool('system'),
  topologySpreadConstraints: [BY_ZONE],
}

const withEveryPod = ({ logins, operator, ...values }: Anything) => ({
  rbac: { allNamespaces: true },
  ...values,
  logins: { enabled: true, ...logins },
  operator: { enabled: true, rotateAdmin: ROTATE_ADMIN, ...operator },
})

async function helm(args: readonly string[], values: object, kubeconfig = '/dev/null', env = {}) {
  const flags = ['--namespace=mintonce', `--kubeconfig=${kubeconfig}`, '--values=-']
  return succeed(await program('helm'), [...args, ...flags], { stdin: JSON.stringify(values), env })
}

const render = async (values: object): Promise<readonly Anything[]> =>
  objectsIn(await helm(['template', CHART], withEveryPod(values)))

const podOf = ({ spec }: Anything): Anything => (spec?.jobTemplate?.spec ?? spec)?.template

/** The pod templates, by the name of their workload. */
const podsIn = (objects: readonly Anything[]): Anything =>
  Object.fromEntries(objects.filter(podOf).map((each) => [each.metadata.name, podOf(each)]))

test.each(Object.keys(VARIANTS))('on %s, the values change every pod and nothing else', async (variant) => {
  const expected = await render({ variant })
  const pods: Anything[] = Object.values(podsIn(expected))
  expect(pods).toHaveLength(JSON.stringify(expected).split('"containers":[').length - 1)
  for (const { metadata, spec } of pods) {
    const matchLabels = metadata.labels[COMPONENT]
      ? metadata.labels
      : { 'serving.knative.dev/service': 'mintonce' }
    metadata.labels = { ...metadata.labels, ...SHARED.podLabels }
    metadata.annotations = { ...metadata.annotations, ...SHARED.podAnnotations }
    spec.affinity = SHARED.affinity
    spec.topologySpreadConstraints = [{ ...BY_ZONE, labelSelector: { matchLabels } }]
  }
  // Helm and Kubernetes read YAML 1.1, in which an unquoted `no` is a boolean.
  const yaml = await helm(['template', CHART], withEveryPod({ variant, ...SHARED }))
  expect(yaml).not.toMatch(/text-\d+: (no|on)$/m)
  expect(objectsIn(yaml)).toEqual(expected)
})

test('the values of a controller take precedence, and do not reach the other components', async () => {
  const constraint = { ...BY_ZONE, labelSelector: { matchLabels: { team: 'apps' } } }
  const pods = podsIn(
    await render({
      ...SHARED,
      variant: 'platform',
      podAnnotations: { owner: 'data' },
      logins: { podLabels: { team: 'apps' }, topologySpreadConstraints: [constraint] },
      operator: { podAnnotations: { owner: '' }, affinity: onPool('databases') },
    }),
  )
  const summaries = Object.entries<Anything>(pods).map(([name, { metadata, spec }]) => [
    name,
    [metadata.labels.team, metadata.annotations.owner, spec.affinity],
  ])
  expect(Object.fromEntries(summaries)).toEqual({
    'mintonce-apiserver': ['data', 'data', onPool('system')],
    'mintonce-sweep': ['data', 'data', onPool('system')],
    'mintonce-logins': ['apps', 'data', onPool('system')],
    'mintonce-operator': ['data', '', onPool('databases')],
    'mintonce-rotate-admin-orders': ['data', '', onPool('databases')],
  })
  expect(pods['mintonce-logins'].metadata.labels).toMatchObject({ ...SHARED.podLabels, team: 'apps' })
  expect(pods['mintonce-logins'].spec.topologySpreadConstraints).toEqual([constraint])
})

test('on Knative, podAnnotations overrides one autoscaling annotation and keeps the other', async () => {
  const podAnnotations = { 'autoscaling.knative.dev/min-scale': '1' }
  const { mintonce } = podsIn(await render({ variant: 'knative', podAnnotations }))
  expect(mintonce.metadata.annotations).toEqual({
    ...podAnnotations,
    'autoscaling.knative.dev/max-scale': '5',
  })
})

test('podLabels cannot set any label that a selector of the chart uses', async () => {
  const objects = await render({ variant: 'platform', monitoring: { serviceMonitor: true } })
  const keys = objects.flatMap(({ spec }) => {
    const selector = spec?.selector ?? spec?.podSelector ?? {}
    return Object.keys(selector.matchLabels ?? selector)
  })
  expect(keys).toContain(NAME)
  for (const key of new Set(keys))
    await expect(render({ podLabels: { [key]: 'other' } })).rejects.toThrow(`podLabels cannot set ${key}`)
})

test.each([
  [
    { variant: 'knative', podLabels: { 'serving.knative.dev/service': 'a' } },
    'cannot set serving.knative.dev',
  ],
  [{ logins: { podLabels: { [COMPONENT]: 'apiserver' } } }, `cannot set ${COMPONENT}`],
  [{ operator: { podLabels: { 'batch.kubernetes.io/job-name': 'a' } } }, 'cannot set batch.kubernetes.io'],
  [{ podLabels: { 'pod-template-hash': 'a' } }, 'cannot set pod-template-hash'],
  [{ podAnnotations: { port: 8443 } }, 'got number, want string'],
  [{ logins: { podLabels: { inject: false } } }, 'got boolean, want string'],
  [{ affinity: { podAntiaffinity: {} } }, "'podAntiaffinity' not allowed"],
  [{ operator: { replicas: -1 } }, '/operator/replicas'],
])('the chart rejects %j', (values, message) => expect(render(values)).rejects.toThrow(message))

// A release that has always been upgraded with --reuse-values lacks the values that later versions have added.
test.each([
  [{ port: null }, 'port'],
  [{ ui: null }, 'ui'],
  [{ monitoring: null }, 'monitoring'],
  [{ monitoring: { namespaces: null } }, 'namespaces'],
  [{ rbac: { kubeSystem: null } }, 'kubeSystem'],
  [{ logins: { replicas: null } }, 'replicas'],
  [{ operator: { replicas: null } }, 'replicas'],
])('the chart names the value that is missing with %j', (values, name) =>
  expect(render(values)).rejects.toThrow(`missing property '${name}'`),
)

describe('an installed release', () => {
  let plane: ControlPlane

  const onCluster = (args: readonly string[], values: object) =>
    helm(args, values, plane.kubeconfig, { KUBECACHEDIR: join(plane.folder, 'helm-cache') })

  async function readWorkloads(): Promise<Anything[]> {
    const { stdout } = await plane.kubectl(['get', 'deployments,cronjobs', '-A', '-o', 'json'])
    return JSON.parse(stdout).items
  }

  async function upgrade(values: object): Promise<Anything[]> {
    await onCluster(['upgrade', 'mintonce', CHART, '--reset-then-reuse-values'], values)
    return readWorkloads()
  }

  const ofDeployments = (workloads: readonly Anything[], field: string) =>
    workloads.filter(({ kind }) => kind === 'Deployment').map(({ spec }) => spec[field])

  beforeAll(async () => {
    plane = await startControlPlane({ isPlain: true })
    await plane.apply(
      ['mintonce', 'db'].map((name) => ({ apiVersion: 'v1', kind: 'Namespace', metadata: { name } })),
    )
    await onCluster(['install', 'mintonce', CHART], withEveryPod({}))
  })
  afterAll(() => plane?.stop())

  test('accepts the values, stores their text unchanged, and keeps its selectors', async () => {
    const selectors = ofDeployments(await readWorkloads(), 'selector')
    const workloads = await upgrade({ ...SHARED, logins: { replicas: 2 }, operator: { replicas: 0 } })
    expect(ofDeployments(workloads, 'replicas')).toEqual([2, 2, 0])
    expect(ofDeployments(workloads, 'selector')).toEqual(selectors)
    for (const workload of workloads)
      expect(podOf(workload)).toMatchObject({
        metadata: { labels: SHARED.podLabels, annotations: SHARED.podAnnotations },
        spec: { affinity: SHARED.affinity, topologySpreadConstraints: [BY_ZONE] },
      })
  })

  test('removes a label that is set to null', async () => {
    const workloads = await upgrade({ podLabels: { team: null } })
    expect(workloads.map((each) => podOf(each).metadata.labels.team)).toEqual(Array(4).fill(undefined))
  })

  test('accepts the examples in the manual', async () => {
    const example = parse(codeOf('#install-pod-values'))
    const mesh = parse(codeOf('#install-outside-mesh'))
    await upgrade(example)
    const pods = podsIn(await upgrade(mesh))
    expect(pods['mintonce-operator']).toMatchObject({
      metadata: {
        labels: { ...example.podLabels, ...example.operator.podLabels, ...mesh.podLabels },
        annotations: mesh.podAnnotations,
      },
      spec: { topologySpreadConstraints: example.topologySpreadConstraints },
    })
  })
})
