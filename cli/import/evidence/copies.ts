/**
 * Follows a password through a workload. People reuse passwords, so each copy is also attributed: it is for this user on
 * this server, it is certainly for something else, or that is in doubt.
 */

import { referencesIn } from '../../shared/k8s/pod-variables.ts'
import { describeInput, type Input } from '../cluster/inputs.ts'
import type { UserCredentials } from '../credentials.ts'
import { type ConnectionString, findConnectionStrings, parseConnectionString } from './connection-strings.ts'
import { containsPassword } from './escapes.ts'
import { findSibling, isForDatabase, isForOtherService, type Parameter } from './parameters.ts'
import {
  classifyHosts,
  hasSessionAs,
  hostsIn,
  isConfiguredAs,
  isSqlScheme,
  namesOtherServer,
  type Subject,
  type SubjectContainer,
} from './search.ts'
import { findPasswordValues, hasPasswordValue, isCommonPassword } from './text.ts'

export interface Copy {
  readonly container: SubjectContainer
  readonly input: Input
  /** The parameter whose whole value is the password, if there is one. */
  readonly parameter?: Parameter | undefined
  /** The connection string that contains the password, if there is one. */
  readonly string?: ConnectionString | undefined
  /** Whether the input gets the password only from another variable, through $(NAME). */
  readonly isDerived: boolean
  /** Why the copy may be for something else, as a clause. Undefined if it is for this user on this server. */
  readonly doubt?: string | undefined
}

export interface Sought extends UserCredentials {
  /** Whether another user of the server has the same password. */
  readonly isShared?: boolean
}

type Place = Omit<Copy, 'doubt'>

/** The result of attributing a copy: a doubt as a clause, undefined if there is no doubt, or `ELSEWHERE`. */
type Verdict = string | undefined | typeof ELSEWHERE
const ELSEWHERE = Symbol('the copy is for another user or another server')
export const UNKNOWN_HOST = 'its host'
const NO_SIGN = 'nothing shows which user or server it is for'

export function findCopies(subject: Subject, sought: Sought): readonly Copy[] {
  const places = subject.containers.flatMap((container) => findPlaces(container, sought))
  const copies = places.flatMap((place) => {
    const doubt = attribute(place, subject, sought, places)
    return doubt === ELSEWHERE ? [] : { ...place, doubt }
  })
  // A variable has the same purpose as the connection string that includes it.
  const certain = copies.filter(({ doubt }) => !doubt)
  return copies.map((copy) =>
    copy.doubt && isIncluded(copy, certain) ? { ...copy, doubt: undefined } : copy,
  )
}

/** Whether one of the others gets the password from this variable, through $(NAME). */
export const isIncluded = ({ container, input }: Copy, others: readonly Copy[]): boolean =>
  input.type === 'variable' &&
  others.some((other) => other.container === container && referencesIn(other.input).includes(input.name))

/**
 * Clears the doubt about a copy that comes from the same Secret or ConfigMap key as a client's, if the only doubt was a
 * lack of evidence.
 */
export function withKnownKeys(copy: Copy, isKnownKey: (input: Input) => boolean): Copy {
  return copy.doubt === NO_SIGN && isKnownKey(copy.input) ? { ...copy, doubt: undefined } : copy
}

function findPlaces(container: SubjectContainer, { username, password }: Sought): readonly Place[] {
  const isCommon = isCommonPassword(password, username)
  const holds = (text: string) =>
    containsPassword(text, password) && (!isCommon || hasPasswordValue(text, password))

  return container.inputs.flatMap((input): readonly Place[] => {
    if (!containsPassword(input.value, password)) return []
    const isDerived = referencesIn(input).length > 0 && !holds(input.literal)
    // Several variables can name one file.
    const parameters = container.parameters.filter((each) => each.input === input && each.value === password)
    if (parameters.length > 0) {
      return parameters
        .filter((each) => !isCommon || each.field === 'password' || isIncludedAsPassword(each, container))
        .map((parameter) => ({ container, input, parameter, isDerived }))
    }
    if (!holds(input.value)) return []
    const strings = findConnectionStrings(input.value).filter(({ passwords }) => passwords.includes(password))
    return (strings.length > 0 ? strings : [undefined]).map((string) => ({
      container,
      input,
      string,
      isDerived,
    }))
  })
}

/** Whether another input includes this variable where a password would stand, as in `postgres://app:$(NAME)@db/shop`. */
const isIncludedAsPassword = ({ input }: Parameter, { inputs }: SubjectContainer): boolean =>
  input.type === 'variable' &&
  inputs.some(
    (other) =>
      referencesIn(other).length > 0 && findPasswordValues(other.literal).includes(`$(${input.name})`),
  )

/** What stands beside the password, if anything does. */
interface Signs {
  readonly username: string | undefined
  readonly hosts: readonly string[]
  readonly isForDatabase: boolean
  readonly isForOtherService: boolean
}

function readSigns({ container, parameter, string }: Place): Signs {
  if (string) {
    const isSql = isSqlScheme(string.scheme)
    return { username: string.username, hosts: string.hosts, isForDatabase: isSql, isForOtherService: !isSql }
  }
  if (!parameter) return { username: undefined, hosts: [], isForDatabase: true, isForOtherService: false }
  const host = findSibling(container.parameters, parameter, 'host')
  const user = findSibling(container.parameters, parameter, 'username')
  return {
    username: user?.value ?? (host && parseConnectionString(host.value)?.username),
    hosts: host ? hostsIn(host) : [],
    isForDatabase: isForDatabase(parameter),
    isForOtherService: isForOtherService(parameter),
  }
}

function attribute(place: Place, subject: Subject, sought: Sought, all: readonly Place[]): Verdict {
  const signs = readSigns(place)
  const hostKind = classifyHosts(subject, signs.hosts)
  if (signs.username !== undefined && signs.username !== sought.username) return ELSEWHERE
  if (hostKind === 'other' || (signs.isForOtherService && hostKind !== 'server')) return ELSEWHERE

  const hasUsername = signs.username !== undefined
  const isCommon = isCommonPassword(sought.password, sought.username)
  const hasSession = hasSessionAs(subject, sought.username)
  const isNearServer = hostKind === 'server' || subject.namesServer
  // Many unrelated workloads have a password such as "postgres".
  if (isCommon && !isNearServer && !hasSession && !hasUsername) return ELSEWHERE

  if (hostKind === 'unknown') {
    // Its sessions must come through this host, which may be an alias or a proxy in the pod.
    const hosts = new Set(all.flatMap((each) => readSigns(each).hosts.slice(0, 1)))
    const isOnlyRoute = hasSession && !subject.namesServer && hosts.size === 1
    return isOnlyRoute && (signs.isForDatabase || hasUsername)
      ? undefined
      : describeUnknownHost(signs, sought)
  }

  // A mounted Secret often has the passwords of other users too.
  const identifiesUser = !isCommon && !sought.isShared && !place.parameter?.isIncidental
  const isOnlyCopy = all.every(
    ({ container, input }) => container !== place.container || input === place.input,
  )
  const signsOfServer = [isNearServer, hasSession, !isCommon && !namesOtherServer(subject)]
  const signsOfUser = [
    hasUsername,
    hasSession,
    isConfiguredAs(subject, sought.username),
    identifiesUser && isNearServer,
  ]
  const signsOfDatabase = [hasUsername, hostKind === 'server', signs.isForDatabase, isOnlyCopy && !isCommon]
  return [signsOfServer, signsOfUser, signsOfDatabase].every((some) => some.includes(true))
    ? undefined
    : NO_SIGN
}

/**
 * Returns the doubt about an unknown host. It omits a host that could reveal the password, because what looks like a
 * host may be a piece of a connection string that has an unknown form.
 */
function describeUnknownHost({ hosts: [host = ''] }: Signs, { username, password }: Sought): string {
  const isPiece =
    !isCommonPassword(password, username) && (host.includes(password) || password.includes(host))
  return `${UNKNOWN_HOST}${/^[-\w.]+$/.test(host) && !isPiece ? `, ${host},` : ''} is not known to be this server`
}

export const describeCopy = ({ container, input }: Copy): string =>
  `${describeInput(input)} of the container ${container.name}`
