/** Finds each user's current password: it collects candidates from the workloads, and has the server confirm them. */
import type { CheckPassword, UserCredentials } from '../credentials.ts'
import { findConnectionStrings } from './connection-strings.ts'
import { findSibling, isForDatabase, isForOtherService } from './parameters.ts'
import { classifyHosts, hasSessionAs, hostsIn, isConfiguredAs, isSqlScheme, type Subject } from './search.ts'
import { findPasswordValues, isPlaceholder } from './text.ts'
import type { HostKind } from './topology.ts'

/** The results of checking one user's possible passwords. Never log or show this. */
export interface Passwords {
  /**
   * The confirmed passwords. Without any, those that the server cannot check, but that an earlier import has recorded
   * or a workload with a session uses.
   */
  readonly current: readonly string[]
  /** The candidates that are known to be wrong, because they do not match the verifier or a login has failed. */
  readonly rejected: ReadonlySet<string>
}

interface Candidate {
  readonly password: string
  /** Whether it was found where the workloads kept the password at the time of the import. */
  readonly isRecorded?: boolean
  /** Whether the workload has it together with this username. */
  readonly isPaired?: boolean
  readonly hasSession?: boolean
  readonly namesServer?: boolean
}

/** The maximum number of candidates to check for one user. A check against a verifier takes up to 30 ms. */
const MAX_CHECKS_PER_USER = 200
const MAX_PASSWORD_LENGTH = 256

/** A username and a password that a workload has together. */
export interface Pair extends UserCredentials {
  readonly hostKind: HostKind | undefined
  /** Whether its scheme or its name suggests a SQL database. */
  readonly isForDatabase: boolean
}

export function findPairs(subject: Subject): readonly Pair[] {
  return subject.containers.flatMap(({ inputs, parameters }) => {
    const inStrings = inputs
      .flatMap(({ value }) => findConnectionStrings(value))
      .flatMap(({ scheme, hosts, username, passwords }) => {
        if (username === undefined || !isSqlScheme(scheme)) return []
        const hostKind = classifyHosts(subject, hosts)
        return passwords.map((password) => ({ username, password, hostKind, isForDatabase: true }))
      })
    const inParameters = parameters.flatMap((parameter) => {
      const user = parameter.field === 'password' && findSibling(parameters, parameter, 'username')
      if (!user || isForOtherService(parameter)) return []
      const host = findSibling(parameters, parameter, 'host')
      const hostKind = host && classifyHosts(subject, hostsIn(host))
      return {
        username: user.value,
        password: parameter.value,
        hostKind,
        isForDatabase: isForDatabase(parameter),
      }
    })
    return [...inStrings, ...inParameters]
  })
}

/** Returns the values in the workload that could be a password, whether or not they are paired with a username. */
function findLoosePasswords({ containers }: Subject): readonly string[] {
  return containers.flatMap(({ inputs, parameters }) => [
    ...parameters.filter(({ field }) => field === 'password').map(({ value }) => value),
    ...inputs.flatMap(({ value }) => findPasswordValues(value)),
    ...parameters
      .filter(({ field, input }) => !field && input.source?.kind === 'Secret')
      .map(({ value }) => value),
  ])
}

/**
 * Collects the candidate passwords by username. A workload that names the server, but none of its users, may rely on a
 * default username, so its values count for every user.
 */
function collectCandidates(subjects: readonly Subject[], usernames: readonly string[]) {
  const candidates = new Map(usernames.map((username) => [username, [] as Candidate[]]))
  for (const subject of subjects) {
    const { namesServer } = subject
    for (const { username, password, hostKind } of findPairs(subject)) {
      const hasSession = hasSessionAs(subject, username)
      const isForServer = hostKind === undefined ? namesServer : hostKind === 'server'
      if (hostKind !== 'other')
        candidates.get(username)?.push({ password, isPaired: true, namesServer: isForServer, hasSession })
    }
    if (!namesServer && subject.sessions.length === 0) continue

    const named = usernames.filter(
      (username) => hasSessionAs(subject, username) || isConfiguredAs(subject, username),
    )
    const loose = findLoosePasswords(subject)
    for (const username of named.length > 0 ? named : usernames) {
      const signs = { namesServer: named.length > 0, hasSession: hasSessionAs(subject, username) }
      for (const password of loose) candidates.get(username)?.push({ password, ...signs })
    }
  }
  return candidates
}

/**
 * Returns each usable password once, with the most likely first. The order matters, because at most two logins are
 * tried.
 */
function inOrder(candidates: readonly Candidate[]): readonly Candidate[] {
  const rankOf = ({ isRecorded, isPaired, hasSession, namesServer }: Candidate) =>
    [isRecorded, hasSession, isPaired && namesServer, isPaired, namesServer].reduce(
      (rank, sign) => rank * 2 + Number(sign === true),
      0,
    )
  const isUsable = ({ password }: Candidate) =>
    password !== '' && password.length <= MAX_PASSWORD_LENGTH && !/[\n\0]/.test(password)
  const groups = [...Map.groupBy(candidates.filter(isUsable), ({ password }) => password).values()]
  return groups
    .map((group) => ({ best: group.reduce((a, b) => (rankOf(b) > rankOf(a) ? b : a)), count: group.length }))
    .toSorted((a, b) => rankOf(b.best) - rankOf(a.best) || b.count - a.count)
    .map(({ best }) => best)
}

async function confirm(
  username: string,
  candidates: readonly Candidate[],
  checkPassword: CheckPassword,
): Promise<Passwords> {
  const confirmed: string[] = []
  const presumed: string[] = []
  const rejected = new Set<string>()
  for (const { password, isRecorded, isPaired, hasSession, namesServer } of candidates.slice(
    0,
    MAX_CHECKS_PER_USER,
  )) {
    // A MySQL user can have a second password.
    if (confirmed.length > 0 && !(isPaired && namesServer)) continue
    const isLikely = Boolean(isRecorded || hasSession || namesServer) && !isPlaceholder(password)
    const verdict = await checkPassword({ username, password }, isLikely && confirmed.length === 0)
    if (verdict === true) confirmed.push(password)
    else if (verdict === false) rejected.add(password)
    else if (isLikely && (isRecorded || (isPaired && hasSession))) presumed.push(password)
  }
  return { current: confirmed.length > 0 ? confirmed : presumed, rejected }
}

export interface PasswordSearch {
  readonly subjects: readonly Subject[]
  readonly usernames: readonly string[]
  readonly checkPassword: CheckPassword
  /** By username, the values from the places that an earlier import has recorded. */
  readonly recorded?: ReadonlyMap<string, readonly string[]>
  /** The passwords that are known to be new. */
  readonly ignored?: readonly string[]
  readonly progress: (activity: string) => void
}

/** Finds and checks the passwords of each user, and returns them by username. */
export async function findPasswords(search: PasswordSearch): Promise<ReadonlyMap<string, Passwords>> {
  const { subjects, usernames, checkPassword, recorded, ignored = [], progress } = search
  const passwords = new Map<string, Passwords>()
  for (const [username, found] of collectCandidates(subjects, usernames)) {
    progress(`Checking passwords: user ${passwords.size + 1} of ${usernames.length}`)
    const earlier = (recorded?.get(username) ?? []).map((password) => ({ password, isRecorded: true }))
    const candidates = inOrder([...earlier, ...found]).filter(({ password }) => !ignored.includes(password))
    passwords.set(username, await confirm(username, candidates, checkPassword))
  }
  return passwords
}
