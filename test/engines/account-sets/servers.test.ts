/** What the operator does to a database, on real servers that differ as its users' do, with the least login from the manual. */
import { afterAll, beforeAll, describe } from 'vitest'
import { IS_USUAL_RUN } from '../../sizes.ts'
import { FIELD_SERVERS, MAIN_SERVERS } from '../../support/databases/field.ts'
import type { DatabaseServer } from '../../support/databases/server.ts'
import { testAccess } from './access.ts'
import { testAdminSecret } from './admin-secret.ts'
import { testAdminUser } from './admin-user.ts'
import { testInheritedTls, testRequiredTls } from './client-tls.ts'
import { testConnections } from './connections.ts'
import { testCopies } from './copies.ts'
import { testDualPassword } from './dual-password.ts'
import { testGrantees } from './grantees.ts'
import { createKit, type Kit } from './kit.ts'
import { testLimits } from './limits.ts'
import { testLockFirst } from './lock-first.ts'
import { testMint } from './mint.ts'
import { testMysql } from './mysql.ts'
import { testPostgresql } from './postgresql.ts'
import { testReadBack } from './read-back.ts'
import { testRepairs } from './repairs.ts'
import { testReplacedCa } from './replaced-ca.ts'
import { testRevokes } from './revokes.ts'
import { testScans } from './scans.ts'
import { testSecondCluster } from './second-cluster.ts'
import { testSharing } from './sharing.ts'
import { testStoredCode } from './stored-code.ts'
import { testTeams } from './teams.ts'
import { testUnequalUsers } from './unequal-users.ts'
import { testUnlistedUsers } from './unlisted-users.ts'
import { testUsers } from './users.ts'
import { testWarnings } from './warnings.ts'

const SERVERS = IS_USUAL_RUN ? MAIN_SERVERS : FIELD_SERVERS

describe.each(SERVERS.map((each) => [each.name, each] as const))('%s', (_, fieldServer) => {
  const { engine, isImitation, start } = fieldServer
  let server: DatabaseServer
  beforeAll(async () => {
    server = await start()
  })
  afterAll(() => server?.stop())
  const kit = createKit(engine, () => server)

  /** For a group that does not depend on the privileges, catalogs or dumps of a version. */
  function onMainServer(addTests: (kit: Kit) => void): void {
    if (MAIN_SERVERS.includes(fieldServer)) addTests(kit)
  }

  testCopies(kit, start)
  testUsers(kit)
  onMainServer(testMint)
  testRevokes(kit)
  onMainServer(testLockFirst)
  testReadBack(kit)
  testStoredCode(kit)
  onMainServer(testConnections)
  onMainServer(testLimits)
  onMainServer(testSharing)
  testAdminUser(kit, isImitation)
  testWarnings(kit)
  onMainServer(testAdminSecret)
  onMainServer(testReplacedCa)
  onMainServer(testInheritedTls)
  if (engine !== 'postgresql') testRequiredTls(kit)
  if (engine === 'postgresql') testPostgresql(kit)
  else testMysql(kit)
  if (engine !== 'postgresql') testDualPassword(kit)
  if (engine !== 'postgresql') testGrantees(kit)
  testAccess(kit, isImitation)
  testTeams(kit, isImitation)
  onMainServer(testRepairs)
  onMainServer(testUnlistedUsers)
  onMainServer(testSecondCluster)
  onMainServer(testScans)
  testUnequalUsers(kit)
})
