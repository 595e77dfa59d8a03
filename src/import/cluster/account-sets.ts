/** Finds out whether mintonce is installed, and whether an AccountSet manages the database already. */

import { type Reader, Unread } from '../../cluster/reader.ts'
import { ACCOUNT_SET_API_VERSION, type AccountSet, type ServerSpec } from '../../operator/account-set.ts'
import { ImportError } from '../findings.ts'
import type { Managed } from '../output/report.ts'

export const isInstalled = async (reader: Reader): Promise<boolean> =>
  (await reader.path(`/apis/${ACCOUNT_SET_API_VERSION}`)) !== undefined

interface Wanted {
  readonly namespace: string
  readonly name: string
  /** `--name` was given, so the reader wants this AccountSet beside any other. */
  readonly isNamed: boolean
  readonly server: ServerSpec
  readonly database: string
  /** NAMESPACE/NAME of the AccountSets in the notes of the server's users. */
  readonly noted: readonly (string | undefined)[]
}

/** Throws if the folder's AccountSet would replace one for another database. */
export async function findManaged(reader: Reader, wanted: Wanted): Promise<Managed | undefined> {
  const { namespace, name } = wanted
  const sets = await reader
    .list(`${ACCOUNT_SET_API_VERSION}/accountsets`, namespace)
    .catch((error: unknown) => {
      if (!(error instanceof Unread) || error.right === undefined) throw error
      throw new ImportError(
        `you may not ${error.right}, so the folder could replace one. Ask for the ClusterRole mintonce:operator:edit there`,
      )
    })
  const candidates = (sets as readonly AccountSet[]).filter(
    (set) => !wanted.isNamed || set.metadata.name === name,
  )
  const set = candidates.find((each) => isForSameDatabase(each, wanted))
  if (set) {
    const oldPasswords = (set.status?.users ?? []).filter(({ hasOtherPassword }) => hasOtherPassword)
    return { set: `${namespace}/${set.metadata.name}`, oldPasswords }
  }
  if (candidates.some(({ metadata }) => metadata.name === name))
    throw new ImportError(
      `the AccountSet ${namespace}/${name} exists, and is for another database: give another --name`,
    )
  return undefined
}

/** An AccountSet without a database takes it from its admin Secret. */
function isForSameDatabase({ metadata, spec: { server } }: AccountSet, wanted: Wanted): boolean {
  const hasSameSecret = server.adminSecret === wanted.server.adminSecret
  const isNoted = wanted.noted.some((owner) => owner?.endsWith(`${metadata.namespace}/${metadata.name}`))
  const hasSameHost = server.host === wanted.server.host && (hasSameSecret || server.host !== undefined)
  const databases = [
    server.database ?? (hasSameSecret ? wanted.database : ''),
    ...(server.additionalDatabases ?? []),
  ]
  return (isNoted || hasSameHost) && databases.includes(wanted.database)
}
