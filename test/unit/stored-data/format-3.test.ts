import { beforeEach, describe, expect, test } from 'vitest'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { toAccount } from '../../../controllers/logins/accounts.ts'
import { plan } from '../../../controllers/logins/plan/plan.ts'
import { findScheduleProblem, nextScheduled } from '../../../controllers/logins/schedule.ts'
import {
  type MintClaim,
  readClaim,
  readDelivery,
  readUserCredentials,
  render,
  withClaim,
} from '../../../controllers/logins/secret/secret.ts'
import { noMetrics } from '../../../src/core/deps.ts'
import { createExpiry } from '../../../src/credentials/expiry/expiry.ts'
import { accountNames, fullName, secretName } from '../../../src/k8s/crds/login.ts'
import { createPlatformAccounts } from '../../../src/platform/accounts/platform-accounts.ts'
import { syncAll } from '../../../src/platform/sync/sync-all.ts'
import { historyIn } from '../../contract/template-controller.ts'
import { collectionOf, fixture, loaderOf } from '../../support/fixtures.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { BY } from '../../support/in-memory/sync-cluster.ts'
import { type SyncPlace, syncPlace } from '../../support/in-memory/sync-place.ts'
import { type Anything, decode } from '../../support/kube.ts'
import { accepts } from '../../support/passwords/verify.ts'

const STORED = 'tenant-stored'
const KEY = 'credentials.cozystack.io/'
const { madeAt, items: accounts }: { madeAt: string; items: Anything[] } = fixture('account-secrets', 3)
const samples: Anything[] = fixture('logins', 3).items

let place: SyncPlace

/** A cluster with these objects, at the time when the samples were made. */
async function open(objects: readonly Anything[]): Promise<void> {
  place = await syncPlace()
  place.pass(Date.parse(madeAt) - place.services.deps.now())
  const load = loaderOf(place.admin)
  for (const name of new Set(objects.flatMap(({ metadata }) => metadata.namespace ?? [])))
    await load({ kind: 'Namespace', metadata: { name } })
  for (const object of objects) await load(object)
}

describe('account Secrets', () => {
  beforeEach(() => open([...fixture('owners', 3).items, ...accounts.map(({ object }) => object)]))

  const call = (method: string, path: string, spec?: object) =>
    callOver(place, method, `credentials${path}`, STORED, spec)
  const secretWrites = () =>
    place.way.calls().filter(({ method, path }) => method !== 'GET' && path.includes('/secrets'))

  describe.each(accounts)(
    '$credential',
    ({ credential, key, id, password, revokedPassword, object, shown }) => {
      const read = () => place.admin.get(`${collectionOf(object)}/${object.metadata.name}`)

      /** The stored value, without the text of a template around it. */
      function valueIn({ data }: Anything): string {
        const template = object.metadata.annotations[`${KEY}template`] ?? '{value}'
        const [head = '', tail = ''] = template.replaceAll('{username}', shown.spec.user).split('{value}')
        const text = decode(data[key])
        const value = text.slice(head.length, text.length - tail.length)
        expect(text).toBe(head + value + tail)
        return value
      }

      test('is listed and shown unchanged, with the same ID and expiry time', async () => {
        const { uid, resourceVersion, creationTimestamp } = (await read()).metadata
        const { body } = await call('GET', `/${credential}`)
        const listed = (await call('GET', '')).body.items.find((each: Anything) => each.metadata.uid === uid)
        const { message, ...state } = shown.status.password
        const [{ type, status, reason }] = shown.status.conditions
        for (const view of [body, listed]) {
          expect(view).toMatchObject({
            metadata: { ...shown.metadata, uid, resourceVersion, creationTimestamp },
            spec: shown.spec,
            status: { password: { ...state, id: id ?? state.id }, history: shown.status.history },
          })
          expect(view.status.conditions[0]).toMatchObject({ type, status, reason })
          const { expiresAt, overdue, message: warning } = view.status.password
          expect([expiresAt, overdue, Boolean(warning)]).toEqual([
            state.expiresAt,
            state.overdue,
            Boolean(message),
          ])
        }
      })

      test.each(['mint', 'revoke'])(
        'a %s request invalidates the old password with one update, and keeps the rest',
        async (verb) => {
          const before = await read()
          if (password) expect(accepts(valueIn(before), password)).toBe(true)
          const { status, body } = await call(
            'POST',
            `/${credential}/${verb}`,
            verb === 'mint' ? { force: true } : {},
          )
          expect(status).toBe(201)
          expect(secretWrites()).toMatchObject([{ method: 'PUT' }])

          const after = await read()
          expect(accepts(valueIn(after), password ?? revokedPassword)).toBe(false)
          if (verb === 'mint') expect(accepts(valueIn(after), body.status.password)).toBe(true)
          expect(body.status.id).not.toBe(shown.status.password.id)
          expect(historyIn(after).slice(1)).toMatchObject(
            historyIn(before)
              .slice(0, 9)
              .map(({ wrote: _, ...entry }) => entry),
          )

          expect(after.data).toEqual({ ...before.data, [key]: expect.any(String) })
          const { resourceVersion: _, annotations, labels, ...metadata } = before.metadata
          const kept = Object.entries(annotations).filter(([name]) => !/\/(origin|history|at|by)$/.test(name))
          expect(after.metadata).toMatchObject({ ...metadata, annotations: Object.fromEntries(kept) })
          // Only max-ttl gives the next password a deadline.
          const isLimited = verb === 'mint' && `${KEY}max-ttl` in annotations
          expect(after.metadata.labels).toEqual({
            ...labels,
            [`${KEY}expires`]: isLimited ? expect.any(String) : undefined,
          })
        },
      )
    },
  )

  test('a full sync writes nothing', async () => {
    expect(await syncAll(place.services, { by: BY })).toMatchObject({ value: { releases: 2, failures: 0 } })
    expect(secretWrites()).toEqual([])
  })

  test('each password is revoked at its own expiry time', async () => {
    const deps = { ...place.services.deps, metrics: noMetrics }
    const { kube } = place.services
    const platformAccounts = createPlatformAccounts(place.services)
    const { scan } = createExpiry({ kube, platformAccounts, deps, mode: 'tick', deadlineMs: 60_000 })
    async function expired(): Promise<string[]> {
      expect((await scan()).failures).toEqual([])
      return (await call('GET', '')).body.items
        .filter(({ status }: Anything) => status.password.by === 'system:mintonce:expiry')
        .map(({ metadata }: Anything) => metadata.name)
    }
    expect(await expired()).toEqual(['deadline.expired', 'deadline.overdue'])
    place.pass(23 * 3_600_000)
    expect(await expired()).toHaveLength(2)
    place.pass(3_600_000)
    expect(await expired()).toEqual([
      'deadline.expired',
      'deadline.limited',
      'deadline.overdue',
      'deadline.pending',
      'postgres-definition.pending',
      'valkey.pending',
    ])
    expect(secretWrites()).toHaveLength(5)
  })
})

describe.each(samples)('the Login $name', ({ objects }) => {
  const login = objects.find(({ kind }: Anything) => kind === 'Login')
  const secrets: Anything[] = objects.filter(({ kind }: Anything) => kind === 'Secret')
  const secret = secrets.find(({ metadata }) => !metadata.name.endsWith('.account'))
  const [record, claim] = ['record', 'claim'].map((name) => {
    const text = secret?.metadata.annotations[`delivery.${KEY}${name}`]
    return text && JSON.parse(text)
  })

  test('is valid, and keeps its Secret and its next rotation', () => {
    const { lastRotationTime, nextRotationTime, conditions: [ready] = [] } = login.status
    expect(findRejections('Login', login)).toEqual([])
    expect(findScheduleProblem(login.spec.rotation) !== undefined).toBe(ready?.reason === 'Invalid')
    if (secret) expect(secretName(login)).toBe(secret.metadata.name)
    if (nextRotationTime)
      expect(nextScheduled(login.spec.rotation, Date.parse(lastRotationTime))).toBe(
        Date.parse(nextRotationTime),
      )
  })

  test('has a record and a claim that are parsed completely, and a Secret that renders to the same bytes', () => {
    const [delivery, pair] = [readDelivery(secret), readUserCredentials(secret)]
    expect(readClaim(secret)).toEqual(claim)
    if (!record) return expect([delivery, pair]).toEqual([undefined, undefined])
    const { digest: _digest, keys: _keys, ...fields } = record
    expect(delivery).toMatchObject(fields)
    expect(pair).toEqual({ username: decode(secret.data.username), password: decode(secret.data.password) })
    expect(delivery && pair && render(login, secret, pair, delivery)).toEqual(secret)
  })

  test('has accounts that name it, and show the id of the delivered password while they accept it', async () => {
    const stored = secrets.filter((each) => each !== secret)
    await open(stored)
    expect(accountNames(login).map(({ namespace }) => namespace)).toContain(stored[0].metadata.namespace)
    for (const { metadata, data } of stored) {
      const name = metadata.name.replace('.account', '')
      const { body } = await callOver(place, 'GET', `credentials/${name}`, metadata.namespace)
      expect(body.spec.deliverTo).toBe(`${login.metadata.namespace}/orders`)
      if (name === record?.name)
        expect(body.status.password.id === record.id).toBe(
          accepts(decode(data.password), decode(secret.data.password)),
        )
    }
  })
})

describe('without isRetirement in the history and answers in the claim', () => {
  const HOUR_MS = 3_600_000
  const isAccount = ({ metadata }: Anything) => metadata.name.endsWith('.account')
  const isLoginSecret = (object: Anything) => object.kind === 'Secret' && !isAccount(object)

  /** The objects of a sample, moved to the namespace `shop`. */
  function objectsOf(name: string): readonly Anything[] {
    const text = JSON.stringify(samples.find((sample) => sample.name === name).objects)
    return JSON.parse(text.replace(new RegExp(`(?<=")${name}(-db)?(?=\\\\?"|/orders)`, 'g'), 'shop'))
  }

  /** The first step of a new controller for the Login of one sample, with these account Secrets and this claim. */
  async function planFor(name: string, accountSecrets: readonly Anything[], claim?: MintClaim) {
    const objects = objectsOf(name)
    const login = objects.find(({ kind }) => kind === 'Login')
    await open(accountSecrets)
    const { items } = (await callOver(place, 'GET', 'credentials', 'shop')).body
    const listed = (items as Anything[]).map((credential) => toAccount(credential, login, 'annotation'))
    return plan({
      login,
      secret: withClaim(objects.find(isLoginSecret), claim),
      accounts: new Map(listed.map((account) => [fullName(account), account])),
      consumers: [],
      held: undefined,
      controllerId: 'new',
      now: Date.parse(madeAt) + HOUR_MS,
      quietMs: HOUR_MS,
      mayMintAt: 0,
    })
  }

  const accountsOf = (name: string) => objectsOf(name).filter(isAccount)
  const LOCKED_OUT = { do: 'stop', state: { reason: 'Revoked' } }

  test("an administrator's revocation is a lockout", async () => {
    expect(await planFor('revoked', accountsOf('revoked'))).toMatchObject(LOCKED_OUT)
  })

  test('a revocation is also a lockout if the administrator has run the controller', async () => {
    const text = JSON.stringify(accountsOf('revoked'))
    const mintedByAdmin = JSON.parse(
      text.replaceAll('system:serviceaccount:mintonce:mintonce-logins', 'admin'),
    )
    expect(JSON.stringify(mintedByAdmin)).not.toBe(text)
    expect(await planFor('revoked', mintedByAdmin)).toMatchObject(LOCKED_OUT)
  })

  test('a retirement is no lockout for a Login that was restored from before its rotation', async () => {
    expect(await planFor('delivered', accountsOf('rotated'))).toMatchObject({ do: 'record' })
  })

  test('a claim does not override a lockout', async () => {
    const claim = readClaim(objectsOf('claimed').find(isLoginSecret)) ?? expect.unreachable('no claim')
    expect(await planFor('revoked', accountsOf('revoked'), claim)).toMatchObject(LOCKED_OUT)
  })
})
