/** Tries every password of a history, and what it can do, and compares that with the AccountSet and its status. */
import { ACCESS_LEVELS, type Access } from '../../../../src/operator/account-set.ts'
import { allowedOf } from '../access-kit.ts'
import { HOLDERS, type Holder } from './history.ts'
import type { Password, Play } from './play.ts'
import { readStatus } from './status.ts'

/** A password that the server has accepted. */
interface WayIn {
  readonly username: string
  readonly password: Password
  /** The levels whose statement it can run. */
  readonly levels: readonly Access[]
}

/** Returns one sentence for each. */
export async function findBrokenPromises(play: Play): Promise<readonly string[]> {
  const broken: string[] = []
  for (const holder of HOLDERS) {
    const ways = await findWaysIn(play, holder)
    broken.push(...ways.flatMap((way) => findTooMuch(play, holder, way) ?? []))
    broken.push(...[findTooLittle(play, holder, ways) ?? []].flat())
  }
  return broken
}

async function findWaysIn({ passwords, usernamesOf, logIn, needs }: Play, holder: Holder) {
  const ways: WayIn[] = []
  for (const username of usernamesOf(holder)) {
    for (const password of passwords.filter((each) => each.holder === holder)) {
      const session = await logIn(username, password)
      if (!session) continue
      const allowed = await allowedOf(session, Object.values(needs)).finally(session.close)
      ways.push({
        username,
        password,
        levels: ACCESS_LEVELS.filter((level) => allowed.includes(needs[level])),
      })
    }
  }
  return ways
}

/** The cluster decides. So a password that comes back with its Secret and its entry is live again. */
const isLive = ({ cluster }: Play, { holder, verifier }: Password): boolean =>
  cluster.levelOf(holder) !== undefined && verifier === cluster.verifierOf(holder)

function levelsOf({ cluster }: Play, holder: Holder): readonly Access[] {
  const level = cluster.levelOf(holder)
  return level ? ACCESS_LEVELS.slice(0, ACCESS_LEVELS.indexOf(level) + 1) : []
}

/** A password or right that should have ended must fail, unless the status names its user. */
function findTooMuch(play: Play, holder: Holder, { username, password, levels }: WayIn): string | undefined {
  const said = readStatus(play.cluster, holder, username)
  const way = `${password.origin} logs in as ${username}`
  if (!isLive(play, password))
    return said.admitsPassword ? undefined : `${way} although it has ended, and the status does not say so`

  const extra = levels.filter((level) => !levelsOf(play, holder).includes(level))
  if (extra.length === 0 || said.admitsRights) return undefined
  return `${way} with the rights of ${extra.join(' and ')}, and the status does not say so`
}

/** A live password that the status calls applied must work, with the rights of its level. */
function findTooLittle(play: Play, holder: Holder, ways: readonly WayIn[]): string | undefined {
  const { username } = play.cluster.namesOf(holder)
  const live = play.passwords.find((password) => password.holder === holder && isLive(play, password))
  if (!live || !readStatus(play.cluster, holder, username).isApplied) return undefined

  const way = ways.find((each) => each.username === username && isLive(play, each.password))
  if (!way) return `${live.origin} is Applied, but the server refuses it`
  const missing = levelsOf(play, holder).filter((level) => !way.levels.includes(level))
  return missing.length > 0
    ? `${live.origin} is Applied, but lacks the rights of ${missing.join(' and ')}`
    : undefined
}
