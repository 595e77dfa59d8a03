/** test/released-builds/stored-data/format-11.ts runs the controllers on the same samples, with real servers. */
import { describe, expect, test } from 'vitest'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { readMarker, writeMarker } from '../../../controllers/databases/ownership-marker.ts'
import { readDelivery, readUserCredentials, render } from '../../../controllers/logins/secret/secret.ts'
import { readSessionWait, withSessionWait } from '../../../controllers/logins/secret/session-wait.ts'
import { collectionOf, loaderOf } from '../../support/fixtures.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { loadSets, withoutMessages } from '../../support/samples/stored-account-sets.ts'
import {
  findMember,
  type LoginName,
  logins,
  madeAt,
  PEOPLE,
  platform,
  storedSlots,
} from '../../support/samples/stored-slots.ts'

const SESSION_WAIT = 'delivery.credentials.cozystack.io/session-wait'

const pathOf = (object: Anything) => `${collectionOf(object)}/${object.metadata.name}`

async function openPlace() {
  const place = await syncPlace()
  place.pass(Date.parse(madeAt) - place.services.deps.now())
  return place
}

describe.each(storedSlots)('on $engine', (stored) => {
  const { sets, teams, accounts } = stored
  const team = `credentials/${teams[0].credential}`

  async function loadAs(caller: string) {
    const place = await openPlace()
    await loadSets(place.admin, stored)
    const call = async (method: string, path: string, spec?: object) =>
      (await callOver({ ...place, caller }, method, path, 'db', spec)).body
    return { admin: place.admin, call }
  }

  test('every account is listed unchanged, with its person and its slot', async () => {
    const { items } = await (await loadAs('root')).call('GET', 'credentials')
    expect(items).toHaveLength(teams.length + accounts.length)
    for (const { credential, shown } of accounts)
      expect(
        items.find(({ metadata }: Anything) => metadata.name === credential),
        credential,
      ).toMatchObject(withoutMessages({ spec: shown.spec, status: shown.status }))
  })

  test('every marker keeps its fields when it is written again', () => {
    for (const { note } of accounts) {
      const marker = readMarker(note) ?? expect.unreachable(`not a marker: ${note}`)
      expect(JSON.parse(writeMarker(marker))).toEqual(JSON.parse(note))
    }
  })

  test('the AccountSet is valid', () => expect(findRejections('AccountSet', sets[0])).toEqual([]))

  for (const person of PEOPLE) {
    const [inUse, free, revoked] = (['inUse', 'free', 'revoked'] as const).map((state) =>
      findMember(stored, person, state),
    ) as [Anything, Anything, Anything]

    test(`${person} finds and revokes a slot by its id, unless it was revoked before`, async () => {
      const { call } = await loadAs(person)
      const revoke = (id: string) => call('POST', `${team}/revoke`, { preconditions: { id } })
      expect((await call('GET', `${team}?id=${inUse.id}`)).spec).toMatchObject(inUse.shown.spec)
      expect((await revoke(inUse.id)).status).toMatchObject({ username: inUse.username })
      expect((await revoke(free.id)).details.causes).toMatchObject([{ reason: 'PasswordReplaced' }])
    })

    test(`${person} gets the two released slots again, and then a new one`, async () => {
      const { admin, call } = await loadAs(person)
      const before = await admin.get(pathOf(inUse.object))
      const mint = async () => (await call('POST', `${team}/mint`, { parallel: true })).status.username
      expect([await mint(), await mint()].sort()).toEqual([free.username, revoked.username].sort())
      expect(accounts.map(({ username }) => username)).not.toContain(await mint())
      expect(await admin.get(pathOf(inUse.object))).toEqual(before)
    })
  }
})

describe('the Logins', () => {
  function readStored(name: LoginName) {
    const { loginSecret } = logins[name]
    const last = readDelivery(loginSecret) ?? expect.unreachable('the Secret has no record')
    return {
      loginSecret,
      last,
      since: Date.parse(JSON.parse(loginSecret.metadata.annotations[SESSION_WAIT]).since),
    }
  }

  test('are valid, and render their Secrets to the same bytes', () => {
    for (const { login, loginSecret } of Object.values(logins)) {
      expect(findRejections('Login', login)).toEqual([])
      const [delivery, pair] = [readDelivery(loginSecret), readUserCredentials(loginSecret)]
      expect(delivery && pair && render(login, loginSecret, pair, delivery)).toEqual(loginSecret)
    }
  })

  test('keep the start of their wait for sessions, and write it in the same form', () => {
    const { loginSecret, last, since } = readStored('harbor')
    expect(readSessionWait(loginSecret, last)).toBe(since)
    expect(withSessionWait(loginSecret, last, since)).toEqual(loginSecret)
  })

  test('do not apply a leftover start to the next delivery', () => {
    const { loginSecret, last } = readStored('leftover')
    expect(readSessionWait(loginSecret, { ...last, id: '0123456789abcdef' })).toBeUndefined()
  })
})

describe('on a platform', () => {
  const { seeded, templated } = platform

  async function load({ owner, object }: Anything) {
    const place = await openPlace()
    const loadObject = loaderOf(place.admin)
    for (const each of [owner, object]) await loadObject(each)
    return place
  }

  test.each([...seeded, templated])('$credential is shown unchanged', async (account) => {
    const { spec, status } = account.shown
    const { body } = await callOver(await load(account), 'GET', `credentials/${account.credential}`)
    expect(body).toMatchObject(withoutMessages({ spec, status }))
  })

  test.each(seeded)(
    'a sync keeps the Secret of $credential, and seeds it again if it is lost',
    async (account) => {
      const place = await load(account)
      const [release, path] = [account.owner.metadata.name, pathOf(account.object)]
      await place.outcome(release)
      expect((await place.admin.get(path)).data).toEqual(account.object.data)

      await place.admin.remove(path)
      await place.outcome(release)
      expect(await place.admin.find(path)).toBeDefined()
    },
  )

  test('only the Login that a template names can mint', async () => {
    const place = await load(templated)
    const mint = async (spec: object) =>
      (await callOver(place, 'POST', `credentials/${templated.credential}/mint`, undefined, spec)).status
    expect([await mint({}), await mint({ deliverTo: 'shop/orders' })]).toEqual([409, 201])
  })
})
