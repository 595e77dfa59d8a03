import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readConfig } from '../../src/config/config.ts'
import { applyPlatform } from '../support/control-plane/platform.ts'
import { read, succeed } from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { decode } from '../support/kube.ts'
import { type Followed, follow } from '../support/pages/follow.ts'

const IN = ['-n', 'mintonce']
const WEBHOOKS = 'validatingwebhookconfigurations,mutatingwebhookconfigurations'
const SOURCES = ['apiserversource/mintonce-releases', 'pingsource/mintonce-tick']

let plane: ControlPlane
let page: Followed

beforeAll(async () => {
  plane = await startControlPlane()
  await applyPlatform(plane)
  page = await follow('docs/mint-service/gitops-and-webhooks.md', plane)
  // As docs/platform/installing-on-a-platform.md has made it.
  const installed = join(page.folder, 'overlay/knative')
  await mkdir(installed, { recursive: true })
  await writeFile(join(installed, 'kustomization.yaml'), JSON.stringify({ resources: ['../../knative'] }))
  await succeed(plane, ['apply', '--server-side', '-k', installed])
})

afterAll(async () => {
  await page?.remove()
  await plane?.stop()
})

interface Variable {
  readonly name: string
  readonly value?: string
  readonly valueFrom?: { readonly secretKeyRef: { readonly name: string; readonly key: string } }
}

/** The settings that a pod of the function would have: its manifest's, and what that takes from Secrets. */
async function settings() {
  const { spec } = (await read(plane, 'services.serving.knative.dev/mintonce', ...IN)).spec.template
  const env: readonly Variable[] = spec.containers[0].env
  const entries = env.map(async ({ name, value, valueFrom }) => [name, value ?? (await secretAt(valueFrom))])
  return readConfig(Object.fromEntries(await Promise.all(entries)))
}

async function secretAt(from: Variable['valueFrom']): Promise<string> {
  const { data } = await read(plane, `secret/${from?.secretKeyRef.name}`, ...IN)
  return decode(data[from?.secretKeyRef.key ?? ''])
}

test('Knative Eventing: the sources authenticate with tokens that the mint service accepts', async () => {
  await page.run('#in-step-knative-eventing')
  const { eventSenders, fluxKeys } = await settings()
  expect({ eventSenders, fluxKeys }).toEqual({
    eventSenders: {
      keys: [],
      oidc: { audience: 'mintonce-events', usernames: [expect.any(String), expect.any(String)] },
    },
    fluxKeys: [],
  })
  for (const source of SOURCES) {
    const { spec } = await read(plane, source, ...IN)
    expect(spec.sink.audience, source).toBe('mintonce-events')
    expect(spec.ceOverrides, source).toBeUndefined()
  }
})

test('Knative Eventing: the source can watch HelmReleases but not Secrets', async () => {
  const { spec } = await read(plane, 'apiserversource/mintonce-releases', ...IN)
  const who = `system:serviceaccount:mintonce:${spec.serviceAccountName}`
  const may = async (verb: string, resource: string) =>
    (await plane.kubectl(['auth', 'can-i', verb, resource, '--as', who, '--all-namespaces'])).stdout.trim()
  for (const verb of ['get', 'list', 'watch']) expect(await may(verb, 'helmreleases'), verb).toBe('yes')
  expect(await may('get', 'secrets')).toBe('no')
  expect(await may('update', 'helmreleases')).toBe('no')
})

test('without token authentication, the sources use the key of the mint service', async () => {
  await page.run('#in-step-key')
  const { eventSenders } = await settings()
  const [key = ''] = eventSenders.keys
  expect(key).toMatch(/^[0-9a-f]{64}$/)
  for (const source of SOURCES) {
    const { spec } = await read(plane, source, ...IN)
    expect(spec.ceOverrides, source).toEqual({ extensions: { mintoncekey: key } })
  }
})

test('Flux: the Provider signs events for the listed namespaces with the key of the mint service', async () => {
  await page.run('#in-step-flux')
  const { fluxKeys } = await settings()
  const { spec } = await read(plane, 'providers.notification.toolkit.fluxcd.io/mintonce', ...IN)
  expect(spec.type).toBe('generic-hmac')
  expect(fluxKeys).toEqual([await secretAt({ secretKeyRef: { name: spec.secretRef.name, key: 'token' } })])
  const alert = await read(plane, 'alerts.notification.toolkit.fluxcd.io/mintonce', ...IN)
  expect(alert.spec.providerRef.name).toBe('mintonce')
  const namespaces = alert.spec.eventSources.map(({ namespace }: { readonly namespace: string }) => namespace)
  expect(namespaces).toEqual(['tenant-root', 'tenant-acme'])
})

test('the documented commands show pending deletions and their messages', async () => {
  const secret = ['create', 'secret', 'generic', 'postgres-orders.web.account', '-n', 'tenant-acme']
  await succeed(plane, secret)
  const marks = {
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: { 'credentials.cozystack.io/undeclared-since': '2026-10-02T09:14:07Z' },
  }
  const patch = ['--type=merge', '--patch', JSON.stringify({ metadata: marks })]
  await succeed(plane, ['patch', 'secret', 'postgres-orders.web.account', '-n', 'tenant-acme', ...patch])
  expect(await page.run('#in-step-removing-account')).toMatch(
    /^tenant-acme +postgres-orders\.web\.account +2026-10-02T09:14:07Z$/m,
  )
})

test('the documented command lists only the Events of the mint service', async () => {
  await plane.apply([
    eventBy('credentials.cozystack.io/mintonce', 'ours'),
    eventBy('somebody.example.org/else', 'theirs'),
  ])
  const shown = await page.run('#in-step-events')
  expect(shown).toContain('ours')
  expect(shown).not.toContain('theirs')
})

const eventBy = (reportingController: string, note: string) => ({
  apiVersion: 'events.k8s.io/v1',
  kind: 'Event',
  metadata: { name: note, namespace: 'tenant-acme' },
  eventTime: '2026-10-02T09:14:07.000000Z',
  reportingController,
  reportingInstance: 'test',
  type: 'Warning',
  reason: 'AccountSecretMissing',
  action: 'Sync',
  note,
  regarding: { kind: 'HelmRelease', namespace: 'tenant-acme', name: 'postgres-orders' },
})

test('the documented commands delete the webhook configurations and then the sources', async () => {
  await succeed(plane, ['apply', '--server-side', '-k', join(page.folder, 'deploy/platform/webhooks')])
  await page.run('#in-step-when-it-is-down')
  expect((await read(plane, WEBHOOKS)).items).toEqual([])
  await page.run('#in-step-uninstalling')
  const { items } = await read(plane, 'apiserversources,pingsources,alerts,providers', ...IN)
  expect(items).toEqual([])
})

test('every command on the page was run', () => {
  expect(page.left('in-step')).toEqual([])
})
