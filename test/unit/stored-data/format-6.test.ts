/** test/released-builds/checks/format-6.ts runs the operator and the Login controller on the same samples, with real servers. */
import { describe, expect, test } from 'vitest'
import { findRejections } from '../../../src/cli/shared/manifests/crd/validate.ts'
import { readDelivery, readUserCredentials, render } from '../../../src/controllers/logins/secret/secret.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { loadSets, withoutMessages } from '../../support/samples/stored-account-sets.ts'
import { madeAt, storedGrants } from '../../support/samples/stored-grants.ts'

describe.each(storedGrants)('on $engine', (stored) => {
  const { namespace, sets, teams, accounts, login, loginSecret } = stored

  test('every team and every account is listed unchanged', async () => {
    const place = await syncPlace()
    place.pass(Date.parse(madeAt) - place.services.deps.now())
    await loadSets(place.admin, stored)

    const { items } = (await callOver(place, 'GET', 'credentials', namespace)).body
    expect(items).toHaveLength(teams.length + accounts.length)
    for (const { credential, shown } of [...teams, ...accounts]) {
      const { missingRights, ...status } = shown.status
      const listed = items.find(({ metadata }: Anything) => metadata.name === credential)
      expect(listed, credential).toMatchObject(withoutMessages({ spec: shown.spec, status }))
      expect(typeof listed.status.missingRights, credential).toBe(typeof missingRights)
    }
  })

  test('the AccountSets and the Login are valid', () => {
    for (const object of [...sets, login]) expect(findRejections(object.kind, object)).toEqual([])
  })

  test("the Login's Secret renders to the same bytes", () => {
    const [delivery, pair] = [readDelivery(loginSecret), readUserCredentials(loginSecret)]
    expect(delivery).toMatchObject({ tls: { mode: 'disable' } })
    expect(delivery && pair && render(login, loginSecret, pair, delivery)).toEqual(loginSecret)
  })
})
