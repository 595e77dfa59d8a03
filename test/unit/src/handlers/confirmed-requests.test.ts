/** The Kubernetes requests behind minting and revoking for an AccountSet. The test plays the operator. */
import { expect, test, vi } from 'vitest'
import { ACCOUNT_SET_API_VERSION } from '../../../../src/k8s/crds/account-set.ts'
import { declare } from '../../../contract/suite/self-declared.ts'
import { startMintService } from '../../../support/in-memory/running-mint-service.ts'
import { syncCluster, TENANT } from '../../../support/in-memory/sync-cluster.ts'
import { declareTeam } from '../../../support/in-memory/team-secret.ts'
import type { Anything } from '../../../support/kube.ts'

const SETS = `/apis/${ACCOUNT_SET_API_VERSION}/namespaces/${TENANT}/accountsets`
const SECRETS = `/api/v1/namespaces/${TENANT}/secrets`
const ACCOUNTS = ['orders.web', 'orders.etl', 'orders.cron']
const LABELS = {
  'credentials.cozystack.io/account': 'true',
  'delivery.credentials.cozystack.io/account-set': 'orders',
}
const WAIT = { waitSeconds: 30 }
const PATIENT = { timeout: 20_000, interval: 5 }

function describeCall({ method, path }: { readonly method: string; readonly path: string }): string {
  const { pathname, searchParams } = new URL(path, 'https://kubernetes.test')
  const [resource, name] = pathname.replace(/^.*\/(namespaces\/[^/]+|v1\w*)\//, '').split('/')
  if (searchParams.has('watch')) return `watch ${resource}`
  if (method !== 'GET' || name) return `${method} ${resource}`
  return `list ${searchParams.get('resourceVersion') === '0' ? 'cached ' : ''}${resource}`
}

async function start() {
  const cluster = await syncCluster()
  const { admin } = cluster
  await declareTeam(cluster)
  for (const name of ACCOUNTS)
    await declare({ admin, namespace: TENANT } as Anything, name, { labels: LABELS })
  const metadata = { name: 'orders' }
  await admin.create(SETS, { apiVersion: ACCOUNT_SET_API_VERSION, kind: 'AccountSet', metadata })

  async function applyAll(): Promise<void> {
    const { items } = await admin.get(SECRETS)
    const users = items.map(({ metadata }: Anything) => ({
      credential: metadata.name.replace(/\.account$/, ''),
      secretVersion: metadata.resourceVersion,
      state: 'Applied',
    }))
    const appliedVersions = users.map(({ secretVersion }: Anything) => secretVersion).join(' ')
    await admin.change(`${SETS}/orders/status`, (set) => {
      set.status = { users, teams: [{ credential: 'orders.analysts', state: 'Applied', appliedVersions }] }
    })
  }
  await applyAll()

  /** A list of AccountSets is not answered before `lists.held` has resolved. */
  const lists = { held: Promise.resolve() }
  const { call, way } = await startMintService(cluster, {
    async fetch(request) {
      if (request.url.includes(SETS)) await lists.held
      return cluster.way.fetch(request)
    },
  })
  let counted = 0
  const calls = () => way.calls().slice(counted).map(describeCall)
  const countOf = (wanted: string) => calls().filter((each) => each === wanted).length

  /** Lets a moment pass, and counts the requests from zero. */
  function reset(): void {
    cluster.pass(1)
    counted = way.calls().length
  }
  const post = async (name: string, verb: string, spec = {}) =>
    (await call(`namespaces/${TENANT}/credentials/${name}/${verb}`, spec)).status

  async function confirm(name: string, verb: string): Promise<void> {
    const answer = post(name, verb, WAIT)
    await vi.waitFor(() => expect(calls()).toContain('POST events'), PATIENT)
    await applyAll()
    expect(await answer).toMatchObject({ applied: true })
  }
  return { admin, lists, calls, countOf, reset, post, confirm }
}

const REVIEWS = ['POST tokenreviews', 'POST subjectaccessreviews']
const WRITE = [...REVIEWS, 'GET secrets', 'PUT secrets', 'POST events']
/** The sandbox is a platform, where any account may belong to a release or a template. */
const OF_PLATFORM = /helmreleases|credentialtemplates|applicationdefinitions/
const withoutPlatform = (calls: readonly string[]) =>
  calls.filter((each) => !OF_PLATFORM.test(each)).toSorted()

test('the first confirmed mint lists its AccountSet from the cache, and opens two watches', async () => {
  const { calls, confirm } = await start()
  await confirm('orders.web', 'mint')
  expect(withoutPlatform(calls())).toEqual(
    [...WRITE, 'list cached accountsets', 'watch accountsets', 'watch secrets'].toSorted(),
  )
})

test.each([
  ['mint', 'orders.etl', []],
  ['revoke', 'orders.etl', []],
  // The member's Secret, their block, and the check that expiry covers the namespace.
  ['mint', 'orders.analysts', ['GET secrets', 'GET configmaps', 'list cached secrets']],
  // The member's Secret and their slots.
  ['revoke', 'orders.analysts', ['GET secrets', 'list cached secrets']],
])('waiting adds no request to the next %s of %s', async (verb, name, more) => {
  const { calls, reset, confirm } = await start()
  await confirm('orders.analysts', 'mint')
  reset()
  await confirm(name, verb)
  expect(withoutPlatform(calls())).toEqual([...WRITE, ...more].toSorted())
})

test('concurrent revocations without a wait share one list of their AccountSet', async () => {
  const { lists, calls, countOf, post } = await start()
  const { promise, resolve } = Promise.withResolvers<void>()
  lists.held = promise
  const answers = Promise.all(ACCOUNTS.map((name) => post(name, 'revoke')))
  await vi.waitFor(() => expect(countOf('PUT secrets')).toBe(ACCOUNTS.length), PATIENT)
  resolve()
  for (const answer of await answers) expect(answer).not.toHaveProperty('warnings')
  expect(calls().filter((each) => each.endsWith('accountsets'))).toEqual(['list cached accountsets'])
})

test('a later revocation reads the AccountSet again, and confirms a blocker with a consistent list', async () => {
  const { admin, calls, reset, post } = await start()
  await post('orders.web', 'revoke')
  await admin.remove(`${SETS}/orders`)
  reset()
  expect((await post('orders.etl', 'revoke')).conditions).toMatchObject([{ reason: 'AccountSetMissing' }])
  expect(calls().filter((each) => each.endsWith('accountsets'))).toEqual([
    'list cached accountsets',
    'list accountsets',
  ])
})

test('a member without a password is told so only after a consistent list, even while a watch is open', async () => {
  const { countOf, reset, post, confirm } = await start()
  await confirm('orders.web', 'mint')
  reset()
  expect(await post('orders.analysts', 'revoke')).toMatchObject({ unchanged: true })
  expect(countOf('list accountsets')).toBe(1)
})
