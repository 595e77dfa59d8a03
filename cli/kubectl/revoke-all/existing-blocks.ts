/** Tells the caller of `--person` who can mint again. It reads the blocks after the revocations, so that it cannot delay them. */
import type { Credential } from '../../../src/client/client.ts'
import type { Exchange } from '../../../src/client/exchange.ts'
import { parseJson, textAt } from '../../../src/core/json.ts'
import { shellWord } from '../../../src/core/text.ts'
import { nameBlock } from '../../../src/credentials/team/block.ts'
import type { Connection } from '../connection.ts'
import { BASE_URL } from '../kubectl.ts'
import { confirmCluster, describeNamespaces, listTeamNamespaces } from './block.ts'
import { isKnown, isOtherSpelling, namesIn, passwordStateOf } from './choose.ts'
import type { Search } from './messages.ts'

/** The default timeout of each read. The advice is optional. */
const TIMEOUT_MS = 3000

/** Returns the last lines of the report. After `--block`, they name the other spellings that it has not covered. */
export async function adviseOnBlock(
  person: string,
  listed: readonly Credential[],
  { block, timeoutMs = TIMEOUT_MS }: Search,
  connection: Connection,
): Promise<string[]> {
  const namespaces = listTeamNamespaces(listed)
  const exchange: Exchange = (request) => connection.exchangeUnattended(request, timeoutMs)

  /** False unless every namespace is known to have the block. */
  async function isBlocked(name: string): Promise<boolean> {
    if (!connection.hasCluster || namespaces.length === 0) return false
    try {
      for (const namespace of namespaces) if (!(await hasBlock(exchange, namespace, name))) return false
      await confirmCluster(exchange, connection, name, listed)
      return true
    } catch {
      return false
    }
  }

  const names = namesIn(listed)
  if (!block) {
    if (!isKnown(person, names)) return []
    return (await isBlocked(person))
      ? [`${shellWord(person)} is blocked from minting in the teams of ${describeNamespaces(namespaces)}.`]
      : [`${shellWord(person)} may be able to mint again. To prevent that in teams, add --block.`]
  }
  const hasAccount = (name: string) =>
    listed.some((each) => passwordStateOf(each, { person: name }) !== 'unrelated')
  const lines: string[] = []
  for (const name of names.filter((each) => isOtherSpelling(each, person) && hasAccount(each)))
    if (!(await isBlocked(name)))
      lines.push(
        `warning: ${shellWord(name)} is not blocked, because a block covers only one spelling. If that is the same person, run the command again with that name`,
      )
  return lines
}

async function hasBlock(exchange: Exchange, namespace: string, person: string): Promise<boolean> {
  const url = `${BASE_URL}/api/v1/namespaces/${namespace}/configmaps/${nameBlock(person)}`
  const { text } = await exchange({ method: 'GET', url, headers: {} })
  return textAt(parseJson(text), 'kind') === 'ConfigMap'
}
