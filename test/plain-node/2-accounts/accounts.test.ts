/** The check and three walkthroughs of test/support/steps/accounts-and-engines.md, word for word, and which roles may mint. */
import { cp, readFile, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest'
import { apply, get, kubectl, passwordsIn, retry } from '../../support/node/cluster.ts'
import { installMariadbOperator, inTemporaryFolder } from '../../support/node/platform.ts'
import { codeOf } from '../../support/pages/code.ts'
import type { Followed } from '../../support/pages/follow.ts'
import { command, succeed } from '../../support/processes/command.ts'
import { addressOf, curl, psql, traefikAddress } from '../clients.ts'
import { EXAMPLES, openAfterReadme, withReadmeCluster, withTraefik } from '../states.ts'

let accounts: Followed

const plugin = async (verb: string, ...args: readonly string[]) =>
  (await succeed(`kubectl-${verb}`, args)).trim()
const mint = (name: string, ...more: readonly string[]) => plugin('mint', name, '-o', 'password', ...more)

beforeAll(async () => {
  await withReadmeCluster()
  accounts = await openAfterReadme('docs/mint-service/accounts-and-engines.md')
})
afterAll(() => accounts?.remove())

test('a pipeline with curl logs in at once', async () => {
  const script = codeOf('#curl-serviceaccount', '#curl-from-laptop', '#curl-mint')
  const printed = await succeed('bash', ['-ec', script])
  expect(await psql(passwordsIn(printed)[0] ?? '')).toBe('web\n')
})

test('the check accepts every example, without a warning', async () => {
  expect(await accounts.run('#accounts-check')).toMatch(/^(.*: ok: .*\n){4,}$/)
})

test('a minted password authenticates to Traefik', async () => {
  await withTraefik()
  expect(await accounts.run('#accounts-traefik')).toContain('Welcome to nginx')
})

test('a minted password authenticates to nginx', async () => {
  expect(await accounts.run('#accounts-nginx')).toContain('Welcome to nginx')
  expect(await curl('wrong', await addressOf('pods --field-selector=metadata.name=site', 8080))).toBe('401')
})

test('kubectl apply, server-side apply and helm upgrade keep the passwords until they are revoked', async () => {
  const traefik = await traefikAddress()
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

test('the built-in admin role can mint, while edit can write Secrets but cannot mint', async () => {
  for (const role of ['view', 'edit', 'admin'])
    await kubectl(`create rolebinding ${role} --clusterrole=${role} --user=${role}`)
  expect(await kubectl('get credentials --as=view')).toContain('orders.web')
  await kubectl('create secret generic other.account --from-literal=username=web --as=edit')
  await expect(mint('orders.web', '--as=edit')).rejects.toThrow('cannot create resource')
  await expect(mint('other', '--as=admin')).rejects.toThrow('no Secret "other.account" with the label')
  expect(await mint('orders.web', '--as=admin')).toHaveLength(32)
})

test('minting warns when server-side apply would restore an old password', async () => {
  const [secret = ''] = (await readFile(`${EXAMPLES}/postgres.yaml`, 'utf8')).split('---')
  await apply(`${secret.replace('orders.web', 'leftover')}  password: changeme\n`)
  onTestFinished(async () => void (await kubectl('delete secret leftover.account')))
  const { stderr } = await command('kubectl-mint', ['leftover'])
  expect(stderr).toContain('the next kubectl apply undoes this')
})

test('a minted password authenticates to MariaDB', async () => {
  await installMariadbOperator()
  expect(await accounts.run('#accounts-mariadb')).toContain('web@%')
})
