/** test/released-builds/stored-data/format-6.ts runs the operator and the Login controller on the same samples, with real servers. */

import { cp, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import { editLoginsFile } from '../../../cli/import/finish/logins-file.ts'
import { readPlan } from '../../../cli/import/verify/folder.ts'
import { findRejections } from '../../../cli/shared/manifests/crd/validate.ts'
import { readCatalog } from '../../../controllers/databases/postgresql/level-roles.ts'
import { isSettled } from '../../../controllers/databases/postgresql/source-progress.ts'
import { readDelivery, readUserCredentials, render } from '../../../controllers/logins/secret/secret.ts'
import { callOver } from '../../support/in-memory/app-over.ts'
import { syncPlace } from '../../support/in-memory/sync-place.ts'
import type { Anything } from '../../support/kube.ts'
import { ROOT } from '../../support/root.ts'
import { loadSets, withoutMessages } from '../../support/samples/stored-account-sets.ts'
import { madeAt, pathOf, storedGrants } from '../../support/samples/stored-grants.ts'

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

/** test/engines/account-sets/stored-grants.test.ts shows on a real server that hidden tables depend on this. */
describe('a database whose marker lacks sources', () => {
  async function isSettledIn(database: string, source: object, markedRelations: readonly object[] = []) {
    const dump = await readFile(pathOf('postgresql.sql'), 'utf8')
    const comments = [...dump.matchAll(/^COMMENT ON ROLE (\w+) IS '(.*)';$/gm)]
    const roles = comments.map(([, name, comment]) => ({ name, comment }))
    const catalog = await readCatalog(
      async (): Promise<Anything> => [{ database: { id: '1' }, roles }],
      database,
    )
    return isSettled({ catalog, query: async () => markedRelations } as Anything, source as Anything)
  }

  test('has finished the grants of an ordinary role', async () => {
    const source = { name: 'store_owner', kind: 'ordinary', defaultsFor: ['store_read', 'store_mintonce'] }
    expect(await isSettledIn('store', source)).toBe(true)
  })

  test('has finished those of an administrator only if one of its relations is marked', async () => {
    const source = { name: 'dba', kind: 'administrator', defaultsFor: [] }
    expect(await isSettledIn('ledger', source, [{}])).toBe(true)
    expect(await isSettledIn('ledger', source)).toBe(false)
  })
})

describe('an import folder without import.json', () => {
  const APPLICATIONS = [
    { login: 'editor-login', oldUsername: 'dba', workloads: ['deployment/editor'] },
    { login: 'feed-login', oldUsername: 'blog_feed', workloads: ['deployment/feed'] },
  ]

  test('shows which workloads to verify, and which old password to revoke', async () => {
    expect(await readPlan(pathOf('blog'))).toMatchObject({
      applications: APPLICATIONS,
      users: [
        { username: 'dba', retirement: undefined },
        { username: 'blog_feed', retirement: { by: 'revoke', entry: 'old-blog-feed' } },
      ],
    })
  })

  test('has its workloads in patches/ if the comments of the AccountSet are gone', async () => {
    await using folder = await mkdtempDisposable(join(tmpdir(), 'mintonce-import.'))
    await cp(pathOf('blog'), folder.path, { recursive: true })
    const text = await readFile(pathOf('blog/accountset.yaml'), 'utf8')
    await writeFile(join(folder.path, 'accountset.yaml'), text.replace(/^ +#.*\n/gm, ''))
    expect((await readPlan(folder.path)).applications).toMatchObject(APPLICATIONS)
  })

  test('loses its warning against the first Credential when finish lists that', async () => {
    const folder = join(ROOT, 'test/fixtures/import-0.5.0/shop2x')
    const application: Anything = {
      namespace: 'shop2x',
      login: 'shop2x-web-login',
      strategy: 'dual-password',
      accounts: [{ credential: 'shop2x.shop2x-web-a' }, { credential: 'shop2x.shop2x-web-b' }],
    }
    const final = await readFile(join(folder, 'last-step/logins.yaml'), 'utf8')
    expect(await editLoginsFile(folder, application)).toBe(final.replace(/^ {2}rotation:.*\n/m, ''))
  })
})
