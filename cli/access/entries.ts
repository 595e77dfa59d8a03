/** Reads what the AccountSets declare and report: the access and end date of each entry and team, and the other users. */
import { findApplied } from '../../src/client/applied.ts'
import type { Credential } from '../../src/client/client.ts'
import { findKeptAccess } from '../../src/core/kept-access.ts'
import { endDateOf } from '../../src/credentials/secret/end-date.ts'
import { hasPassed } from '../../src/credentials/secret/expiry-time.ts'
import {
  type AccountSet,
  describeAccess,
  listCredentials,
  type PrivilegeSpec,
} from '../../src/k8s/crds/account-set.ts'
import { fullName, type Name } from '../../src/k8s/crds/login.ts'
import { countUnnamed, listOtherUsers } from '../../src/k8s/crds/other-users.ts'
import type { EndDate, OtherUser } from './report.ts'

/** A Credential that an AccountSet declares. */
export interface Entry extends Name {
  readonly kind: EndDate['kind']
  readonly set: string
  readonly isSeen: boolean
  readonly spec: PrivilegeSpec & { readonly notAfter?: string; readonly deliverTo?: string }
}

export const listEntries = (sets: readonly AccountSet[]): readonly Entry[] => sets.flatMap(entriesIn)

function entriesIn(accountSet: AccountSet): readonly Entry[] {
  const { namespace, name: set } = accountSet.metadata
  const { accounts = [], teams = [] } = accountSet.spec
  const common = { namespace, set, isSeen: isSeen(accountSet) }
  return [
    ...accounts.flatMap((spec) =>
      listCredentials(set, spec).map(
        ({ credential }): Entry => ({ ...common, name: credential, kind: 'Account', spec }),
      ),
    ),
    ...teams.map((spec): Entry => ({ ...common, name: `${set}.${spec.name}`, kind: 'Team', spec })),
  ]
}

/** The name under which a Credential is declared and minted, which for a member is that of the team. */
export const entryOf = ({ metadata, spec }: Credential): Name => ({
  namespace: metadata.namespace,
  name: spec.team ?? metadata.name,
})

export const indexEntries = (entries: readonly Entry[]): ReadonlyMap<string, Entry> =>
  new Map(entries.map((entry) => [fullName(entry), entry]))

/** What the entry grants, or what the user has kept if no AccountSet lists it anymore. */
export const findAccess = (
  entry: Entry | undefined,
  credential: Credential | undefined,
): string | undefined =>
  entry ? describeAccess(entry.spec) : findKeptAccess((credential && findApplied(credential)?.message) ?? '')

export const hasEnded = (spec: { readonly notAfter?: string } | undefined, now: number): boolean =>
  hasPassed(endDateOf(spec), now)

/** Whether the operator has seen the last change of the AccountSet. */
export const isSeen = ({ metadata, status }: AccountSet): boolean =>
  (metadata.generation ?? 0) <= (status?.observedGeneration ?? 0)

export const listEndDates = (entries: readonly Entry[], now: number): readonly EndDate[] =>
  entries.flatMap(({ namespace, name, kind, spec: { notAfter } }) =>
    notAfter ? { namespace, name, kind, notAfter, hasPassed: hasEnded({ notAfter }, now) } : [],
  )

export function listOthers(set: AccountSet): readonly OtherUser[] {
  const server = { namespace: set.metadata.namespace, accountSet: set.metadata.name }
  const count = countUnnamed(set)
  return [
    ...(set.status?.strayUsers ?? []).map(
      ({ username, message }): OtherUser => ({ ...server, kind: 'Stray', username, message }),
    ),
    ...listOtherUsers(set).map(
      ({ name, remark }): OtherUser => ({ ...server, kind: 'Unmanaged', username: name, message: remark }),
    ),
    ...(count > 0 ? [{ ...server, kind: 'Unnamed', count } as const] : []),
  ]
}
