/**
 * Notes on the Secret of an entry or a team what its users are granted, for the log of the mint service. This follows the
 * sweep, so that the note is true, and so that a change of privileges is not taken for a new password.
 */
import { ACCESS } from '../../../src/credentials/secret/access.ts'
import { describeAccess, type TeamStatus } from '../../../src/k8s/crds/account-set.ts'
import { type AccountSecret, type Declaration, fitsAnnotations } from '../kubernetes/account-secret.ts'
import { publishAddress } from '../kubernetes/address.ts'
import type { OperatorCluster } from '../kubernetes/cluster.ts'
import type { StatusByCredential } from './desired-state.ts'
import { type LoginWork, skip } from './login-notes.ts'

export const declareAccess = (username: string, spec: Parameters<typeof describeAccess>[0]): Declaration => ({
  username,
  annotations: { [ACCESS]: describeAccess(spec) },
})

interface AccessWork extends LoginWork {
  readonly teams: readonly TeamStatus[]
  /** Returns the Secret of a team that the spec lists, and its note. */
  readonly findTeamNote: (name: string) => Note | undefined
}

export interface Note {
  readonly secret: AccountSecret
  readonly declaration: Declaration
}

/** Updates the notes of the applied entries and of the teams. Returns their statuses with the new Secret versions. */
export async function noteAccess(
  cluster: OperatorCluster,
  work: AccessWork,
): Promise<{ readonly statuses: StatusByCredential; readonly teams: readonly TeamStatus[] }> {
  async function write<Row>(row: Row, { secret, declaration }: Note): Promise<Row> {
    if (fitsAnnotations(secret, declaration, [ACCESS]) || work.mustHurry()) return row
    const written = await publishAddress(cluster, secret, declaration).catch(skip)
    return written ? { ...row, secretVersion: written.version } : row
  }

  const statuses = new Map(work.statuses)
  for (const item of work.served) {
    const { credential, username, secret } = item
    const status = statuses.get(credential)
    if (item.is !== 'listed' || status?.state !== 'Applied' || status.secretVersion !== secret.version)
      continue
    const declaration = declareAccess(username, item.account)
    statuses.set(credential, await write(status, { secret, declaration }))
  }
  const teams: TeamStatus[] = []
  for (const row of work.teams) {
    const note = work.findTeamNote(row.name)
    teams.push(note ? await write(row, note) : row)
  }
  return { statuses, teams }
}
