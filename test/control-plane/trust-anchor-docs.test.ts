import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parse } from 'yaml'
import { readConfig } from '../../src/config/config.ts'
import { DEFAULT_NAMES } from '../../src/platform/trust-anchor/names.ts'
import { SOURCE } from '../contract/anchoring.ts'
import { applyForeignCrds } from '../support/control-plane/crds.ts'
import { read, succeed } from '../support/control-plane/stand-ins.ts'
import { codeOf } from '../support/pages/code.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import { type Anchored, encoded, projectionsIn, secretsIn, startAnchored } from './anchored.ts'

const NAMESPACE = 'tenant-acme'
const IN = ['-n', 'mintonce']

let anchored: Anchored
let page: Followed

/** A tenant with an engine, whose chart has declared the CA as the page shows it. */
beforeAll(async () => {
  anchored = await startAnchored()
  const { plane, admin, ca } = anchored
  await applyForeignCrds(plane)
  page = await follow('docs/platform/publishing-ca-certificates.md', plane)
  // As docs/platform/installing-on-a-platform.md has made it.
  const installed = join(page.folder, 'overlay/knative')
  await mkdir(installed, { recursive: true })
  await writeFile(join(installed, 'kustomization.yaml'), JSON.stringify({ resources: ['../../knative'] }))
  await admin.create('/api/v1/namespaces', {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: NAMESPACE },
  })
  await admin.create(projectionsIn(NAMESPACE), parse(codeOf('#anchor-declaration')))
  await admin.create(secretsIn(NAMESPACE), {
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: SOURCE },
    data: encoded({ 'ca.crt': ca.certificate, 'ca.key': ca.key }),
  })
})

afterAll(async () => {
  await page?.remove()
  await anchored?.stop()
})

/** What a pod of the function would publish, by the settings in its manifest. */
async function published() {
  const { spec } = (await read(anchored.plane, 'services.serving.knative.dev/mintonce', ...IN)).spec.template
  const env: readonly { readonly name: string; readonly value: string }[] = spec.containers[0].env
  return (await readConfig(Object.fromEntries(env.map(({ name, value }) => [name, value])))).anchors
}

test('enabling the feature makes the mint service publish CAs and receive events about declarations', async () => {
  await page.run('#anchor-switch-it-on')
  expect(await published()).toEqual({ labels: false, names: new Map() })
  const source = await read(anchored.plane, 'apiserversource/mintonce-releases', ...IN)
  expect(source.spec.mode).toBe('Reference')
  const kinds = source.spec.resources.map(({ kind }: { readonly kind: string }) => kind)
  expect(kinds).toEqual(['HelmRelease', 'TenantProjection'])
})

test('the built-in table of operator Secret names can be enabled', async () => {
  await page.run('#anchor-names')
  expect(await published()).toEqual({ labels: false, names: DEFAULT_NAMES })
})

test('a manual sync returns the reason', async () => {
  const { status, message, details } = JSON.parse(await page.run('#anchor-sync-it-now'))
  expect(status).toBe('Success')
  expect(message).toBe(
    'Projected: 1 certificate of Secret postgres-orders-ca published as Secret postgres-orders.tenant-ca',
  )
  expect(details.causes[0].reason).toBe('Projected')
})

test('the documented command shows which controller wrote a status', async () => {
  const printed = await page.run('#anchor-beside-cozystack')
  expect(printed).toMatch(/^NAMESPACE +NAME +STATUS-BY\ntenant-acme +postgres-orders-ca +mintonce\n$/)
})

test("the tenant's file contains exactly the certificate", async () => {
  await page.run('#anchor-for-tenant')
  expect(await readFile(join(page.folder, 'ca.crt'), 'utf8')).toBe(anchored.ca.certificate)
})

test('the troubleshooting commands show reasons, messages and Events', async () => {
  const { admin, ca } = anchored
  await admin.change(`${secretsIn(NAMESPACE)}/${SOURCE}`, (secret) => {
    secret.data = encoded({ 'ca.crt': ca.certificate + ca.key })
  })
  await page.run('#anchor-sync-it-now')
  // Events are written after the answer.
  await expect
    .poll(() => page.run('#anchor-why-not'), { interval: 500 })
    .toMatch(/Warning +CACertPrivateKeyRefused +secret\/postgres-orders-ca/)
  const printed = await page.run('#anchor-why-not')
  expect(printed).toMatch(/^NAMESPACE +NAME +READY +AGE\ntenant-acme +postgres-orders-ca +False/)
  expect(printed).toMatch(/^tenant-acme +postgres-orders-ca +SourceRejected +key ca\.crt of Secret/m)
  for (const line of ca.key.split('\n').filter((part) => part !== '')) expect(printed).not.toContain(line)
})

test('disabling the feature removes the roles, the settings and the published Secret', async () => {
  const { plane } = anchored
  const rights = () => succeed(plane, ['get', 'clusterroles,clusterrolebindings', '-o', 'name'])
  // As knative/eventing/trust-anchor-secrets has it, which the page leaves to who needs it.
  const secrets = join(page.folder, 'knative/eventing/trust-anchor-secrets/rbac.yaml')
  await succeed(plane, ['apply', '--server-side', '-f', secrets])
  expect(await rights()).toMatch(/mintonce:events-trust-anchor-secrets/)
  const printed = await page.run('#anchor-switch-it-off')
  expect(printed).toMatch(/^tenant-acme +postgres-orders\.tenant-ca +Opaque +1 /m)
  expect(await published()).toBeUndefined()
  const source = await read(plane, 'apiserversource/mintonce-releases', ...IN)
  expect(source.spec.resources).toMatchObject([{ kind: 'HelmRelease' }])
  expect(await rights()).toMatch(/mintonce:events\n/)
  expect(await rights()).not.toMatch(/trust-anchor/)
  const left = ['get', 'secret', 'postgres-orders.tenant-ca', '-n', NAMESPACE, '--ignore-not-found']
  expect(await succeed(plane, left)).toBe('')
  await succeed(plane, ['delete', 'tproj', '--all', '-n', NAMESPACE])
})

test('every command of the page was run', () => {
  expect(page.left()).toEqual([])
})
