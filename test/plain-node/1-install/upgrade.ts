/** An upgrade from an earlier release, while several accounts get one password after another. */
import { spawn } from 'node:child_process'
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished } from 'vitest'
import { openCluster } from '../../../src/cli/shared/cluster/connect.ts'
import { KUBE_ORIGIN } from '../../../src/k8s/send.ts'
import type { Anything } from '../../support/kube.ts'
import { apply, get, kubectl, retry, rolledOut } from '../../support/node/cluster.ts'
import { IMAGES } from '../../support/node/images.ts'
import { API_PODS } from '../../support/node/install.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { accepts } from '../../support/passwords/verify.ts'
import { sized } from '../../support/soak.ts'
import { buildRelease, UPGRADED_RELEASE } from '../../support/tools/releases.ts'

const NAMESPACE = 'trial'
const CREDENTIALS = `${KUBE_ORIGIN}/apis/credentials.cozystack.io/v1alpha1/namespaces/${NAMESPACE}/credentials`
const BUSY = ['one', 'two', 'three']
/** Only the release writes to this account until the upgrade is over. */
const IDLE = 'idle'
/** Between two mints for one account. */
const PAUSE_MS = sized({ usual: 400, soak: 100 })

const accountSecret = (name: string) => ({
  apiVersion: 'v1',
  kind: 'Secret',
  metadata: {
    name: `${name}.account`,
    namespace: NAMESPACE,
    labels: { 'credentials.cozystack.io/account': 'true' },
    annotations: { 'credentials.cozystack.io/format': 'scram-sha-256' },
  },
  data: { username: btoa(name) },
})

async function installRelease(folder: string): Promise<void> {
  const deploy = join(folder, 'released')
  await cp(join(await buildRelease(UPGRADED_RELEASE), 'deploy'), deploy, { recursive: true })
  const file = join(deploy, 'image/kustomization.yaml')
  const [name, tag] = IMAGES.released.split(':')
  const image = `    newName: ${name}\n    newTag: "${tag}"`
  await writeFile(file, (await readFile(file, 'utf8')).replace(/^ +newTag: .*/m, image))
  await kubectl('apply -k', join(deploy, 'standalone'))
  await apply([{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: NAMESPACE } }])
  await apply([...BUSY, IDLE].map(accountSecret))
  await rolledOut('mintonce')
  await retry(() => kubectl(`-n ${NAMESPACE} get credentials`))
}

/** Collects the verifier of every version of the account's Secret. The first version has none. */
async function watchVerifiers(name: string): Promise<readonly string[]> {
  const args = ['-n', NAMESPACE, 'get', 'secret', `${name}.account`, '--watch']
  const child = spawn('kubectl', [...args, '-o', 'jsonpath={.data.password}{"\\n"}'])
  onTestFinished(() => void child.kill())
  const verifiers: string[] = []
  createInterface(child.stdout).on('line', (line) => verifiers.push(atob(line)))
  await retry(async () => expect(verifiers).toEqual(['']))
  return verifiers
}

const runningImages = async (): Promise<readonly string[]> =>
  (await get(API_PODS)).items.map(({ spec }: Anything) => spec.containers[0].image)

const authority = async () => [
  (await get('apiservice v1alpha1.credentials.cozystack.io')).spec.caBundle,
  (await get('-n mintonce secret mintonce-ca')).data,
]

/** Expects a cluster without mintonce, and leaves today's version installed. */
export async function expectUpgradeLosesNothing(page: Followed): Promise<void> {
  await installRelease(page.folder)
  // kubectl repeats some requests, which would hide a failure.
  const cluster = await openCluster({ path: process.env.KUBECONFIG, context: undefined })
  const call = async (path: string, init: RequestInit = {}): Promise<Anything> => {
    const response = await cluster.fetch(new Request(`${CREDENTIALS}/${path}`, init))
    if (!response.ok) throw new Error(`${path}: ${response.status} ${await response.text()}`)
    return response.json()
  }
  const post = (path: string) =>
    call(path, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' })

  await retry(() => post(`${IDLE}/mint?dryRun=All`))
  for (const verb of ['mint', 'revoke', 'mint']) await post(`${IDLE}/${verb}`)
  const before = { idle: await call(IDLE), authority: await authority() }
  expect(await runningImages()).toEqual([IMAGES.released, IMAGES.released])

  const accounts = await Promise.all(
    BUSY.map(async (name) => ({ name, verifiers: await watchVerifiers(name), passwords: [] as string[] })),
  )
  const failures: string[] = []
  let isDone = false
  const streams = accounts.map(async ({ name, passwords }) => {
    while (!isDone) {
      await post(`${name}/mint`).then(
        ({ status }) => passwords.push(status.password),
        (error) => failures.push(String(error)),
      )
      await sleep(PAUSE_MS)
    }
  })
  const fiveMore = () =>
    Promise.all(
      accounts.map(({ passwords, passwords: { length } }) =>
        retry(async () => expect(passwords.length, failures.at(-1)).toBeGreaterThan(length + 5)),
      ),
    )
  try {
    await fiveMore()
    await page.run('#install-install')
    await rolledOut('mintonce')
    await retry(async () => expect(await runningImages()).toEqual([IMAGES.mintonce, IMAGES.mintonce]))
    await fiveMore()
  } finally {
    isDone = true
    await Promise.all(streams)
  }

  expect(failures).toEqual([])
  for (const { name, verifiers, passwords } of accounts) {
    const { data } = await get(`-n ${NAMESPACE} secret ${name}.account`)
    await retry(async () => expect(verifiers.at(-1)).toBe(atob(data.password)))
    // Each write has its answer, and each answer has its write.
    const matches = verifiers.slice(1).map((verifier, index) => accepts(verifier, passwords[index] ?? ''))
    expect(matches).toEqual(passwords.map(() => true))
  }
  expect(await authority()).toEqual(before.authority)

  const { spec, status } = before.idle
  expect(status.history).toHaveLength(3)
  expect(await call(IDLE)).toMatchObject({ spec, status: { ...status, conditions: expect.anything() } })
  await post(`${IDLE}/mint`)
  expect((await call(IDLE)).status.history.slice(1)).toEqual(status.history)
  console.log(`${accounts.flatMap(({ passwords }) => passwords).length} passwords during the upgrade`)
}
