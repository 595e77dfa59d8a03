/** Reads the manifest of an AccountSet, and finds the problems that it has by itself. */

import { findPrivilegeProblem, SERVERS, type ServerKind } from '../../controllers/databases/index.ts'
import { clientTlsMode } from '../../controllers/k8s/client-tls.ts'
import { checksCertificate, type TlsMode } from '../../src/core/client-tls.ts'
import { collect, type Finding, finding, type Maybe } from '../../src/core/finding.ts'
import { type Json, textAt } from '../../src/core/json.ts'
import { read, type Shaped } from '../../src/core/shape.ts'
import { teamCredential } from '../../src/credentials/team/names.ts'
import type { Sentence } from '../../src/engines/engine.ts'
import { listCredentials } from '../../src/k8s/crds/account-set.ts'
import { ACCOUNT_SET_SPEC, type ACCOUNT_SPEC } from '../../src/k8s/crds/generated/account-set-shapes.ts'
import { findRejections } from '../shared/manifests/crd/validate.ts'
import { hasPlaceholder } from '../shared/manifests/placeholder.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { asFinished } from './draft/draft.ts'
import { readNamespace } from './namespaces.ts'
import { invalid } from './outcome.ts'

type Account = Shaped<typeof ACCOUNT_SPEC>

/** A user in the database, for which the operator creates an account Secret. */
export interface DeclaredUser {
  readonly namespace: string | undefined
  readonly credential: string
  readonly username: string
  readonly accountSet: string
  readonly account: Account
  readonly server: ServerKind | undefined
  readonly serverSpec: Shaped<typeof ACCOUNT_SET_SPEC>['server']
  /** The TLS mode of its clients. Undefined if they have none, or if a placeholder hides it. */
  readonly tlsMode: TlsMode | undefined
  /** Whether its clients may get a CA: the client TLS mode checks the server's certificate, or is a placeholder. */
  readonly mayHaveCa: boolean
}

/**
 * Whether this Credential holds the adopted password of a dual-password account. A Login that lists it revokes that
 * password at its first delivery, so no message may advise listing it.
 */
export const holdsAdoptedPassword = ({ credential, account }: Pick<DeclaredUser, 'credential' | 'account'>) =>
  account.adopt && account.dualPassword && credential.endsWith('-a')

/**
 * Whether the object is meant as an AccountSet. The APIService's group and an empty `apiVersion` also match, so that
 * the check can report the mistake.
 */
export const isAccountSet = (object: Json): boolean =>
  object.kind === 'AccountSet' &&
  /^((delivery\.)?credentials\.cozystack\.io(\/|$)|$)/.test(textAt(object, 'apiVersion') ?? '')

export function readAccountSet(object: Json, { known, isPatch } = asFinished(object)) {
  const name = textAt(object, 'metadata', 'name') ?? ''
  const namespace = readNamespace(object)
  const spec = read(ACCOUNT_SET_SPEC, object.spec)
  const server = new Map(Object.entries(SERVERS)).get(spec.server.engine)
  const { clientTLS, tls, clientHost } = spec.server
  const isTlsUnknown = (clientTLS.mode ? [clientTLS.mode] : [tls.mode, clientHost]).some(hasPlaceholder)
  const status = read({ needsClientTLS: Boolean }, object.status)
  const tlsMode = isTlsUnknown ? undefined : clientTlsMode(spec.server, status)
  const allUsers = spec.accounts.flatMap((account) =>
    listCredentials(name, account).map(
      (names): DeclaredUser => ({
        namespace,
        ...names,
        accountSet: name,
        account,
        server,
        serverSpec: spec.server,
        tlsMode,
        mayHaveCa: isTlsUnknown || checksCertificate(tlsMode ?? ''),
      }),
    ),
  )
  const uncounted = findUncounted(object, spec.accounts)
  const users = allUsers.filter(({ account }) => !uncounted.includes(account))
  const teams = spec.teams.map((team) => ({
    namespace,
    credential: teamCredential({ set: name, name: team.name }),
    accountSet: name,
  }))
  const problems = collect([
    ...invalid(findRejections('AccountSet', known, isPatch)),
    ...invalid(findPrivilegeProblems(spec.server.engine, 'spec.accounts', spec.accounts)),
    ...invalid(findPrivilegeProblems(spec.server.engine, 'spec.teams', spec.teams)),
    ...findDuplicates(users, 'credential', 'choose another name'),
    ...findDuplicates(users, 'username', 'choose another name or username'),
  ])
  const credentials = allUsers.map(({ credential }) => credential)
  const mayCreateDatabase =
    spec.server.createDatabase || hasPlaceholder(textAt(object, 'spec', 'server', 'createDatabase'))
  return { name, namespace, spec, credentials, users, teams, mayCreateDatabase, problems }
}
export type AccountSetManifest = ReturnType<typeof readAccountSet>

/** The accounts where a placeholder decides whether there are one or two Credentials, and so their names. */
function findUncounted(object: Json, accounts: readonly Account[]): readonly Account[] {
  const asText = read({ accounts: [{ users: String, dualPassword: String }] }, object.spec).accounts
  return accounts.filter((_, index) => Object.values(asText[index] ?? {}).some(hasPlaceholder))
}

function findPrivilegeProblems(
  engine: string,
  path: string,
  entries: readonly Pick<Account, 'privileges'>[],
): readonly Sentence[] {
  if (engine !== 'mysql' && engine !== 'mariadb') return []
  return entries.flatMap(({ privileges }, index) =>
    privileges.map((privilege) => {
      const problem = !hasPlaceholder(privilege) && findPrivilegeProblem(engine, privilege)
      return problem && `${path}[${index}].privileges: ${quote(privilege)} ${problem}`
    }),
  )
}

/**
 * Reports each Credential name or username that two accounts share. The CRD's rules find only some of these, and cannot
 * name the duplicate.
 */
function findDuplicates(
  users: readonly DeclaredUser[],
  field: 'credential' | 'username',
  advice: string,
): readonly Maybe<Finding>[] {
  return [...Map.groupBy(users, (user) => user[field])].map(
    ([value, same]) =>
      new Set(same.map((user) => user.account)).size > 1 &&
      finding('DuplicateAccount', `spec.accounts: two accounts have the ${field} ${quote(value)}`, advice),
  )
}
