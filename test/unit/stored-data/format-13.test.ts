/** test/released-builds/stored-data/format-13.test.ts runs the controllers on the same samples, with real servers. */
import { describe, expect, test } from 'vitest'
import { reviewAccess } from '../../../cli/access/access.ts'
import { readEntry, writeEntry } from '../../../cli/conversion/recorded-release.ts'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { writeMarker } from '../../../controllers/databases/ownership-marker.ts'
import { readDelivery, readUserCredentials, render } from '../../../controllers/logins/secret/secret.ts'
import { collectionOf, loaderOf } from '../../support/fixtures.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { Cluster, ORDERS, PLATFORM, TENANT } from '../../support/in-memory/conversion-cluster.ts'
import { serveLists } from '../../support/in-memory/listed-cluster.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { loadSets, withoutMessages } from '../../support/samples/stored-account-sets.ts'
import {
  accountIn,
  blocks,
  conversion,
  ENDED,
  logins,
  madeAt,
  nameOf,
  statuses,
  storedEndedAccess,
  WORKING,
} from '../../support/samples/stored-ended-access.ts'
import { parseMarker } from './stored-user.ts'

describe.each(storedEndedAccess)('on $engine', (stored) => {
  const { teams, accounts } = stored
  const name = nameOf(stored)

  async function load() {
    const place = await syncPlace()
    place.pass(Date.parse(madeAt) - place.services.deps.now())
    await loadSets(place.admin, stored)
    for (const block of blocks) await loaderOf(place.admin)(block)
    const call = async (caller: string, method: string, path: string) =>
      (await callOver({ ...place, caller }, method, path, 'db')).body
    const mint = (caller: string, credential: string) =>
      call(caller, 'POST', `credentials/${credential}/mint`)
    return { place, call, mint }
  }

  test('every Credential is listed unchanged', async () => {
    const { items } = await (await load()).call('root', 'GET', 'credentials')
    expect(items).toHaveLength(teams.length + accounts.length)
    for (const { credential, shown } of [...teams, ...accounts])
      expect(
        items.find(({ metadata }: Anything) => metadata.name === credential),
        credential,
      ).toMatchObject(withoutMessages({ spec: shown.spec, status: shown.status }))
  })

  test('every marker keeps its fields when it is written again', () => {
    for (const { note } of accounts)
      expect(JSON.parse(writeMarker(parseMarker(note)))).toEqual(JSON.parse(note))
  })

  test('a new password expires at the end date, and none is minted after it', async () => {
    const { mint } = await load()
    for (const entry of ['contractor', 'analysts'])
      expect((await mint('jane@example.org', `${name}.${entry}`)).status.expiresAt).toBe(
        '2126-06-28T17:00:00Z',
      )
    for (const entry of ['intern', 'auditors'])
      expect((await mint('ann@example.org', `${name}.${entry}`)).details.causes).toMatchObject([
        { reason: 'EndDatePassed' },
      ])
  })

  test('the block keeps its person from minting in any team, until it is deleted', async () => {
    const { place, mint } = await load()
    for (const team of [`${name}.analysts`, `${name}-returned.support`])
      expect((await mint('bob@example.org', team)).details.causes).toMatchObject([
        { reason: 'PersonBlocked' },
      ])
    for (const block of blocks) await place.admin.remove(`${collectionOf(block)}/${block.metadata.name}`)
    expect((await mint('bob@example.org', `${name}.analysts`)).status).toMatchObject({
      username: accountIn(stored, '.analysts.bob').username,
    })
  })

  test('an access review lists the block and the working passwords, and none that has ended', async () => {
    const { place, call } = await load()
    const { items } = await call('root', 'GET', 'credentials')
    const sets = await place.admin.get(collectionOf(stored.sets[0]))
    const fetch = serveLists([
      ...items,
      ...sets.items.map((set: Anything) => ({ ...stored.sets[0], ...set })),
      ...blocks,
    ])
    const mintService = { fetch, group: 'core.cozystack.io', serverCheck: undefined }
    const services = { fetch, mintService, now: place.services.deps.now }
    const report = await reviewAccess(services, { namespace: 'db', person: undefined })
    expect(report.blocks).toMatchObject([{ person: 'bob@example.org', reason: 'left the company' }])

    const isListed = (suffix: string) =>
      report.passwords.some(({ credential }) => credential === accountIn(stored, suffix).credential)
    expect([...WORKING, ...Object.values(ENDED).flat()].filter(isListed)).toEqual(WORKING)
  })
})

test('every AccountSet and Login is valid', () => {
  const objects = [
    ...storedEndedAccess.flatMap(({ sets, deletedSet }) => [...sets, deletedSet]),
    ...Object.values(logins).map(({ login }) => login),
    ...Object.values(statuses),
  ]
  expect(objects.flatMap((object) => findRejections(object.kind, object))).toEqual([])
})

test.each(Object.entries(logins))(
  'the Login %s knows whether its password was retired, and renders its Secret to the same bytes',
  (name, { login, loginSecret }) => {
    const [delivery, pair] = [readDelivery(loginSecret), readUserCredentials(loginSecret)]
    expect(delivery?.wasRetired === true).toBe(name.endsWith('-restored'))
    expect(delivery && pair && render(login, loginSecret, pair, delivery)).toEqual(loginSecret)
  },
)

describe('a release whose chart the conversion could not check', () => {
  const { record, release, secrets } = conversion

  test('keeps its entry when that is written again', () => {
    const text = record.data[`${TENANT}.${ORDERS}`]
    expect(writeEntry(readEntry(text) ?? expect.unreachable('not an entry'))).toBe(text)
  })

  test('stays skipped after another hook, and is finished once it is named', async () => {
    const cluster = new Cluster()
    const load = loaderOf(cluster.admin)
    const moved = { ...record, metadata: { ...record.metadata, namespace: PLATFORM } }
    await load(release)
    for (const secret of secrets) await load({ kind: 'Secret', ...secret })
    await load(moved)
    await cluster.hook()
    expect((await cluster.entry(ORDERS)).skipped).toMatchObject([{ cause: 'ChartUnchecked' }])
    expect(await cluster.legacy(ORDERS)).toEqual({ web: 'hunter2', report: 'hunter3' })

    await cluster.switchCharts()
    expect(await cluster.jobSkips({ namespace: TENANT, release: ORDERS })).toEqual([])
    expect(await cluster.legacy(ORDERS)).toBeUndefined()
  })
})
