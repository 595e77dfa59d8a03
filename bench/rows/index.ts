import type { Row } from '../measure.ts'
import { access } from './access.ts'
import { sets } from './account-sets.ts'
import { admission } from './admission.ts'
import { check } from './check.ts'
import { cluster } from './cluster.ts'
import { confirmed, confirmedAgainstRelease } from './confirmed.ts'
import { direct } from './direct.ts'
import { distantPooler } from './distant-pooler.ts'
import { everyone } from './everyone.ts'
import { convert, expiry, list, sweep } from './fleet.ts'
import { formats } from './formats.ts'
import { idle } from './idle.ts'
import { listMemory } from './list-memory.ts'
import { logins } from './logins.ts'
import { memory, mint, throughput, watch } from './mint.ts'
import { mysql } from './mysql.ts'
import { mysqlMint } from './mysql-mint.ts'
import { neighbors, neighborsOfRelease } from './neighbors.ts'
import { operator } from './operator.ts'
import { page } from './page.ts'
import { pods, standalone, wait } from './pods.ts'
import { pooler } from './pooler.ts'
import { reads } from './reads.ts'
import { release } from './release.ts'
import { session } from './session.ts'
import { single } from './single.ts'
import { slots } from './slots.ts'
import { smallTeam } from './small-team.ts'
import { start } from './start.ts'
import { tables } from './tables.ts'
import { teams } from './teams.ts'
import { verify } from './verify.ts'

/** These run on the test node, in this order: `pods` replaces the installation of the others. */
export const IN_PODS: Readonly<Record<string, Row>> = { standalone, wait, sets, session, pods }

/** These run in this order. The later ones fill the control plane that they share. */
export const IN_PROCESSES: Readonly<Record<string, Row>> = {
  confirmed,
  'confirmed-release': confirmedAgainstRelease,
  everyone,
  start,
  direct,
  formats,
  check,
  access,
  mint,
  memory,
  throughput,
  watch,
  admission,
  logins,
  operator,
  pooler,
  'distant-pooler': distantPooler,
  teams,
  slots,
  release,
  reads,
  'small-team': smallTeam,
  neighbors,
  'neighbors-release': neighborsOfRelease,
  single,
  idle,
  mysql,
  'mysql-mint': mysqlMint,
  cluster,
  tables,
  verify,
  list,
  expiry,
  sweep,
  convert,
  page,
  'list-memory': listMemory,
}
