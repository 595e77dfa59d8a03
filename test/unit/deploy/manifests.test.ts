import { expect, test } from 'vitest'
import { readConfig } from '../../../src/config/config.ts'
import { DEADLINE_MS } from '../../../src/platform/sync/routes/admission.ts'
import type { Anything } from '../../support/kube.ts'
import { readObjects, readText } from '../../support/pages/page.ts'

// What an install in test/platform-node would not notice.

/** The kustomize output for deploy/apiserver. */
const platform = await readObjects('deploy/charts/mintonce/manifests/platform-cert-manager.yaml')
const ofKind = (kind: string) => platform.filter((each) => each.kind.endsWith(kind))

const [deployment] = ofKind('Deployment')
const [knative] = await readObjects('knative/serving/service.yaml')
const [pod, revision] = [deployment.spec.template.spec, knative.spec.template.spec]
const configOf = ({ containers: [{ env }] }: Anything) =>
  readConfig(Object.fromEntries(env.map(({ name, value }: Anything) => [name, value])))

test('the Deployment declares the ports of its settings, and always keeps a pod available', async () => {
  const { port, admission, metricsPort } = await configOf(pod)
  const ports = pod.containers[0].ports.map(({ containerPort }: Anything) => containerPort)
  expect(ports).toEqual([port, admission?.port, metricsPort])
  expect(deployment.spec).toMatchObject({ replicas: 2, strategy: { rollingUpdate: { maxUnavailable: 0 } } })
})

test('the kubelet waits longer than a shutdown or a readiness check can take', async () => {
  const { drainMs, deadlineMs, kubeTimeoutMs } = await configOf(pod)
  expect(pod.terminationGracePeriodSeconds * 1000).toBeGreaterThan(drainMs + deadlineMs)
  expect(pod.containers[0].readinessProbe.timeoutSeconds * 1000).toBeGreaterThan(kubeTimeoutMs)
})

test('kube-apiserver waits longer than an admission review can take', () => {
  for (const { webhooks } of ofKind('WebhookConfiguration'))
    for (const { timeoutSeconds } of webhooks) expect(timeoutSeconds * 1000).toBeGreaterThan(DEADLINE_MS)
})

test('the policy for suspended releases covers the same kinds as the webhooks', async () => {
  const [{ spec }] = await readObjects('deploy/suspended-policy/admission-policy.yaml')
  const [{ webhooks }] = ofKind('WebhookConfiguration')
  expect(spec.matchConstraints.objectSelector).toEqual(webhooks[0].objectSelector)
})

test("cert-manager's certificate is mounted and injected, and its CA keeps its key", () => {
  const specOf = (kind: string, name: string) =>
    platform.find((each) => each.kind === kind && each.metadata.name === name).spec
  const serving = specOf('Certificate', 'mintonce-apiserver')
  const ca = specOf('Certificate', 'mintonce-apiserver-ca')
  expect(pod.volumes[0].secret.secretName).toBe(serving.secretName)
  expect(specOf('Issuer', serving.issuerRef.name)).toEqual({ ca: { secretName: ca.secretName } })
  expect(specOf('Issuer', ca.issuerRef.name)).toEqual({ selfSigned: {} })
  expect(ca).toMatchObject({ isCA: true, privateKey: { rotationPolicy: 'Never' } })
  for (const { metadata, spec, webhooks } of [...ofKind('APIService'), ...ofKind('WebhookConfiguration')]) {
    const { service, insecureSkipTLSVerify } = spec ?? webhooks[0].clientConfig
    expect(metadata.annotations['cert-manager.io/inject-ca-from']).toBe('mintonce/mintonce-apiserver')
    expect(serving.dnsNames).toContain(`${service.name}.${service.namespace}.svc`)
    expect(insecureSkipTLSVerify).toBeUndefined()
  }
})

test('no Service has the name that Knative needs', () => {
  const services = platform.filter(({ kind }) => kind === 'Service')
  expect(services.map(({ metadata }) => metadata.name)).not.toContain(knative.metadata.name)
})

test('the Knative Service uses the defaults, and waits longer than a request can take', async () => {
  const config = await configOf(revision)
  expect(config).toEqual(await readConfig({ MINTONCE_EXPIRY: 'tick' }))
  expect(revision.timeoutSeconds * 1000).toBeGreaterThan(config.drainMs + config.deadlineMs)
})

test("the admission policy names the mint service's ServiceAccount", async () => {
  const [policy] = await readObjects('deploy/base/common/admission-policy.yaml')
  const user = `system:serviceaccount:${knative.metadata.namespace}:${revision.serviceAccountName}`
  expect(policy.spec.matchConditions).toMatchObject([
    { expression: `request.userInfo.username == '${user}'` },
  ])
})

test('wrangler.toml uses the defaults, and has a cron trigger for expiry', async () => {
  const [, vars = ''] = (await readText('wrangler.toml')).split('[vars]\n')
  const env = Object.fromEntries(
    [...vars.matchAll(/^(\w+) = "(.*)"$/gm)].map(([, name, value]) => [name, value]),
  )
  expect(Object.keys(env)).toContain('MINTONCE_AUDIENCES')
  await expect(readConfig(env)).resolves.toEqual(await readConfig({ MINTONCE_EXPIRY: 'tick' }))
  expect(vars).toMatch(/^crons = .*"\* \* \* \* \*"/m)
})
