import { createPrivateKey } from 'node:crypto'
import { readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { caCertificate } from '../../../src/node/certificates.ts'
import type { Anything } from '../../support/kube.ts'
import { get, kubectl, passwordsIn, patch, retry, rolledOut } from '../../support/node/cluster.ts'
import { API_PODS, everything, open } from '../../support/node/install.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { accepts } from '../../support/passwords/verify.ts'
import { succeed } from '../../support/processes/command.ts'
import { sized } from '../../support/soak.ts'
import { withoutMintonce } from '../states.ts'

const MINT = '/apis/credentials.cozystack.io/v1alpha1/namespaces/trial/credentials/web/mint'
const CA_SECRET = '-n mintonce secret mintonce-ca'

let page: Followed

const mint = (...flags: readonly string[]) =>
  succeed('kubectl', ['create', '--raw', MINT, '-f', '-', ...flags], { stdin: '{}' })
const trustedCa = async () => atob((await get('apiservice v1alpha1.credentials.cozystack.io')).spec.caBundle)
const pods = async (): Promise<readonly Anything[]> => (await get(API_PODS)).items

async function expectStored(output: string): Promise<void> {
  const { data } = await get('-n trial secret web.account')
  expect(accepts(atob(data.password), passwordsIn(output)[0] ?? '')).toBe(true)
}

/** Connects from inside each pod, and returns the serial numbers. Throws unless this CA verifies the certificates. */
async function servedSerials(ca: string): Promise<readonly string[]> {
  const options = JSON.stringify({
    host: '127.0.0.1',
    port: 8443,
    servername: 'mintonce-apiserver.mintonce.svc',
    ca,
  })
  const script = `const s = tls.connect(${options}, () => { console.log(s.getPeerCertificate().serialNumber); s.end() })`
  return Promise.all(
    (await pods()).map(({ metadata }) => kubectl(`-n mintonce exec ${metadata.name} -- node -e`, script)),
  )
}

/** Mints until `work` ends, and once more. Throws if any mint fails. */
async function whileMinting(work: () => Promise<void>): Promise<void> {
  let isDone = false
  const stream = async () => {
    while (!isDone) await Promise.all([mint(), sleep(sized({ usual: 500, soak: 200 }))])
    await expectStored(await mint())
  }
  await Promise.all([
    stream(),
    work().finally(() => {
      isDone = true
    }),
  ])
}

beforeAll(async () => {
  await withoutMintonce()
  page = await open('docs/installation/installing.md')
  const [name, tag] = (process.env.TEST_IMAGE ?? '').split(/:(?=[^:]+$)/)
  const file = join(page.folder, 'deploy/image/kustomization.yaml')
  await writeFile(
    file,
    (await readFile(file, 'utf8')).replace(/^ +newTag: .*/m, `    newName: ${name}\n    newTag: "${tag}"`),
  )
})

afterAll(async () => {
  await page.run('#install-uninstall').finally(page.remove)
  await kubectl('delete namespace trial --ignore-not-found')
})

test('one command installs, and the first mint works', async () => {
  await page.run('#install-install')
  await expectStored(await page.run('#install-try-it'))
})

test('a crash in the image names source files', async () => {
  const script = `const { once } = process
    process.once = (...args) => { Promise.reject(new Error()); return once.apply(process, args) }
    await import('/app/dist/cli.js')`
  const node = `-n mintonce exec deployment/mintonce-apiserver -- node`
  await expect(kubectl(`${node} --input-type=module -e`, script, 'mintonce', 'sweep')).rejects.toThrow(
    /"event":"crashed".*[( ](src|cli)\/[\w/-]+\.ts:\d+/,
  )
  const bare = `fs.globSync('dist/{node,cli,chunks/*}.{js,cjs}').filter((file) => !fs.existsSync(file + '.map'))`
  expect(await kubectl(`${node} -p`, bare)).toBe('[]\n')
})

test('the image has a code cache for its Node', async () => {
  const count = `fs.readdirSync('dist/code-cache/' + process.version + '-' + process.arch).length`
  expect(await kubectl('-n mintonce exec deployment/mintonce-apiserver -- node -p', `${count} > 1`)).toBe(
    'true\n',
  )
})

test('a namespace admin can mint, and a viewer can only read', async () => {
  for (const role of ['view', 'admin'])
    await kubectl(`-n trial create rolebinding ${role} --clusterrole=${role} --user=${role}`)
  await expectStored(await retry(() => mint('--as=admin')))
  expect(await retry(() => kubectl('-n trial get credentials --as=view'))).toMatch(/^web .*Minted/m)
  await expect(mint('--as=view')).rejects.toThrow('Forbidden')
})

test('applying again keeps the CA, and no mint fails', async () => {
  const ca = await trustedCa()
  await whileMinting(async () => {
    await page.run('#install-install')
    await kubectl('apply --server-side --force-conflicts -k', join(page.folder, 'deploy/standalone'))
  })
  expect([await trustedCa(), atob((await get(CA_SECRET)).data['ca.crt'])]).toEqual([ca, ca])
})

test('both pods renew their certificates and the CA, with no restart and no failed mint', async () => {
  await kubectl(
    `-n mintonce set env deployment/mintonce-apiserver MINTONCE_TLS_LIFETIME_SECONDS=${sized({ usual: 60, soak: 90 })}`,
  )
  await rolledOut('mintonce')
  await retry(async () => expect(await pods()).toHaveLength(2))
  const ca = await trustedCa()
  await whileMinting(async () => {
    const first = await servedSerials(ca)
    await retry(async () => expect(new Set([...first, ...(await servedSerials(ca))]).size).toBe(4), 4000)

    // A new caBundle also makes kube-apiserver reconnect, and so verify the renewed serving certificates.
    const key = createPrivateKey(atob((await get(CA_SECRET)).data['ca.key']))
    const ending = caCertificate(key, { from: 0, to: Date.now() + 86_400_000 }).toString()
    await patch(CA_SECRET, { data: { 'ca.crt': btoa(ending) } })
    await retry(async () => expect([ca, ending]).not.toContain(await trustedCa()))
    await servedSerials(await trustedCa())
  })
  expect((await pods()).map(({ status }) => status.containerStatuses[0].restartCount)).toEqual([0, 0])
})

test('both pods follow a replaced CA', async () => {
  const old = await trustedCa()
  await page.run('#install-replacing-ca')
  await retry(async () => expect(await trustedCa()).not.toBe(old))
  await retry(async () => servedSerials(await trustedCa()))
  await expect(servedSerials(old)).rejects.toThrow('unable to verify')
  await expectStored(await retry(mint))
})

test('uninstalling removes all of mintonce but keeps the account Secret', async () => {
  const minted = await mint()
  // As in a chosen namespace.
  await kubectl(
    '-n trial create rolebinding mintonce:accounts --clusterrole=mintonce:accounts --serviceaccount=mintonce:mintonce',
  )
  await kubectl('-n trial label rolebinding mintonce:accounts app.kubernetes.io/name=mintonce')
  await page.run('#install-uninstall')
  const names = await everything()
  expect(names).toContain('Secret trial/web.account')
  expect(names.match(/.*(mintonce|cozystack).*/g)).toBeNull()
  await expectStored(minted)
  expect(page.left('install')).toEqual([])
})
