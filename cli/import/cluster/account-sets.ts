/** Detects whether mintonce is installed and whether an AccountSet already manages the database. */

import {
  ACCOUNT_SET_API_VERSION,
  type AccountSet,
  type ServerSpec,
} from '../../../src/k8s/crds/account-set.ts'
import { type ClusterReader, isForbidden } from '../../shared/cluster/reader.ts'
import { ImportError } from '../findings.ts'
import type { Managed } from '../output/report.ts'

export const isInstalled = async (reader: ClusterReader): Promise<boolean> =>
  (await reader.path(`/apis/${ACCOUNT_SET_API_VERSION}`)) !== undefined

interface ImportTarget {
  readonly namespace: string
  readonly name: string
  /** Whether `--name` was given. The user then wants this AccountSet beside any other. */
  readonly isNamed: boolean
  readonly server: ServerSpec
  readonly database: string
  /** NAMESPACE/NAME of the AccountSets in the ownership markers of the server's users. */
  readonly markerOwners: readonly (string | undefined)[]
}

/**
 * Finds the AccountSet that already manages the database, if any. Throws if the folder's AccountSet would replace one
 * for another database, or if AccountSets cannot be listed.
 */
export async function findManaged(reader: ClusterReader, target: ImportTarget): Promise<Managed | undefined> {
  const { namespace, name } = target
  const sets = await reader
    .list(`${ACCOUNT_SET_API_VERSION}/accountsets`, namespace)
    .catch((error: unknown) => {
      if (!isForbidden(error)) throw error
      throw new ImportError(
        `you may not ${error.permission}, so the folder could replace one. Ask for the ClusterRole mintonce:operator:edit there`,
      )
    })
  const candidates = sets.filter((set) => !target.isNamed || set.metadata.name === name)
  const set = candidates.find((each) => isForSameDatabase(each, target))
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

/**
 * Whether the AccountSet manages the target's database on the same server. An AccountSet without a database takes it
 * from its admin Secret.
 */
function isForSameDatabase({ metadata, spec: { server } }: AccountSet, target: ImportTarget): boolean {
  const hasSameSecret = server.adminSecret === target.server.adminSecret
  const isMarked = target.markerOwners.some((owner) =>
    owner?.endsWith(`${metadata.namespace}/${metadata.name}`),
  )
  const hasSameHost = server.host === target.server.host && (hasSameSecret || server.host !== undefined)
  const databases = [
    server.database ?? (hasSameSecret ? target.database : ''),
    ...(server.additionalDatabases ?? []),
  ]
  return (isMarked || hasSameHost) && databases.includes(target.database)
}
