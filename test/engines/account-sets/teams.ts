/** A team's people on a real server. These tests run the operator's whole pass, with Kubernetes in memory. */
import { rename, writeFile } from 'node:fs/promises'
import { describe, expect, onTestFinished, test } from 'vitest'
import type { Database } from '../../../controllers/databases/database.ts'
import type { TeamSpec } from '../../../src/k8s/crds/account-set.ts'
import { admits, isAlive } from '../../support/databases/logins.ts'
import { newPassword } from '../../support/databases/server.ts'
import { RESYNC_MS } from '../../support/in-memory/operator-world.ts'
import { createTeamWorld, DAY_MS } from '../../support/in-memory/team-world.ts'
import { codeOf } from '../../support/pages/code.ts'
import { createShop, may, startListener, superuserOf } from './access-kit.ts'
import type { Kit } from './kit.ts'

let sets = 0

const ODD_NAMES = [
  'oidc:Jane.Doe@Example.org',
  `O'Neil "x" \`y\` \\' ? $1 $$ %_; --`,
  '李雷 🙂',
  'é'.repeat(150),
  'system:serviceaccount:ci:deployer',
  'pg_monitor',
  '007',
]

async function createTeam(kit: Kit, privileges: Partial<TeamSpec>, openDatabase: () => Database = kit.open) {
  const name = `team${++sets}`
  const world = createTeamWorld({ name, engine: kit.engine, privileges, openDatabase: () => openDatabase() })
  await world.settle()

  /** Mints, and lets the operator apply that. */
  async function mint(person: string, database?: string) {
    const [member, password] = [world.member(person), newPassword()]
    member.mint(await kit.verifierOf(password))
    await world.settle()
    expect([world.team()?.unapplied, member.isApplied()]).toEqual([undefined, true])
    return {
      ...member,
      connect: () => kit.connect(member.username, password, database === undefined ? {} : { database }),
      isAdmitted: () => admits(kit.server(), member.username, password),
    }
  }
  return { ...world, mint, owner: `db/${name}` }
}

export function testTeams(kit: Kit, isImitation: boolean): void {
  describe('a team', () => {
    testPeople(kit)
    if (kit.engine !== 'mariadb') testRoles(kit)
    if (kit.isPostgresql && !isImitation) testTrust(kit)
  })
}

function testPeople(kit: Kit): void {
  const { isPostgresql } = kit
  const privileges = isPostgresql ? { role: 'app' } : { privileges: ['SELECT'] }
  const WHO = `SELECT ${isPostgresql ? 'session_user' : "SUBSTRING_INDEX(CURRENT_USER(), '@', 1)"} AS name`

  test('locks the members behind the first batch at a past date, and keeps them out if it is removed', async () => {
    const team = await createTeam(kit, privileges)
    // The newest hundred are the first batch.
    const jane = await team.mint('jane')
    const verifier = await kit.verifierOf(newPassword())
    for (let index = 0; index < 100; index += 1) team.member(`person-${index}`).mint(verifier)
    await team.settle()
    const session = await jane.connect()

    team.setTeam({ ...privileges, notAfter: '2020-01-01T00:00:00Z' })
    await team.reconcile()
    expect([await jane.isAdmitted(), jane.isApplied()]).toEqual([false, false])
    await expect.poll(() => isAlive(session)).toBe(false)
    team.setTeam(privileges)
    await team.settle()
    expect([await jane.isAdmitted(), team.ready().status]).toEqual([false, 'True'])
  })

  test('grants its access level to each member, and applies a change to all of them', async () => {
    const shop = await createShop(kit, { createDatabase: true })
    const owner = await shop.add({ access: 'owner' })
    await shop.apply()
    await (await shop.enter(owner)).query('CREATE TABLE orders (id int)')
    const team = await createTeam(kit, { access: 'read' }, shop.open)
    expect(team.ready()).toMatchObject({ reason: 'Applied' })
    const people = [await team.mint('jane', shop.name), await team.mint('joe', shop.name)]

    async function expectPrivileges(mayWrite: boolean): Promise<void> {
      for (const person of people) {
        const session = await person.connect()
        expect(await session.query(WHO)).toEqual([{ name: person.username }])
        const found = [await may(session, 'SELECT * FROM orders'), await may(session, 'DELETE FROM orders')]
        expect(found).toEqual([true, mayWrite])
      }
    }
    await expectPrivileges(false)
    for (const access of ['write', 'read'] as const) {
      team.setTeam({ access })
      await team.settle()
      await expectPrivileges(access === 'write')
    }
  })

  test('accepts any member name, and stores it unchanged in the ownership marker', async () => {
    const team = await createTeam(kit, privileges)
    for (const name of ODD_NAMES) {
      const person = await team.mint(name)
      expect(await (await person.connect()).query(WHO)).toEqual([{ name: person.username }])
    }
    const open = (await kit.open().findOpenPeople(team.owner)) ?? []
    expect(open.map(({ identity }) => identity.person).sort()).toEqual(ODD_NAMES.toSorted())
  })

  test('that is removed has its members locked and their sessions terminated, with or without a Secret', async () => {
    const team = await createTeam(kit, privileges)
    const [jane, joe] = [await team.mint('jane'), await team.mint('joe')]
    const sessions = [await jane.connect(), await joe.connect()]
    const latePassword = newPassword()
    const writeLate = jane.beginMint(await kit.verifierOf(latePassword))
    team.remove(joe.secret())
    team.edit({ teams: [] })
    await team.startTeamProcess().settle()
    expect([
      ...(await Promise.all(sessions.map(isAlive))),
      await jane.isAdmitted(),
      await joe.isAdmitted(),
    ]).toEqual([false, false, false, false])

    writeLate()
    await team.settle()
    expect(await admits(kit.server(), jane.username, latePassword)).toBe(false)
    expect([[...team.secrets.keys()], team.team()]).toEqual([['admin'], undefined])
  })

  test("deletes a member's Secret after 30 days, and reuses their user when they mint again", async () => {
    const listener = await startListener(kit)
    const team = await createTeam(kit, privileges, () => kit.open(listener.endpoint))
    const jane = await team.mint('jane')
    if (isPostgresql) await (await jane.connect()).query('SET ROLE NONE; SELECT lo_create(0)')
    jane.revoke()
    await team.settle()
    listener.writes.length = 0
    team.clock.aheadMs += 31 * DAY_MS
    await team.settle()
    expect([jane.secret(), await jane.isAdmitted(), listener.writes]).toEqual([undefined, false, []])

    const again = await team.mint('jane')
    expect([await again.isAdmitted(), await jane.isAdmitted()]).toEqual([true, false])
    expect(listener.writes.filter((sql) => /^(CREATE|DROP)/.test(sql))).toEqual([])

    // An idle operator sends no write.
    listener.writes.length = 0
    team.clock.aheadMs += RESYNC_MS
    await team.settle()
    expect(listener.writes).toEqual([])
  })
}

function testRoles(kit: Kit): void {
  test('fails while its role does not exist', async () => {
    const team = await createTeam(kit, { memberOf: ['missing'] })
    expect(team.team()).toMatchObject({ state: 'Failed', message: expect.stringContaining('does not exist') })
    team.setTeam({ memberOf: ['app'] })
    await team.settle()
    expect(team.team()).toMatchObject({ state: 'Applied' })
    await (await (await team.mint('jane', 'my_app')).connect()).query('SELECT 1')
  })
}

function testTrust(kit: Kit): void {
  const FILE = "current_setting('hba_file')"

  /** The view reads the file, so the server need not load these rules, and never trusts anybody. */
  async function withRules(rules: string, check: () => Promise<void>): Promise<void> {
    const [{ path, text } = {}] = await kit.asAdmin(`SELECT ${FILE} AS path, pg_read_file(${FILE}) AS text`)
    await writeFile(String(path), `${text}${rules}\n`)
    await check().finally(() => writeFile(String(path), String(text)))
  }
  async function warningsWith(login = {}) {
    const team = await createTeam(kit, {}, () => kit.open(login))
    expect(team.ready()).toMatchObject({ status: 'True' })
    return team.team()?.warnings
  }

  test('warns of a trust rule for TCP if the admin user can read the rules', async () => {
    const superuser = await superuserOf(kit)
    await withRules('local all all trust\nhost replication all 127.0.0.1/32 trust', async () => {
      expect(await warningsWith(superuser)).toBeUndefined()
    })
    await withRules('host all all ::1/128 trust\nhost all all 127.0.0.1/32 trust', async () => {
      expect(await warningsWith(superuser)).toEqual([
        expect.stringContaining('Line 3 of pg_hba.conf trusts connections from ::1 without a password'),
      ])
      expect(await warningsWith()).toBeUndefined()
      const grants = codeOf('#login-postgresql-rules')
      await kit.forThisTest(grants, grants.replaceAll('GRANT', 'REVOKE').replaceAll(' TO ', ' FROM '))
      expect(await warningsWith()).toHaveLength(1)
    })
  })

  test('stays ready if the server cannot read its rules', async () => {
    const superuser = await superuserOf(kit)
    const [{ path } = {}] = await kit.asAdmin(`SELECT ${FILE} AS path`)
    await rename(String(path), `${path}.away`)
    onTestFinished(() => rename(`${path}.away`, String(path)))
    expect(await warningsWith(superuser)).toBeUndefined()
  })
}
