/** Work on many releases. Except for the list, mintonce's code runs in this process, as its baseline does. */

import { createConversionKube } from '../../cli/conversion/conversion-kube.ts'
import { kindsToConvert } from '../../cli/conversion/definitions.ts'
import { hook } from '../../cli/conversion/hook.ts'
import { noMetrics } from '../../src/core/deps.ts'
import { createExpiry } from '../../src/credentials/expiry/expiry.ts'
import { ACCOUNT_SELECTOR } from '../../src/credentials/view/view.ts'
import { createDefinitionLookup } from '../../src/definitions/lookup.ts'
import { createKube } from '../../src/k8s/adapter.ts'
import { inClusterSend } from '../../src/k8s/node-in-cluster.ts'
import { createPlatformAccounts } from '../../src/platform/accounts/platform-accounts.ts'
import { syncAll } from '../../src/platform/sync/sync-all.ts'
import { landed } from '../../test/contract/syncing.ts'
import { releaseOf } from '../../test/contract/tenant.ts'
import { exampleDefinitions } from '../../test/support/backends/manifests.ts'
import { type Anything, adminOf } from '../../test/support/kube.ts'
import { allowRecord } from '../../test/support/samples/record-rights.ts'
import { type BareSend, countItems, createBareClient } from '../bare-client.ts'
import { AT_ONCE, type Bench, forEach, inPairs, numbered, type Row, shared, timed } from '../measure.ts'
import { controlPlane, startMintonce, withUsers } from '../servers.ts'

const USERS = numbered('u', 10)
const RELEASES = '/apis/helm.toolkit.fluxcd.io/v2'
const ACCOUNTS = `secrets?labelSelector=${encodeURIComponent(ACCOUNT_SELECTOR)}&`

/** What sweeps, expiry and conversions need, with mintonce's own token. */
async function createServices(bench: Bench) {
  const { url, caFile = '', tokenFile } = await (await controlPlane(bench)).forProcess()
  const now = () => Date.now()
  const ways = {
    send: inClusterSend({ url, caFile, tokenFile, now }),
    timeoutMs: 30_000,
    now,
    metrics: noMetrics,
  }
  const kube = createKube({ ...ways, reportingInstance: 'bench' })
  const randomBytes = (length: number) => crypto.getRandomValues(new Uint8Array(length))
  return {
    kube,
    conversionKube: createConversionKube(ways),
    definitions: createDefinitionLookup({ kube, now, maxAgeMs: 30_000, timeoutMs: 30_000 }),
    deps: { now, randomBytes, log: () => {}, metrics: noMetrics },
    emit: () => {},
    graceMs: 600_000,
  }
}

/** Deployed releases of ten accounts each. A first sweep creates the Secrets, and every tenth gets a deadline. */
const fleet = shared(async (bench) => {
  const names = numbered('r', bench.isQuick ? 10 : 1000)
  bench.doing(`creating ${names.length} releases`)
  const { url, addTenant } = await startMintonce(bench)
  const tenant = await addTenant()
  await forEach(names, (name) => tenant.release('MariaDB', name, withUsers(USERS)))
  bench.doing('creating their accounts')
  // A sweep seeds only releases that are not deployed yet.
  await syncAll(await createServices(bench), { by: 'bench' })
  await forEach(names, (name) =>
    tenant.admin.change(
      `${RELEASES}/namespaces/${tenant.namespace}/helmreleases/mariadb-${name}/status`,
      (release) => Object.assign(release, { status: landed(release) }),
    ),
  )
  const send = createBareClient({ url, token: tenant.tokens.admin })
  const spec = { expirationSeconds: 86_400 }
  await forEach(names, (name) => send('POST', tenant.path(`mariadb-${name}.u0`, 'mint'), { spec }))
  const accounts = names.length * USERS.length
  const { bare } = await controlPlane(bench)
  /** Throws unless the list has every account. */
  const timeList = (client: BareSend, path: string) =>
    timed(async () => {
      const found = await countItems(client, path)
      if (found !== accounts) throw new Error(`${path} has ${found} items, not ${accounts}`)
    })
  const listSecrets = () => timeList(bare, `/api/v1/namespaces/${tenant.namespace}/${ACCOUNTS}`)
  return { tenant, releases: names.length, size: accounts.toLocaleString('en'), timeList, listSecrets }
})

export const list: Row = async (bench) => {
  const { tenant, size, timeList, listSecrets } = await fleet(bench)
  const send = createBareClient({ url: (await startMintonce(bench)).url, token: tenant.tokens.admin })
  const sides = { ours: () => timeList(send, `${tenant.path('')}?`), baseline: listSecrets }
  const pairs = await inPairs(bench, { rounds: 5 }, sides)
  return [{ what: `listing ${size} Credentials`, against: 'listing their Secrets', ...pairs }]
}

export const expiry: Row = async (bench) => {
  const { size, listSecrets } = await fleet(bench)
  const services = await createServices(bench)
  const platformAccounts = createPlatformAccounts(services)
  const { scan } = createExpiry({ ...services, platformAccounts, mode: 'tick', deadlineMs: 50_000 })
  const ours = () =>
    timed(async () => {
      const scanned = await scan()
      if (scanned.expired + scanned.failures.length > 0) throw new Error(JSON.stringify(scanned))
    })
  const pairs = await inPairs(bench, { rounds: 5, pauseMs: 120 }, { ours, baseline: listSecrets })
  return [{ what: `finding no overdue password among ${size}`, against: 'listing their Secrets', ...pairs }]
}

export const sweep: Row = async (bench) => {
  const { releases, size } = await fleet(bench)
  const [services, { bare }] = [await createServices(bench), await controlPlane(bench)]
  const ours = () =>
    timed(async () => {
      const swept = await syncAll(services, { by: 'bench' })
      const isIdle =
        swept.ok && swept.value.releases >= releases && swept.value.synced + swept.value.failures === 0
      if (!isIdle) throw new Error(`the sweep was not idle: ${JSON.stringify(swept)}`)
    })
  const baseline = () =>
    timed(async () => {
      const { items } = await bare('GET', '/apis/cozystack.io/v1alpha1/applicationdefinitions')
      await countItems(bare, `/api/v1/${ACCOUNTS}`)
      for (const { spec } of items) {
        const ofKind = encodeURIComponent(`apps.cozystack.io/application.kind=${spec.application.kind}`)
        await countItems(bare, `${RELEASES}/helmreleases?labelSelector=${ofKind}&`)
      }
    })
  const pairs = await inPairs(bench, { rounds: 5, pauseMs: 120 }, { ours, baseline })
  return [{ what: `an idle sweep of ${size} accounts`, against: 'its lists', ...pairs }]
}

/** Each sample converts new releases in a new namespace. */
export const convert: Row = async (bench) => {
  const [services, api] = [await createServices(bench), await controlPlane(bench)]
  const admin = adminOf(api.admin)
  const names = numbered('r', bench.isQuick ? 2 : 20)
  const accounts = names.length * USERS.length
  const definition = exampleDefinitions().find(
    ({ metadata }: Anything) => metadata.name === 'postgres',
  ) as Anything
  const kinds = kindsToConvert([{ file: 'postgres.yaml', definition }], [], [])
  if (!kinds.ok) throw new Error(kinds.failure.reason)

  const inNewNamespace = (work: (namespace: string, secrets: string) => Promise<void>) => async () => {
    const namespace = (await admin.create('/api/v1/namespaces', { metadata: { generateName: 'old-' } }))
      .metadata.name
    const secrets = `/api/v1/namespaces/${namespace}/secrets`
    await allowRecord(admin, namespace)
    const stringData = Object.fromEntries(USERS.map((user) => [user, `password-of-${user}`]))
    await forEach(names, async (name) => {
      await admin.create(
        `${RELEASES}/namespaces/${namespace}/helmreleases`,
        releaseOf('Postgres', name, withUsers(USERS)),
      )
      await admin.create(secrets, { metadata: { name: `postgres-${name}-credentials` }, stringData })
    })
    return timed(() => work(namespace, secrets))
  }
  const ours = inNewNamespace(async (namespace) => {
    const outcome = await hook(
      { ...services, platformNamespace: namespace, wait: async () => {} },
      {
        kinds: kinds.value,
        namespace,
        dryRun: false,
        concurrency: AT_ONCE,
        signal: new AbortController().signal,
      },
    )
    const all = outcome.is === 'finished' ? outcome.releases.flatMap((release) => release.accounts) : []
    const converted = all.filter(({ result }) => result === 'converted').length
    if (converted !== accounts) throw new Error(`the hook converted ${converted} of ${accounts} accounts`)
  })
  const labels = { 'credentials.cozystack.io/account': 'true' }
  const baseline = inNewNamespace((_, secrets) =>
    forEach(names, async (name) => {
      for (const username of USERS) {
        const metadata = { name: `postgres-${name}.${username}.account`, labels }
        await api.bare('POST', secrets, { metadata, stringData: { username, password: 'x'.repeat(133) } })
      }
    }),
  )
  const pairs = await inPairs(bench, { rounds: 5 }, { ours, baseline })
  return [{ what: `converting ${accounts} accounts`, against: 'creating their Secrets', ...pairs }]
}
