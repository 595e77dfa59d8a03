/** test/released-builds/checks/format-5.ts runs the operator and the helper on the same samples, with real servers. */
import { beforeAll, describe, expect, test } from 'vitest'
import { findRejections } from '../../../src/cli/shared/manifests/crd/validate.ts'
import { readDelivery, readUserCredentials, render } from '../../../src/controllers/logins/secret/secret.ts'
import { namePerson } from '../../../src/credentials/team/names.ts'
import { collectionOf } from '../../support/fixtures.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { type SyncPlace, syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { loadSets, withoutMessages } from '../../support/samples/stored-account-sets.ts'
import { madeAt, storedTeams } from '../../support/samples/stored-teams.ts'

describe.each(storedTeams)('on $engine', (stored) => {
  const { namespace, sets, teams, accounts, login, loginSecret } = stored
  let place: SyncPlace
  beforeAll(async () => {
    place = await syncPlace()
    place.pass(Date.parse(madeAt) - place.services.deps.now())
    await loadSets(place.admin, stored)
  })
  const call = (method: string, path: string, spec?: object) => callOver(place, method, path, namespace, spec)

  test('every team and every account is listed unchanged', async () => {
    const { items } = (await call('GET', 'credentials')).body
    expect(items).toHaveLength(teams.length + accounts.length)
    for (const { credential, shown } of [...teams, ...accounts])
      expect(
        items.find(({ metadata }: Anything) => metadata.name === credential),
        credential,
      ).toMatchObject(withoutMessages({ spec: shown.spec, status: shown.status }))
  })

  test('every person gets the same Credential and the same user again', () => {
    const people = accounts.filter(({ shown }) => shown.spec.person)
    expect(people).not.toEqual([])
    for (const { credential, username, shown } of people) {
      const [set = '', name = ''] = credential.split('.')
      const { annotations } = teams.find((team) => team.credential === shown.spec.team)?.object.metadata ?? {}
      const owner = annotations['credentials.cozystack.io/team-owner']
      expect(namePerson({ set, name, owner }, shown.spec.person)).toMatchObject({ credential, username })
    }
  })

  test('minting still requires a reason, and returns the stored TLS settings', async () => {
    const mint = (spec: object) => call('POST', 'credentials/orders.reader/mint', spec)
    expect((await mint({})).body).toMatchObject({ code: 422 })
    const ca = Buffer.from(stored.clientsCa.data['ca.crt'], 'base64').toString()
    expect((await mint({ reason: 'INC-2042' })).body.status.tls).toEqual({ mode: 'verify-full', ca })
  })

  test.each(['orders.analysts.li', 'orders.web-a'])('revoking keeps the history of %s', async (prefix) => {
    const { credential, object } = accounts.find((each) => each.credential.startsWith(prefix)) as Anything
    const historyOf = ({ metadata }: Anything) =>
      JSON.parse(metadata.annotations['credentials.cozystack.io/history'])
    await call('POST', `credentials/${credential}/revoke`, { force: true })
    const [newest, ...older] = historyOf(
      await place.admin.get(`${collectionOf(object)}/${object.metadata.name}`),
    )
    expect(newest.operation).toBe('Revoke')
    expect(older).toMatchObject(historyOf(object).map(({ wrote: _, ...entry }: Anything) => entry))
  })

  test('the AccountSets and the Login are valid', () => {
    for (const object of [...sets, login]) expect(findRejections(object.kind, object)).toEqual([])
  })

  test("the Login's Secret renders to the same bytes", () => {
    const [delivery, pair] = [readDelivery(loginSecret), readUserCredentials(loginSecret)]
    expect(delivery).toMatchObject({ tls: { mode: 'verify-full' } })
    expect(delivery && pair && render(login, loginSecret, pair, delivery)).toEqual(loginSecret)
  })
})
