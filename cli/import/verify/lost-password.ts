/**
 * Looks for an old password that no recorded source has. A folder of version 0.5.0 records none, and deploying the
 * change removes a password that was written in the pod template.
 */

import type { ClusterReader } from '../../shared/cluster/reader.ts'
import { dataOf } from '../../shared/k8s/pod-variables.ts'
import { collectSecrets, type Inventory } from '../cluster/inventory.ts'
import type { Workload } from '../cluster/workloads.ts'
import { findConnectionStrings } from '../evidence/connection-strings.ts'
import { findSibling, isForDatabase } from '../evidence/parameters.ts'
import { classifyHosts, hostsIn, isSqlScheme, type Subject } from '../evidence/search.ts'
import { findPasswordValues, isPlaceholder } from '../evidence/text.ts'
import type { ImportServer } from '../server.ts'
import { distinct } from '../wording.ts'

/** The most candidates to check. A check against a verifier takes up to 30 ms. */
const MAX_CHECKS = 500

interface Search {
  readonly reader: ClusterReader
  readonly server: ImportServer
  readonly inventory: Inventory
  readonly subjects: readonly Subject[]
  readonly username: string
  /** The namespaces of the user's applications. */
  readonly namespaces: readonly string[]
  /** The passwords that are wrong, or that come from the Secret of a Login. */
  readonly ignored: readonly string[]
}

interface Result {
  readonly password?: string
  /** The workloads with a database password that the server could not rule out. */
  readonly unchecked: readonly Workload[]
}

/**
 * Checks the passwords found in workloads and Secrets against the user's verifier. It never logs in, because most
 * candidates are passwords for something else.
 */
export async function findLostPassword(search: Search): Promise<Result> {
  const { server, subjects, username, ignored } = search
  const ruledOut = new Set(['', ...ignored])
  const isOpen = (password: string) => !ruledOut.has(password) && !isPlaceholder(password)
  const candidates = distinct([
    ...subjects.flatMap((subject) => findDatabasePasswords(subject, username)),
    ...(await readSecretValues(search)),
    ...subjects.flatMap(findAnyPasswords),
  ])
  for (const password of candidates.filter(isOpen).slice(0, MAX_CHECKS)) {
    const verdict = await server.checkPassword({ username, password }, false)
    if (verdict) return { password, unchecked: [] }
    if (verdict === false) ruledOut.add(password)
  }
  const unchecked = subjects.filter((subject) => findDatabasePasswords(subject, username).some(isOpen))
  return { unchecked: unchecked.map(({ workload }) => workload) }
}

/** Lists a workload's database passwords, except those that go with another username or another server. */
function findDatabasePasswords(subject: Subject, username: string): readonly string[] {
  const mayMatch = (name: string | undefined, hosts: readonly string[]) =>
    (name ?? username) === username && classifyHosts(subject, hosts) !== 'other'
  return subject.containers.flatMap(({ inputs, parameters }) => [
    ...parameters
      .filter((each) => each.field === 'password' && isForDatabase(each))
      .filter((each) => {
        const host = findSibling(parameters, each, 'host')
        return mayMatch(findSibling(parameters, each, 'username')?.value, host ? hostsIn(host) : [])
      })
      .map(({ value }) => value),
    ...inputs
      .flatMap(({ value }) => findConnectionStrings(value))
      .filter((each) => isSqlScheme(each.scheme) && mayMatch(each.username, each.hosts))
      .flatMap(({ passwords }) => passwords),
  ])
}

const findAnyPasswords = ({ containers }: Subject): readonly string[] =>
  containers.flatMap(({ inputs, parameters }) => [
    ...parameters.filter(({ field }) => field === 'password').map(({ value }) => value),
    ...inputs.flatMap(({ value }) => findPasswordValues(value)),
  ])

/**
 * Lists the possible passwords in the Secrets of the applications' namespaces. The Secret that the application used to
 * read usually still exists.
 */
async function readSecretValues({ reader, inventory, namespaces }: Search): Promise<readonly string[]> {
  const lists = await Promise.all(
    distinct(namespaces).map((namespace) =>
      inventory.attempt(
        collectSecrets(reader, namespace, (secret) => Object.values(dataOf('Secret', secret))),
      ),
    ),
  )
  return lists
    .flatMap((list) => list?.flat() ?? [])
    .flatMap((value) => [value.replace(/\r?\n$/, ''), ...findPasswordValues(value)])
    .filter((value) => !value.includes('\n'))
}
