/** test/released-builds/stored-data/format-5.ts runs the operator and the helper on the same samples, with real servers. */

import { readFileSync } from 'node:fs'
import { beforeAll, describe, expect, test } from 'vitest'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import type { DatabaseContext } from '../../../controllers/databases/postgresql/database-context.ts'
import { grantLevels } from '../../../controllers/databases/postgresql/level-grants.ts'
import { isWithheld } from '../../../controllers/databases/postgresql/level-privileges.ts'
import { readCatalog, toFoundAccess } from '../../../controllers/databases/postgresql/level-roles.ts'
import { readDelivery, readUserCredentials, render } from '../../../controllers/logins/secret/secret.ts'
import { summarizeSecret } from '../../../controllers/operator/kubernetes/account-secret.ts'
import { namePerson } from '../../../src/credentials/team/names.ts'
import { collectionOf } from '../../support/fixtures.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { type SyncPlace, syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import {
  findAccount,
  loadSets,
  markerOf,
  withoutMessages,
} from '../../support/samples/stored-account-sets.ts'
import {
  dumpOf,
  madeAt,
  type StoredTeams,
  storedTeams,
  usersAfterRollback,
} from '../../support/samples/stored-teams.ts'
import { convergeStored, NEW_PASSWORD, parseMarker } from './stored-user.ts'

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

const onPostgresql = storedTeams.find(({ engine }) => engine === 'postgresql') as StoredTeams

describe('a member whose marker has lost its identity in a rollback to 0.3.0', () => {
  const maria = findAccount(onPostgresql.accounts, 'orders.analysts.maria')
  const { identity } = markerOf({ note: maria.note ?? '' })
  const stored = usersAfterRollback.find(({ username }) => username === maria.username) as Anything
  const desired = { identity, memberOf: ['shop_read'], password: NEW_PASSWORD }

  test('can mint again, and gets the same user', async () => {
    expect(parseMarker(stored.note).identity).toBeUndefined()
    expect(await convergeStored(stored, desired)).toMatchObject({
      result: { state: 'Applied' },
      user: { isLocked: false, marker: { identity, passwordId: NEW_PASSWORD.id } },
    })
  })

  test('does not get that user if it can log in, because it may then belong to an account', async () => {
    expect(await convergeStored(stored, desired, { isLocked: false })).toMatchObject({
      result: { state: 'Failed' },
      writes: [],
    })
  })
})

test('a user whose marker lacks copiesSettings does not get the settings of its role', async () => {
  const migrator = findAccount(onPostgresql.accounts, 'orders.migrator')
  const { password }: Anything = summarizeSecret(migrator.object)
  const settingsOfRoles = new Map([['shop_owner', [{ name: 'search_path', value: 'archive' }]]])
  expect(await convergeStored(migrator, { role: 'shop_owner', password }, { settingsOfRoles })).toMatchObject(
    {
      result: { state: 'Applied' },
      writes: [],
    },
  )
})

/** test/engines/account-sets/stored-grants.test.ts restores the same database on a real server. */
describe('access levels without marker grants', () => {
  const dump = readFileSync(dumpOf(onPostgresql), 'utf8')
  const storedDefaults = [
    ...dump.matchAll(/^ALTER DEFAULT PRIVILEGES FOR ROLE (\w+) .* ON TABLES TO (\w+);/gm),
  ].map(([, source, role]) => ({ source, role, hasTables: true }))
  const owner = {
    name: 'shop_owner',
    canLogIn: false,
    isSuperuser: false,
    isAdministrative: false,
    adminMaySet: true,
    adminMayGrant: true,
    locksOutAdmin: false,
  }

  /** The database `shop` with these default privileges. Its table `salaries` has no marker grant. */
  async function openShop(defaults: typeof storedDefaults) {
    const roles = Object.entries(onPostgresql.databaseNotes).map(([name, comment]) => ({
      name,
      comment,
      hasDefaults: defaults.some(({ role }) => role === name),
    }))
    const statements: string[] = []
    async function query(text: string | readonly string[]): Promise<Anything> {
      const sql = String(text)
      if (sql.includes('json_agg')) return [{ database: { id: '1', owner: owner.name }, roles }]
      if (sql.includes('"hasTables"')) return defaults
      if (sql.includes('"isLockable"'))
        return sql.includes(isWithheld(context)) ? [] : [{ name: 'public.salaries', relkind: 'r' }]
      if (!/^\s*(SELECT|WITH)/.test(sql)) statements.push(sql)
      return []
    }
    const context: DatabaseContext = {
      query,
      adminUser: { name: 'mintonce', needsAdminOption: true } as Anything,
      desiredAccess: { owners: [], memberOf: { read: [], write: [] } } as Anything,
      catalog: await readCatalog(query, 'shop'),
      databaseOwner: owner,
      actors: [owner],
      assignedRoles: [],
      onRepair: () => undefined,
    }
    return { context, statements }
  }

  test('are ready although their markers lack grants, and the hidden table is not granted again', async () => {
    const { context, statements } = await openShop(storedDefaults)
    expect(toFoundAccess(context.catalog).levels).toMatchObject({
      read: { isReady: true },
      write: { isReady: true },
    })
    await grantLevels(context)
    expect(statements).toEqual([])
  })

  test('get every table if 0.4.0 was stopped before it made their grants', async () => {
    const { context, statements } = await openShop([])
    expect(toFoundAccess(context.catalog).levels.read.isReady).toBe(false)
    await grantLevels(context)
    expect(statements.join()).toContain('GRANT SELECT ON TABLE public.salaries TO "shop_read"')
  })
})
