/**
 * Handles `kubectl mint` without a name. The caller may be a script with an empty variable, which must not mistake the
 * list for its password. The list is therefore printed to standard error, and the command fails with a usage error.
 */

import { isOldUser } from '../../../src/core/imported.ts'
import { visible } from '../../../src/core/text.ts'
import { formatColumns } from '../../shared/columns.ts'
import type { Unnamed } from '../command-line.ts'
import { type Connection, openConnection } from '../connection.ts'
import { EXIT, KubectlError } from '../exit-codes.ts'
import type { Io } from '../io.ts'
import { describeCredential, isPersonal } from './describe.ts'
import {
  type ClusterSearch,
  type Found,
  findElsewhere,
  findInNamespace,
  type MintableAccount,
  MOST_NAMESPACES,
  type Search,
} from './find.ts'

/** The default timeout of each request. It keeps a script that passes an empty name from hanging. */
const REQUEST_TIMEOUT_MS = 10_000
/** The default timeout with `--server`. It is longer, because Knative may have to start a pod first. */
const COLD_START_TIMEOUT_MS = 40_000

export async function showMintable(command: Unnamed, words: readonly string[], io: Io): Promise<number> {
  if (command.needsName)
    io.say('error: a credential is missing: give its name, as in "kubectl mint -n NAMESPACE NAME"')
  let connection: Connection | undefined
  const lines: string[] = []
  try {
    connection = await openConnection(command.target, io)
    const limitMs = command.timeoutMs ?? (connection.server ? COLD_START_TIMEOUT_MS : REQUEST_TIMEOUT_MS)
    lines.push(...(await listMintable(command, { connection, limitMs })))
  } catch (error) {
    if (!(error instanceof KubectlError)) throw error
    lines.push('What you can mint could not be listed:', ...error.message.split('\n'))
  } finally {
    connection?.close()
  }
  for (const line of [...lines, ...((await connection?.advise(words)) ?? [])]) io.say(visible(line))
  return EXIT.usage
}

async function listMintable(
  { target, allNamespaces }: Unnamed,
  cluster: ClusterSearch,
): Promise<readonly string[]> {
  const { namespace } = cluster.connection
  const here = await findInNamespace(cluster, namespace)
  if (allNamespaces) return listEverywhere(cluster, here)
  if (hasMintable(here)) return [...toTable([here]), ...listCaveats([here]), HOW_TO_LOG_IN]
  const nothingHere = [describeNothing(here), ...listCaveats([here])]
  if (target.namespace) return [...nothingHere, ...adviseOnNamespace(here), ...adviseOnPermissions(here)]

  const search = await findElsewhere(cluster, namespace)
  if (!search) return [...nothingHere, ASK_FOR_NAMESPACE]
  const elsewhere = search.found.filter(hasMintable)
  const blocked = [here, ...search.found].filter((each) => isBlocked(each) && !hasMintable(each))
  if (elsewhere.length > 0)
    return [
      ...toTable(elsewhere),
      ...listCaveats([...elsewhere, ...blocked]),
      ...noteGaps(search),
      HOW_TO_LOG_IN,
    ]
  if (blocked.length > 0) return [NOTHING_FOUND, ...listCaveats(blocked), ...noteGaps(search)]
  const nothingElsewhere = 'Nothing was found in other namespaces.'
  return [...nothingHere, nothingElsewhere, ...noteGaps(search), ...adviseOnPermissions(here)]
}

async function listEverywhere(cluster: ClusterSearch, here: Found): Promise<readonly string[]> {
  const search = await findElsewhere(cluster, here.namespace)
  const all = [here, ...(search?.found ?? [])].toSorted((a, b) => a.namespace.localeCompare(b.namespace))
  const gaps = search
    ? noteGaps(search)
    : [
        `Only the namespace ${here.namespace} was searched, because you may not list the others: name one with -n.`,
      ]
  const notes = [...listCaveats(all), ...gaps]
  return all.some(hasMintable)
    ? [...toTable(all), ...notes, HOW_TO_LOG_IN]
    : [NOTHING_FOUND, ...notes, ...(all.some(isBlocked) ? [] : adviseOnPermissions(here))]
}

const NOTHING_FOUND = 'Nothing that you can mint was found.'
const HOW_TO_LOG_IN =
  'To log in, add the name and a command such as "-- psql". For a graphical client, add the name and --hold.'
const ASK_FOR_NAMESPACE =
  "That is your default namespace, and you may not list the others. Ask an administrator for the database's namespace, and add -n."

function noteGaps({ isCut, failed }: Search): string[] {
  const lines = isCut ? [`Only ${MOST_NAMESPACES} other namespaces were searched: name one with -n.`] : []
  if (failed.length > 0) lines.push(`The search failed in ${failed.join(', ')}: name one with -n to see why.`)
  return lines
}

/**
 * Whether a Login receives the account's password. Minting a password for such an account would lock an application
 * out.
 */
const isDelivered = ({ credential }: MintableAccount): boolean => credential?.spec.deliverTo !== undefined

function isMintable(account: MintableAccount): boolean {
  const { credential, block } = account
  if (block) return false
  return !credential || !(isPersonal(credential) || isDelivered(account) || isOldUser(credential))
}

const isBlocked = ({ accounts }: Found): boolean => accounts.some(({ block }) => block)

const hasMintable = ({ accounts }: Found): boolean => accounts.some(isMintable)

function describeAccount({ credential }: MintableAccount): string {
  if (!credential) return ''
  return describeCredential(credential) + (credential.spec.requireReason ? ', needs --reason' : '')
}

function toTable(all: readonly Found[]): string[] {
  const rows = all.flatMap(({ namespace, accounts }) =>
    accounts.filter(isMintable).map((each) => [namespace, each.name, visible(describeAccount(each))]),
  )
  return ['You can mint these:', ...formatColumns([['NAMESPACE', 'NAME', 'ACCOUNT'], ...rows]).split('\n')]
}

function describeNothing({ namespace, permissions, mayList }: Found): string {
  if (permissions.to === 'all' && !mayList)
    return `You may mint every account in the namespace ${namespace}, but not list them: ask an administrator for the name.`
  return `Nothing that you can mint was found in the namespace ${namespace}.`
}

/**
 * Suggests checking the name of a namespace that looks empty. Kubernetes gives the same response for a missing
 * namespace as for an empty one.
 */
function adviseOnNamespace({ permissions, mayList, accounts, missing }: Found): string[] {
  const isEmpty = accounts.length === 0 && missing.length === 0
  const mayHideAccounts = permissions.to === 'all' && !mayList
  return isEmpty && !mayHideAccounts
    ? ["Check the namespace's name, or leave out -n to search the others."]
    : []
}

function adviseOnPermissions(found: Found): string[] {
  const { permissions, missing, isOfToken } = found
  if (permissions.to === 'all' || missing.length > 0 || isBlocked(found)) return []
  return isOfToken
    ? ['If you should be in a team, ask an administrator for its name, and try to mint it.']
    : ['If you should be in a team, send an administrator the output of "kubectl auth whoami".']
}

function listCaveats(all: readonly Found[]): string[] {
  const lines = all.flatMap(({ namespace, missing }) =>
    missing.map(
      (name) =>
        `You have permission to mint ${name}, but the namespace ${namespace} has no such account or team. Ask an administrator whether it was removed.`,
    ),
  )
  lines.push(...new Set(all.flatMap(({ accounts }) => accounts.flatMap(({ block }) => block ?? []))))
  if (all.some(({ accounts }) => accounts.some(isDelivered)))
    lines.push('Accounts whose passwords go to a Login are left out.')
  const partial = all.find(({ permissions }) => permissions.to === 'names' && !permissions.isComplete)
  if (partial) {
    const why = partial.isOfToken
      ? 'The permissions of a token cannot be listed'
      : 'This cluster lists only some of your permissions'
    lines.push(`${why}. A name that is missing here may still work.`)
  }
  if (all.some(({ permissions }) => permissions.to === 'unknown'))
    lines.push('This cluster does not list your permissions. To check a name, mint it with --dry-run=server.')
  return lines
}
