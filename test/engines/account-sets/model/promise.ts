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
  const hadAccess = step.do === 'settle' ? await listUnlocked(play) : []
  await play.take(step, async () => void broken.push(...(await checkDeletedSecrets())))
  if (step.do === 'let all passwords expire') broken.push(...(await checkExpiry(play)))
  if (step.do === 'settle') {
    for (const holder of HOLDERS) {
      // A revoked member's user is not created again after a restore, and only its marker would record the revocation.
      if (await play.administrator.findUser(play.cluster.namesOf(holder).username))
        recordAppliedRevoke(play, holder, hadAccess.includes(holder))
      broken.push(...(await checkHolder(play, holder)), ...(await checkReplica(play, holder)))
    }
  }
  return broken
}

async function listUnlocked({ readState }: Play): Promise<readonly Holder[]> {
  const { holders } = await readState()
  return holders.filter(({ user }) => user?.isLocked === false).map(({ holder }) => holder)
}

/** A user that could log in before this settling, and is gone from the status now, has been removed. */
function recordAppliedRevoke(
  { cluster, passwords, outside }: Play,
  holder: Holder,
  hadAccess: boolean,
): void {
  const { isApplied, isAbsent } = readStatus(cluster, holder, cluster.namesOf(holder).username)
  const isRemoved = hadAccess && isAbsent === true
  const isRenamed = outside.names.some((each) => each.holder === holder)
  if ((isApplied || isRemoved) && !isRenamed) passwords.recordAppliedRevoke(holder, isRemoved)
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
    ...ways.map((way) => checkRevokedForGood(play, way)),
    checkLivePassword(play, holder, ways),
    checkStalePassword(play, holder),
  ].filter((violation) => violation !== undefined)
}

/** Once a revocation is applied, no earlier password works again, whatever the Secret and the status say. */
const checkRevokedForGood = ({ passwords }: Play, { username, password }: WayIn): string | undefined =>
  passwords.isRevokedForGood(password)
    ? `${password.origin} logs in as ${username} again after its revocation was applied`
    : undefined

/** Only a restore makes a password stale. The next one works. */
function checkStalePassword(play: Play, holder: Holder): string | undefined {
  const live = findLivePassword(play, holder)
  const { isStale } = readStatus(play.cluster, holder, play.cluster.namesOf(holder).username)
  return isStale && live && !play.passwords.mayBeRestored(live)
    ? `${live.origin} is reported as stale, although it was minted after the last restore`
    : undefined
}

/** Unless the status reports the replica, it has every revocation, and so rejects the revoked passwords. */
async function checkReplica(play: Play, holder: Holder): Promise<readonly string[]> {
  const { administrator, cluster, passwords, replica, unreplicated } = play
  if (replica === undefined) return []
  const { username } = cluster.namesOf(holder)
  const accepted: Password[] = []
  for (const password of passwords.of(holder)) {
    const session = await passwords.logIn(username, password, replica.port)
    if (session) passwords.hold(session)
    if (session) accepted.push(password)
  }

  const { isUnresolved, isLevelUnresolved, isUnchecked } = readStatus(cluster, holder, username)
  if (isUnresolved || isLevelUnresolved || isUnchecked) return []
  const broken = accepted
    .filter((password) => passwords.wasRevoked(password) || passwords.isRevokedForGood(password))
    .map(({ origin }) => `${origin} logs in on the replica after its revocation was applied`)
  if (unreplicated.has(holder) && (await administrator.findUser(username))?.isLocked)
    broken.push(`the revocation for ${holder} is applied, although the paused replica cannot have it`)
  return broken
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

/** The cluster decides. A password that comes back with its Secret and its entry is live again, but see `checkRevokedForGood`. */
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
  const { username, password, replicaPort } = session
  const report = readStatus(play.cluster, password.holder, username)
  const { isUnresolved, isLevelUnresolved, isUnchecked, warnsOfPassword } = report
  if (isUnresolved || (replicaPort && (isUnchecked || isLevelUnresolved))) return undefined
  const stillOpen = `the session of ${password.origin} is still open as ${username}${replicaPort ? ' on the replica' : ''}`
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
