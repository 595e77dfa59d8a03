import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { listEverything } from '../support/control-plane/list-everything.ts'
import type { Anything } from '../support/kube.ts'
import { get, kubectl, logsIn, mint, passwordsIn, psql, retry, TENANT } from '../support/node/cluster.ts'
import {
  API_PODS,
  installApiService,
  issueCertificate,
  open,
  prepareApiService,
  sweep,
  uninstall,
} from '../support/node/install.ts'
import { deployed, order } from '../support/node/platform.ts'
import { codeOf } from '../support/pages/code.ts'
import type { Followed } from '../support/pages/follow.ts'
import { command, succeed } from '../support/processes/command.ts'

const BLOCKING =
  'get apiservices,validatingwebhookconfigurations,mutatingwebhookconfigurations -o name -l app.kubernetes.io/name=mintonce'

let page: Followed
let password: string

beforeAll(async () => {
  page = await prepareApiService()
})
afterAll(() => page?.remove())

describe('docs/platform/installing-on-a-platform.md', () => {
  test('pods that cannot start block nothing, even if the webhooks are applied too early', async () => {
    const pods = page.run('#apiservice-pods')
    await retry(async () => expect((await get(API_PODS)).items).toHaveLength(2))
    await expect(page.run('#apiservice-webhooks')).rejects.toThrow()
    expect(await kubectl(BLOCKING)).toBe('')
    await Promise.all([pods, issueCertificate()])
  })

  test('the check finds an APIService without its CA', async () => {
    await kubectl(
      'apply --server-side -l credentials.cozystack.io/stage=apiservice -k',
      `${page.folder}/overlay/apiserver`,
    )
    await retry(() => expect(page.run('#apiservice-webhooks')).rejects.toThrow(/ServiceUnavailable/))
    expect(await kubectl(BLOCKING)).not.toContain('webhook')
  })

  test('it installs, kubectl and curl mint, and the newest password logs in', async () => {
    await installApiService(page)
    const output = await page.run('#apiservice-first-password')
    const [first = '', second = '', ...more] = passwordsIn(output)
    expect(more).toEqual([])
    expect(output).toMatch(/^postgres-orders\.web +orders +web +Minted /m)
    await logsIn('web', second)
    expect(await psql('web', first)).toContain('password authentication failed')
    const { status } = await get(`-n ${TENANT} credential postgres-orders.web`)
    expect(status.password.by).toBe(`system:serviceaccount:${TENANT}:pipeline`)
  })

  test('the image has no shell and no package manager', async () => {
    const script = "fs.globSync('/{,usr/,usr/local/}{bin,sbin}/*').join()"
    expect(await kubectl('-n mintonce exec deployment/mintonce-apiserver -- node -p', script)).toBe(
      '/usr/local/bin/node\n',
    )
  })

  test('the command line works in a pod', async () => {
    const script = codeOf('#restore-in-a-pod')
    expect(await succeed('bash', ['-ec', script])).toContain('postgres-orders.web.account')
  })

  test('the plugins mint and revoke', async () => {
    const calling = await open(
      'docs/mint-service/minting-with-curl.md',
      (block) => `${block.replaceAll('orders.web', `postgres-orders.web -n ${TENANT}`)}cat orders.password`,
    )
    onTestFinished(calling.remove)
    const output = await calling.run('#calling-kubectl')
    expect(output).toMatch(/^\w{32}$/m)
    expect((await get(`-n ${TENANT} credential postgres-orders.web`)).status.password.origin).toBe('Revoked')
  })
})

describe('with both pods down', () => {
  beforeAll(async () => {
    password = await mint('postgres-orders.web')
    await order('ClickHouse', 'old', ['web'])
    await kubectl('-n mintonce scale deployment/mintonce-apiserver --replicas=0')
    await retry(async () => expect((await get(API_PODS)).items).toEqual([]))
  })

  test('logins, changes outside the values and deletions still work', async () => {
    await logsIn('web', password)
    await kubectl(`-n ${TENANT} annotate --overwrite helmrelease postgres-orders example.org/touched=yes`)
    await kubectl(`-n ${TENANT} delete helmrelease clickhouse-old`)
  })

  test('mints, new applications and new values fail', async () => {
    await expect(mint('postgres-orders.web')).rejects.toThrow(/ServiceUnavailable/)
    await expect(order('ClickHouse', 'new', ['web'])).rejects.toThrow(/failed calling webhook/)
    await expect(order('Postgres', 'orders', ['web', 'late'])).rejects.toThrow(/failed calling webhook/)
  })

  test('one command unblocks the platform, and what was missed is seeded afterwards', async () => {
    await page.run('#apiservice-outage')
    await retry(() => order('Postgres', 'orders', ['web', 'late']))
    await deployed('postgres-orders')
    await kubectl('-n mintonce scale deployment/mintonce-apiserver --replicas=2')
    await installApiService(page)
    await page.run('#apiservice-after-outage')
    expect((await get(`-n ${TENANT} credential postgres-orders.late`)).status.password.origin).toBe(
      'NotIssued',
    )
    expect(await sweep()).toContain('"failures":0')
    expect(await psql('web', password)).toBe('web')
    expect(page.left('apiservice')).toEqual([])
  })
})

test('after uninstalling, nothing of mintonce is left, and passwords still work', async () => {
  await uninstall('deploy/apiserver')
  const objects = await listEverything((args) => command('kubectl', args))
  const items = objects.filter(({ kind }) => kind !== 'CustomResourceDefinition')
  const names = items.map(({ kind, metadata }: Anything) => `${kind} ${metadata.namespace}/${metadata.name}`)
  expect(names).toContain(`Secret ${TENANT}/postgres-orders.web.account`)
  expect(names.filter((name: string) => /mintonce|credentials\.cozystack/.test(name))).toEqual([])
  expect(await psql('web', password)).toBe('web')
})
