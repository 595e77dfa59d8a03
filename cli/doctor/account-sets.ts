/** Runs the checks of `check` on the live AccountSets, and reports the problems in their status. */

import { CONFIRM_ADVICE } from '../../controllers/core/confirmation.ts'
import { fitMessage } from '../../controllers/core/fit-message.ts'
import { adviseOnOtherCluster } from '../../controllers/k8s/take-over.ts'
import { andMore, shortList } from '../../src/core/lists.ts'
import type { AccountSet } from '../../src/k8s/crds/account-set.ts'
import { checkAccountSet } from '../check/account-set.ts'
import { readAccountSet } from '../check/account-set-manifest.ts'
import { age } from '../shared/cluster/reader.ts'
import { quote } from '../shared/manifests/sentences.ts'
import { type CheckResult, error, fine, MAX_TEXT_BYTES, orOk, PATIENCE_MS, warning } from './finding.ts'
import { type Installation, KUBECTL, servedNamespaces, servesNamespace, upgrade } from './installation.ts'
import type { Live } from './live.ts'
import { toResults } from './outcomes.ts'

/**
 * Checks the AccountSets, and finds account Secrets whose AccountSet is gone. `installation` is undefined if none was
 * found, or the user may not see it.
 */
export function checkAccountSets(
  { accountSets, input, entries }: Live,
  installation: Installation | undefined,
  chartUpgrade?: string,
): readonly CheckResult[] {
  const manifestOf = (set: AccountSet) => entries.get(set)?.accountSet ?? readAccountSet({ ...set })
  const found = accountSets.flatMap((set) => [
    ...checkProgress(set, installation, chartUpgrade),
    ...askForClientTls(set),
    ...warnOfSharedUsers(set),
    ...warnOfStrayUsers(set),
    ...warnOfRepeatedRepairs(set),
    ...toResults('accountset', set.metadata, checkAccountSet(manifestOf(set), input)),
  ])
  if (accountSets.length === 0) return found
  return [...orOk(`AccountSets: ${accountSets.length}`, found), ...accountSets.flatMap(listOtherUsers)]
}

const nameOf = ({ name, namespace }: AccountSet['metadata']): string => `accountset/${name} in ${namespace}`

function checkProgress(
  { metadata, status }: AccountSet,
  installation: Installation | undefined,
  chartUpgrade: string | undefined,
) {
  const { namespace, generation } = metadata
  const object = nameOf(metadata)
  const absence = installation && explainNoOperator(namespace, installation, chartUpgrade)
  if (absence) return [absence]

  const ready = status?.conditions?.find(({ type }) => type === 'Ready')
  if (ready?.observedGeneration !== generation) {
    const remedy = `${KUBECTL} logs deployment/mintonce-operator`
    return [
      (ready ? warning : error)('NotReconciled', object, 'no operator has seen its spec yet', remedy, [
        'operator',
      ]),
    ]
  }
  const remedy = 'follow the message, or see "The status" in docs/databases/accountsets.md'
  const warnings = listWarnings(status).map((text) =>
    warning('StatusWarning', object, fitFinding(text), remedy),
  )
  if (ready.status === 'True') return warnings
  if (ready.reason === 'OtherCluster') {
    const problem = 'another cluster holds its users, so no password or revocation is applied here'
    return [error(ready.reason, object, problem, adviseOnOtherCluster(metadata, status?.cluster?.takeOver))]
  }
  // A new server may still be starting.
  const mayPass = ready.reason !== 'UserFailed' && age(ready.lastTransitionTime) < PATIENCE_MS
  const problem = `${ready.reason} since ${ready.lastTransitionTime}: ${ready.message}`
  return [(mayPass ? warning : error)(ready.reason, object, fitFinding(problem), remedy), ...warnings]
}

/** Lists the warnings in the status. Each appears once, after the Credentials that share it. */
function listWarnings(status: AccountSet['status']): readonly string[] {
  const all = [...(status?.users ?? []), ...(status?.teams ?? [])].flatMap((row) =>
    (row.warnings ?? []).map((text) => ({ credential: row.credential, text })),
  )
  return [...Map.groupBy(all, ({ text }) => text)].map(
    ([text, rows]) => `${shortList(rows.map(({ credential }) => credential))}: ${text}`,
  )
}

const fitFinding = (text: string): string =>
  fitMessage(text, MAX_TEXT_BYTES, "… The AccountSet's status has the whole message.")

export const ENABLE_CLIENT_TLS = `first set spec.secret.caFile in its Logins, and mount the key ca.crt there. Then set spec.server.clientTLS.mode to verify-full, and restart the pods. ${CONFIRM_ADVICE}. See "Enabling TLS for a running application" in docs/databases/tls-for-clients.md`

function askForClientTls({ metadata, status }: AccountSet): readonly CheckResult[] {
  if (!status?.needsClientTLS) return []
  return [
    warning(
      'NeedsClientTls',
      nameOf(metadata),
      'its clients are not told to use TLS, because its users already had passwords without it',
      `${ENABLE_CLIENT_TLS}. To keep the clients as they are, set that mode to unspecified`,
    ),
  ]
}

function warnOfSharedUsers({ metadata, status }: AccountSet): readonly CheckResult[] {
  if (!status?.cluster?.isShared) return []
  const problem = "another cluster holds its users, and the two clusters may replace each other's passwords"
  const remedy = adviseOnOtherCluster(metadata, status.cluster.takeOver)
  return [warning('SharedUsers', nameOf(metadata), problem, remedy)]
}

/** Warns about users that can still log in without an entry. The operator's message is used as the remedy. */
const warnOfStrayUsers = ({ metadata, status }: AccountSet): readonly CheckResult[] =>
  (status?.strayUsers ?? []).map(({ username, accountSet, message }) =>
    warning(
      'StrayUser',
      nameOf(metadata),
      accountSet === undefined
        ? `its user ${quote(username)} can still log in, but has no entry`
        : `the user ${quote(username)} of the deleted AccountSet ${quote(accountSet)} can log in to its database`,
      message,
    ),
  )

function warnOfRepeatedRepairs({ metadata, status }: AccountSet): readonly CheckResult[] {
  const condition = status?.conditions?.find(({ type }) => type === 'RepeatedRepairs')
  if (condition?.status !== 'True') return []
  return [
    warning(
      'RepeatedRepairs',
      nameOf(metadata),
      `something keeps changing its users since ${condition.lastTransitionTime}`,
      condition.message,
    ),
  ]
}

/**
 * Lists the server's other users that can log in. This is not a warning, because every server has some, and another
 * cluster may manage those with an ownership marker.
 */
function listOtherUsers({ metadata, status }: AccountSet): readonly CheckResult[] {
  if (!status?.otherUsers) return []
  const { count, names = [], orphaned = [] } = status.otherUsers
  const rest = count > names.length ? [andMore(count - names.length)] : []
  const list = names.length > 0 ? ` (${[...names.map(quote), ...rest].join(', ')})` : ''
  const byOwner = [...Map.groupBy(orphaned, ({ accountSet }) => accountSet)].map(([owner, users]) => {
    const quoted = users.map(({ name }) => quote(name)).join(', ')
    return fine(
      `${nameOf(metadata)}, other users of AccountSet ${quote(owner)}, which does not manage this server from this cluster: ${quoted}`,
    )
  })
  return [fine(`${nameOf(metadata)}, other users that can log in: ${count}${list}`), ...byOwner]
}

function explainNoOperator(
  namespace: string,
  { operator, copies, release }: Installation,
  chartUpgrade: string | undefined,
): CheckResult | undefined {
  const object = 'deployment/mintonce-operator'
  if (!operator) {
    const remedy = release
      ? upgrade(release, 'operator.enabled=true')
      : 'kubectl apply -k deploy/operator # with your image'
    return error(
      'ControllerMissing',
      object,
      'is missing, so password changes and revocations do not reach the databases of the AccountSets',
      remedy,
    )
  }
  if ([operator, ...copies.operator].some((each) => servesNamespace(each, namespace))) return undefined
  const served = servedNamespaces(operator)
  const remedy = release
    ? (chartUpgrade ?? upgrade(release, `operator.namespaces={${[...served, namespace]}}`))
    : `add --namespace=${namespace} to its args, and bind its role there ("Add a namespace" in docs/installation/installing.md)`
  return error(
    'NamespaceNotServed',
    object,
    `does not serve the AccountSets in namespace ${namespace}`,
    remedy,
  )
}
