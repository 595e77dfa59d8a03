import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { VERSION } from '../../src/version.ts'
import { listEverything } from '../support/control-plane/list-everything.ts'
import { applyPlatform } from '../support/control-plane/platform.ts'
import {
  API_SERVICE,
  edit,
  issueCertificate,
  onLoopback,
  read,
  startPod,
  succeed,
} from '../support/control-plane/stand-ins.ts'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { eventually } from '../support/eventually.ts'
import { type Anything, decode } from '../support/kube.ts'
import { type Followed, follow } from '../support/pages/follow.ts'
import type { RunningEntry } from '../support/processes/entry.ts'
import { freePorts } from '../support/processes/ports.ts'

const SECRET = ['secret', 'postgres-orders.web.account', '-n', 'tenant-acme']

/** The passwords that calls have shown, in order. */
const passwordsIn = (output: string): readonly string[] =>
  [...output.matchAll(/"password":"(\w{32})"/g)].map(([, password = '']) => password)

async function storedVerifier(plane: ControlPlane): Promise<string> {
  const { data } = await read(plane, ...SECRET)
  return decode(data.password)
}

async function blockOfPostgres(plane: ControlPlane): Promise<object | undefined> {
  return (await read(plane, 'applicationdefinition', 'postgres')).spec.credentials
}

describe('docs/platform/installing-on-a-platform.md', () => {
  const IN = ['-n', 'mintonce']
  const BOTH = ['deploy/apiserver', 'knative']
  const TAG = 'deploy/image/kustomization.yaml'
  let plane: ControlPlane
  let page: Followed
  let port: number
  let entry: RunningEntry | undefined
  let before: readonly string[]

  const install = async () => {
    for (const folder of BOTH) {
      await succeed(plane, ['apply', '--server-side', '-k', join(page.folder, folder)])
    }
    await issueCertificate(plane)
  }
  /** What docs/platform/publishing-ca-certificates.md leaves after its overlay is removed, and a user with the right to sync CAs. */
  const publishCas = async () => {
    for (const folder of ['deploy/trust-anchor', 'knative/eventing/trust-anchor-secrets']) {
      await succeed(plane, ['apply', '--server-side', '-f', join(page.folder, folder, 'rbac.yaml')])
    }
    const may = ['--clusterrole=mintonce:trust-anchors-sync', '--group=platform']
    await succeed(plane, ['create', 'clusterrolebinding', 'platform', ...may])
    const CA = ['postgres-orders.tenant-ca', '-n', 'tenant-acme']
    await succeed(plane, ['create', 'secret', 'generic', ...CA, '--from-literal=ca.crt=x'])
    await succeed(plane, ['label', 'secret', ...CA, 'internal.cozystack.io/ca-cert-copy=true'])
  }
  const serve = async () => {
    const tls = await plane.serverCertificateFor(['mintonce-apiserver.mintonce.svc'])
    const settings = { MINTONCE_DEFINITIONS_MAX_AGE_SECONDS: '0' }
    entry = await startPod(plane, 'deployment/mintonce-apiserver', { port, tls, settings })
    await succeed(plane, ['wait', '--for=condition=Available', '--timeout=60s', API_SERVICE])
  }
  const imageOf = async (owner: string): Promise<string> =>
    (await read(plane, owner, ...IN)).spec.template.spec.containers[0].image
  const mint = () =>
    plane.kubectl(
      [
        'create',
        '--raw',
        '/apis/credentials.cozystack.io/v1alpha1/namespaces/tenant-acme/credentials/postgres-orders.web/mint',
        '-f',
        '-',
      ],
      '{}',
    )

  beforeAll(async () => {
    plane = await startControlPlane()
    await applyPlatform(plane)
    before = await everything(plane)
    page = await follow('docs/platform/installing-on-a-platform.md', plane)
    ;[port = 0] = await freePorts(1)
    await onLoopback(page.folder, port)
    await install()
    await serve()
  })
  afterAll(async () => {
    await entry?.stop()
    await page?.remove()
    await plane?.stop()
  })

  test('upgrading: the diff shows the new image, which is then applied', async () => {
    await edit(join(page.folder, TAG), `\n    newTag: ${VERSION}\n`, '\n    newTag: next\n')
    const output = await page.run('#platform-upgrading')
    expect(output).toContain(
      `-        image: ghcr.io/mintonce/mintonce:${VERSION}\n+        image: ghcr.io/mintonce/mintonce:next\n`,
    )
    expect(output).toMatch(/applicationdefinitions\.cozystack\.io patched/)
    expect(await imageOf('deployment/mintonce-apiserver')).toBe('ghcr.io/mintonce/mintonce:next')
    expect((await read(plane, API_SERVICE)).spec.caBundle).toBeDefined()
  })

  test('upgrading: a dry run shows that minting would work', async () => {
    const block = { kind: 'BuiltIn', name: 'scram-sha-256' }
    const accounts = [{ kind: 'ValuesMap', path: 'users' }]
    const spec = { credentials: { format: block, accounts } }
    await succeed(plane, [
      'patch',
      'applicationdefinition',
      'postgres',
      '--type=merge',
      '-p',
      JSON.stringify({ spec }),
    ])
    const output = await page.run('#platform-upgrade-check')
    expect(output).toContain('"kind":"CredentialRequest"')
    expect(passwordsIn(output)).toEqual([])
    expect(await succeed(plane, ['get', ...SECRET, '--ignore-not-found'])).toBe('')
    expect(await mint()).toMatchObject({ code: 0 })
  })

  test('certificates: the Secrets are deleted, and the pods restart', async () => {
    await page.run('#platform-certificates')
    expect(await succeed(plane, ['get', 'secrets', ...IN, '-o', 'name'])).toBe('')
    const { spec } = await read(plane, 'deployment/mintonce-apiserver', ...IN)
    expect(spec.template.metadata.annotations).toHaveProperty(['kubectl.kubernetes.io/restartedAt'])
  })

  test('changing the API group: keeps the shared objects', async () => {
    await page.run('#platform-change-group')
    const left = await ours(plane, before)
    expect(left.filter((name) => /apiserver|self-signed|knative/i.test(name))).toEqual([])
    expect(left).toEqual(
      expect.arrayContaining([
        'Namespace mintonce',
        'ServiceAccount mintonce/mintonce',
        'ClusterRole mintonce',
        'ClusterRole mintonce:mint',
        'ValidatingAdmissionPolicyBinding mintonce-secrets',
        'RoleBinding kube-system/mintonce:request-header-reader',
      ]),
    )
  })

  test('uninstalling: only what the page lists is left', async () => {
    await install()
    await publishCas()
    const verifier = await storedVerifier(plane)
    const output = await page.run('#platform-uninstalling')
    expect(output).toMatch(/^tenant-acme\ttenant-acme-admin$/m)
    expect(output).toMatch(/^\tplatform$/m)
    expect(output).toMatch(/^tenant-acme +postgres-orders\.web\.account /m)
    expect(output).toMatch(/^tenant-acme +postgres-orders\.tenant-ca /m)
    expect((await ours(plane, before)).toSorted()).toEqual([
      'ClusterRoleBinding platform',
      'Secret tenant-acme/postgres-orders.tenant-ca',
      'Secret tenant-acme/postgres-orders.web.account',
    ])
    expect(await storedVerifier(plane)).toBe(verifier)
    expect(await blockOfPostgres(plane)).toBeDefined()
  })

  test('uninstalling: namespaces can be deleted immediately', async () => {
    await succeed(plane, ['create', 'namespace', 'leaving'])
    await succeed(plane, ['delete', 'namespace', 'leaving', '--timeout=90s'])
  })

  test('the CRD patch: the blocks are saved, and then removed', async () => {
    await page.run('#platform-crd-patch')
    const { items } = JSON.parse(
      await readFile(join(page.folder, 'overlay/applicationdefinitions.json'), 'utf8'),
    )
    const saved = items.find(({ metadata }: Anything) => metadata.name === 'postgres')
    expect(saved.spec.credentials.format).toEqual({ kind: 'BuiltIn', name: 'scram-sha-256' })
    await eventually(
      'the block is not served any more',
      async () => (await blockOfPostgres(plane)) === undefined,
    )
  })

  test('every command on the page was run', () => {
    expect(page.left('platform')).toEqual([])
  })
})

/** What others make of their own accord, and for a time only. */
const COMINGS_AND_GOINGS = /^(Lease|PodMetrics|NodeMetrics|ComponentStatus) /

/** Every object of the cluster, as `Kind namespace/name`. */
async function everything(plane: ControlPlane): Promise<readonly string[]> {
  return (await listEverything(plane.kubectl))
    .map(
      ({ kind, metadata: { namespace, name } }) =>
        `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`,
    )
    .filter((name) => !COMINGS_AND_GOINGS.test(name))
}

/** What is there now, and was not before we came. */
async function ours(plane: ControlPlane, before: readonly string[]): Promise<readonly string[]> {
  const known = new Set(before)
  return (await everything(plane)).filter((name) => !known.has(name))
}
