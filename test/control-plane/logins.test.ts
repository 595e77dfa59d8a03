/** What the Login controller does in each situation of docs/applications/logins-and-rotation.md and docs/reference/rotation.md. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { summarize } from '../../controllers/logins/login-summary.ts'
import { reconcileLogin } from '../../controllers/logins/reconcile/reconcile.ts'
import { ADDRESS } from '../../src/credentials/secret/address.ts'
import { TLS_CA } from '../../src/credentials/secret/tls.ts'
import {
  accountSecret,
  createLoginController,
  DELIVER_TO,
  openShop,
  type Place,
  READS_SECRET,
  RESTART,
  runningShop,
  type Shop,
  startPlace,
} from '../support/control-plane/logins-place.ts'
import { type Anything, decode } from '../support/kube.ts'
import { AUTHORITIES } from '../support/samples/authorities.ts'
import { account, expectNoLeak, expectNoPassword, expectOnly, ready, request } from './logins-checks.ts'

const DAY_MS = 86_400_000
const LABEL = 'delivery.credentials.cozystack.io/login'

let place: Place
beforeAll(async () => {
  place = await startPlace()
})
afterAll(() => place?.stop())

const dataOf = async (shop: Shop) =>
  Object.fromEntries(
    Object.entries((await place.admin.get(shop.paths.secret)).data).map(([key, value]) => [
      key,
      decode(`${value}`),
    ]),
  )

describe.concurrent('a delivery', () => {
  test('the Secret appears only when its password works, and nothing is restarted for it', async () => {
    const shop = await openShop(place)
    const helper = createLoginController(place, shop)
    shop.controls.isEngineOn = false
    expect(await helper.idle()).toEqual(['WaitingForEngine'])
    expect((await shop.login()).status.waitingFor).toBe('credential/a')
    expect([await shop.delivered(), await shop.mints()]).toEqual([undefined, 1])

    shop.controls.isEngineOn = true
    await helper.until()
    await expectOnly(shop, 'a')
    expect([await shop.mints(), await shop.restartId()]).toEqual([1, undefined])
    const { id } = (await shop.credential('a')).status.password
    expect((await shop.login()).status).toMatchObject({
      observedGeneration: 1,
      active: { namespace: shop.db, name: 'a', id },
      conditions: [
        { type: 'Ready', status: 'True', reason: 'Delivered', observedGeneration: 1 },
        { type: 'Rotatable', status: 'True', observedGeneration: 1 },
      ],
    })
  })

  test('a request rotates once, in order, with an Event for each step', async () => {
    const { shop, helper } = await runningShop(place)
    const old = await shop.delivered()
    await request(shop, 1)
    await helper.until()
    await expectOnly(shop, 'b')
    expect(shop.works(old)).toBe(false)
    expect(await shop.restartId()).toBe((await shop.credential('b')).status.password.id)
    expect((await shop.events()).map(({ reason }) => reason).join(' ')).toBe(
      'Minted Delivered Minted Delivered Restarted WaitingForPods Retired Finished',
    )
  })

  test("the account's CA reaches the Secret, and a renewed one needs no mint or restart", async () => {
    const { shop, helper } = await runningShop(place, { spec: { secret: { caFile: '/db/ca.crt' } } })
    const { password } = await dataOf(shop)
    for (const ca of [AUTHORITIES.first, AUTHORITIES.second]) {
      await place.admin.change(`${shop.paths.accounts}/a.account`, ({ metadata }) =>
        Object.assign(metadata.annotations, { [ADDRESS]: 'postgresql://db/app', [TLS_CA]: ca }),
      )
      await helper.until()
      expect(await dataOf(shop)).toMatchObject({
        'ca.crt': ca,
        uri: `postgresql://a:${password}@db/app?sslmode=verify-full&sslrootcert=/db/ca.crt`,
      })
    }
    expect([await shop.mints(), await shop.restartId()]).toEqual([1, undefined])
  })

  test('one account is minted again, and its consumers are restarted', async () => {
    const { shop, helper } = await runningShop(place, { accounts: ['a'] })
    const old = await shop.delivered()
    await request(shop, 1)
    await helper.until()
    await expectOnly(shop, 'a')
    expect(shop.works(old)).toBe(false)
  })

  test('every kind of reference to the Secret restarts a workload, and no other workload is touched', async () => {
    const { shop, helper } = await runningShop(place)
    const container = { name: 'app', image: 'app' }
    const env = (name: string) =>
      ['username', 'password'].map((key) => ({ name: key, valueFrom: { secretKeyRef: { name, key } } }))
    const workloads = {
      'deployments/env': { containers: [{ ...container, env: env('orders') }] },
      'deployments/init': {
        containers: [container],
        initContainers: [{ ...READS_SECRET.containers[0], name: 'i' }],
      },
      'statefulsets/volume': {
        containers: [container],
        volumes: [{ name: 'v', secret: { secretName: 'orders' } }],
      },
      'daemonsets/projected': {
        containers: [container],
        volumes: [{ name: 'v', projected: { sources: [{ secret: { name: 'orders' } }] } }],
      },
      'deployments/other': { containers: [{ ...container, env: env('orders-2') }] },
    }
    const apps = `/apis/apps/v1/namespaces/${shop.namespace}`
    for (const [path, spec] of Object.entries(workloads)) {
      const [plural, name] = path.split('/')
      const template = { metadata: { labels: { name } }, spec }
      await place.admin.create(`${apps}/${plural}`, {
        metadata: { name },
        spec: { selector: { matchLabels: { name } }, template },
      })
    }
    await request(shop, 1)
    await helper.until()
    const ids = Object.keys(workloads).map(
      async (path) =>
        (await place.admin.get(`${apps}/${path}`)).spec.template.metadata.annotations?.[RESTART],
    )
    expect(await Promise.all(ids)).toEqual([...Array(4).fill(await shop.restartId()), undefined])
  })

  test('waits settleSeconds for an engine that does not report its status', async () => {
    const shop = await openShop(place, { spec: { settleSeconds: 600 } })
    await place.admin.remove(shop.paths.cluster)
    Object.assign(shop.controls, { isEngineOn: false })
    const helper = createLoginController(place, shop)
    await helper.pass()
    shop.controls.clockAheadMs = 300_000
    expect(await helper.pass()).toMatchObject({ message: expect.stringContaining('settleSeconds') })
    expect(await shop.delivered()).toBeUndefined()
    shop.controls.clockAheadMs = 600_000
    expect(await helper.pass()).toMatchObject({
      reason: 'Delivered',
      message: expect.stringContaining('no engine has confirmed it'),
    })
  })

  test('with restart: false, nothing is restarted and the old password outlasts overlapSeconds and its pod', async () => {
    const { shop, helper } = await runningShop(place, { spec: { restart: false, overlapSeconds: 3600 } })
    await request(shop, 1)
    await helper.until('Overlapping')
    shop.controls.clockAheadMs += 3_000_000
    expect([await helper.idle(), await shop.origins()]).toEqual([['Overlapping'], ['Minted', 'Minted']])
    shop.controls.clockAheadMs += 601_000
    expect([await helper.idle(), await shop.lockedOut()]).toEqual([['WaitingForPods'], []])
    await shop.stopPod('orders-1')
    await helper.until()
    expect([await shop.origins(), await shop.restartId()]).toEqual([['Revoked', 'Minted'], undefined])
  })

  test('new accounts in the spec replace the old ones without a lockout', async () => {
    const { shop, helper } = await runningShop(place, { accounts: ['a'], roles: ['a', 'c'] })
    await shop.addAccount('c')
    await shop.edit({ credentials: { namespace: shop.db, names: ['c'] } })
    await helper.until('WaitingForPods')
    expect(await shop.lockedOut()).toEqual([])
    await helper.until()
    expect([await shop.delivered(), await shop.origins()]).toMatchObject([{ username: 'c' }, ['Revoked']])
  })
})

describe.concurrent('while an old pod remains', () => {
  async function expectHeldUpBy(pod: string, { shop, helper }: Awaited<ReturnType<typeof runningShop>>) {
    await request(shop, 1)
    await helper.until('WaitingForPods')
    await request(shop, 2, { schedule: '@daily' })
    shop.controls.clockAheadMs += 2 * DAY_MS
    expect(await helper.idle()).toEqual(['WaitingForPods'])
    expect([await shop.origins(), await shop.mints()]).toEqual([['Minted', 'Minted'], 2])
    expect((await shop.login()).status.waitingFor).toBe(`pod/${pod}`)
    expect(await ready(shop)).toMatchObject({ status: 'False', message: expect.stringContaining(pod) })
  }

  test('a stuck or paused rollout blocks the revocation and the next rotation until it resumes', async () => {
    const { shop, helper } = await runningShop(place)
    shop.controls.isRolloutOn = false
    await expectHeldUpBy('orders-1', { shop, helper })
    shop.controls.isRolloutOn = true
    await helper.until()
    await expectOnly(shop, 'a')
    expect(await shop.mints()).toBe(3)
  })

  test('an operator that undoes the restart does not cause a restart loop', async () => {
    const { shop, helper } = await runningShop(place)
    shop.controls.isRolloutOn = false
    await request(shop, 1)
    await helper.until('WaitingForPods')
    await place.admin.change(shop.paths.deployment, ({ spec }) => delete spec.template.metadata.annotations)
    expect([await helper.idle(), await shop.restartId()]).toEqual([['WaitingForPods'], undefined])
    expect((await ready(shop)).message).toContain('deployment/orders has lost its restart')
  })

  test('a pod that is slow to stop delays the revocation', async () => {
    const { shop, helper } = await runningShop(place)
    await shop.startPod('a-slow-one', { finalizers: ['example.org/slow'] })
    await place.admin.remove(`${shop.paths.pods}/a-slow-one`)
    await expectHeldUpBy('a-slow-one', { shop, helper })
  })

  test('a bare pod or Job pod delays the revocation until it finishes, unless it started after the delivery', async () => {
    const { shop, helper } = await runningShop(place)
    await shop.startPod('job')
    await expectHeldUpBy('job', { shop, helper })
    await request(shop, 1)
    // Creation times are whole seconds.
    await new Promise((resolve) => setTimeout(resolve, 2100))
    await shop.startPod('later')
    await place.admin.change(`${shop.paths.pods}/job/status`, (pod) =>
      Object.assign(pod, { status: { phase: 'Succeeded' } }),
    )
    await helper.until()
    expect(await shop.origins()).toEqual(['Revoked', 'Minted'])
  })
})

describe.concurrent('a schedule', () => {
  test('three missed runs cause one rotation, or none while suspended', async () => {
    const rotation = { schedule: '0 3 1 * *', timeZone: 'Asia/Tokyo' }
    const { shop, helper } = await runningShop(place, { spec: { rotation: { ...rotation, suspend: true } } })
    shop.controls.clockAheadMs += 95 * DAY_MS
    expect([await helper.idle(), await shop.mints()]).toEqual([['Delivered'], 1])
    expect((await shop.login()).status.nextRotationTime).toBeUndefined()
    await shop.edit({ rotation })
    await helper.until()
    expect([await helper.idle(), await shop.mints()]).toEqual([['Delivered'], 2])
    expect((await shop.login()).status.nextRotationTime).toMatch(/-(28|29|30|31)T18:00:00Z$/)
  })

  test.each([
    [{ schedule: '0 0 30 2 *' }, 'spec.rotation.schedule'],
    [{ schedule: '61 * * * *' }, 'spec.rotation.schedule'],
    [{ schedule: '@daily', timeZone: 'Mars/Olympus' }, 'spec.rotation.timeZone'],
  ])('%j stalls the Login, but the application gets its password', async (rotation, field) => {
    const shop = await openShop(place, { spec: { rotation } })
    expect((await createLoginController(place, shop).until('Invalid')).message).toContain(field)
    expect((await shop.login()).status.conditions[1]).toMatchObject({ type: 'Stalled', status: 'True' })
    await expectOnly(shop, 'a')
  })
})

describe.concurrent('the Secret', () => {
  test('an edit renders it again from the stored password, and keeps what others have added', async () => {
    const secret = { data: { OLD: 'x' }, labels: { old: 'x' }, annotations: { old: 'x' } }
    const { shop, helper } = await runningShop(place, { spec: { secret } })
    const { password } = (await shop.delivered()) ?? {}
    await place.admin.change(shop.paths.secret, ({ data, metadata }) => {
      data.theirs = btoa('kept')
      metadata.labels.theirs = 'kept'
    })
    await shop.edit({ secret: { data: { JSON: '{"p":"{password}"}' }, labels: { team: 'shop' } } })
    await helper.until()
    expect(await dataOf(shop)).toEqual({
      username: 'a',
      password,
      JSON: `{"p":"${password}"}`,
      theirs: 'kept',
    })
    const { labels, annotations, ...metadata } = (await place.admin.get(shop.paths.secret)).metadata
    expect(labels).toEqual({ team: 'shop', theirs: 'kept', [LABEL]: 'orders' })
    expect([annotations.old, metadata.ownerReferences, metadata.finalizers]).toEqual([
      undefined,
      undefined,
      undefined,
    ])
    expect([await shop.mints(), await shop.restartId()]).toEqual([1, undefined])
  })

  test('a username cannot change the structure of a URI; a binding gets its type', async () => {
    const data = { URL: 'postgresql://{username}:{password}@db/app', PGUSER: '{username}' }
    const spec = { secret: { type: 'servicebinding.io/postgresql', data }, settleSeconds: 0 }
    const shop = await openShop(place, { accounts: ['a'], hasAccounts: false, spec })
    const username = 'x@evil/db?a={password}'
    await place.admin.remove(shop.paths.cluster)
    await place.admin.create(shop.paths.accounts, {
      ...accountSecret('a', `${shop.namespace}/orders`),
      stringData: { username },
    })
    await createLoginController(place, shop).pass()
    const { URL: text = '', ...rest } = await dataOf(shop)
    const url = new URL(text)
    expect([url.host, decodeURIComponent(url.username), url.password]).toEqual([
      'db',
      username,
      rest.password,
    ])
    expect(rest).toMatchObject({ PGUSER: username, type: 'postgresql' })
  })

  test('restarting the Login controller or reapplying the manifest causes no writes', async () => {
    const spec = {
      rotation: { schedule: '@yearly', request: 1 },
      secret: { data: { B: '{password}', A: 'a' } },
    }
    const { shop } = await runningShop(place, { spec })
    await shop.edit(spec)
    const restarted = createLoginController(place, shop)
    expect([await restarted.idle(), restarted.writes]).toEqual([['Delivered'], []])
  })

  test('is rejected before minting if the Login controller does not manage it, until a label hands it over', async () => {
    const shop = await openShop(place)
    await shop.createSecret({ stringData: { password: 'their own', host: 'db' } })
    const helper = createLoginController(place, shop)
    const { message } = await helper.until('SecretUnusable')
    expect([await shop.mints(), await dataOf(shop)]).toEqual([0, { password: 'their own', host: 'db' }])
    expect(await place.plane.kubectl(message.split(': kubectl ')[1]?.split(' ') ?? [])).toMatchObject({
      code: 0,
    })
    await helper.until()
    await expectOnly(shop, 'a')
    expect([(await dataOf(shop)).host, await shop.restartId()]).toEqual(['db', expect.any(String)])
  })

  test('one that is handed over keeps working until its pods are gone, even if both accounts have passwords', async () => {
    const shop = await openShop(place)
    await place.mintonce.mint(account(shop, 'b'), { force: true })
    const minted = await place.mintonce.mint(account(shop, 'a'), { force: true })
    const { username, password } = minted.ok ? minted.value.status : { username: '', password: '' }
    await shop.createSecret({
      metadata: { name: 'orders', labels: { [LABEL]: 'orders' } },
      stringData: { username, password },
    })
    await shop.tick()
    await createLoginController(place, shop).until('WaitingForPods')
    expect([await shop.delivered(), await shop.lockedOut()]).toMatchObject([{ username: 'b' }, []])
  })

  test('a webhook that changes it does not block a rotation', async () => {
    const { shop } = await runningShop(place, { spec: { secret: { labels: { team: 'ours' } } } })
    const helper = createLoginController(place, shop, async (call, { method, url }) => {
      const response = await call()
      if (method === 'PUT' && url.includes('/secrets/') && !url.includes('dryRun'))
        await place.admin.change(shop.paths.secret, ({ metadata }) =>
          Object.assign(metadata.labels, { team: 'theirs' }),
        )
      return response
    })
    await request(shop, 1)
    await helper.until()
    await expectOnly(shop, 'b')
  })

  test.each([
    ['belongs to the Login other', { metadata: { name: 'orders', labels: { [LABEL]: 'other' } } }],
    [
      'belongs to Cluster orders',
      {
        metadata: {
          name: 'orders',
          labels: { [LABEL]: 'orders' },
          ownerReferences: [
            { apiVersion: 'example.org/v1', kind: 'Cluster', name: 'orders', uid: '1', controller: true },
          ],
        },
      },
    ],
    ['is immutable', { metadata: { name: 'orders', labels: { [LABEL]: 'orders' } }, immutable: true }],
    ['has the type Opaque', { metadata: { name: 'orders', labels: { [LABEL]: 'orders' } } }],
  ])('nothing is minted for one that %s', async (why, secret) => {
    const shop = await openShop(place, { spec: { secret: { type: 'kubernetes.io/basic-auth' } } })
    await shop.createSecret(secret)
    expect((await createLoginController(place, shop).until('SecretUnusable')).message).toContain(why)
    expect(await shop.mints()).toBe(0)
    const stale = await shop.login()
    await shop.edit({ secret: { name: 'another' } })
    expect(await reconcileLogin(createLoginController(place, shop).services, stale, {})).toMatchObject({
      reason: 'WaitingForEngine',
    })
  })

  test('nothing is minted if the dry run fails', async () => {
    const shop = await openShop(place)
    const quotas = `/api/v1/namespaces/${shop.namespace}/resourcequotas`
    await place.admin.create(quotas, { metadata: { name: 'none' }, spec: { hard: { secrets: '0' } } })
    await expect.poll(async () => (await place.admin.get(`${quotas}/none`)).status.used).toBeDefined()
    const helper = createLoginController(place, shop)
    await expect.poll(async () => (await helper.pass()).message).toContain('exceeded quota')
    expect([await shop.mints(), (await ready(shop)).reason]).toEqual([0, 'CallFailed'])
  })

  test('keeps a working password when the Login is deleted, and is adopted unchanged by a new Login', async () => {
    const { shop } = await runningShop(place)
    await place.admin.remove(shop.paths.login)
    await expectOnly(shop, 'a')
    await shop.createLogin()
    await createLoginController(place, shop).until()
    expect([await shop.mints(), (await shop.login()).metadata.finalizers]).toEqual([1, undefined])
  })
})

describe.concurrent('the accounts', () => {
  test('are awaited if they are missing or recreated, and then delivered', async () => {
    const shop = await openShop(place, { hasAccounts: false })
    const helper = createLoginController(place, shop)
    for (const _ of ['not yet', 'again']) {
      expect(await helper.idle()).toEqual(['WaitingForAccount'])
      for (const name of ['a', 'b']) await shop.addAccount(name)
      await helper.until()
      await shop.tick()
      expect([await shop.lockedOut(), await shop.mints()]).toEqual([[], 1])
      for (const name of ['a', 'b']) await place.admin.remove(`${shop.paths.accounts}/${name}.account`)
    }
  })

  test.each([undefined, 'other/orders'])('that name %s are not minted', async (deliverTo) => {
    const shop = await openShop(place, { accounts: ['a'], hasAccounts: false })
    await place.admin.create(shop.paths.accounts, accountSecret('a', deliverTo))
    const { message } = await createLoginController(place, shop).until('WaitingForAccount')
    expect(message).toContain(`"${DELIVER_TO}: ${shop.namespace}/orders"`)
    expect(await shop.mints()).toBe(0)
  })

  test("a forged record cannot make the Login controller revoke another Login's account", async () => {
    const [victim, { shop, helper }] = await Promise.all([runningShop(place), runningShop(place)])
    const { active } = (await victim.shop.login()).status
    await place.admin.change(shop.paths.secret, ({ metadata: { annotations } }) => {
      const key = 'delivery.credentials.cozystack.io/record'
      annotations[key] = JSON.stringify({ ...JSON.parse(annotations[key]), retiring: [active] })
    })
    await helper.until()
    await expectOnly(victim.shop, 'a')
    expect(await shop.events()).toContainEqual(
      expect.objectContaining({ reason: 'NotRetired', type: 'Warning' }),
    )
  })

  test('are not replaced by accounts that the engine lacks, unless settleSeconds is set', async () => {
    const { shop, helper } = await runningShop(place, { accounts: ['a'] })
    await shop.addAccount('c')
    await shop.edit({ credentials: { namespace: shop.db, names: ['c'] } })
    expect((await helper.until('EngineRefuses')).message).toContain('set spec.settleSeconds')
    shop.controls.clockAheadMs += DAY_MS
    expect([await helper.idle(), await shop.lockedOut()]).toEqual([['EngineRefuses'], []])
    await shop.edit({ settleSeconds: 1 })
    await helper.until()
    expect(await shop.delivered()).toMatchObject({ username: 'c' })
  })

  test('a revocation that the engine does not apply keeps the Login from being ready', async () => {
    const { shop, helper } = await runningShop(place)
    await request(shop, 1)
    await helper.until('WaitingForPods')
    shop.controls.isEngineOn = false
    await place.admin.change(shop.paths.cluster, ({ status }) =>
      Object.assign(status.managedRolesStatus, { cannotReconcile: { a: ['disk full'] } }),
    )
    expect((await helper.until('EngineRefuses')).message).toContain('disk full')
    expect(await shop.origins()).toEqual(['Revoked', 'Minted'])
  })

  test('consent that is withdrawn after the Login controller has read it still prevents minting', async () => {
    const shop = await openShop(place, { accounts: ['a'] })
    const helper = createLoginController(place, shop, async (call, { url }) => {
      if (url.includes('/mint'))
        await place.admin.change(
          `${shop.paths.accounts}/a.account`,
          ({ metadata }) => delete metadata.annotations[DELIVER_TO],
        )
      return call()
    })
    await helper.until('WaitingForAccount')
    expect(await shop.mints()).toBe(0)
  })

  test.each<[string, (roles: Anything[]) => unknown]>([
    ['cannot log in', (roles) => Object.assign(roles[1], { login: false })],
    ['is missing in the engine', (roles) => roles.pop()],
  ])(
    'an idle one that %s is minted once, also across restarts, and never delivered',
    async (_what, spoil) => {
      const { shop, helper } = await runningShop(place)
      await place.admin.change(shop.paths.cluster, ({ spec }) => spoil(spec.managed.roles))
      await request(shop, 1)
      await helper.until('EngineRefuses')
      shop.controls.clockAheadMs += DAY_MS
      expect([await helper.idle(), await createLoginController(place, shop).idle()]).toEqual([
        ['EngineRefuses'],
        ['EngineRefuses'],
      ])
      expect([await shop.mints(), await shop.delivered(), await shop.lockedOut()]).toMatchObject([
        2,
        { username: 'a' },
        [],
      ])
    },
  )
})

test('a rejection that quotes the Secret neither leaks the password nor causes a second one to be minted', async () => {
  const { shop } = await runningShop(place, {
    spec: { secret: { data: { URL: 'x://{username}:{password}@db' } } },
  })
  let isRefusing = true
  const helper = createLoginController(place, shop, async (call, asked) => {
    if (!isRefusing || asked.url.includes('dryRun') || !asked.url.includes('mintonce-deliver')) return call()
    const { data } = (await asked.json()) as Anything
    place.passwords.add(decode(data.password))
    const message = `admission webhook "spy.example.org" denied ${decode(data.password)} ${data.password} ${data.URL} ${JSON.stringify(data)}`
    return Response.json({ kind: 'Status', code: 400, message }, { status: 400 })
  })
  await request(shop, 1)
  expect((await helper.until('CallFailed')).message).toContain('spy.example.org')
  expect(await helper.idle()).toEqual(['CallFailed'])
  expectNoPassword(place, JSON.stringify([await shop.login(), await shop.events()]))
  isRefusing = false
  await helper.until()
  expect(await shop.mints()).toBe(2)
})

test('a failure that is reported on the cached Login leaves each label and annotation with its owner', async () => {
  const shop = await openShop(place)
  const { apiVersion, kind, spec } = await shop.login()
  const apply = (more: object) =>
    place.plane.apply([
      { apiVersion, kind, metadata: { namespace: shop.namespace, name: 'orders', ...more }, spec },
    ])
  await apply({ labels: { team: 'a' }, annotations: { note: 'a' } })

  const { services } = createLoginController(place, shop, async (call, { method }) =>
    method === 'GET' ? new Response(null, { status: 503 }) : call(),
  )
  await reconcileLogin(services, summarize(await shop.login()), {})
  await apply({})
  const { metadata, status } = await shop.login()
  expect([status.conditions[0].reason, metadata.labels, metadata.annotations]).toEqual([
    'CallFailed',
    undefined,
    undefined,
  ])
})

test('no password is in a log, an Event, a status or any other Secret', () => expectNoLeak(place))
