/** test/released-builds/stored-data/format-8.ts runs the controllers and the commands on the same samples, with real servers. */
import { readFile } from 'node:fs/promises'
import { describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { readAppliedPatches, withAnnotation } from '../../../cli/import/helm/applied-patches.ts'
import { readRelease } from '../../../cli/import/helm/releases.ts'
import { readPlan } from '../../../cli/import/verify/folder.ts'
import { createClusterReader } from '../../../cli/shared/cluster/reader.ts'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { readDelivery, readUserCredentials, render } from '../../../controllers/logins/secret/secret.ts'
import { readReplicaState } from '../../../controllers/operator/converge/checkpoint.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { findAccount, loadSets, withoutMessages } from '../../support/samples/stored-account-sets.ts'
import {
  imported,
  madeAt,
  pathOf,
  type StoredOutage,
  storedOutages,
} from '../../support/samples/stored-outage.ts'
import { convergeStored, NEW_PASSWORD, parseMarker } from './stored-user.ts'

describe.each(storedOutages)('on $engine', (stored) => {
  const { namespace, sets, teams, accounts, login, loginSecret } = stored

  test('every team and every account is listed unchanged, with its unchecked replica or its previous address', async () => {
    const place = await syncPlace()
    place.pass(Date.parse(madeAt) - place.services.deps.now())
    await loadSets(place.admin, stored)

    const { items } = (await callOver(place, 'GET', 'credentials', namespace)).body
    expect(items).toHaveLength(teams.length + accounts.length)
    for (const { credential, shown } of [...teams, ...accounts]) {
      const listed = items.find(({ metadata }: Anything) => metadata.name === credential)
      expect(listed, credential).toMatchObject(withoutMessages({ spec: shown.spec, status: shown.status }))
    }
  })

  test('the AccountSets and the Login are valid', () => {
    for (const object of [...sets, login]) expect(findRejections(object.kind, object)).toEqual([])
  })

  test("the Login's Secret renders to the same bytes", () => {
    const [delivery, pair] = [readDelivery(loginSecret), readUserCredentials(loginSecret)]
    expect(delivery && pair && render(login, loginSecret, pair, delivery)).toEqual(loginSecret)
  })
})

test('reads every field of import.json', async () => {
  const { formatVersion: _, ...stored } = JSON.parse(await readFile(pathOf('atlas/import.json'), 'utf8'))
  expect(await readPlan(pathOf('atlas'))).toMatchObject(stored)
})

test("a later import recovers the post-renderer's change from Helm's release record", async () => {
  const reader = createClusterReader(async () => Response.json(imported.helmRecord))
  const release = await readRelease(reader, {
    namespace: 'atlas',
    storageNamespace: 'atlas',
    name: 'tiles',
    revision: 2,
  })
  const { patches } = parse(
    await readFile(pathOf('atlas/post-renderers/atlas-tiles/kustomization.yaml'), 'utf8'),
  )
  // The patches before and after it only preserve the order of the containers.
  const { target, patch } = patches[1]
  expect(release && readAppliedPatches(release).map(withAnnotation)).toEqual([{ target, body: parse(patch) }])
})

describe('a marker without checkpoint and revocations', () => {
  const { accounts } = storedOutages.find(({ engine }) => engine === 'postgresql') as StoredOutage

  test('finishes its revocation on a replica that has the same revokeId, and on no other', async () => {
    const { username, note } = findAccount(accounts, 'harbor.lookout')
    function readStateWith(user: object) {
      const replica: Anything = {
        findUsers: async () => new Map([[username, user]]),
        mayBeBehind: async () => true,
      }
      return readReplicaState(replica, username, { marker: parseMarker(note) })
    }
    const beforeOutage = /^COMMENT ON ROLE lookout IS '(.*)';$/m.exec(
      await readFile(pathOf('postgresql.sql'), 'utf8'),
    )
    expect(await readStateWith({ isLocked: false, marker: parseMarker(beforeOutage?.[1]) })).toBe('behind')
    expect(await readStateWith({ isLocked: true, marker: parseMarker(note) })).toBe('caughtUp')
  })

  test('gets its first recorded revocation with the next one', async () => {
    const pilot = findAccount(accounts, 'harbor.pilot')
    const recorded = { credential: pilot.credential, id: '0123456789abcdef', at: '2027-01-02T00:00:00Z' }
    const password = { is: 'revoked', id: recorded.id, revocation: { ...recorded, follows: [] } } as const
    expect(await convergeStored(pilot, { memberOf: ['harbor_read'], password })).toMatchObject({
      result: { state: 'Applied' },
      user: { isLocked: true, marker: { revocations: [recorded] } },
    })
  })

  test('makes no password stale, also after a revocation', async () => {
    const lookout = findAccount(accounts, 'harbor.lookout')
    const minted = { credential: lookout.credential, at: madeAt, follows: [] }
    const password = { ...NEW_PASSWORD, minted }
    expect(await convergeStored(lookout, { memberOf: ['harbor_read'], password })).toMatchObject({
      result: { state: 'Applied' },
      user: { isLocked: false, marker: { passwordId: password.id } },
    })
  })
})
