import { appendFile, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { createExec } from '../../cli/shared/k8s/node-exec.ts'
import { openKubeconfig } from '../../cli/shared/k8s/node-kubeconfig.ts'
import { exampleDefinitions } from '../support/backends/manifests.ts'
import type { Anything } from '../support/kube.ts'
import {
  apply,
  get,
  inToolbox,
  kubectl,
  logsIn,
  mint,
  patch,
  psql,
  retry,
  revoke,
  secretValue,
  TENANT,
} from '../support/node/cluster.ts'
import { installApiService, prepareApiService, sweep, uninstall } from '../support/node/install.ts'
import { delivered, installLoginController, uninstallLoginController } from '../support/node/logins.ts'
import { deployed, installMariadbOperator, order } from '../support/node/platform.ts'
import { codeOf } from '../support/pages/code.ts'
import { clickhouse, mariadb } from './clients.ts'

const REFUSED = 'password authentication failed'
const shown: string[] = []

async function minted(credential: string): Promise<string> {
  const password = await mint(credential)
  shown.push(password)
  return password
}

const originOf = async (credential: string) =>
  (await get(`-n ${TENANT} credential ${credential}`)).status.password.origin

beforeAll(async () => {
  const page = await prepareApiService()
  await appendFile(
    join(page.folder, 'overlay/apiserver/kustomization.yaml'),
    'components: [../../deploy/trust-anchor]\n',
  )
  await apply(exampleDefinitions())
  await Promise.all([installApiService(page).finally(page.remove), installMariadbOperator()])
  await kubectl('-n mintonce set env cronjob/mintonce-sweep MINTONCE_GRACE_SECONDS=1')
  await order('MariaDB', 'shop', ['web'])
})
afterAll(async () => {
  await kubectl(`-n ${TENANT} delete --ignore-not-found helmrelease mariadb-shop clickhouse-events`)
  await uninstall('deploy/apiserver')
})

describe('CloudNativePG, with examples/postgres-chart', () => {
  const [JANE, CREDENTIAL] = ['Jane.Doe', 'postgres-orders.jane-doe']
  const roles = () =>
    kubectl(`-n ${TENANT} exec postgres-orders-1 -c postgres -- psql -Atc`, 'select rolname from pg_roles')
  let password: string

  test('a declared user is seeded, and exists in PostgreSQL before any mint', async () => {
    await order('Postgres', 'orders', ['web', JANE])
    expect(await originOf(CREDENTIAL)).toBe('NotIssued')
    await retry(async () => expect(await roles()).toContain(JANE))
  })

  test('a minted password logs in and can work; the stored verifier does not log in', async () => {
    password = await minted(CREDENTIAL)
    await logsIn(JANE, password)
    expect(await psql(JANE, password, { sql: 'create table t (); drop table t; select 1' })).toBe('1')
    expect(await psql(JANE, await secretValue(`${CREDENTIAL}.account`))).toContain(REFUSED)
  })

  test('minting again invalidates the first password, and revoking invalidates the second', async () => {
    const second = await minted(CREDENTIAL)
    await kubectl(`-n ${TENANT} wait --for=condition=Applied --timeout=3m credential/${CREDENTIAL}`)
    expect(await psql(JANE, second)).toBe(JANE)
    expect(await psql(JANE, password)).toContain(REFUSED)
    await revoke(CREDENTIAL)
    await retry(async () => expect(await psql(JANE, second)).toContain(REFUSED))
  })

  test('removing a user warns of the live password, drops the role, and later the Secret', async () => {
    password = await minted(CREDENTIAL)
    await logsIn(JANE, password)
    expect(await order('Postgres', 'orders', ['web'])).toContain(`kubectl revoke ${CREDENTIAL}`)
    await revoke(CREDENTIAL)
    await retry(async () => expect(await roles()).not.toContain(JANE))
    expect(await psql(JANE, password)).toContain(REFUSED)
    await retry(async () => {
      await sweep()
      await expect(originOf(CREDENTIAL)).rejects.toThrow(/NotFound/)
    })
  })

  test('a user who owns a table cannot be dropped, but stays locked out when revoked first', async () => {
    await order('Postgres', 'orders', ['web', 'owner'])
    password = await minted('postgres-orders.owner')
    await logsIn('owner', password)
    expect(await psql('owner', password, { sql: 'create table if not exists kept ()' })).toBe('')
    await revoke('postgres-orders.owner')
    await retry(async () => expect(await psql('owner', password)).toContain(REFUSED))
    expect(await order('Postgres', 'orders', ['web'])).not.toContain('kubectl revoke')
    await retry(async () =>
      expect((await get(`-n ${TENANT} databaserole postgres-orders.owner`)).status.message).toContain(
        'cannot be dropped',
      ),
    )
    expect(await psql('owner', password)).toContain(REFUSED)
    await kubectl(
      `-n ${TENANT} exec postgres-orders-1 -c postgres -- psql app -c`,
      'reassign owned by owner to app',
    )
  })

  test.each(['postgres', 'app'])("a tenant's user called %s is rejected", async (user) => {
    await expect(order('Postgres', 'orders', ['web', user])).rejects.toThrow(/platform/)
  })

  test('a Secret of format 1 is restored: its password logs in, and minting replaces it', async () => {
    const { items } = JSON.parse(
      await readFile(join(import.meta.dirname, '../fixtures/format-1/account-secrets.json'), 'utf8'),
    )
    const old = items.find(({ credential }: Anything) => credential === 'postgres-orders.report')
    const { name, labels, annotations } = old.object.metadata
    const { uid } = (await get(`-n ${TENANT} helmrelease postgres-orders`)).metadata
    await apply([
      {
        ...old.object,
        metadata: {
          name,
          namespace: TENANT,
          labels,
          annotations: { ...annotations, 'credentials.cozystack.io/release-uid': uid },
        },
      },
    ])
    await order('Postgres', 'orders', ['web', 'report'])
    expect(await originOf(old.credential)).toBe('Migrated')
    await logsIn('report', old.password)
    await logsIn('report', await minted(old.credential))
  })

  test("the operator's CA is published without its key, and verifies a TLS login", async () => {
    await apply(codeOf('#anchor-declaration'))
    await sweep()
    const { data } = await get(`-n ${TENANT} secret postgres-orders.tenant-ca`)
    expect(Object.keys(data)).toEqual(['ca.crt'])
    await inToolbox('psql', 'sh', '-c', 'echo "$0" > /tmp/ca.crt', atob(data['ca.crt']))
    password = await minted('postgres-orders.web')
    await logsIn('web', password)
    const trusting = (file: string) =>
      psql('web', password, { options: `sslmode=verify-full sslrootcert=${file}` })
    expect(await trusting('/tmp/ca.crt')).toBe('web')
    expect(await trusting('/var/run/secrets/kubernetes.io/serviceaccount/ca.crt')).toContain(
      'certificate verify failed',
    )
  })
})

test('the cluster accepts the manifests of docs/mint-service/declaring-accounts.md', async () => {
  await apply(
    [codeOf('#definitions-definition'), codeOf('#definitions-release')].join('---\n'),
    '--dry-run=server',
  )
})

test('helm-controller renders the seed, and then each minted value, through valuesFrom', async () => {
  await order('ClickHouse', 'events', ['Jane_Doe'])
  await deployed('clickhouse-events')
  const rendered = () => secretValue('clickhouse-events-users', 'accounts.xml')
  const seed = await secretValue('clickhouse-events.jane-doe.account')
  expect(await rendered()).toMatch(new RegExp(`<Jane_Doe>\\s*<password_sha256_hex>${seed}<`))
  const password = await minted('clickhouse-events.jane-doe')
  await retry(async () => expect(await clickhouse('clickhouse-events', 'Jane_Doe', password)).toBe('1'))
  expect(await rendered()).not.toContain(seed)
})

test('mariadb-operator applies two minted passwords and a revocation', async () => {
  const logIn = (password: string) => mariadb('mariadb-shop', 'web', password)
  const first = await minted('mariadb-shop.web')
  await retry(async () => expect(await logIn(first)).toBe('web@%'))
  const second = await minted('mariadb-shop.web')
  await retry(async () => expect(await logIn(second)).toBe('web@%'))
  expect(await logIn(first)).toContain('Access denied')
  await revoke('mariadb-shop.web')
  await retry(async () => expect(await logIn(second)).toContain('Access denied'))
})

describe('examples/logins in one HelmRelease, with drift correction', () => {
  const RELEASE = `-n ${TENANT} helmrelease logins`
  const HISTORY = `-n ${TENANT} secrets -l owner=helm,name=logins`
  let first: Awaited<ReturnType<typeof delivered>>
  let second: typeof first

  const logIn = ({ url }: typeof first) =>
    inToolbox('psql', 'psql', url, '-qAtc', 'select session_user, current_user').catch(String)

  /** Waits until both pods of the application have logged in as `user`. */
  const runsAs = (user: string) =>
    retry(async () => expect(await kubectl('-n shop logs -l app=orders --tail=1')).toBe(`${user}\n${user}\n`))

  async function reconcile(): Promise<void> {
    const now = new Date().toISOString()
    await kubectl(`annotate --overwrite ${RELEASE} reconcile.fluxcd.io/requestedAt=${now}`)
    await kubectl(`wait ${RELEASE} --timeout=3m --for=jsonpath={.status.lastHandledReconcileAt}=${now}`)
    await kubectl(`wait ${RELEASE} --timeout=3m --for=condition=Ready`)
  }

  async function eventsFor(reason: string): Promise<readonly Anything[]> {
    const { uid } = (await get(RELEASE)).metadata
    return (await get(`-n ${TENANT} events --field-selector=involvedObject.uid=${uid},reason=${reason}`))
      .items
  }

  async function snapshot() {
    const lists = [
      '-n db secrets -l credentials.cozystack.io/account',
      '-n shop secret orders-login',
      '-n shop deployment orders',
      '-n shop pods',
      HISTORY,
    ]
    const [accounts, secret, deployment, pods, history] = await Promise.all(lists.map(get))
    const each = ({ items }: Anything, field: string) =>
      items.map(({ metadata }: Anything) => metadata[field])
    return {
      accountVersions: each(accounts, 'resourceVersion'),
      verifiers: accounts.items.map(({ data }: Anything) => data.password),
      secretVersion: secret.metadata.resourceVersion,
      generation: deployment.metadata.generation,
      spec: deployment.spec,
      pods: each(pods, 'uid'),
      revisions: each(history, 'name'),
    }
  }

  beforeAll(async () => {
    await installLoginController('deploy/logins')
    const spec = {
      // Only the tests cause a reconciliation.
      interval: '1h',
      chartRef: { kind: 'OCIRepository', name: 'logins', namespace: 'toolbox' },
      driftDetection: { mode: 'enabled' },
      uninstall: { disableWait: true },
      values: { rotation: { request: 1 } },
    }
    const metadata = { name: 'logins', namespace: TENANT }
    await apply([{ apiVersion: 'helm.toolkit.fluxcd.io/v2', kind: 'HelmRelease', metadata, spec }])
  })
  afterAll(async () => {
    await kubectl(`delete ${RELEASE} --ignore-not-found --timeout=6m`)
    await kubectl('delete namespace db shop --ignore-not-found --timeout=5m')
    await uninstallLoginController('deploy/logins')
  })

  test('the application comes up and logs in', async () => {
    await deployed('logins')
    first = await delivered('shop', 'orders', 1)
    shown.push(first.password)
    await runsAs('web-a')
    expect(await logIn(first)).toBe('web-a|app\n')
  })

  test('a new value rotates to the other account without failed connections to PostgreSQL', async () => {
    await patch(RELEASE, { spec: { values: { rotation: { request: 2 } } } })
    second = await delivered('shop', 'orders', 2)
    shown.push(second.password)
    await Promise.all([deployed('logins'), runsAs('web-b')])
    const databaseLog = () => kubectl('-n db logs orders-1 -c postgres')
    expect(await databaseLog()).not.toContain(REFUSED)
    expect(await logIn(second)).toBe('web-b|app\n')
    expect(await logIn(first)).toContain(REFUSED)
    // The log does show refusals.
    await retry(async () => expect(await databaseLog()).toContain(REFUSED))
  })

  test('reconciliations find no drift, and change nothing', async () => {
    const before = await snapshot()
    expect(before.revisions).toHaveLength(2)
    await reconcile()
    await reconcile()
    expect(await snapshot()).toEqual(before)
    expect(await eventsFor('DriftDetected')).toEqual([])
  })

  test("actual drift is corrected without minting, and the Login controller's annotation is kept", async () => {
    const { verifiers, secretVersion, spec, revisions } = await snapshot()
    expect(spec.template.metadata.annotations).toHaveProperty(['login.credentials.cozystack.io/orders'])
    await kubectl('-n shop scale deployment orders --replicas=1')
    await kubectl('-n db annotate secret orders.web-b.account credentials.cozystack.io/deliver-to-')
    await kubectl('-n shop wait login/orders --timeout=3m --for=condition=Ready=False')
    await reconcile()
    expect(await delivered('shop', 'orders', 2)).toEqual(second)
    await runsAs('web-b')
    const after = await snapshot()
    expect(after).toEqual({ ...after, verifiers, secretVersion, spec, revisions })

    // Events arrive in order, so a late one from an earlier reconciliation would show here.
    await retry(async () => expect(await eventsFor('DriftCorrected')).toHaveLength(1))
    const detected = await eventsFor('DriftDetected')
    expect(detected).toMatchObject([{ count: 1 }])
    expect(detected[0].message.match(/^\w+\/\S+/gm).toSorted()).toEqual([
      'Deployment/shop/orders',
      'Secret/db/orders.web-b.account',
    ])
  })

  test("no password is in Helm's history, the Login, its Events or the Login controller's log", async () => {
    // Helm encodes the gzipped release in base64, and the Secret encodes it again.
    const releases = (await get(HISTORY)).items.map(({ data }: Anything) =>
      gunzipSync(Buffer.from(atob(data.release), 'base64')).toString(),
    )
    expect(releases).toEqual(Array(2).fill(expect.stringContaining('postgresql://{username}:{password}@')))
    const log = await kubectl('-n mintonce logs deployment/mintonce-logins')
    expect(log.match(/"reason":"Minted"/g)).toHaveLength(2)
    const everything = [...releases, log, await kubectl('-n shop get logins,events -o json')].join()
    for (const { password } of [first, second]) expect(everything).not.toContain(password)
    expect(everything).not.toContain('SCRAM-SHA-256$')
  })
})

test("the conversion's exec client reaches a real kubelet", async () => {
  const exec = createExec(await openKubeconfig({}), { timeoutMs: 60_000, maxBytes: 1000 })
  const command = ['sh', '-c', 'read line; echo "got $line"; exit 3']
  const answer = await exec({ namespace: 'toolbox', pod: 'toolbox', container: 'psql', command }, 'this\n')
  expect(answer).toEqual({ ok: true, value: { stdout: 'got this\n', stderr: '', exitCode: 3 } })
})

test('no password is in any log, Event or Secret', async () => {
  const { items } = await get('pods,secrets,events,helmreleases --all-namespaces')
  const texts = items.map(({ kind, metadata, data = {}, status }: Anything) =>
    kind === 'Pod' && status.phase === 'Running' && metadata.deletionTimestamp === undefined
      ? kubectl(`-n ${metadata.namespace} logs ${metadata.name} --all-containers`)
      : Object.values<string>(data).map(atob).join(),
  )
  const everything = [JSON.stringify(items), ...(await Promise.all(texts))].join()
  expect(everything.includes('"operation":"Mint","namespace"')).toBe(true)
  expect(shown).not.toEqual([])
  expect(shown.filter((password) => everything.includes(password))).toEqual([])
})
