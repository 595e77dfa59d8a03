/** Compares an old user with its replacement from the catalog. A test login could match another account, or lock this one. */
import { PRIVILEGES } from '../../../controllers/databases/mysql/names.ts'
import type { Comparison, ComparisonResult, Difference } from '../server.ts'
import { distinct, listOf } from '../wording.ts'
import { readStoredPasswords, toTitle } from './accounts.ts'
import { type Catalog, coversDatabase } from './catalog.ts'
import { findShadowingAccounts } from './hosts.ts'
import { checkPassword } from './passwords.ts'
import {
  accountsOf,
  type Fact,
  findUnnamedDatabases,
  haveDifferentFacts,
  listFacts,
  type Profile,
  readProfile,
  readProfiles,
  subtractFacts,
  withoutAdminPowers,
} from './profile.ts'
import { findNameDependencies } from './stored-code.ts'

export async function compareUsers(catalog: Catalog, comparison: Comparison): Promise<ComparisonResult> {
  const { oldUsername, active, addresses } = comparison
  const account = accountsOf(catalog, active.username).find(({ host }) => host === '%')
  if (!account)
    return {
      differences: [{ topic: 'login', text: `the server has no user ${active.username}@%` }],
      skipped: [],
    }

  const results = [await checkLogin(catalog, comparison, account.isLocked)]
  // The operator grants nothing to a user that the application keeps.
  if (oldUsername !== active.username) {
    const oldProfiles = await readProfiles(catalog, oldUsername, addresses)
    results.push(
      await compareProfiles(catalog, comparison, oldProfiles, await readProfile(catalog, [account])),
    )
  }
  return {
    differences: results.flatMap(({ differences }) => differences),
    skipped: results.flatMap(({ skipped }) => skipped),
  }
}

async function checkLogin(
  catalog: Catalog,
  { active, addresses }: Comparison,
  isLocked: boolean,
): Promise<ComparisonResult> {
  const { username } = active
  const isMatch = await checkPassword(await readStoredPasswords(catalog.query, catalog.engine), active, '%')
  const shadowing = findShadowingAccounts(catalog, catalog.accounts, username, addresses)
  const problems = [
    isLocked && `${username} is locked`,
    isMatch === false && `the password in the Login's Secret does not match the verifier of ${username}`,
    shadowing.length > 0 &&
      `the pods would log in as ${listOf(shadowing.map(toTitle))} instead of ${username}@%`,
  ]
  const skipped = [
    isMatch === undefined &&
      `The password of ${username} was not checked, because its verifier is of an unsupported kind.`,
    addresses.length === 0 &&
      `The account that the pods match for ${username} was not checked, because none is running.`,
  ]
  return {
    differences: problems.filter((text) => text !== false).map((text) => ({ topic: 'login', text })),
    skipped: skipped.filter((text) => text !== false),
  }
}

async function compareProfiles(
  catalog: Catalog,
  { oldUsername, dropsAdminPowers, connections }: Comparison,
  oldProfiles: readonly Profile[],
  current: Profile,
): Promise<ComparisonResult> {
  const { name } = current.account
  const targets = oldProfiles.map((each) => (dropsAdminPowers ? withoutAdminPowers(catalog, each) : each))
  const [target] = targets
  if (!target)
    return {
      differences: [],
      skipped: [`The privileges of ${name} were not compared, because ${oldUsername} no longer exists.`],
    }

  const [expected, actual] = [await listFacts(catalog, target), await listFacts(catalog, current)]
  const differences = [
    ...describeFacts(`${name} lacks`, subtractFacts(expected, actual)),
    ...describeFacts(`${name} gains`, subtractFacts(actual, expected)),
    ...(await findNameDependencies(catalog, oldUsername, dropsAdminPowers)),
  ]
  if (await haveDifferentFacts(catalog, targets)) {
    const titles = listOf(distinct(targets.map(({ account }) => toTitle(account))))
    differences.push({
      topic: 'privileges',
      text: `the pods can match ${titles}, whose privileges or options differ`,
    })
  }
  if (target.ambiguousDatabases.length > 0) {
    const text = `${name} may have other privileges on ${listOf(target.ambiguousDatabases)}, where several grants of ${oldUsername} overlap`
    differences.push({ topic: 'privileges', text })
  }
  if (dropsAdminPowers) {
    const used = connections.map(({ database }) => database)
    for (const database of findUnnamedDatabases(catalog, current, used))
      differences.push({
        topic: 'privileges',
        text: `${name} has no privileges on the database ${database}, which the application uses`,
      })
    const text = `${name} lacks the global privileges of ${oldUsername}, including those on other databases`
    differences.push({ topic: 'privileges', text, isIntended: true })
  }
  return { differences, skipped: describeHiddenCode(catalog, target) }
}

function describeHiddenCode(catalog: Catalog, { account, grants }: Profile): readonly string[] {
  const definesCode = /^(CREATE VIEW|CREATE ROUTINE|TRIGGER|EVENT)$/
  const hidden = grants
    .filter(
      ({ level, privileges }) => level === 'database' && privileges.some((each) => definesCode.test(each)),
    )
    .filter(
      ({ database = '' }) =>
        !catalog.visibleDatabases.some((each) => coversDatabase(catalog, database, each)),
    )
  if (hidden.length === 0) return []
  const targets = listOf(hidden.map(({ target }) => target))
  return [
    `Stored code that ${account.name} defines in ${targets} was not checked, because the admin user sees no such database.`,
  ]
}

/** Turns the facts into differences, one for each topic and place. */
function describeFacts(subject: string, facts: readonly Fact[]): readonly Difference[] {
  const groups = Map.groupBy(facts, ({ topic, place }) => `${topic} ${place}`)
  return [...groups.values()].map((group) => {
    const { topic, place } = group[0] as Fact
    const names = distinct(group.map(({ what }) => what))
    const list = PRIVILEGES.every((each) => names.includes(each)) ? 'ALL PRIVILEGES' : listOf(names)
    return { topic, text: `${subject} ${list} ${place}`.trimEnd() }
  })
}
