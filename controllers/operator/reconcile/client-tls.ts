/**
 * Decides whether an AccountSet's clients inherit the operator's TLS mode. They never do if their users already have
 * passwords without TLS, because an application may be running without the CA. The ownership markers record the decision.
 * The status and the account Secrets repeat it, so that the server is asked only about a new or restored AccountSet,
 * and when an override ends.
 */
import type { TlsMode } from '../../../src/core/client-tls.ts'
import { TLS_MODE } from '../../../src/credentials/secret/tls.ts'
import { type AccountSet, hasAppliedRow, listCredentials } from '../../../src/k8s/crds/account-set.ts'
import type { DesiredTls, DesiredUser } from '../../databases/desired-user.ts'
import { explicitTlsMode, inheritableTlsMode, operatorTlsMode } from '../../k8s/client-tls.ts'
import { type AccountSecret, loginOf } from '../kubernetes/account-secret.ts'
import type { DatabaseOrProblem } from './database-cache.ts'
import { ownerOf, type Served } from './desired-state.ts'
import { isTeamSecret } from './teams/team-secret.ts'
import { pickTlsStatus, type TlsStatus } from './tls-status.ts'

interface Decided {
  /** The server with the clients' mode. It has a `problem` if the decision needs it and it does not answer. */
  readonly server: DatabaseOrProblem
  readonly tlsStatus: TlsStatus
}

export async function decideClientTls(
  set: AccountSet,
  secrets: readonly AccountSecret[],
  server: DatabaseOrProblem,
): Promise<Decided> {
  const mode = inheritableTlsMode(set.spec.server)
  if (mode === undefined)
    return { server: withClientMode(server, explicitTlsMode(set.spec.server)), tlsStatus: {} }

  const decide = (inherits: boolean): Decided => ({
    server: withClientMode(server, inherits ? mode : undefined),
    tlsStatus: inherits ? { inheritedClientTLS: mode } : { needsClientTLS: true },
  })
  const inSecrets = readSecrets(set, secrets)
  const known = decideWithoutServer(set, inSecrets)
  if (known !== undefined) return decide(known)

  const inMarkers =
    'problem' in server ? server : await server.database.findInheritedTls(ownerOf(set), listAdopted(set))
  if (!('problem' in inMarkers)) {
    // If the markers disagree, nothing changes: an application that was added during an override has never had TLS.
    const hasTls = inSecrets ?? set.status?.inheritedClientTLS !== undefined
    return decide((hasTls || !inMarkers.hasPlaintextEntry) && (inMarkers.inheritsTls ?? inSecrets ?? true))
  }

  // No password is applied until the server has answered. One that is minted meanwhile comes with the likely mode. Beside
  // an applied row, that mode would later pass for proof, so an AccountSet that has served without inheriting gets none.
  const isLikely = inSecrets ?? (set.status?.inheritedClientTLS !== undefined || !hasAppliedRow(set.status))
  const { address, clientMode, clientCa, sharesCa, tunnelEnd } = decide(isLikely).server
  return {
    server: { problem: inMarkers.problem, address, clientMode, clientCa, sharesCa, tunnelEnd },
    tlsStatus: pickTlsStatus(set.status),
  }
}

const withClientMode = (server: DatabaseOrProblem, clientMode: TlsMode | undefined): DatabaseOrProblem =>
  clientMode ? { ...server, clientMode } : { ...server, clientCa: {}, sharesCa: false }

/** Whether clients inherit TLS, or undefined if only the ownership markers can tell. */
function decideWithoutServer(set: AccountSet, inSecrets: boolean | undefined): boolean | undefined {
  const { status } = set
  if (status?.needsClientTLS) return false
  // The Secrets disagree if they have been restored from a cluster whose clients had no TLS, or have been edited.
  if (status?.inheritedClientTLS) return inSecrets === false || isAdopting(set) ? undefined : true
  // A mode in the Secrets proves nothing before a password has been applied: see the end of `decideClientTls`. The lack
  // of one may be left from an override.
  return inSecrets && hasAppliedRow(status) ? true : undefined
}

/** Whether an entry is about to take over a user, whose password may be the AccountSet's first. */
function isAdopting(set: AccountSet): boolean {
  const applied = (set.status?.users ?? []).filter(({ state }) => state === 'Applied')
  return listAdopted(set).some((name) => !applied.some(({ username }) => username === name))
}

/** Whether the listed accounts and teams that have had a password tell clients to use TLS. Undefined if there are none. */
function readSecrets({ metadata, spec }: AccountSet, secrets: readonly AccountSecret[]): boolean | undefined {
  const accounts = (spec.accounts ?? []).flatMap((account) => listCredentials(metadata.name, account))
  const listed = new Set(accounts.map(({ credential }) => credential))
  const hasMembers = ({ team }: AccountSecret) => secrets.some((each) => each.person && each.team === team)
  const issued = secrets.filter((secret) =>
    isTeamSecret(secret)
      ? hasMembers(secret)
      : listed.has(secret.credential) && secret.password.is !== 'notIssued',
  )
  return issued.length > 0 ? issued.some(({ annotations }) => usesTls(annotations[TLS_MODE])) : undefined
}

const usesTls = (mode: string | undefined): boolean => mode !== undefined && mode !== 'disable'

/** The users that the AccountSet may take over with their passwords. */
const listAdopted = ({ metadata, spec }: AccountSet): readonly string[] =>
  (spec.accounts ?? [])
    .filter(({ adopt }) => adopt)
    .flatMap((account) => listCredentials(metadata.name, account).map(({ username }) => username))

/** Adds to each user what the server must record and enforce about TLS. */
export function withDesiredTls(
  users: readonly DesiredUser[],
  served: readonly Served[],
  { spec }: AccountSet,
  clientMode: TlsMode | undefined,
): readonly DesiredUser[] {
  const isInherited = clientMode !== undefined && spec.server.clientTLS === undefined
  // Ending an override needs a confirmation, so it may restore TLS. Enabling TLS for the operator needs none.
  const isOverridden =
    inheritableTlsMode(spec.server) === undefined && operatorTlsMode(spec.server) !== 'disable'
  const issued = new Set(
    served.flatMap(({ username, secret }) => (secret.password.is === 'notIssued' ? [] : username)),
  )
  // A pooler in `clientHost` may reach the server in plaintext.
  const byDefault = spec.server.clientHost === undefined
  const logins = new Map(served.map(({ username, secret }) => [username, loginOf(secret)]))
  const byLogin = Map.groupBy(logins.keys(), (username) => logins.get(username))

  function toDesired({ username, partner, identity }: DesiredUser): DesiredTls {
    const ofEntry = [username, ...(partner ? [partner] : [])]
    // An entry that gets its first password during an override has no TLS to return to.
    const keepsRecord = isOverridden && (identity !== undefined || ofEntry.some((name) => issued.has(name)))
    const record = { isInherited: keepsRecord ? undefined : isInherited }
    if (!usesTls(clientMode)) return record
    const login = logins.get(username)
    const ofLogin = login === undefined ? [] : (byLogin.get(login) ?? [])
    return { ...record, requirement: { byDefault, like: [...ofEntry, ...ofLogin] } }
  }
  return users.map((user) => ({ ...user, tls: toDesired(user) }))
}
