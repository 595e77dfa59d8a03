/** The workloads that the search for clients examines, and the checks that it applies to them. */
import { type Container, findVariable, type Input } from '../cluster/inputs.ts'
import type { Workload } from '../cluster/workloads.ts'
import type { Sessions } from '../findings.ts'
import { findConnectionStrings, parseConnectionString, withoutPort } from './connection-strings.ts'
import {
  findSibling,
  isForDatabase,
  isForOtherService,
  type Parameter,
  readParameters,
} from './parameters.ts'
import { namesUser } from './text.ts'
import { type HostKind, isOperator, type Topology } from './topology.ts'

/** A workload that may be a client. It can also be one of its pods, or its template in a Helm release. */
export interface Subject {
  readonly workload: Workload
  readonly containers: readonly (Container & { readonly parameters: readonly Parameter[] })[]
  /** The sessions that come from the addresses of its pods. */
  readonly sessions: readonly Sessions[]
  readonly namesServer: boolean
  readonly classifyHost: (host: string) => HostKind
}

export type SubjectContainer = Subject['containers'][number]

export function toSubject(
  workload: Workload,
  topology: Topology,
  sessions: readonly Sessions[],
  all: readonly Container[] = workload.containers,
): Subject {
  // The server has the passwords with which it created its users. Only a sidecar, such as an exporter, logs in.
  const containers = topology.isServer(workload)
    ? all
        .filter(({ isInit }) => !isInit)
        .slice(1)
        .map(withoutIgnoredCredentials)
    : all
  return {
    workload,
    sessions,
    containers: containers.map((container) => ({ ...container, parameters: readParameters(container) })),
    namesServer: containers.some(({ inputs }) =>
      inputs.some(({ value }) => topology.isNamedIn(value, workload.namespace)),
    ),
    classifyHost: (host) => topology.classifyHost(host, workload.namespace),
  }
}

/**
 * Removes the credentials that postgres_exporter ignores from the sidecar's inputs. It prefers DATA_SOURCE_NAME to its
 * other variables, which Bitnami's chart always sets.
 */
function withoutIgnoredCredentials(sidecar: Container): Container {
  if (!findVariable(sidecar, 'DATA_SOURCE_NAME')?.value) return sidecar
  const passwordFile = findVariable(sidecar, 'DATA_SOURCE_PASS_FILE')?.value
  const isIgnored = (input: Input) =>
    (input.type === 'variable' && /^DATA_SOURCE_(URI|USER|PASS)(_FILE)?$/.test(input.name)) ||
    (input.type === 'file' && input.path === passwordFile)
  return { ...sidecar, inputs: sidecar.inputs.filter((input) => !isIgnored(input)) }
}

/**
 * Returns a subject with its sessions for each workload except the operator. On MySQL and MariaDB, only the address
 * tells the operator's session from an application's.
 */
export function toSubjects(
  workloads: readonly Workload[],
  topology: Topology,
  sessions: readonly Sessions[],
) {
  const byWorkload = Map.groupBy(sessions, ({ address }) => topology.workloadAt(address))
  return workloads
    .filter((workload) => !isOperator(workload))
    .map((workload) =>
      toSubject(workload, topology, topology.isServer(workload) ? [] : (byWorkload.get(workload) ?? [])),
    )
}

export const hasSessionAs = ({ sessions }: Subject, username: string): boolean =>
  sessions.some((each) => each.username === username)

/** The hosts in a value such as `db:5432` or `jdbc:postgresql://db/shop`. */
export const hostsIn = ({ value }: Parameter): readonly string[] =>
  parseConnectionString(value)?.hosts ??
  value.split(',').map((host) => withoutPort(host.trim().replace(/\/.*/, '')))

/**
 * Returns `server` if any of the hosts is this server, and otherwise the kind of the first one. Undefined if there is
 * no host.
 */
export function classifyHosts({ classifyHost }: Subject, hosts: readonly string[]): HostKind | undefined {
  const kinds = hosts.filter(Boolean).map(classifyHost)
  return kinds.includes('server') ? 'server' : kinds[0]
}

/** Whether the scheme is empty or belongs to a SQL database. Other kinds of server have URIs too. */
export const isSqlScheme = (scheme: string): boolean =>
  scheme === '' || /postg|pg|psql|mysql|maria|ecto|^jdbc/.test(scheme)

/** Whether the workload has the address of a SQL database that is not known to be this server. */
export const namesOtherServer = (subject: Subject): boolean =>
  subject.containers.some(({ parameters }) =>
    parameters.some(
      (each) =>
        each.field === 'host' && isForDatabase(each) && classifyHosts(subject, hostsIn(each)) !== 'server',
    ),
  )

/** Whether the workload's configuration has this user for this server, with or without a password. */
export function isConfiguredAs(subject: Subject, username: string): boolean {
  function isUsernameForServer(parameter: Parameter, { parameters }: SubjectContainer): boolean {
    if (parameter.field !== 'username' || parameter.value !== username || isForOtherService(parameter))
      return false
    const host = findSibling(parameters, parameter, 'host')
    return host ? classifyHosts(subject, hostsIn(host)) === 'server' : isForDatabase(parameter)
  }
  function isInText(text: string): boolean {
    if (!namesUser(text, username)) return false
    const strings = findConnectionStrings(text).filter((each) => each.username === username)
    return strings.length === 0 || strings.some(({ hosts }) => classifyHosts(subject, hosts) === 'server')
  }
  const isInContainer = (container: SubjectContainer) =>
    container.parameters.some((parameter) => isUsernameForServer(parameter, container)) ||
    container.inputs.some(({ value }) => isInText(value))
  return subject.namesServer && subject.containers.some(isInContainer)
}
