/** Follows "With kind" in docs/mint-service/running-as-a-worker.md, on a kube-apiserver that starts without CRDs. */
import { readFile, symlink } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { type ControlPlane, startControlPlane } from '../support/control-plane/start.ts'
import { type Admin, type Anything, adminOf, decode } from '../support/kube.ts'
import { type BlockId, codeOf } from '../support/pages/code.ts'
import { accepts } from '../support/passwords/verify.ts'
import { succeed } from '../support/processes/command.ts'
import type { Running } from '../support/processes/program.ts'
import { createWorkerProject, type WorkerProject } from '../support/processes/worker-project.ts'
import { ROOT } from '../support/root.ts'

const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions'
const secretPath = (credential: string) => `/api/v1/namespaces/mintonce-dev/secrets/${credential}.account`
const REPORTING = secretPath('example-orders.reporting')

let plane: ControlPlane
let admin: Admin
let project: WorkerProject
let worker: Running | undefined
let origin = ''

beforeAll(async () => {
  plane = await startControlPlane({ isPlain: true })
  admin = adminOf(plane.adminFetch)
  project = await createWorkerProject({ env: { PORT: '0' } })
  await symlink(join(ROOT, 'examples'), join(project.folder, 'examples'))
})
afterAll(async () => {
  await project?.remove()
  await plane?.stop()
})

const localize = (lines: string): string =>
  lines
    .replaceAll('--context kind-kind', `--kubeconfig ${plane.kubeconfig} --context mintonce-test`)
    .replaceAll('http://127.0.0.1:8080', origin)

const run = (lines: string): Promise<string> =>
  succeed('sh', ['-ec', localize(lines)], {
    cwd: project.folder,
    env: { HOME: project.folder, PATH: `${dirname(plane.binaries.kubectl)}:${process.env.PATH}` },
  })

async function startWorker(id: BlockId): Promise<void> {
  await worker?.stop('SIGTERM')
  worker = await project.start(localize(codeOf(id)), /Served on .*\n/)
  origin = /http:\/\/127\.0\.0\.1:\d+/.exec(worker.output())?.[0] ?? ''
}

async function listAndMint() {
  const printed = await run(codeOf('#worker-kind-mint'))
  const [list, minted] = (printed.match(/^\{.*/gm) ?? []).map((line) => JSON.parse(line))
  expect(minted).toMatchObject({ kind: 'CredentialRequest' })
  const { data } = await admin.get(secretPath('example-orders.web'))
  expect(accepts(decode(data.password), minted.status.password)).toBe(true)
  return list.items.map(({ metadata }: Anything) => metadata.name)
}

test('four steps lead from an empty cluster to listed accounts and a password', async () => {
  await run(codeOf('#worker-kind-crds', '#worker-kind-example'))
  await startWorker('#worker-kind-start')
  expect(await listAndMint()).toEqual(['example-orders.reporting', 'example-orders.web'])
  expect(worker?.output()).not.toMatch(/not ready|NAMESPACE=|"level":"(warn|error)"/)
})

test('a new definition applies immediately, and its accounts are listed without being minted', async () => {
  const example = await readFile(join(ROOT, 'examples/local-development/application.yaml'), 'utf8')
  const edited = example.replaceAll('Example', 'Cache').replaceAll('example', 'cache')
  const [, definition, release] = parseAllDocuments(edited).map((document) => document.toJS())
  await plane.apply([{ ...definition, metadata: { name: 'cache' } }, release])
  // A dry run cannot conflict with the seed that is being written.
  const token = await plane.tokenOf('mintonce-dev', 'developer', ['mintonce'])
  const headers = { Authorization: `Bearer ${token}` }
  const api = `${origin}/apis/core.cozystack.io/v1alpha1/namespaces/mintonce-dev/credentials`
  const tried = await fetch(`${api}/cache-orders.web/mint?dryRun=All`, { method: 'POST', headers })
  expect(tried.status, await tried.text()).toBe(201)
  await expect.poll(async () => (await fetch(api, { headers })).text()).toContain('cache-orders.web')
})

test('a signed Flux notification syncs the release', async () => {
  await startWorker('#worker-flux-start')
  const before = await admin.get(REPORTING)
  expect(await run(codeOf('#worker-flux-call'))).toContain('HTTP/1.1 204')
  expect((await admin.get(REPORTING)).metadata.uid).not.toBe(before.metadata.uid)
})

test('a notification that is signed with another key is rejected', async () => {
  expect(await run(codeOf('#worker-flux-call').replace('-hmac ', '-hmac other-'))).toContain('HTTP/1.1 401')
  expect(await admin.find(REPORTING)).toBeUndefined()
})

test("with another owner's CRDs, the steps neither change them nor sweep the cluster", async () => {
  for (const { metadata } of (await admin.get(CRDS)).items) {
    await admin.change(`${CRDS}/${metadata.name}`, (crd) => {
      crd.metadata.labels = {}
      crd.spec.versions[0].schema.openAPIV3Schema.description = 'Installed by the platform'
    })
  }
  const { items } = await admin.get(CRDS)
  await expect(run(codeOf('#worker-kind-crds'))).rejects.toThrow('AlreadyExists')
  await startWorker('#worker-kind-start')
  expect(await listAndMint()).not.toContain('example-orders.reporting')

  await run(codeOf('#worker-kind-cleanup'))
  expect(await admin.find('/api/v1/namespaces/mintonce-dev')).toBeUndefined()
  expect((await admin.get(CRDS)).items).toEqual(items)
})
