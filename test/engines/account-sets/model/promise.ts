/** Tries every password and session of a history, and compares what they can do with the AccountSet and its status. */
import { ACCESS_LEVELS, type Access } from '../../../../src/k8s/crds/account-set.ts'
import { allowedOf } from '../access-kit.ts'
import { HOLDERS, type Holder, type Step } from './history.ts'
import type { Password, Session } from './passwords.ts'
import type { Play } from './play.ts'
import { readStatus } from './status.ts'

/** A password that the server has accepted. */
interface WayIn {
  readonly username: string
  readonly password: Password
  /** The levels whose statement it can run. */
  readonly levels: readonly Access[]
}

/** Takes the step, and checks what must hold during and after it. Returns one sentence for each violation. */
export async function takeAndCheck(play: Play, step: Step): Promise<readonly string[]> {
  const broken: string[] = []
  const checkDeletedSecrets = watchSecrets(play)
  await play.take(step, async () => void broken.push(...(await checkDeletedSecrets())))
  if (step.do === 'let all passwords expire') broken.push(...(await checkExpiry(play)))
  if (step.do === 'settle') {
    for (const holder of HOLDERS) broken.push(...(await checkHolder(play, holder)))
  }
  return broken
}

/** The operator deletes a Secret only when its password no longer works. A later reconciliation is too late. */
function watchSecrets({ cluster, passwords }: Play): () => Promise<readonly string[]> {
  const isInSecret = ({ holder, verifier }: Password) => verifier === cluster.verifierOf(holder)
  const watched = new Set(HOLDERS.flatMap(passwords.of).filter(isInSecret))
  return async () => {
    const broken: string[] = []
    for (const password of watched) {
      if (cluster.versionOf(password.holder) !== undefined) continue
      watched.delete(password)
      const session = await passwords.logIn(cluster.namesOf(password.holder).username, password)
      session?.client.close()
      if (session) broken.push(`${password.origin} still logs in when the operator has deleted its Secret`)
    }
    return broken
  }
}

/** A server that enforces expiry times rejects every minted password, before anything has revoked it. */
async function checkExpiry({ administrator, cluster, tryPasswords }: Play): Promise<readonly string[]> {
  async function findAccepted(): Promise<readonly string[]> {
    const sessions: Session[] = []
    for (const holder of HOLDERS) sessions.push(...(await tryPasswords(holder)))
    for (const { client } of sessions) client.close()
    return sessions
      .filter(({ password }) => password.verifier !== undefined)
      .map(({ password, username }) => `${password.origin} logs in as ${username} after its expiry time`)
  }
  return administrator.withClockAhead?.(cluster.clockAheadMs(), findAccepted) ?? []
}

async function checkHolder(play: Play, holder: Holder): Promise<readonly string[]> {
  const sessions = await play.passwords.findOpenSessions(holder)
  const ways = await findWaysIn(play, holder)
  return [
    ...ways.map((way) => (isLive(play, way.password) ? checkPrivileges(play, way) : checkEnded(play, way))),
    ...sessions.map((session) => checkSession(play, session)),
    checkLivePassword(play, holder, ways),
  ].filter((violation) => violation !== undefined)
}

/** It logs in again each time, because an open session may keep privileges that its user has lost. */
async function findWaysIn({ administrator: { needs }, passwords, tryPasswords }: Play, holder: Holder) {
  const ways: WayIn[] = []
  for (const session of await tryPasswords(holder)) {
    const { username, password, client } = session
    const allowed = await allowedOf(client, Object.values(needs)).finally(() => passwords.hold(session))
    ways.push({ username, password, levels: ACCESS_LEVELS.filter((level) => allowed.includes(needs[level])) })
  }
  return ways
}

/** The cluster decides. A password that comes back with its Secret and its entry is live again. */
const isLive = ({ cluster }: Play, { holder, verifier }: Password): boolean =>
  cluster.levelOf(holder) !== undefined && verifier === cluster.verifierOf(holder)

const findLivePassword = (play: Play, holder: Holder): Password | undefined =>
  play.passwords.of(holder).find((password) => isLive(play, password))

function levelsOf({ cluster }: Play, holder: Holder): readonly Access[] {
  const level = cluster.levelOf(holder)
  return level ? ACCESS_LEVELS.slice(0, ACCESS_LEVELS.indexOf(level) + 1) : []
}

/** A password that has ended must fail, unless the status names its user. After a revoke, a warning is not enough. */
function checkEnded({ cluster, passwords }: Play, { username, password }: WayIn): string | undefined {
  const { isUnresolved, warnsOfPassword } = readStatus(cluster, password.holder, username)
  const wasRevoked = passwords.wasRevoked(password)
  if (isUnresolved || (warnsOfPassword && !wasRevoked)) return undefined
  return `${password.origin} logs in as ${username} although it ${wasRevoked ? 'was revoked' : 'has ended'}`
}

/** A revoke terminates every session, even if a mint follows it at once. A mint alone terminates none. */
function checkSession(play: Play, session: Session): string | undefined {
  const { username, password } = session
  const { isUnresolved, warnsOfPassword } = readStatus(play.cluster, password.holder, username)
  if (isUnresolved) return undefined
  const stillOpen = `the session of ${password.origin} is still open as ${username}`
  if (play.passwords.wasRevoked(session)) return `${stillOpen} after a revoke`
  if (warnsOfPassword || findLivePassword(play, password.holder)) return undefined
  return `${stillOpen}, although ${password.holder} has no live password`
}

/** A user must lose what its entry no longer gives. A warning is enough only for what the operator did not grant. */
function checkPrivileges(play: Play, { username, password, levels }: WayIn): string | undefined {
  const { holder } = password
  const extra = levels.filter((level) => !levelsOf(play, holder).includes(level))
  const { isUnresolved, isLevelUnresolved, warnsOfPrivileges } = readStatus(play.cluster, holder, username)
  if (extra.length === 0 || isUnresolved || isLevelUnresolved) return undefined
  const way = `${password.origin} logs in as ${username} with the privileges of ${extra.join(' and ')}`
  if (!play.outside.grantees.has(holder)) return `${way}, which the operator should have revoked`
  return warnsOfPrivileges ? undefined : `${way}, and the status does not warn of them`
}

/** A live password that the status calls applied must work, with the privileges of its level. */
function checkLivePassword(play: Play, holder: Holder, ways: readonly WayIn[]): string | undefined {
  const { username } = play.cluster.namesOf(holder)
  const live = findLivePassword(play, holder)
  if (!live || !readStatus(play.cluster, holder, username).isApplied) return undefined

  const way = ways.find((each) => each.username === username && isLive(play, each.password))
  if (!way) return `${live.origin} is Applied, but the server rejects it`
  const missing = levelsOf(play, holder).filter((level) => !way.levels.includes(level))
  return missing.length > 0
    ? `${live.origin} is Applied, but lacks the privileges of ${missing.join(' and ')}`
    : undefined
}
