import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { REFUSES_FIXED_USERS } from '../support/control-plane/openshift.ts'
import { build, objectsIn, shippedFolders } from '../support/control-plane/shipped.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'
import type { Anything } from '../support/kube.ts'

let plane: ControlPlane
let templates: readonly { owner: string; namespace: string | undefined; spec: Anything }[]
let policies: readonly Anything[]

function podSpecsIn(value: Anything): readonly Anything[] {
  if (typeof value !== 'object' || value === null) return []
  return Array.isArray(value.containers) ? [value] : Object.values(value).flatMap(podSpecsIn)
}

beforeAll(async () => {
  plane = await startControlPlane()
  // A pod needs its namespace and ServiceAccount.
  await plane.apply(await build('deploy/base', plane))
  const texts = await Promise.all((await shippedFolders()).map((folder) => build(folder, plane)))
  // Many folders build the same objects.
  const objects = [...new Map(texts.flatMap(objectsIn).map((each) => [JSON.stringify(each), each])).values()]
  // deploy/rotate-admin leaves the namespace to an overlay. Here, its objects go into the restricted one.
  for (const { metadata } of objects.filter(({ metadata }) => metadata.name === 'mintonce-rotate-admin'))
    Object.assign(metadata, { namespace: 'mintonce' })
  await plane.apply(objects.filter(({ kind }) => kind === 'ServiceAccount'))
  policies = objects.filter(({ kind, spec }: Anything) => kind === 'NetworkPolicy' && spec.egress)
  templates = objects.flatMap(({ kind, metadata: { name, namespace }, spec }) =>
    podSpecsIn(spec).map((pod) => ({ owner: `${kind} ${name}`, namespace, spec: pod })),
  )
  expect(templates.map(({ owner }) => owner)).toEqual(
    expect.arrayContaining([
      'Deployment mintonce-apiserver',
      'Service mintonce',
      'Deployment mintonce-logins',
      'Deployment mintonce-operator',
    ]),
  )
})
afterAll(() => plane?.stop())

test('every container is unprivileged, has a memory limit and gets no service links', () => {
  for (const { owner, spec } of templates) {
    expect(spec.enableServiceLinks, owner).toBe(false)
    for (const container of [...(spec.initContainers ?? []), ...spec.containers]) {
      expect({ ...spec.securityContext, ...container.securityContext }, owner).toMatchObject({
        allowPrivilegeEscalation: false,
        capabilities: { drop: ['ALL'] },
        readOnlyRootFilesystem: true,
        runAsNonRoot: true,
        seccompProfile: { type: 'RuntimeDefault' },
      })
      expect(container.resources, owner).toMatchObject({
        requests: { cpu: expect.any(String), memory: expect.any(String) },
        limits: { memory: expect.any(String) },
      })
    }
  }
})

test('every server has probes, and on Knative they do not depend on the API server', () => {
  for (const { owner, spec } of templates.filter((each) => !/^(Job|CronJob|Pod) /.test(each.owner))) {
    for (const { env = [], livenessProbe, readinessProbe, startupProbe } of spec.containers) {
      const isTls = env.some(({ name }: Anything) => name === 'MINTONCE_TLS_CERT_FILE')
      const asks = (path: string) => ({ httpGet: { path, ...(isTls && { scheme: 'HTTPS' }) } })
      expect(livenessProbe, owner).toMatchObject(asks('/livez'))
      const isController = /^Deployment mintonce-(logins|operator)$/.test(owner)
      // Knative's probe has no period, and too little time to ask the Kubernetes API.
      expect(readinessProbe, owner).toMatchObject(asks(isTls || isController ? '/readyz' : '/livez'))
      if (startupProbe) expect(startupProbe, owner).toMatchObject(asks('/livez'))
      // One slow answer must not end a process in which passwords are on their way.
      expect(livenessProbe?.failureThreshold, owner).toBeGreaterThan(1)
      expect(livenessProbe?.timeoutSeconds, owner).toBeGreaterThan(1)
    }
  }
})

test('the namespace enforces the profile "restricted", and accepts every pod without a warning', async () => {
  // test/platform-node runs the pod that Knative makes of its Service.
  for (const { owner, namespace, spec } of templates.filter((each) => !each.owner.startsWith('Service '))) {
    const pod = JSON.stringify({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'test', namespace }, spec })
    const create = (text: string) => plane.kubectl(['create', '--dry-run=server', '-f', '-'], text)
    expect(await create(pod), owner).toMatchObject({ code: 0, stderr: '' })
    const { stderr } = await create(pod.replace('Escalation":false', 'Escalation":true'))
    expect(stderr, owner).toContain('violates PodSecurity "restricted:latest"')
  }
})

test("a policy like OpenShift's restricted-v2 accepts every pod, and would reject a fixed user", async () => {
  await plane.apply(REFUSES_FIXED_USERS)
  const job = await readFile(join(import.meta.dirname, '../../examples/gitops/login/job.yaml'), 'utf8')
  const [example] = podSpecsIn(objectsIn(job))
  const create = ({ containerConcurrency: _, timeoutSeconds: __, ...spec }: Anything) => {
    // Knative keeps those two fields, names the container, and completes its probes.
    const unprobed = { livenessProbe: undefined, readinessProbe: undefined, startupProbe: undefined }
    const containers = spec.containers.map((each: object) => ({ name: 'unnamed', ...each, ...unprobed }))
    const metadata = { name: 'test', namespace: 'mintonce' }
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata,
      spec: { ...spec, containers, serviceAccountName: 'mintonce' },
    }
    return plane.kubectl(['create', '--dry-run=server', '-f', '-'], JSON.stringify(pod))
  }
  const fixed = (part: Anything, field: string) => ({
    ...part,
    securityContext: { ...part.securityContext, [field]: 65_532 },
  })
  for (const spec of [
    fixed(example, 'runAsUser'),
    fixed(example, 'fsGroup'),
    { ...example, containers: [fixed(example.containers[0], 'runAsUser')] },
  ])
    await eventually('the pod is refused', async () => /outside the range/.test((await create(spec)).stderr))

  for (const { owner, spec } of [...templates, { owner: 'the GitOps example', spec: example }])
    expect(await create(spec), owner).toMatchObject({ code: 0, stderr: '' })
})

// No test cluster enforces NetworkPolicies, so this evaluates them. A policy sees the port behind the Service.
test.each([
  ['the API of EKS, GKE and AKS', true, 'TCP', 443, undefined],
  ['the API of kind, k3s, RKE2, Talos and OpenShift', true, 'TCP', 6443, undefined],
  ['the API of minikube', true, 'TCP', 8443, undefined],
  ['the API of MicroK8s', true, 'TCP', 16_443, undefined],
  ['CoreDNS', true, 'UDP', 53, 'kube-system'],
  ["OpenShift's DNS", true, 'UDP', 5353, 'openshift-dns'],
  ["OpenShift's DNS over TCP", true, 'TCP', 5353, 'openshift-dns'],
  ["a tenant's pod on a DNS port", false, 'UDP', 5353, 'tenant-acme'],
  ['a metadata service', false, 'TCP', 80, undefined],
])('every egress policy lets its pods reach %s: %s', (_, expected, protocol, port, namespace) => {
  const isPeer = ({ namespaceSelector }: Anything) =>
    namespace !== undefined && namespaceSelector?.matchLabels['kubernetes.io/metadata.name'] === namespace
  const allows = ({ to, ports }: Anything) =>
    (to?.some(isPeer) ?? true) &&
    (ports?.some((each: Anything) => each.protocol === protocol && each.port === port) ?? true)
  expect(policies).not.toEqual([])
  for (const { metadata, spec } of policies) expect(spec.egress.some(allows), metadata.name).toBe(expected)
})
