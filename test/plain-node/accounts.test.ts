/** The README and docs/accounts.md, word for word, on a cluster without Cozystack, Flux or cert-manager. */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { apply, get, kubectl, passwordsIn, retry } from '../support/node/cluster.ts'
import { open } from '../support/node/install.ts'
import {
  crdWithoutSchema,
  installCloudNativePg,
  installMariadbOperator,
  inTemporaryFolder,
} from '../support/node/platform.ts'
import { fencesIn, readPage } from '../support/pages/blocks.ts'
import type { Followed } from '../support/pages/follow.ts'
import { command, succeed } from '../support/processes/command.ts'
import { applied } from './applied.ts'
import { connect } from './connect.ts'
import { beforeInstallation, doctor } from './doctor.ts'
import { engines } from './engines.ts'
import { expiry } from './expiry.ts'
import { logins } from './logins.ts'
import { revokes } from './revokes.ts'

const EXAMPLES = 'examples/any-cluster'
const TRAEFIK_KINDS =
  'IngressRoute IngressRouteTCP IngressRouteUDP Middleware MiddlewareTCP ServersTransport ServersTransportTCP TLSOption TLSStore TraefikService'

let readme: Followed
let accounts: Followed

const plugin = async (verb: string, ...args: readonly string[]) =>
  (await succeed(join(readme.folder, `bin/kubectl-${verb}`), args)).trim()
const mint = (name: string, ...more: readonly string[]) => plugin('mint', name, '-o', 'password', ...more)
const psql = (password: string) =>
  kubectl(
    'exec orders-1 -c postgres -- psql',
    `host=orders-rw user=web dbname=app password=${password}`,
    '-Atc',
    'select user',
  ).catch(String)
const curl = (password: string, address: string, user = 'admin') =>
  kubectl(
    `exec wiki -- curl -s -o /dev/null -w %{http_code} -H Host:localhost -u ${user}:${password} http://${address}/`,
  )
const addressOf = async (pods: string, port: number) => `${(await get(pods)).items[0].status.podIP}:${port}`

beforeAll(async () => {
  await installCloudNativePg()
  // Its webhook becomes reachable a moment after its pod is ready.
  await retry(() => kubectl(`apply --dry-run=server -f ${EXAMPLES}/postgres.yaml`))
  readme = await open('README.md')
  // The reader is still in the same shell.
  accounts = await open('docs/accounts.md', (block) => `cd ${readme.folder}; PATH=$PWD/bin:$PATH\n${block}`)
})

afterAll(async () => {
  // The tests of doctor leave RoleBindings, which would show these accounts to the next file's installation.
  const install = await open('docs/install.md')
  await install.run('Uninstall')
  await Promise.all([install.remove(), readme?.remove(), accounts?.remove()])
})

describe('doctor, before an installation', () => beforeInstallation())

test('from an empty cluster to a login to PostgreSQL', async () => {
  expect(await kubectl('api-versions')).not.toMatch(/^cozystack|fluxcd|cert-manager/m)
  const printed = await readme.run('On a cluster')
  expect(printed).toMatch(/^web$/m)
  expect(await kubectl('get credentials')).toMatch(/orders\.web +<none> +web +Minted/)
})

describe('a person', () => connect(() => readme.folder))

test('a pipeline with curl logs in at once', async () => {
  const { text } = await readPage('docs/calling.md#curl')
  const steps = fencesIn(text).filter(({ heading }) =>
    /^(A ServiceAccount|From a laptop|Mint)$/.test(heading),
  )
  const printed = await succeed('bash', ['-ec', steps.map(({ block }) => block).join('')])
  expect(await psql(passwordsIn(printed)[0] ?? '')).toBe('web\n')
})

describe('expiry', () => expiry(() => readme))

describe('when the password works', () => applied(() => readme.folder))

test('the check accepts every example, without a warning', async () => {
  expect(await accounts.run('A Secret that declares itself')).toMatch(/^(.*: ok: .*\n){4,}$/)
})

test('a login through Traefik', async () => {
  await apply(TRAEFIK_KINDS.split(' ').map((kind) => crdWithoutSchema('traefik.io/v1alpha1', kind)))
  await apply(await readFile(join(import.meta.dirname, 'traefik.yaml'), 'utf8'))
  await retry(() => kubectl('get middlewares,ingressroutes'))
  expect(await accounts.run('Traefik')).toContain('Welcome to nginx')
})

test('a login to nginx', async () => {
  expect(await accounts.run('nginx')).toContain('Welcome to nginx')
  expect(await curl('wrong', await addressOf('pods --field-selector=metadata.name=site', 8080))).toBe('401')
})

test('kubectl apply, server-side apply and helm upgrade keep the passwords; a revoke ends them', async () => {
  const traefik = await addressOf('-n traefik pods', 8000)
  const [database, web] = [await mint('orders.web'), await mint('wiki.admin')]
  const answers = async () => [await psql(database), await curl(web, traefik)]
  await retry(async () => expect(await answers()).toEqual(['web\n', '200']))
  const stored = () =>
    kubectl(
      'get secret orders.web.account wiki.admin.account site.admin.account -o jsonpath={..data}{..credentials\\.cozystack\\.io/history}',
    )
  const before = await stored()
  expect(before).toMatch(/password.*users.*auth.*Mint/)

  await inTemporaryFolder(async (chart) => {
    const templates = join(chart, 'templates')
    await cp(EXAMPLES, templates, {
      recursive: true,
      filter: (file) => /(any-cluster|(postgres|traefik|nginx)\.yaml)$/.test(file),
    })
    await writeFile(join(chart, 'Chart.yaml'), '{apiVersion: v2, name: examples, version: 1.0.0}')
    const helm = `helm upgrade --install --take-ownership examples ${chart}`
    for (const line of [
      `kubectl apply -f ${templates}`,
      `kubectl apply --server-side --force-conflicts -f ${templates}`,
      `${helm} --force-conflicts`,
      `${helm} --force-conflicts`,
      `${helm} --server-side=false`,
    ]) {
      await succeed('sh', ['-c', line])
      expect([await stored(), await answers()], line).toEqual([before, ['web\n', '200']])
    }
  })

  const [, hash = ''] = atob((await get('secret wiki.admin.account')).data.users)
    .trim()
    .split(':')
  expect(await curl(hash, traefik)).toBe('401')
  for (const name of ['orders.web', 'wiki.admin']) await plugin('revoke', name)
  await retry(async () =>
    expect(await answers()).toEqual([expect.stringContaining('authentication failed'), '401']),
  )
})

describe('a revoke holds', () =>
  revokes({
    clone: () => readme.folder,
    async logsIn(credential, password, user) {
      const answer =
        credential === 'orders.web'
          ? await psql(password)
          : await curl(password, await addressOf('-n traefik pods', 8000), user)
      expect(answer).toMatch(/^(web\n|200|401)$|authentication failed/)
      return answer === 'web\n' || answer === '200'
    },
  }))

test("Kubernetes' role admin may mint; edit may write Secrets, but not mint", async () => {
  for (const role of ['view', 'edit', 'admin'])
    await kubectl(`create rolebinding ${role} --clusterrole=${role} --user=${role}`)
  expect(await kubectl('get credentials --as=view')).toContain('orders.web')
  await kubectl('create secret generic other.account --from-literal=username=web --as=edit')
  await expect(mint('orders.web', '--as=edit')).rejects.toThrow('cannot create resource')
  await expect(mint('other', '--as=admin')).rejects.toThrow('create a Secret "other.account" with the label')
  expect(await mint('orders.web', '--as=admin')).toHaveLength(32)
})

test('a mint warns when server-side apply would put a password back', async () => {
  const [secret = ''] = (await readFile(`${EXAMPLES}/postgres.yaml`, 'utf8')).split('---')
  await apply(`${secret.replace('orders.web', 'leftover')}  password: changeme\n`)
  const { stderr } = await command(join(readme.folder, 'bin/kubectl-mint'), ['leftover'])
  expect(stderr).toContain('the next kubectl apply undoes this')
})

test('a login to MariaDB', async () => {
  await installMariadbOperator()
  expect(await accounts.run('MariaDB')).toContain('web@%')
  expect(accounts.left()).toEqual([])
})

describe('engines that read a mounted file', () => engines(() => readme.folder))

describe('Logins', () => {
  logins(() => readme)
  // Here, the cluster has the most accounts, and still has its Logins.
  describe('doctor', () => doctor(() => readme.folder))
})
