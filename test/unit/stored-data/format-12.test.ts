/** test/released-builds/stored-data/format-12.ts runs the operator on the same samples, with real servers. */
import { describe, expect, test } from 'vitest'
import { checkHardening } from '../../../cli/doctor/production/account-set.ts'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { writeMarker } from '../../../controllers/databases/ownership-marker.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { loadSets, withoutMessages } from '../../support/samples/stored-account-sets.ts'
import {
  adminUserSamples,
  findSlot,
  madeAt,
  SLOT_HOLDERS,
  type SlotHolder,
  storedReplacedIds,
} from '../../support/samples/stored-replaced-ids.ts'
import { parseMarker } from './stored-user.ts'

/** The positions in `ids` of those that left the record under 0.10.0. */
const LOST: Readonly<Record<SlotHolder, readonly number[]>> = {
  reused: [],
  'rolled-back': [5, 6],
  forgotten: [5, 6, 7, 8, 9, 10, 11, 12],
}

describe.each(storedReplacedIds)('on $engine', (stored) => {
  const { sets, teams, accounts } = stored
  const team = `credentials/${teams[0].credential}`

  async function loadAs(caller: string) {
    const place = await syncPlace()
    place.pass(Date.parse(madeAt) - place.services.deps.now())
    await loadSets(place.admin, stored)
    return async (method: string, path: string, spec?: object) =>
      (await callOver({ ...place, caller }, method, path, 'db', spec)).body
  }

  test('every slot is listed unchanged', async () => {
    const { items } = await (await loadAs('root'))('GET', 'credentials')
    expect(items).toHaveLength(teams.length + accounts.length)
    for (const { credential, shown } of accounts)
      expect(
        items.find(({ metadata }: Anything) => metadata.name === credential),
        credential,
      ).toMatchObject(withoutMessages({ spec: shown.spec, status: shown.status }))
  })

  test('every marker keeps its fields when it is written again', () => {
    for (const { note } of accounts)
      expect(JSON.parse(writeMarker(parseMarker(note)))).toEqual(JSON.parse(note))
  })

  test('the AccountSet is valid', () => expect(findRejections('AccountSet', sets[0])).toEqual([]))

  describe.each(SLOT_HOLDERS)('the slot of %s', (person) => {
    const { username, ids } = findSlot(stored, person)
    const [current, ...earlier] = ids
    const remembered = earlier.filter((id) => !LOST[person].includes(ids.indexOf(id)))

    async function open() {
      const call = await loadAs(person)
      const revoke = (id: string) => call('POST', `${team}/revoke`, { preconditions: { id } })
      /** Tries to revoke each id, which must fail. Returns those that are reported as replaced. */
      async function listReplaced(candidates: readonly string[]): Promise<readonly string[]> {
        const replaced: string[] = []
        for (const id of candidates) {
          const { kind, details } = await revoke(id)
          expect(kind, id).toBe('Status')
          if (details?.causes?.[0]?.reason === 'PasswordReplaced') replaced.push(id)
        }
        return replaced
      }
      return { call, revoke, listReplaced }
    }

    test('reports the ids in its record as replaced, and no lost one', async () => {
      const { listReplaced } = await open()
      expect(await listReplaced(earlier)).toEqual(remembered)
    })

    test('is revoked by its current id, and keeps the earlier ids through five more jobs', async () => {
      const { call, revoke, listReplaced } = await open()
      let id = current
      for (let job = 0; job < 5; job += 1) {
        expect((await revoke(id)).status).toMatchObject({ username })
        id = (await call('POST', `${team}/mint`, { parallel: true })).status.id
      }
      expect(await listReplaced(ids)).toEqual([current, ...remembered])
    })
  })
})

describe('status.adminIsSuperuser', () => {
  const { superuser, rolledBack } = adminUserSamples
  const levelsOf = (set: Anything) =>
    checkHardening(set)
      .filter((result) => JSON.stringify(result).includes('superuser'))
      .map(({ level }) => level)

  test('may be true or absent', () => {
    for (const set of [superuser, rolledBack]) expect(findRejections('AccountSet', set)).toEqual([])
  })

  test('makes doctor fail only if it is true, and skip the check after a rollback', () => {
    expect(levelsOf(superuser)).toEqual(['error'])
    expect(storedReplacedIds.flatMap(({ sets }) => levelsOf(sets[0]))).toEqual([])
    expect(levelsOf(rolledBack)).toEqual(['skipped'])
  })
})
